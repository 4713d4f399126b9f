package clientagent

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/offgrid"
	"github.com/otpd/otpd/wire"
)

// checkMove checks a move (rule 94) and the fields that are set with it (rule 88).
func (pm *permissions) checkMove(t *session, to *target, f *wire.ClientMove) verdict {
	if v := pm.allowed(t, to); !v.ok() {
		return v
	}
	switch {
	case pm.cfg.NoRelocate:
		return fault(wire.ReasonForbiddenMove, "clients may not move objects")
	case to.k == nil || !to.k.owned:
		if t.excused(to.id) {
			return excuse(wire.CodeDenied, "it is no longer owned")
		}
		return fault(wire.ReasonForbiddenMove, "%s is not owned", to.id)
	case f.Location.IsZero() || f.Location.Parent == to.id:
		return fault(wire.ReasonForbiddenMove, "%s cannot move to %s", to.id, f.Location)
	}
	if v := pm.checkSet(t, to, f.Fields); !v.ok() {
		return v
	}
	if v, _ := pm.checkTraits(t, to, f.Location); !v.ok() {
		return v
	}
	if v := pm.checkRoute(to, f.Location, f.Fields); !v.ok() {
		return v
	}
	return pm.mayEnter(t, to.k, f.Location)
}

// checkRoute checks that a move is possible. A zone with edges is entered and left only through them. On a grid, the
// move must contain a position, and this must be in the destination's cell (rules 164, 169). A refusal contains what
// holds instead and is no punishment, because an AI may have moved the object a moment ago.
func (pm *permissions) checkRoute(to *target, l do.Location, set fields.Map) verdict {
	if !pm.schema.zoned {
		return verdict{}
	}
	from := to.k.destination()
	here, there := pm.zones.byParent[from.Parent], pm.zones.byParent[l.Parent]
	for _, r := range []*zoneRules{here, there} {
		if r != nil && r.failed {
			return excuse(wire.CodeTimeout, "the shard of the parent did not answer")
		}
	}
	if from != l && !passes(here, from, there, l) {
		return excuse(wire.CodePlace, "no edge leads from "+from.String()+" to "+l.String())
	}
	if there == nil || !there.grid.Contains(l.Zone) || !to.class.Marks().Has(fields.Position) {
		return verdict{}
	}
	x, y, ok := to.class.PositionIn(set)
	switch {
	case !ok:
		return excuse(wire.CodePlace, "a move on a grid must include the position")
	case !there.grid.Fits(l.Zone, x, y):
		return excuse(wire.CodePlace, "the position is not in "+l.String())
	}
	to.k.o.x, to.k.o.y = x, y
	return verdict{}
}

// passes reports whether there is a way between two locations.
func passes(here *zoneRules, from do.Location, there *zoneRules, to do.Location) bool {
	if sameGrid(here, from, there, to) {
		return true
	}
	closed := here != nil && here.closed(from.Zone) || there != nil && there.closed(to.Zone)
	return !closed || here != nil && here.leads(from.Zone, to) || there != nil && there.leads(to.Zone, from)
}

// sameGrid reports whether two locations are cells of one grid.
func sameGrid(here *zoneRules, from do.Location, there *zoneRules, to do.Location) bool {
	return here == there && here != nil && here.grid.Contains(from.Zone) && here.grid.Contains(to.Zone)
}

// checkPosition checks that a set without a move keeps the object in its cell.
func (pm *permissions) checkPosition(to *target, set fields.Map) verdict {
	if !pm.hasPosition(to) {
		return verdict{}
	}
	if x, y, ok := to.class.PositionIn(set); ok {
		return pm.checkCell(to.k, x, y)
	}
	return verdict{}
}

// checkPositionOf is checkPosition for a single field.
func (pm *permissions) checkPositionOf(to *target, n fields.Number, value []byte) verdict {
	if !pm.hasPosition(to) {
		return verdict{}
	}
	if x, y, ok := to.class.Field(n).PositionIn(value); ok {
		return pm.checkCell(to.k, x, y)
	}
	return verdict{}
}

// hasPosition reports whether the target's positions have to be checked.
func (pm *permissions) hasPosition(to *target) bool {
	return pm.schema.zoned && to.k != nil && to.k.owned && to.class.Marks().Has(fields.Position)
}

// checkCell checks that a position is in the object's cell, or on the way back from outside of the grid, where the game may have put it.
// Locations that are not on a grid have no cell.
func (pm *permissions) checkCell(k *knownObject, x, y float64) verdict {
	l, o := k.destination(), k.o
	if r := pm.zones.byParent[l.Parent]; r != nil && r.grid.Contains(l.Zone) && !r.grid.Fits(l.Zone, x, y) {
		if _, inside := r.grid.ZoneAt(x, y); inside || !offgrid.Returns(r.grid, l.Zone, o.x, o.y, x, y) {
			return excuse(wire.CodePlace, "the position is not in "+l.String())
		}
	}
	o.x, o.y = x, y
	return verdict{}
}

// notePosition keeps the position among some values of an object that a client owns.
func (o *object) notePosition(values fields.Map) {
	if o.owner == nil || o.class == nil || !o.class.Marks().Has(fields.Position) {
		return
	}
	if x, y, ok := o.class.PositionIn(values); ok {
		o.x, o.y = x, y
	}
}
