package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// A transaction changes several stored objects, all or none. The database role passes it on to the State of its first object, which
// coordinates a two-phase commit: see Prepare. Whoever misses the end asks for the outcome (DBOutcome, DBDecided).

// DBTransact asks for a transaction. Done answers it when the States have applied it. Failed names the object at fault, and with
// CodeConflict has the present values of the compared fields. Tx is random. A transaction that is sent again has the same Tx, and
// is done only once. If the second attempt fails, the first may still have succeeded: see DBOutcome.
// The database role passes it on to the first object.
//
//	AI, UberDOG → the first object, or control database
type DBTransact struct {
	Context uint32
	Tx      do.ID
	Parts   []DBPart
}

func (*DBTransact) Type() Type       { return TypeDBTransact }
func (m *DBTransact) String() string { return text(m) }
func (m *DBTransact) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBTransact) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("tx", &m.Tx)
	list(c, "parts", &m.Parts, 6, nest[*DBPart])
}

// DBPart is what a transaction does to one object: it sets Fields, which must be db fields, if Row, Expect and Absent hold as in
// DBSet. Without Fields it only compares.
type DBPart struct {
	DO     do.ID
	Row    uint64
	Fields fields.Map
	Expect fields.Map
	Absent []fields.Number
}

func (m *DBPart) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	c.fields("expect", &m.Expect)
	list(c, "absent", &m.Absent, 1, plainField)
}

// DBOutcome asks for the outcome of a transaction. DBDecided answers it. Asking for a transaction that is not committed
// yet aborts it.
//
//	asker, state server → control database
type DBOutcome struct {
	Context uint32
	Tx      do.ID
}

func (*DBOutcome) Type() Type       { return TypeDBOutcome }
func (m *DBOutcome) String() string { return text(m) }
func (m *DBOutcome) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBOutcome) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("tx", &m.Tx)
}

// DBDecided answers DBOutcome.
//
//	database → asker
type DBDecided struct {
	Context   uint32
	Tx        do.ID
	Committed bool
}

func (*DBDecided) Type() Type       { return 5105 }
func (m *DBDecided) String() string { return text(m) }
func (m *DBDecided) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBDecided) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("tx", &m.Tx)
	c.bool("committed", &m.Committed)
}
