package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// The batches in which States write their rows.

// ChunkRows is the number of rows of a batch to which a time limit applies. A larger batch has that time for each chunk.
const ChunkRows = 2000

// DBWriteAll changes the rows of several objects, each named once, in one transaction of the database. If that fails, each group of
// writes is done as a whole or not at all. Only values that the database never takes, because of a constraint for example, are left
// out of a group. DBWritten answers it. Failed says that nothing was written, or with CodeAway that this is not known.
//
//	state server → control database
type DBWriteAll struct {
	Context uint32
	Writes  []DBWrite
	Longer  uint8  // how often its time limit is doubled, because earlier attempts ran out of time; at most 5
	Notes   []Note // for the ledger
}

// MostLonger is the limit of DBWriteAll.Longer.
const MostLonger = 5

func (*DBWriteAll) Type() Type       { return 5107 }
func (m *DBWriteAll) String() string { return text(m) }
func (m *DBWriteAll) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBWriteAll) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "writes", &m.Writes, 7, nest[*DBWrite])
	if c.optional(m.Longer == 0 && len(m.Notes) == 0) {
		num(c, "longer", &m.Longer)
	}
	notes(c, &m.Notes)
}

// DBWrite is the write of one row. Epoch and Row are as in DBSet. Only db fields are stored. The
// Row of a put or an ensure is the version with which a new row begins, unless it is 0.
type DBWrite struct {
	Kind   DBWriteKind
	DO     do.ID
	Class  uint32
	Epoch  uint32
	Row    uint64          // DBWriteSet, DBWriteDelete: the version that the row must have, 0 for any
	Fields fields.Map      // DBWriteSet, DBWriteCreate
	Delete []fields.Number // DBWriteSet: fields to remove
	Group  uint64          // writes that follow each other with the same number are a group
}

func (m *DBWrite) code(c *coder) {
	enum(c, "kind", &m.Kind, DBWriteSet, DBWriteEnsure)
	c.id("do", &m.DO)
	c.class(&m.Class)
	num(c, "epoch", &m.Epoch)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	list(c, "delete", &m.Delete, 1, plainField)
	if c.optional(m.Group == 0) {
		num(c, "group", &m.Group)
	}
}

// DBWriteKind is what a DBWrite does.
type DBWriteKind uint8

// The kinds of a DBWrite.
const (
	DBWriteSet    DBWriteKind = 1 // changes fields, like DBSet
	DBWriteCreate DBWriteKind = 2 // makes the row, like DBCreate
	DBWriteDelete DBWriteKind = 3 // removes the row, like DBDelete
	DBWritePut    DBWriteKind = 4 // makes the row of a persistent object, or replaces it, so it can be repeated
	DBWriteErase  DBWriteKind = 5 // removes such a row if it is there
	DBWriteEnsure DBWriteKind = 6 // makes the row unless it is there
)

// String is "set", "create", "delete", "put", "erase" or "ensure".
func (k DBWriteKind) String() string {
	return enumName(k, "write", []string{
		DBWriteSet: "set", DBWriteCreate: "create", DBWriteDelete: "delete",
		DBWritePut: "put", DBWriteErase: "erase", DBWriteEnsure: "ensure",
	})
}

// DBWritten says that a DBWriteAll was done, and what was left out of it.
//
//	database → asker
type DBWritten struct {
	Context uint32
	Rows    []uint64    // the new versions of the rows, in the order of the writes; 0 where everything was left out
	Lost    []DBLost    // one for each row in which something was left out
	Refused []DBRefusal // the groups of which nothing was written, in order
}

func (*DBWritten) Type() Type       { return 5108 }
func (m *DBWritten) String() string { return text(m) }
func (m *DBWritten) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBWritten) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "rows", &m.Rows, 1, plainRow)
	list(c, "lost", &m.Lost, 5, nest[*DBLost])
	if c.optional(len(m.Refused) == 0) {
		list(c, "refused", &m.Refused, 6, nest[*DBRefusal])
	}
}

// DBRefusal says why a group was not written.
type DBRefusal struct {
	Group uint64
	DO    do.ID  // the object at fault, if there is one
	Row   uint64 // with CodeConflict the version of its row
	Code  Code
	Text  string
}

