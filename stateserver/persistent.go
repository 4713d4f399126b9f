package stateserver

import (
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// The row of a persistent object is created, moved and removed by the batch, like any other change. Its location is the value of
// decl.PlaceField. That it is new or has to go is the value of one more field, which never reaches the database. So
// these changes replace each other, are tried again, and get into images just as values do.

// kindField is that field. Its value is the wire.DBWriteKind.
const kindField = decl.PlaceField - 1

var (
	putRow   = fields.Pair{Number: kindField, Value: fields.AppendUint(nil, uint64(wire.DBWritePut))}
	eraseRow = fields.Pair{Number: kindField, Value: fields.AppendUint(nil, uint64(wire.DBWriteErase))}
	isParent = fields.Pair{Number: decl.ParentField, Value: fields.AppendBool(nil, true)}
)

func placePair(place string) fields.Pair {
	return fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, place)}
}

// placeOf returns the text of an encoded decl.PlaceField. It is empty for nil.
func placeOf(value []byte) string {
	text, _, _ := fields.ReadString(value)
	return string(text)
}

// rowWrite returns the write of some changes of a row.
func rowWrite(id do.ID, class uint32, pairs []fields.Pair) wire.DBWrite {
	w := wire.DBWrite{Kind: wire.DBWriteSet, DO: id, Class: class}
	if n := len(pairs); n > 0 && pairs[n-1].Number >= kindField {
		if i, found := search(pairs, kindField); found {
			kind, _, _ := fields.ReadUint(pairs[i].Value)
			w.Kind, pairs = wire.DBWriteKind(kind), slices.Delete(slices.Clone(pairs), i, i+1)
		}
	}
	if w.Kind == wire.DBWriteErase {
		pairs = nil
	}
	w.Fields, w.Delete = split(pairs)
	return w
}

// unwritten returns the newest value of a field that the row may not have yet.
func (w *rowWriter) unwritten(n fields.Number) (value []byte, ok bool) {
	for _, pairs := range [...][]fields.Pair{w.dirty, w.inFlight} {
		if i, found := search(pairs, n); found {
			return pairs[i].Value, true
		}
	}
	return nil, false
}

// place writes what a creation, move or deletion changes in a row, in one group with everything else that the message changes.
func (rs *rows) place(w *rowWriter, pairs ...fields.Pair) {
	for _, p := range pairs {
		rs.write(w, p.Number, p.Value)
	}
	rs.placed = append(rs.placed, w)
}

// placeGone is place for a row without an object in memory.
func (rs *rows) placeGone(id do.ID, class uint32, pairs ...fields.Pair) {
	rs.placed = append(rs.placed, rs.writeGone(id, class, pairs))
}

// fileGone is called when a row may have got another unwritten place, or its object has come or gone. A row without an
// object is listed below the parent of that place, since a read there would not find it in the database yet.
func (rs *rows) fileGone(w *rowWriter) {
	var value []byte
	if w.gone {
		value, _ = w.unwritten(decl.PlaceField)
	}
	if value != nil {
		rs.fileBelow(w, parentIn(placeOf(value)))
	} else if w.below != "" {
		rs.fileBelow(w, "")
	}
}

// parentIn returns the part of a place that names its parent.
func parentIn(place string) string {
	parent, _, _ := strings.Cut(place, "/")
	return parent
}

// fileBelow gives a row another key in goneBelow, or none if that is empty.
func (rs *rows) fileBelow(w *rowWriter, parent string) {
	if w.below == parent {
		return
	}

	if set := rs.goneBelow[w.below]; set.Len() > 1 {
		set.Remove(w)
	} else {
		delete(rs.goneBelow, w.below)
	}

	if w.below = parent; parent == "" {
		return
	}
	if rs.goneBelow[parent] == nil {
		rs.goneBelow[parent] = new(ordered.Set[*rowWriter])
	}
	rs.goneBelow[parent].Add(w)
}

