package wire

import (
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Writes that one handler made in the rows of several objects.

// DBWriteAll changes the rows of several objects, each named once, in one transaction of the database, in order, all or none.
// Only values that the database never takes, because of a constraint for example, are left out. DBWritten answers it. Failed names
// the object whose write was refused.
//
// Decides, Attempt and Parts are set if the rows belong to a bundle over several States. Each of Parts States then sends its
// part, and the database role writes all parts together. While the database is away such a write waits and is not refused.
//
//	state server → control database
type DBWriteAll struct {
	Context uint32
	Writes  []DBWrite
	Decides do.Channel // the State that decided
	Attempt uint32     // its context
	Parts   uint32     // 0: there are no other parts
	Copies  []DBWrite  // what other States write with it, as far as the sender knows; written if their own parts do not come
	Unsure  bool       // sent again, or the State that decided is dead: other parts may be written already, or lost
}

func (*DBWriteAll) Type() Type       { return 5107 }
func (m *DBWriteAll) String() string { return text(m) }
func (m *DBWriteAll) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

// Epoch is the one in which a State writes its rows. 0: there are none, or nobody in particular writes.
func (m *DBWriteAll) Epoch() uint32 {
	if len(m.Writes) == 0 {
		return 0
	}
	return m.Writes[0].Epoch
}

func (m *DBWriteAll) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "writes", &m.Writes, 7, nest[*DBWrite])
	c.channel("decides", &m.Decides)
	num(c, "attempt", &m.Attempt)
	num(c, "parts", &m.Parts)
	list(c, "copies", &m.Copies, 7, nest[*DBWrite])
	c.bool("unsure", &m.Unsure)
}

// DBWrite is the write of one row. Epoch and Row are as in DBSet. Only db fields are stored.
type DBWrite struct {
	Kind   DBWriteKind
	DO     do.ID
	Class  uint32
	Epoch  uint32
	Row    uint64          // DBWriteSet, DBWriteDelete: the version that the row must have, 0 for any
	Fields fields.Map      // DBWriteSet, DBWriteCreate
	Delete []fields.Number // DBWriteSet: fields to remove
	Stamp  uint64          // DBWriteSet: the least version of the row afterwards. Newer values of a row have a higher stamp; 0: none
}

func (m *DBWrite) code(c *coder) {
	enum(c, "kind", &m.Kind, DBWriteSet, DBWriteDelete)
	c.id("do", &m.DO)
	c.class(&m.Class)
	num(c, "epoch", &m.Epoch)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	list(c, "delete", &m.Delete, 1, plainField)
	num(c, "stamp", &m.Stamp)
}

// DBWriteKind is what a DBWrite does.
type DBWriteKind uint8

// The kinds of a DBWrite.
const (
	DBWriteSet    DBWriteKind = 1 // changes fields, like DBSet
	DBWriteCreate DBWriteKind = 2 // makes the row, like DBCreate
	DBWriteDelete DBWriteKind = 3 // removes the row, like DBDelete
)

// String is "set", "create" or "delete".
func (k DBWriteKind) String() string {
	switch k {
	case DBWriteSet:
		return "set"
	case DBWriteCreate:
		return "create"
	case DBWriteDelete:
		return "delete"
	}
	return "write " + strconv.Itoa(int(k))
}

// DBWritten says that a DBWriteAll was done, and what was left out of it.
//
//	database → asker
type DBWritten struct {
	Context uint32
	Rows    []uint64 // the new versions of the rows, in the order of the writes; 0 where everything was left out
	Lost    []DBLost // one for each row in which something was left out
}

func (*DBWritten) Type() Type       { return 5108 }
func (m *DBWritten) String() string { return text(m) }
func (m *DBWritten) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBWritten) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "rows", &m.Rows, 1, plainRow)
	list(c, "lost", &m.Lost, 5, nest[*DBLost])
}

// DBLost says why some or all changes of a row were left out.
type DBLost struct {
	DO     do.ID
	Fields []fields.Number // that were neither set nor removed
	Code   Code
	Text   string
}

func (m *DBLost) code(c *coder) {
	c.id("do", &m.DO)
	list(c, "fields", &m.Fields, 1, plainField)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
}

// DBHeld says that a part of a DBWriteAll waits because the database takes no writes. DBWritten or Failed comes later.
//
//	database → state server
type DBHeld struct {
	Context uint32
	Code    Code // CodeReadOnly or CodeDiskFull
	Text    string
}

func (*DBHeld) Type() Type       { return 5109 }
func (m *DBHeld) String() string { return text(m) }
func (m *DBHeld) Facts() Facts   { return Facts{Kind: Part, Context: m.Context} }

func (m *DBHeld) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
}

// AskParts asks the State of a partition for all parts of bundles that the database role may lack. PartsSent follows them, once the bundles
// that are undecided at that moment have been decided. The question is repeated until it has an answer.
//
//	database → partition
type AskParts struct {
	Round     uint64
	Partition do.Partition
	New       bool // the database role has just started, and has none of the parts that were sent to its predecessor
}

func (*AskParts) Type() Type       { return 5141 }
func (m *AskParts) String() string { return text(m) }
func (m *AskParts) Facts() Facts   { return Facts{} }

func (m *AskParts) code(c *coder) {
	num(c, "round", &m.Round)
	num(c, "partition", &m.Partition)
	c.bool("new", &m.New)
}

// PartsSent answers AskParts. The director answers for a partition without a State.
//
//	state server, director → control database
type PartsSent struct {
	Round     uint64
	Partition do.Partition
}

func (*PartsSent) Type() Type       { return 5142 }
func (m *PartsSent) String() string { return text(m) }
func (m *PartsSent) Facts() Facts   { return Facts{} }

func (m *PartsSent) code(c *coder) {
	num(c, "round", &m.Round)
	num(c, "partition", &m.Partition)
}
