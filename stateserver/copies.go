package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// In a cluster a State may die before the database has its part of a bundle. So each State of the bundle has copies of what the others
// write, and the database role falls back on these.
//
// A copy can be out of date by then. Its stamp tells: newer values of a row have a higher stamp, and whatever writes these values, or newer
// ones, raises the version of the row at least to that stamp. So a copy is needed exactly if the version is below its stamp.

const (
	// stampGap is the distance between the stamps of a row. It leaves room for writes of older values, each of which raises the version by one.
	stampGap = 64
	// mostEarlier limits the copies that a bundle takes along from earlier ones. These only matter if all States of an earlier bundle die.
	mostEarlier = 32
)

// nextStamp is the stamp for the next change of a row.
func (w *rowWriter) nextStamp() uint64 { return max(w.stamp, w.row) + stampGap }

// presentStamp is the stamp for the values that the row has in memory.
func (w *rowWriter) presentStamp() uint64 {
	if w.changed && w.pending() {
		return w.nextStamp()
	}
	return w.stamp
}

// giveStamp is presentStamp for others to rely on.
func (rs *rows) giveStamp(w *rowWriter) uint64 {
	w.stamp, w.changed = w.presentStamp(), false
	rs.note(w.id)
	return w.stamp
}

// owesStamp reports whether the version of the row may still be below the stamp of a copy.
func (rs *rows) owesStamp(w *rowWriter) bool { return rs.cfg.Cluster && w.stamp > w.row }

// stampToSend is the stamp of a row in a group, or in a part.
func (rs *rows) stampToSend(w *rowWriter, part bool) uint64 {
	switch {
	case !rs.cfg.Cluster:
		return 0
	case part || rs.owesStamp(w):
		return rs.giveStamp(w)
	}
	return w.row + 1 // above those of all copies
}

// willWrite returns copies of what the part of a share will have when its steps are done. Until then its objects are blocked. The first is
// of a row in which it sets something.
func (js *joints) willWrite(sh *share) []wire.DBWrite {
	rs := &js.state.rows
	sets := map[*rowWriter][]fields.Pair{}
	var writers []*rowWriter
	for i := range sh.bundle.Ops {
		op := &sh.bundle.Ops[i]
		o := js.objectOf(sh, op.DO)
		if !setsFields(*op) || o == nil || o.row() == nil {
			continue
		}
		w, pairs := o.row(), o.class.forRow(op)
		if h := sh.block.held; len(pairs) == 0 || h != nil && h.object == o && op.Kind == wire.OpSet { // see stores
			continue
		}
		if sets[w] == nil {
			writers = append(writers, w)
		}
		sets[w] = overlay(sets[w], pairs)
	}
	belong, _ := together(writers, maxGroup)
	writers = append(writers, slices.DeleteFunc(belong, func(w *rowWriter) bool { return sets[w] != nil })...)
	copies := make([]wire.DBWrite, len(writers))
	for i, w := range writers {
		if w.changed && len(w.dirty) == 0 { // what is on its way has no stamp, so another write has to follow
			for _, p := range w.inFlight {
				rs.write(w, p.Number, p.Value)
			}
		}
		c := &copies[i]
		c.Kind, c.DO, c.Class, c.Stamp = wire.DBWriteSet, w.id, w.class, rs.giveStamp(w)
		if sets[w] != nil {
			c.Stamp = w.nextStamp()
		}
		c.Fields, c.Delete = split(overlay(overlay(w.inFlight, w.dirty), sets[w]))
	}
	return newestCopies(copies, rs.earlierCopies(writers))
}

// earlierCopies returns the copies of earlier bundles whose changes some rows have, and which the database may still lack.
func (rs *rows) earlierCopies(writers []*rowWriter) (copies []wire.DBWrite) {
	seen := map[*group]bool{nil: true}
	for _, w := range writers {
		if seen[w.flight] {
			continue
		}
		seen[w.flight] = true
		for _, c := range w.flight.copies {
			if written, _ := rs.copied.get(c.DO, rs.now); written < c.Stamp && len(copies) < mostEarlier {
				copies = append(copies, c)
			}
		}
	}
	return copies
}

// copiesWritten is called with the copies of a part that the database has. Without it States would pass them on to each other for ever.
func (rs *rows) copiesWritten(copies []wire.DBWrite) {
	for _, c := range copies {
		written, _ := rs.copied.get(c.DO, rs.now)
		rs.copied.add(c.DO, max(written, c.Stamp), rs.now)
	}
}

// newestCopies returns the newest copy of each row, in a new slice.
func newestCopies(a, b []wire.DBWrite) []wire.DBWrite {
	all := slices.Concat(a, b)
	newest, at := all[:0], make(map[do.ID]int, len(all))
	for _, c := range all {
		if i, had := at[c.DO]; !had {
			at[c.DO], newest = len(newest), append(newest, c)
		} else if c.Stamp > newest[i].Stamp {
			newest[i] = c
		}
	}
	return newest
}

// newerCopies removes the copies that add nothing to some writes.
func newerCopies(copies, than []wire.DBWrite) []wire.DBWrite {
	stamps := make(map[do.ID]uint64, len(than))
	for _, w := range than {
		stamps[w.DO] = w.Stamp
	}
	return slices.DeleteFunc(copies, func(c wire.DBWrite) bool { return c.Stamp <= stamps[c.DO] })
}