// dirtyRows returns the rows that lack changes.
func (rs *rows) dirtyRows() (list []*rowWriter) {
	groups := slices.Concat(rs.ready, rs.stuck)
	if rs.flight != nil {
		groups = append(groups, rs.flight.groups...)
	}
	for _, g := range groups {
		list = append(list, g.members...)
	}
	return list
}

// awaitRows answers when the database has the creations, deletions or changes that an AI asks about.
func (rs *rows) awaitRows(m *wire.Message, b *wire.AwaitRows, out *wire.Outbox) {
	if len(b.Changed) > 0 {
		writers := make([]*rowWriter, len(b.Changed))
		for i, id := range b.Changed {
			writers[i] = rs.all[id]
			if why, lost := rs.lost.get(id, rs.now); lost && (writers[i] == nil || !writers[i].pending()) {
				_ = rs.fail(requestOf(m), why.code, why.text, out) // the refusal has overtaken the question
				return
			}
		}
		rs.commit(&commit{request: requestOf(m)}, out, writers...)
		return
	}

	list := []*rowWriter{rs.all[b.DO]}
	if b.All {
		list = rs.dirtyRows()
	}
	rs.commit(&commit{request: requestOf(m)}, out, slices.DeleteFunc(list, func(w *rowWriter) bool {
		if w == nil {
			return true
		}
		_, has := w.unwritten(kindField)
		return !has
	})...)
}

// takesOut reports whether a bundle takes a persistent object out of one in another State. The database has to decide that. Otherwise the
// other State could delete the parent, and after a crash of this one the row would still be below it. A deletion counts if other rows
// change with it: the parent would take the object along, and what was given for it would be lost.
func (d *draft) takesOut() bool {
	by := func(kind wire.OpKind) bool {
		return slices.ContainsFunc(d.moves, func(mv planned) bool { return d.ops[mv.step].Kind == kind && d.state.objects[mv.id].insideForeign() })
	}
	return by(wire.OpMove) || by(wire.OpDelete) && len(d.state.participant.writes(&wire.Bundle{Ops: d.ops})) > 1
}

// insideForeign reports whether the object's row would be swept with that of an object in another State, other than a well-known one.
func (o *object) insideForeign() bool {
	for ; o != nil && o.class.comesWithZone && o.place != nil && !o.place.loc.Parent.IsWellKnown(); o = o.place.family.parent {
		if o.place.family.foreign {
			return true
		}
	}
	return false
}

// firstRow returns the row with which a persistent or inserted object is created.
func (o *object) firstRow(given fields.Map, at do.Location) []fields.Pair {
	pairs := o.class.forRow(&wire.Op{Fields: given.Filter(func(n fields.Number) bool {
		f := o.class.Field(n)
		return f != nil && n < kindField && f.HasValue()
	})})
	if !o.class.persistent {
		return pairs
	}
	return append(pairs, putRow, placePair(at.String()))
}

// giveRow gives a new object its row, if it is persistent. inserted is the row that a transaction has written for it, or nil.
func (s *State) giveRow(o *object, given fields.Map, at do.Location, inserted *wire.DBWrite) {
	if inserted == nil && !o.class.persistent {
		return
	}
	w := s.rows.attach(o, 0)
	if s.inactives.recentlyDeleted.drop(o.id); inserted == nil {
		s.rows.place(w, o.firstRow(given, at)...)
		s.rows.noteValues(w, o.class, wire.NoteCreate, at, given)
		return
	}
	_, w.parent = inserted.Fields.Get(decl.ParentField)
}

// persistent reports whether the object is persistent. It is not after a DeleteDisk.
func (o *object) persistent() bool { return o.class.persistent && o.row() != nil }

// moved writes the new location of a persistent object. A walk within a grid is saved together with the position.
func (s *State) moved(o *object, from do.Location) {
	to := o.location()
	if f := o.class.Marked(fields.Position); f != nil && f.Save > 0 && to.Parent == from.Parent {
		s.rows.postpone(o.row(), f.Save)
		return
	}
	if s.rows.place(o.row(), placePair(to.String())); to.Parent != from.Parent {
		s.left(o, from.Parent)
	}
}

