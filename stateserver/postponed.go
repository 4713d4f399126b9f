package stateserver

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// A change of a field with save= does not make its row dirty. The row is only behind, and catches up when that time
// has passed, or when it is written for another reason. It then takes the values that its object has by then.

// bond is a set of rows that are behind, and that must catch up together because transactions have changed them
// together. It becomes a group when the first of them catches up.
type bond struct {
	members []*rowWriter
}

// postpone has the fields with save=, and the location, written within some time. They are with any earlier write of
// the row.
func (rs *rows) postpone(w *rowWriter, most time.Duration) {
	if at := rs.now + int64(most); !w.behind || at < rs.later.At(w) {
		rs.later.Remove(w)
		rs.later.Add(at, w)
	}

	rs.postponements++
	w.postponement = rs.postponements
	w.behind = true
	if rs.stopping || rs.hasManyNotes(w) {
		rs.catchUp(w)
	}
}

// bind makes one bond of the rows that a transaction has left behind. before is what rs.postponements was when the
// transaction began: a row that is behind only for earlier changes keeps its own time. writers may contain nil.
func (rs *rows) bind(writers []*rowWriter, before uint64) {
	var first *rowWriter
	for _, w := range writers {
		switch {
		case w == nil || !w.behind || w.postponement <= before:
		case first == nil:
			first = w
		case first != w:
			mergeBonds(first.ownBond(), w.ownBond())
		}
	}
}

// ownBond returns the bond of a row, which it creates if there is none.
func (w *rowWriter) ownBond() *bond {
	if w.bond == nil {
		w.bond = &bond{members: []*rowWriter{w}}
	}
	return w.bond
}

// mergeBonds moves the members of the smaller bond into the larger one.
func mergeBonds(into, from *bond) {
	if into == from {
		return
	}
	if len(into.members) < len(from.members) {
		into, from = from, into
	}

	for _, w := range from.members {
		w.bond = into
	}
	into.members = append(into.members, from.members...)
}

// postponed returns what postpone has left out.
func (w *rowWriter) postponed() (pairs []fields.Pair) {
	if !w.behind {
		return nil
	}
	o := w.object
	for slot, f := range o.class.stored {
		if f.Save > 0 {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: o.value(slot)})
		}
	}
	if o.class.persistent {
		pairs = append(pairs, placePair(o.location().String()))
	}
	return pairs
}

// replacePostponed gives the row of a standby a newer value of a field that the owner has postponed. w may be nil.
func (w *rowWriter) replacePostponed(f *do.Field, value []byte) {
	if w == nil || f.Save == 0 {
		return
	}

	for i := range w.dirty {
		if p := &w.dirty[i]; p.Number == f.Number {
			p.Value = append(p.Value[:0], value...)
		}
	}
}

// catchUp adds the postponed changes of a row to its next write, in one group with those of its bond. w may be nil.
func (rs *rows) catchUp(w *rowWriter) {
	switch {
	case w == nil || !w.behind:
	case w.bond == nil:
		rs.writePostponed(w)
	default:
		rs.dissolve(w.bond)
	}
}

// catchUpAll is catchUp for several rows.
func (rs *rows) catchUpAll(writers []*rowWriter) {
	for _, w := range writers {
		rs.catchUp(w)
	}
}

// catchUpGroups is catchUp for the rows of groups that are about to be written. It may merge groups, and add some to
// rs.ready.
func (rs *rows) catchUpGroups(groups []*group) {
	if rs.later.Len() == 0 {
		return
	}

	var behind []*rowWriter // collected first, since a merge moves rows between the groups
	for _, g := range groups {
		for _, w := range g.members {
			if w.behind {
				behind = append(behind, w)
			}
		}
	}
	rs.catchUpAll(behind)
}

// dissolve turns a bond into a group.
func (rs *rows) dissolve(b *bond) {
	for _, w := range b.members {
		w.bond = nil
		rs.writePostponed(w)
	}
	tie(b.members)
}

// writePostponed adds the postponed changes of one row to its next write.
func (rs *rows) writePostponed(w *rowWriter) {
	if w.notes != nil && !w.pending() {
		w.notes.dueSince = rs.now
	}

	for _, p := range w.postponed() {
		rs.write(w, p.Number, p.Value)
	}
	w.behind = false
	rs.later.Remove(w)
}

// dropPostponed forgets the postponed changes of a row that the present message removes. The removal builds on them,
// so the other rows of its bond are written with it.
func (rs *rows) dropPostponed(w *rowWriter) {
	if w.behind && w.notes != nil { // the ledger still needs them, and notes only travel with a dirty row
		rs.writePostponed(w)
	}

	w.behind = false
	rs.later.Remove(w)

	if b := w.bond; b != nil {
		rs.dissolve(b)
		rs.placed = append(rs.placed, b.members...)
	}
}

// stop has everything written that was postponed.
func (rs *rows) stop() {
	for rs.stopping = true; rs.later.Len() > 0; {
		rs.catchUp(rs.later.First())
	}
}
