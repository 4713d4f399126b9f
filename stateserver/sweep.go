package stateserver

import (
	"bytes"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// sweepKind says which rows go with a deleted parent. A sweep is about all zones, so its orders and its image have the
// kind in place of a zone. Its tombstone has decl.ParentField if it spares.
type sweepKind do.Zone

const (
	sweepAll sweepKind = 0
	// sweepUnowned spares each row that names an account, with all that is below it. The row loses its location.
	// Its own State decides that while nothing else is under way about the row, so no arrival or sale can be missed.
	sweepUnowned sweepKind = 1
)

// sweepOf returns the sweep that follows an OpDelete.
func sweepOf(op *wire.Op) sweepKind {
	if op.Within {
		return sweepUnowned
	}
	return sweepAll
}

// sweepBelow returns the sweep that follows a bundle's deletion of an object or a row.
func (p *part) sweepBelow(id do.ID) sweepKind {
	i := p.index.find(p.Bundle.Ops, wire.OpDelete, id)
	if i < 0 {
		return sweepAll
	}
	return sweepOf(&p.Bundle.Ops[i])
}

// storedSweep returns the sweep that the row of a tombstone stands for.
func storedSweep(row fields.Map) sweepKind {
	if value, _ := row.Get(decl.ParentField); bytes.Equal(value, isParent.Value) {
		return sweepUnowned
	}
	return sweepAll
}

// tombstone returns the tombstone for a sweep of this kind.
func (kind sweepKind) tombstone(parent do.ID) (id do.ID, pairs []fields.Pair) {
	id, pairs = tombstone(parent)
	if kind == sweepUnowned {
		pairs = append(pairs, isParent)
	}
	return id, pairs
}

// spares reports whether a sweep leaves a row in the database.
func (kind sweepKind) spares(k *class, row fields.Map) bool {
	f := persist.AccountField(k.Class)
	if kind != sweepUnowned || f == nil {
		return false
	}

	value, _ := row.Get(f.Number)
	account, _, _ := fields.ReadBin(value)
	return len(account) == len(do.ID{}) && !do.ID(account).IsZero()
}

// removalBy returns how an OpDelete removes its object.
func removalBy(op *wire.Op) removal {
	how := byGame
	how.sweep = sweepOf(op)
	how.unchecked = op.Final
	return how
}

// belowErased returns what becomes of the objects in memory below one whose row is erased.
func (how *removal) belowErased() wire.RowFate {
	switch {
	case how.sweep == sweepAll:
		return wire.RowsErased
	case how.unchecked: // some may be spared, so their AIs must not take them for deleted
		return wire.RowsStay
	}
	return wire.RowsSwept
}

// sweepRow erases or spares a current row below a deleted parent, and has the read wait until that is stored.
func (zr *zoneReads) sweepRow(r *zoneRead, k *class, row *wire.DBObject) {
	s, kind := zr.state, sweepKind(r.At.Zone)
	if kind.spares(k, row.Fields) {
		s.rows.placeGone(row.DO, k.number, placePair(do.Location{}.String()))
		r.waits = append(r.waits, row.DO)
		return
	}

	_, parent := row.Fields.Get(decl.ParentField)
	s.erase(row.DO, k, parent, kind)
	s.rows.noteErased(&origin{request: &wire.DeleteChildren{Parent: r.At.Parent}}, row.DO, k, do.Location{})
	tomb, _ := tombstone(row.DO)
	r.waits = append(r.waits, tomb, row.DO)
}
