package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// A dirty row has only its newest values. For the ledger it also has a note about each change of a marked field, which
// goes wherever the values go: into batches, back into the row, and into images.

// The bounds beyond which the notes of a row merge.
const (
	// A row may have so many notes and bytes once its oldest note has waited for notePatience.
	maxRowNotes     = 100
	maxRowNoteBytes = 1 << 20
	notePatience    = int64(5 * time.Second)

	// While all notes together have maxNoteBytes, a row may have minRowNotes. So busy rows cannot blur quiet ones.
	maxNoteBytes = 32 << 20
	minRowNotes  = 8
)

// maxPostponedNotes is the number of notes at which a row is written although save= would let it wait.
const maxPostponedNotes = 32

// rowNotes are the notes of a row that the database may lack.
type rowNotes struct {
	list   []wire.Note // oldest first
	flying int         // how many of them are in the batch that is in flight
	bytes  int

	dueSince int64 // when save= stopped delaying the oldest note; 0 if it never did
}

// noteSet notes a set of an object with a row, before it is stored.
func (rs *rows) noteSet(o *object, set fields.Map) {
	if o.class.hasLedger {
		rs.noteValues(o.row(), o.class, wire.NoteSet, o.location(), set)
	}
}

// noteValues notes a creation, or a set if it has marked fields. The values have been checked.
func (rs *rows) noteValues(w *rowWriter, k *class, kind wire.NoteKind, at do.Location, values fields.Map) {
	if !k.hasLedger {
		return
	}

	var pairs []fields.Pair
	matters := kind == wire.NoteCreate
	add := func(f *do.Field, value []byte) {
		if ledger.Reads(f) {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
			matters = matters || f.Has(fields.Ledger)
		}
	}
	for it := values.Iter(); it.Next(); {
		switch f := k.Field(it.Number()); {
		case f == nil:
		case f.Kind == do.FieldMolecular:
			_ = f.Split(it.Value(), add)
		default:
			add(f, it.Value())
		}
	}

	if matters {
		note := rs.causes.note(&rs.causes.present, kind, w.id, at)
		note.Fields = fields.MapOf(pairs...)
		rs.addNote(w, note)
	}
}

// noteGone notes what a bundle sets in the row of an object that has left memory since its State voted.
func (rs *rows) noteGone(w *wire.DBWrite, k *class) {
	values := w.Fields
	for _, n := range w.Delete {
		values = fields.Merge(values, fields.MapOf(fields.Pair{Number: n, Value: removed}))
	}
	rs.noteValues(rs.all[w.DO], k, wire.NoteSet, do.Location{}, values)
}

// noteErased notes the removal of a row, which has just become dirty for it.
func (rs *rows) noteErased(from *origin, id do.ID, k *class, at do.Location) {
	if k.hasLedger {
		rs.addNote(rs.all[id], rs.causes.note(from, wire.NoteDelete, id, at))
	}
}

// addNote adds a note to a row, or merges it with the last one.
func (rs *rows) addNote(w *rowWriter, note wire.Note) {
	if w.notes == nil {
		w.notes = new(rowNotes)
	}

	n := w.notes
	if last := len(n.list) - 1; rs.crowded(n) && note.Kind == wire.NoteSet && n.list[last].Kind == wire.NoteSet {
		note = merged(&n.list[last], note)
		rs.weighNotes(n, -ledger.Weight(&n.list[last]))
		n.list = n.list[:last]
		n.flying = min(n.flying, last)
	}

	n.list = append(n.list, note)
	rs.weighNotes(n, ledger.Weight(&note))
}

// crowded reports whether a row has reached a bound.
func (rs *rows) crowded(n *rowNotes) bool {
	if len(n.list) < minRowNotes {
		return false
	}

	full := len(n.list) >= maxRowNotes || n.bytes >= maxRowNoteBytes
	late := rs.now-max(n.list[0].Time, n.dueSince) >= notePatience
	return (full && late) || rs.noteBytes >= maxNoteBytes
}

// hasManyNotes reports whether a row must not be postponed any longer. It is true well before crowded, so that save=
// does not make notes merge.
func (rs *rows) hasManyNotes(w *rowWriter) bool {
	n := w.notes
	if n == nil {
		return false
	}
	return len(n.list) >= maxPostponedNotes || n.bytes >= maxRowNoteBytes/2 || rs.noteBytes >= maxNoteBytes/2
}

// merged returns one note for two sets. It takes the time of the newer one, and with that its identity: the database
// may have the older one already. It only says what is true of both.
func merged(older *wire.Note, newer wire.Note) wire.Note {
	newer.Merged = true
	newer.Fields = fields.Merge(older.Fields, newer.Fields)
	if older.By != newer.By {
		newer.By = wire.Cause{}
	}
	if !slices.Equal(older.With, newer.With) {
		newer.With = nil
	}
	return newer
}

func (rs *rows) weighNotes(n *rowNotes, bytes int) {
	n.bytes += bytes
	rs.noteBytes += bytes
}

// roomForNotes returns an empty list that can take the notes of some groups, or nil if they have none.
func (rs *rows) roomForNotes(groups []*group) []wire.Note {
	if rs.noteBytes == 0 {
		return nil
	}

	n := 0
	for _, g := range groups {
		for _, w := range g.members {
			if w.notes != nil {
				n += len(w.notes.list)
			}
		}
	}
	return slices.Grow([]wire.Note(nil), n)
}

// send appends the notes to those of a batch. Any later attempt may find them stored. n may be nil.
func (n *rowNotes) send(batch []wire.Note) []wire.Note {
	if n == nil {
		return batch
	}

	batch = append(batch, n.list...)
	n.flying = len(n.list)
	for i := range n.list {
		n.list[i].Again = true
	}
	return batch
}

// notesLanded forgets the notes that were in flight.
func (rs *rows) notesLanded(w *rowWriter) {
	n := w.notes
	if n == nil {
		return
	}

	for i := range n.flying {
		rs.weighNotes(n, -ledger.Weight(&n.list[i]))
	}
	n.list = slices.Delete(n.list, 0, n.flying)
	n.flying = 0
	if len(n.list) == 0 {
		w.notes = nil
	}
}

// image returns the notes as a successor needs them, which cannot know what was sent since. n may be nil.
func (n *rowNotes) image() []wire.Note {
	if n == nil {
		return nil
	}

	list := slices.Clone(n.list)
	for i := range list {
		list[i].Again = true
	}
	return list
}

// takeNotes returns the notes of an image, or nil if it has none.
func (rs *rows) takeNotes(image []wire.Note) *rowNotes {
	if len(image) == 0 {
		return nil
	}

	n := &rowNotes{list: slices.Clone(image)}
	for i := range n.list {
		note := &n.list[i]
		note.Fields = slices.Clone(note.Fields)
		n.bytes += ledger.Weight(note)
		rs.causes.last = max(rs.causes.last, note.Time)
	}
	return n
}

// recountNotes adds up the notes that images have brought.
func (rs *rows) recountNotes(dirty []*rowWriter) {
	rs.noteBytes = 0
	for _, w := range dirty {
		if w.notes != nil {
			rs.noteBytes += w.notes.bytes
		}
	}
}
