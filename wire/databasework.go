package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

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
