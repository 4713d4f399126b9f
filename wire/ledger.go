package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// What the ledger needs to know beyond the values in rows. None of this is sent unless the schema has the keyword
// ledger. AIs never receive it. docs/development/consistency.md has the steps.

// Cause says who has asked for a change. The member By of a request has at most one.
type Cause struct {
	Handler  string     // as in "Hero.Buy"
	Caller   do.Channel // of the handler; without a handler, the sender of the request
	Account  do.ID      // of the caller
	Operator string
}

func (m *Cause) code(c *coder) {
	c.string("handler", &m.Handler)
	c.channel("caller", &m.Caller)
	c.id("account", &m.Account)
	c.string("operator", &m.Operator)
}

// causedBy visits By, which is the last member of a request.
func causedBy(c *coder, by *[]Cause) {
	if c.optional(len(*by) == 0) {
		list(c, "by", by, 5, nest[*Cause])
	}
}

// CauseOf returns the cause that a request to a State names, or the zero Cause.
func CauseOf(request Body) Cause {
	if by := causesOf(request); by != nil && len(*by) > 0 {
		return (*by)[0]
	}
	return Cause{}
}

// SetCause names the cause of a request that can change rows. It ignores any other message.
func SetCause(request Body, cause Cause) {
	if by := causesOf(request); by != nil {
		*by = []Cause{cause}
		return
	}

	switch b := request.(type) {
	case *DBCreate:
		b.Notes = []Note{{DO: b.DO, By: cause}}
	case *DBSet:
		b.Notes = []Note{{DO: b.DO, By: cause}}
	case *DBDelete:
		b.Notes = []Note{{DO: b.DO, By: cause}}
	}
}

// causesOf returns the member By of a request, or nil if it has none.
func causesOf(request Body) *[]Cause {
	switch b := request.(type) {
	case *SetFields:
		return &b.By
	case *Bundle:
		return &b.By
	case *DeleteFields:
		return &b.By
	case *DeleteRAM:
		return &b.By
	case *DeleteDisk:
		return &b.By
	case *DeleteChildren:
		return &b.By
	case *DeleteZones:
		return &b.By
	case *DBTransact:
		return &b.By
	}
	return nil
}

// Note explains the write of a row, or one of the changes that the write sums up. The database makes the entries of the
// ledger from the notes, the write, and the row as it was before.
type Note struct {
	DO     do.ID
	Kind   NoteKind
	Time   int64  // Unix nanoseconds. No other note of its writer has the same. 0: the database role sets Time and Tx
	Tx     uint64 // the same for all notes of a transaction
	At     do.Location
	By     Cause
	With   []do.ID    // the first objects of the transaction, which may include DO
	Fields fields.Map // NoteSet, NoteCreate: the new values; nil removes one
	Merged bool       // it stands for several changes
	Again  bool       // the database may have its entries already
}

func (m *Note) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "kind", (*uint8)(&m.Kind))
	c.int("time", &m.Time)
	num(c, "tx", &m.Tx)
	c.location("at", &m.At)
	c.nested("by", &m.By)
	list(c, "with", &m.With, 1, plainID)
	c.fields("fields", &m.Fields)
	c.bool("merged", &m.Merged)
	c.bool("again", &m.Again)
}

// NoteKind says what a Note is about.
type NoteKind uint8

// The kinds of notes.
const (
	NoteWhole  NoteKind = 0 // everything that the write changes
	NoteSet    NoteKind = 1
	NoteCreate NoteKind = 2
	NoteDelete NoteKind = 3
)

// notes visits Notes, which is the last member of a message.
func notes(c *coder, v *[]Note) {
	if c.optional(len(*v) == 0) {
		list(c, "notes", v, 11, nest[*Note])
	}
}