// left puts the rows that were above an object into one group with its own. If one were deleted first, a crash would have that row swept.
func (s *State) left(o *object, parent do.ID) {
	for p := s.objects[parent]; o.class.comesWithZone && p != nil && p.persistent(); p = s.objects[p.location().Parent] {
		if p.row().parent && s.waits.blockOf(p.id) == nil {
			s.rows.place(p.row(), isParent)
		}
	}
}

// markParent notes in the row of a parent that an object of a class may come below it. It returns the row while the database lacks that.
func (s *State) markParent(parent do.ID, class uint32) *rowWriter {
	o, k := s.objects[parent], s.class(class)
	if o == nil || k == nil || !k.comesWithZone || !o.persistent() {
		return nil
	}
	w := o.row()
	if !w.parent {
		w.parent = true
		s.grids.changed(o)
		s.rows.place(w, isParent)
	}
	if _, lacks := w.unwritten(decl.ParentField); !lacks {
		return nil
	}
	return w
}

// keeps refuses an object below a parent of this State where its row would never be found again. planned says that the same bundle creates
// or moves the parent.
func (ms *moves) keeps(parent do.ID, class uint32, planned func() bool) (code wire.Code, text string) {
	s := ms.state
	k := s.class(class)
	if k == nil || !k.comesWithZone || parent.IsZero() || parent.IsWellKnown() || !s.mine(parent) {
		return wire.CodeOK, ""
	}
	switch o := s.objects[parent]; {
	case o == nil && !planned():
		return wire.CodeNoParent, "a persistent " + k.Name() + " needs a parent that is in memory"
	case o != nil && !o.persistent():
		return wire.CodeDenied, "a persistent " + k.Name() + " needs a parent that is persistent or well-known, and that is a " + o.class.Name()
	}
	return wire.CodeOK, ""
}

// storesAsParent reports whether the rows of a bundle mark an object as a parent. That bundle may move others into it
// although it is not in memory, since the database gets all these rows together.
func storesAsParent(rows []wire.DBWrite, id do.ID) bool {
	i := slices.IndexFunc(rows, func(row wire.DBWrite) bool { return row.DO == id })
	if i < 0 {
		return false
	}
	_, marked := rows[i].Fields.Get(decl.ParentField)
	return marked
}

// deleted begins the place of a tombstone: the mark that rows below a deleted object are still to be removed. The object's id follows.
const deleted = wire.TombstonePrefix

func tombstone(parent do.ID) (id do.ID, pairs []fields.Pair) {
	place := deleted + parent.String()
	return wire.MarkID(parent, place), []fields.Pair{putRow, placePair(place)}
}

// hasRowsBelow reports whether there may be rows below a persistent object.
func hasRowsBelow(id do.ID, k *class, parent bool) bool {
	return parent || id.IsWellKnown() || k.Traits().Paged != 0
}

// erase removes the row of a persistent object, which is not in memory or about to leave it.
func (s *State) erase(id do.ID, k *class, parent bool, below sweepKind) {
	s.rows.placeGone(id, k.number, eraseRow)
	if hasRowsBelow(id, k, parent) {
		tomb, pairs := below.tombstone(id)
		s.rows.placeGone(tomb, s.markClass, pairs...)
		s.paging.sweep(id, below)
		if k.Marks().Has(fields.Grid) {
			s.grids.enqueue(id, true)
		}
	}
}

// settleRow decides about the row of an object that leaves memory, and returns what becomes of the rows below it.
func (s *State) settleRow(o *object, how *removal) wire.RowFate {
	w := o.row()
	switch {
	case !o.persistent():
		if w != nil && how.removed {
			s.rows.detach(o)
		}
	case how.rows == wire.RowsStay || !how.named && !o.class.comesWithZone:
		how.unloaded = true
	case how.rows == wire.RowsErased:
		s.rows.detach(o)
		s.erase(o.id, o.class, w.parent, how.sweep)
		s.rows.noteErased(&s.causes.present, o.id, o.class, o.location())
		s.left(o, o.location().Parent)
		return how.belowErased()
	default:
		return wire.RowsSwept
	}
	return wire.RowsStay
}
