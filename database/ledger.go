package database

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// The backends write the ledger. The role only passes each note on with the operation that it explains.

var ledgerKinds = map[OpKind]ledger.Kind{OpCreate: ledger.Create, OpSet: ledger.Set, OpDelete: ledger.Delete}

// LedgerWrite, for otpd's own packages, returns an operation on an object of a class as the ledger sees it, and reports
// whether it can have entries.
func LedgerWrite(op *Op, class *do.Class) (w ledger.Write, matters bool) {
	if class == nil || len(persist.Ledger(class)) == 0 {
		return w, false
	}

	kind, writes := ledgerKinds[op.Kind]
	w = ledger.Write{Kind: kind, ID: op.ID, Class: class, Fields: op.Fields, Unset: op.Unset, Notes: op.Notes}
	return w, writes && w.Matters()
}

// attachNotes gives each operation the notes about its object, which follow each other.
func attachNotes(ops []Op, notes []wire.Note) {
	if len(notes) == 0 {
		return
	}

	byObject := make(map[do.ID][]wire.Note, len(ops))
	for len(notes) > 0 {
		n := 1
		for n < len(notes) && notes[n].DO == notes[0].DO {
			n++
		}
		byObject[notes[0].DO] = notes[:n:n]
		notes = notes[n:]
	}
	for i := range ops {
		ops[i].Notes = byObject[ops[i].ID]
	}
}

// completeNotes returns the notes for a request that writes one row. Only those of a State are complete.
func (s *State) completeNotes(r *request, given []wire.Note) []wire.Note {
	if !persist.HasLedger(s.schema) || (len(given) > 0 && given[0].Time != 0) {
		return given
	}

	s.noted = max(s.noted+1, s.now)
	note := wire.Note{DO: r.DO, Time: s.noted, Tx: ledger.Hash(r.From.ID, uint64(s.noted))}
	note.By.Caller = r.From
	if len(given) > 0 {
		note.By = given[0].By
	}
	return []wire.Note{note}
}

// noteCount returns how many notes an operation has, with those of its parts.
func (op *Op) noteCount() int {
	n := len(op.Notes)
	for i := range op.Parts {
		n += len(op.Parts[i].Notes)
	}
	return n
}

// keepNotes returns a copy of an operation's notes, so that a transaction that is written again has the same entries.
func (t *keptTx) keepNotes(op *Op) []wire.Note {
	notes := slices.Clone(op.Notes)
	for i := range notes {
		notes[i].Fields = slices.Clone(notes[i].Fields)
		t.bytes += ledger.Weight(&notes[i])
	}
	return notes
}
