package ledger

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/storedvalue"
	"github.com/otpd/otpd/wire"
)

// Reads reports whether entries need the value of a field of a row: it is marked, or names the row's account or place.
func Reads(f *do.Field) bool {
	return f.Has(fields.Ledger) || isOwner(f) || f.Number == decl.PlaceField
}

// isOwner reports whether a field names the account to which its object belongs. The field may be nil.
func isOwner(f *do.Field) bool {
	return f != nil && f.Name == "Account" && f.Kind == do.FieldState && f.Type.Kind() == fields.KindID && !f.Secret
}

// Write is the write of one row.
type Write struct {
	Kind   Kind // Create also replaces a row
	ID     do.ID
	Class  *do.Class
	Fields fields.Map
	Unset  []fields.Number
	Notes  []wire.Note // oldest first
}

// Matters reports whether a write can have entries. If not, its row need not be read.
func (w *Write) Matters() bool { return slices.ContainsFunc(persist.Ledger(w.Class), w.changes) }

// Prunes reports whether the write does nothing but remove a thing of an unchanged zone.
func (w *Write) Prunes() bool {
	return w.Kind == Delete && len(w.Notes) == 1 && w.Notes[0].By.Handler == Pruning
}

// changes reports whether the write gives a field a value, or takes it away.
func (w *Write) changes(f *do.Field) bool {
	_, set := w.Fields.Get(f.Number)
	return w.Kind != Set || set || slices.Contains(w.Unset, f.Number)
}

// AppendDoubts appends the ids of the entries that an earlier attempt at the write may have stored.
func (w *Write) AppendDoubts(ids []do.ID) []do.ID {
	for i := range w.Notes {
		if w.Notes[i].Again {
			ids = append(ids, entryID(&w.Notes[i], 0))
		}
	}
	return ids
}

// Book makes the entries of one transaction of the database.
type Book struct {
	Entries []Entry

	now    int64
	rows   map[do.ID]row
	stored map[do.ID]bool // entries
}

// row is what entries need of a row.
type row struct {
	values [][]byte // as Class.Ledger, in their stored form; nil if there is no row
	owner  do.ID
	at     do.Location
}

// NewBook returns an empty book. now is the time of changes without a note, in Unix nanoseconds.
func NewBook(now int64) *Book {
	return &Book{now: now, rows: map[do.ID]row{}, stored: map[do.ID]bool{}}
}

// HasRow tells the book what a row has before the transaction. Other rows do not exist.
func (b *Book) HasRow(id do.ID, class *do.Class, values fields.Map) {
	b.rows[id] = newRow(class).with(class, values)
}

// HasEntry tells the book that the database has one of the entries of [Write.AppendDoubts].
func (b *Book) HasEntry(id do.ID) { b.stored[id] = true }

// Add adds the entries of a write that has succeeded.
func (b *Book) Add(w *Write) {
	present := b.rows[w.ID]
	final := w.result(present)
	b.rows[w.ID] = final

	var whole *wire.Note
	notes := b.unstored(w.Notes)
	for i := range notes {
		note := &notes[i]
		b.now = max(b.now, note.Time)
		if note.Kind == wire.NoteWhole {
			whole = note
			continue
		}

		next := w.step(present, note)
		b.compare(w.Class, present, next, note)
		present = next
	}

	if whole == nil {
		b.now++
		whole = &wire.Note{DO: w.ID, Time: b.now, Tx: Hash(w.ID, uint64(b.now))}
	}
	b.compare(w.Class, present, final, whole)
}

// unstored returns the notes after the last one that the database has. An attempt stores all of a row's notes or none.
func (b *Book) unstored(notes []wire.Note) []wire.Note {
	for i := len(notes) - 1; i >= 0 && len(b.stored) > 0; i-- {
		if b.stored[entryID(&notes[i], 0)] {
			return notes[i+1:]
		}
	}
	return notes
}

// result returns a row after the write.
func (w *Write) result(before row) row {
	switch w.Kind {
	case Delete:
		return row{}
	case Create:
		return newRow(w.Class).with(w.Class, w.Fields)
	}

	after := before.with(w.Class, w.Fields)
	for i := range after.values {
		f := persist.Ledger(w.Class)[i]
		if _, set := w.Fields.Get(f.Number); !set && w.changes(f) {
			after.values[i] = absent(f)
		}
	}
	return after
}