func (m *DBRefusal) code(c *coder) {
	num(c, "group", &m.Group)
	c.id("do", &m.DO)
	num(c, "row", &m.Row)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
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

// DBWentBack says that the database has lost transactions, and that the database role cannot write them again. States write all
// active objects.
//
//	database → control stateserver
type DBWentBack struct{}

func (*DBWentBack) Type() Type       { return 5146 }
func (m *DBWentBack) String() string { return text(m) }
func (*DBWentBack) Facts() Facts     { return Facts{} }
func (*DBWentBack) code(*coder)      {}

// What the core of the database role receives from its backend. Work is the number that the core gave to the work.

// DBWorked is the outcome of a batch: with CodeOK one result for each operation, in order. With another code nothing was stored.
// With CodeAway that is not known.
//
//	the backend of a database role → its core
type DBWorked struct {
	Work    uint32
	Code    Code
	Text    string
	Results []DBResult
	Back    []DBBack
}

func (*DBWorked) Type() Type       { return 5120 }
func (m *DBWorked) String() string { return text(m) }
func (*DBWorked) Facts() Facts     { return Facts{} }

func (m *DBWorked) code(c *coder) {
	num(c, "work", &m.Work)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	list(c, "results", &m.Results, 8, nest[*DBResult])
	backs(c, &m.Back)
}

// DBBack says that a work found that the database has gone back.
type DBBack struct {
	Number   uint64 // of the last transaction that it had
	Repaired uint32 // transactions that were written again; 0: the missing ones cannot be
}

func (m *DBBack) code(c *coder) {
	num(c, "number", &m.Number)
	num(c, "repaired", &m.Repaired)
}

func backs(c *coder, v *[]DBBack) {
	if c.optional(len(*v) == 0) {
		list(c, "back", v, 3, nest[*DBBack])
	}
}

// DBResult is the outcome of one operation.
type DBResult struct {
	Code   Code
	Text   string
	Class  uint32 // the object's; AnyClass if the operation found no object
	Row    uint64 // version of the row after the operation; with CodeConflict the present one; 1 for a committed transaction
	Field  fields.Number
	Fields fields.Map // the wanted fields; with CodeConflict the present values of the compared ones
	Rows   []DBRow
	Lost   []DBLost // of a group
	Vacant []uint32 // as in DBFound
}

func (m *DBResult) code(c *coder) {
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	c.class(&m.Class)
	num(c, "row", &m.Row)
	c.field(&m.Field)
	c.fields("fields", &m.Fields)
	list(c, "rows", &m.Rows, 4, nest[*DBRow])
	list(c, "lost", &m.Lost, 5, nest[*DBLost])
	vacant(c, &m.Vacant)
}

// DBRow is one object that was found.
type DBRow struct {
	DO     do.ID
	Row    uint64
	Fields fields.Map
}

func (m *DBRow) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
}

// DBSchemaIs has the schema record of the backend after reading it or trying to change it. Text is set only with CodeOK.
// CodeConflict says that somebody else has changed the record first.
//
//	the backend of a database role → its core
type DBSchemaIs struct {
	Work    uint32
	Code    Code
	Reason  string
	Version uint32 // 0: there is none
	Text    []byte
	Back    []DBBack
}

func (*DBSchemaIs) Type() Type       { return 5121 }
func (m *DBSchemaIs) String() string { return text(m) }
func (*DBSchemaIs) Facts() Facts     { return Facts{} }

func (m *DBSchemaIs) code(c *coder) {
	num(c, "work", &m.Work)
	num(c, "code", &m.Code)
	c.string("reason", &m.Reason)
	num(c, "version", &m.Version)
	c.bytes("text", &m.Text)
	backs(c, &m.Back)
}

// How the last writes of a stored object get into the database before it is loaded again (K6, K7): its AI is told that the object
// is gone, runs OnDelete or OnDisable, and writes what is left. Until it says that this is done, the State delays all requests
// for the row.

// AskLastWord asks the AI of an object that is gone for LastWord. It follows Deleted, and is sent again if the AI was cut off and
// asks for the object.
//
//	state server → the AI of an object that went
type AskLastWord struct {
	DO      do.ID
	Version do.Version // of the life that has ended
}

func (*AskLastWord) Type() Type       { return 5024 }
func (m *AskLastWord) String() string { return text(m) }
func (m *AskLastWord) Facts() Facts   { return Facts{DO: m.DO} }

func (m *AskLastWord) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
}

// LastWriteKept is the text of the CodeTimeout for a last write that the State has accepted, while the database does
// not take it.
const LastWriteKept = "the change is kept, but the database has not stored it yet"

// LastWord says that the AI has sent its last writes of an object that is gone. Version is that of AskLastWord, so that the
// answer for another life has no effect.
//
//	AI → the object
type LastWord struct {
	DO      do.ID
	Version do.Version
}

func (*LastWord) Type() Type       { return 5025 }
func (m *LastWord) String() string { return text(m) }
func (m *LastWord) Facts() Facts   { return Facts{DO: m.DO} }

func (m *LastWord) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
}
