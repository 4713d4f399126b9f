package aicore

import (
	"bytes"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
)

// A row has the values that its Go object had at Insert, and games rely on that when they use the object again. But a
// message to the row, or about it, can only be sent once the row has an id. So a field that has got the id of such a
// message is taken again at the end of the transaction.

// keepMessageIDs does that for all rows that the handler has inserted.
func (a *Handler) keepMessageIDs() error {
	for i := 0; a.rows.messages && i < len(a.ops); i++ {
		if x := a.ops[i].of; x != nil && a.rows.inserted[x] == i {
			if err := a.keepMessageIDsOf(x); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepMessageIDsOf does it for the last row that was made of a Go object, if there is one.
func (a *Handler) keepMessageIDsOf(x *do.Object) error {
	i, ok := a.rows.inserted[x]
	if !ok || !a.rows.messages || i >= len(a.ops) || a.ops[i].of != x {
		return nil
	}

	p := &a.ops[i]
	for _, now := range valuesOf(binding.InstanceOf(x)) {
		f := x.Class().Field(now.Number)
		if !f.Keywords.Has(fields.DB) || !a.namesMessageAbout(now.Value, i) {
			continue
		}
		if err := f.Check(now.Value); err != nil {
			return fmt.Errorf("repository: insert %s: %w", f, err)
		}
		p.Fields = fields.Merge(p.Fields, fields.MapOf(now))
		a.noteInCopy(x, now)
	}
	return nil
}

// idHeader is what comes before the bytes of an id in an encoded value.
var idHeader = bytes.TrimRight(fields.AppendBin(nil, new(do.ID)[:]), "\x00")

// namesMessageAbout reports whether a value contains the id of a message that was sent after an insertion, and whose
// target or argument is the inserted row.
func (a *Handler) namesMessageAbout(value []byte, insertion int) bool {
	row := a.ops[insertion].Object.ID
	for {
		_, value, _ = bytes.Cut(value, idHeader)
		if len(value) < len(row) {
			return false
		}

		i := a.lastOpOn(do.ID(value))
		if i < insertion || !a.ops[i].sendsMessage() {
			continue
		}
		message := a.ops[i].Fields
		if bytes.Contains(message, row[:]) || bytes.Contains(message, []byte(row.String())) {
			return true
		}
	}
}

// noteInCopy notes that a later value of an inserted object is not lost.
func (a *Handler) noteInCopy(x *do.Object, saved fields.Pair) {
	if c := a.copies.find(x); c != nil {
		c.written = append(c.written, saved)
	}
}