// step returns a row after the change that a note is about.
func (w *Write) step(before row, note *wire.Note) row {
	marked := persist.Ledger(w.Class)
	switch note.Kind {
	case wire.NoteDelete:
		return row{}
	case wire.NoteCreate:
		before = row{values: make([][]byte, len(marked))}
		for i, f := range marked {
			before.values[i] = reset(f)
		}
	}

	after := before.with(w.Class, note.Fields)
	for i := range after.values {
		if !w.changes(marked[i]) { // the database has refused the value for good
			after.values[i] = before.values[i]
		}
	}
	return after
}

// newRow returns a row without values.
func newRow(class *do.Class) row {
	r := row{values: make([][]byte, len(persist.Ledger(class)))}
	for i, f := range persist.Ledger(class) {
		r.values[i] = absent(f)
	}
	return r
}

// with returns a copy of a row that has other values. A row that does not exist stays so.
func (r row) with(class *do.Class, values fields.Map) row {
	if r.values == nil {
		return r
	}

	r.values = slices.Clone(r.values)
	for it := values.Iter(); it.Next(); {
		f, value := class.Field(it.Number()), it.Value()
		switch {
		case it.Number() == decl.PlaceField:
			r.at = wire.StoredAt(values)
		case isOwner(f):
			id, _, _ := fields.ReadBin(value) // nil is no account
			r.owner = do.ID{}
			copy(r.owner[:], id)
		}

		switch i := slices.Index(persist.Ledger(class), f); {
		case i < 0:
		case fields.IsNil(value):
			r.values[i] = reset(f)
		case f.CheckForm(value) == nil: // a note in the world file may be older than the field's type
			r.values[i] = normal(f, value)
		}
	}
	return r
}

// absent returns what an object has in a field that its row lacks.
func absent(f *do.Field) []byte {
	if f.Keywords.Has(fields.Required) {
		return normal(f, f.Initial())
	}
	return nil
}

// reset returns what a row gets for a field that is removed, or is not given at its creation.
func reset(f *do.Field) []byte {
	if f.Default != nil {
		return normal(f, f.Default)
	}
	return absent(f)
}

// normal returns a value as the database would return it, or as it is if the database could not store it.
func normal(f *do.Field, value []byte) []byte {
	stored, err := storedvalue.Normal(f.Type, value)
	if err != nil {
		return value
	}
	return stored
}

// compare adds the entries that lead from one state of a row to another.
func (b *Book) compare(class *do.Class, before, after row, note *wire.Note) {
	first := len(b.Entries)
	kind := Set
	switch {
	case before.values == nil && after.values == nil:
		return
	case before.values == nil:
		kind = Create
		b.Entries = append(b.Entries, Entry{Amount: 1})
	case after.values == nil:
		kind = Delete
	}

	for i, f := range persist.Ledger(class) {
		switch kind {
		case Set:
			b.Entries = appendChanges(b.Entries, f, before.values[i], after.values[i])
		case Create:
			b.Entries = appendChanges(b.Entries, f, nil, unlessZero(f, after.values[i]))
		case Delete:
			b.Entries = appendChanges(b.Entries, f, unlessZero(f, before.values[i]), nil)
		}
	}
	if kind == Delete {
		b.Entries = append(b.Entries, Entry{Amount: -1})
	}

	added, with := b.Entries[first:], others(note)
	for i := range added {
		e := &added[i]
		e.ID, e.Tx, e.Kind = entryID(note, i), note.Tx, kind
		e.Object, e.Class = note.DO, class.Name()
		e.Owner = cmp.Or(before.owner, after.owner)
		e.At = cmp.Or(note.At, before.at, after.at)
		e.By, e.Others, e.Merged = note.By, with, note.Merged
		isNamed := !e.By.Account.IsZero() || e.By.Operator != ""
		if isNamed && e.Sender().IsZero() { // the channel would add nothing, and outlive an erasure
			e.By.Caller = do.Channel{}
		}
	}
}

// others returns the other objects of a note's transaction.
func others(note *wire.Note) (ids []do.ID) {
	for _, id := range note.With {
		if id != note.DO && len(ids) < MaxOthers {
			ids = append(ids, id)
		}
	}
	return ids
}

// Weight returns about how many bytes of memory a note takes.
func Weight(note *wire.Note) int { return 256 + len(note.Fields) + len(note.With)*len(do.ID{}) }
