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
//	state server → control database
type DBWriteAll struct {
	Context uint32
	Writes  []DBWrite
}

func (*DBWriteAll) Type() Type       { return 5107 }
func (m *DBWriteAll) String() string { return text(m) }
func (m *DBWriteAll) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBWriteAll) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "writes", &m.Writes, 7, nest[*DBWrite])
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
}

func (m *DBWrite) code(c *coder) {
	enum(c, "kind", &m.Kind, DBWriteSet, DBWriteDelete)
	c.id("do", &m.DO)
	c.class(&m.Class)
	num(c, "epoch", &m.Epoch)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	list(c, "delete", &m.Delete, 1, plainField)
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
