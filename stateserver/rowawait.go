package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// This file is what a participant of a transaction uses of rows.

// await writes the rows of some objects now, and calls done once: with CodeOK when the database has all that they have now, or with the
// reason why it never will. Unless the caller is patient, the first attempt that fails ends the wait, too. The rows are written later all
// the same. Objects without a row are skipped.
func (rs *rows) await(ids []do.ID, patient bool, done func(code wire.Code, text string, out *wire.Outbox), out *wire.Outbox) {
	writers := make([]*rowWriter, len(ids))
	for i, id := range ids {
		writers[i] = rs.all[id]
	}
	rs.commit(&commit{end: done, patient: patient}, out, writers...)
}

// endImpatient ends the waits that do not last through a failed attempt.
func (rs *rows) endImpatient(w *rowWriter, code wire.Code, text string, out *wire.Outbox) {
	for _, c := range slices.Clone(w.commits) {
		if c.end != nil && !c.patient && !c.failed {
			c.failed = true
			rs.commits--
			c.end(code, text, out)
		}
	}
}

// mayWrite returns why a write to the table of a class would fail now, as far as that is known.
func (rs *rows) mayWrite(class uint32) (wire.Code, string) {
	r := rs.refusing[class]
	return r.code, r.text
}

// wrote notes that a transaction has written a row that had no unwritten changes. version is 0 if it is unknown.
func (rs *rows) wrote(id do.ID, version uint64) {
	if w := rs.all[id]; w != nil {
		w.row = version
		rs.note(id)
	}
}

// writeGone writes to the row of an object that has left memory, and returns its writer.
func (rs *rows) writeGone(id do.ID, class uint32, pairs []fields.Pair) *rowWriter {
	w := rs.all[id]
	if w == nil {
		w = &rowWriter{id: id, class: class}
		rs.all[id] = w
	}
	for _, p := range pairs {
		rs.write(w, p.Number, p.Value)
	}
	rs.retire(w)
	return w
}
