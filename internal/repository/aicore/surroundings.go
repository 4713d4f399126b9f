package aicore

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
)

// What a look needs to be complete, and what becomes of a tick whose look was not.

// zoneClasses knows which Go types a look may miss in a sleeping zone.
type zoneClasses struct {
	spawned map[string]bool // classes that the hooks of zones have created
	schema  *do.Schema      // for which byType holds
	byType  map[reflect.Type]bool
}

// noteSpawned is told of what the hook of a waking zone has done. A wolf has no row, but it comes with its zone.
func (zc *zoneClasses) noteSpawned(ops []Op) {
	for i := range ops {
		if p := &ops[i]; p.Kind == OpCreate && !zc.spawned[p.Object.Class.Name()] {
			zc.spawned[p.Object.Class.Name()] = true
			zc.schema = nil
		}
	}
}

// comesWithZones reports whether a zone that wakes may bring objects that are listed as a *T.
func comesWithZones[T any](zs *zones) bool {
	if len(zs.byParent) == 0 {
		return true
	}

	zc, t := &zs.classes, reflect.TypeFor[T]()
	if zc.schema != zs.ClusterSchema {
		zc.schema = zs.ClusterSchema
		zc.byType = make(map[reflect.Type]bool)
	}

	comes, known := zc.byType[t]
	if !known {
		// A type that is not registered may be a part of any class.
		b, err := binding.BehaviourOf(zs.Config.Registry, new(T))
		comes = err != nil || slices.ContainsFunc(zc.schema.Classes(), func(c *do.Class) bool {
			return repository.IsA(c, b.Class().Name()) && (persist.ComesWithZone(c) || zc.spawned[c.Name()])
		})
		zc.byType[t] = comes
	}
	return comes
}

// lookForOthers is look for a class that no zone brings. It only waits while objects that are in memory may still be
// on their way to this AI.
func (wk *waking) lookForOthers(parent do.ID, covers func(do.Zone) bool, subject *Object) {
	z := wk.Zones.byParent[parent]
	switch {
	case z == nil:
	case z.loading:
		wk.look(parent, []do.Zone{0}, subject)
	case len(z.rereading) > 0:
		zones := slices.DeleteFunc(repository.SortedKeys(z.rereading), func(zone do.Zone) bool { return !covers(zone) })
		wk.look(parent, zones, subject)
	}
}

// circle is the surroundings of an object.
type circle struct {
	at           do.Location
	grid         do.Grid // zero, or without the zone: the circle is within one zone
	x, y, radius float64
}

// bounds returns the first and last columns and rows that the circle touches, with the objects that have left their
// cells by less than the hysteresis.
func (c *circle) bounds() (left, right, top, bottom int32) {
	g := &c.grid
	cell := func(v float64, n int32) int32 {
		if !(v > 0) {
			return 0
		}
		return int32(min(v/g.Cell, float64(n-1)))
	}

	firstX, firstY := g.Centre(g.Start)
	x, y, reach := c.x-firstX+g.Cell/2, c.y-firstY+g.Cell/2, c.radius+g.Hysteresis
	return cell(x-reach, g.Cols), cell(x+reach, g.Cols), cell(y-reach, g.Rows), cell(y+reach, g.Rows)
}

// covers reports whether the circle touches a zone.
func (c *circle) covers(zone do.Zone) bool {
	if !c.grid.Contains(c.at.Zone) || !c.grid.Contains(zone) {
		return zone == c.at.Zone
	}

	left, right, top, bottom := c.bounds()
	n, cols := zone-c.grid.Start, do.Zone(c.grid.Cols)
	col, row := int32(n%cols), int32(n/cols)
	return left <= col && col <= right && top <= row && row <= bottom
}

// in returns the zones that a circle touches. It may stop once more of them sleep than one look can wake.
func (zs *zones) in(c *circle) (zones []do.Zone) {
	if !zs.pages(c.at.Parent) || !c.grid.Contains(c.at.Zone) {
		return []do.Zone{c.at.Zone}
	}

	enough := len(zs.byParent[c.at.Parent].awake) + MostZonesAtOnce + 1
	left, right, top, bottom := c.bounds()
	for row := top; row <= bottom && len(zones) < enough; row++ {
		for col := left; col <= right && len(zones) < enough; col++ {
			zones = append(zones, c.grid.Start+do.Zone(row)*do.Zone(c.grid.Cols)+do.Zone(col))
		}
	}
	return zones
}

// lookAround is look for the surroundings of an object. stored says that zones bring what is looked for.
func (wk *waking) lookAround(c *circle, o *Object, stored bool) {
	switch {
	case wk.Zones.byParent[c.at.Parent] == nil:
	case stored:
		wk.look(c.at.Parent, wk.Zones.in(c), o)
	default:
		wk.lookForOthers(c.at.Parent, c.covers, o)
	}
}

// AwakeAround reports whether all zones are awake into which Near would look. It wakes none.
func (zs *zones) AwakeAround(x *do.Object, radius float64) bool {
	o := zs.Objects[x.ID()]
	if o == nil || o.Instance == nil || !(radius >= 0) {
		return false
	}

	c := circle{at: o.At, radius: min(radius, maxRadius)}
	if f := o.Class.Marked(fields.Position); f != nil {
		value, _ := o.Instance.Value(f.Number)
		if px, py, ok := fieldset.Position(f, value); ok {
			c.x, c.y = px, py
			c.grid, _ = zs.grids.GridBelow(o.At.Parent)
		}
	}
	return zs.asleep(o.At.Parent, zs.in(&c)) == nil
}

// halfSeen has the sleeping zones that a tick has looked into. An Atomic that may build on such a look is not applied.
type halfSeen struct {
	number uint64                   // of the tick, or of the visit of one that is spread
	inside *asleepError             // by the present Atomic
	before map[*Object]*asleepError // by the object for which the tick has looked outside of Atomic
}

// sawHalf notes the look of a tick.
func (wk *waking) sawHalf(a *Handler, need *asleepError) {
	h := &wk.halfSeen
	if h.number != a.routine.Number {
		*h = halfSeen{number: a.routine.Number}
	}

	if a.atomics > 0 {
		h.inside = h.inside.with(need)
		return
	}

	if o := cmp.Or(wk.origin(a).object, need.subject); o != nil {
		if h.before == nil {
			h.before = make(map[*Object]*asleepError)
		}
		h.before[o] = h.before[o].with(need)
	}
}

// checkSeen refuses a tick's Atomic after a look into a sleeping zone, and wakes that zone if the tick may. A look
// before the Atomic counts if it was for the tick's own object, or around one that the Atomic changes.
func (wk *waking) checkSeen(a *Handler) error {
	h := &wk.halfSeen
	if h.number != a.routine.Number {
		return nil
	}

	need := cmp.Or(h.inside, h.before[a.Object])
	h.inside = nil
	for i := range a.ops {
		p := &a.ops[i]
		need = cmp.Or(need, h.before[p.Object])
		if need != nil && need.subject == nil && p.Kind != OpCreate && !wk.Zones.home(p.Object).IsZero() {
			need.subject = p.Object
		}
	}

	switch {
	case need == nil:
		return nil
	case len(need.zones) > MostZonesAtOnce:
		return fmt.Errorf("repository: atomic: %w", need)
	}

	wk.findWalker(a, need)
	wk.wakeIfAllowed(a, need)
	return need.inTick()
}
