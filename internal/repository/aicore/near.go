package aicore

import (
	"math"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
)

// near finds objects by their saved position. It has a spatial hash for each Go type and order of magnitude of the radius that the game
// has asked for, so a game that never asks pays nothing. Changes are entered at the next question.
type near struct {
	hashes map[reflect.Type][]*spatialHash
	dirty  objectSet
}

// spatialHash has the objects of one type in square cells.
type spatialHash struct {
	size   float64 // of a cell: a power of two
	zoned  bool    // each zone has its own cells; otherwise all zones of a parent share them, as on a grid
	cells  index[cell]
	listed map[*Object]point
}

type cell struct {
	at       do.Location
	col, row int64
}

type point struct {
	x, y float64
	cell cell
}

// changed is called when the object may have another position or location, or is gone.
func (n *near) changed(o *Object) {
	if len(n.hashes) == 0 || o.Instance == nil || n.hashes[o.Instance.GoType()] == nil {
		return
	}
	n.dirty[o] = struct{}{}
	if o.Gone { // it must not be kept until a question that may never come
		n.update(o)
	}
}

// valueChanged is changed for a new value of a field.
func (o *Object) valueChanged(f *do.Field) {
	if f.Keywords.Has(fields.Position) {
		o.s.near.changed(o)
	}
	if f.Keywords.Has(fields.Watch) {
		o.s.loadFields.check(o)
	}
	o.s.inputs.stir(o, f)
}

func (n *near) update(o *Object) {
	delete(n.dirty, o)
	for _, h := range n.hashes[o.Instance.GoType()] {
		h.update(o)
	}
}

func (h *spatialHash) update(o *Object) {
	old, was := h.listed[o]
	var now point
	is := false
	if f := o.Class.Marked(fields.Position); f != nil && !o.Gone && !o.At.IsZero() {
		now.x, now.y, is = fieldset.Position(f, o.Values[f.Slot])
		now.cell = h.cellOf(o.At, now.x, now.y)
	}
	if was && (!is || old.cell != now.cell) {
		h.cells.remove(old.cell, o)
	}
	if !is {
		delete(h.listed, o)
		return
	}
	if h.listed[o] = now; !was || old.cell != now.cell {
		h.cells.add(now.cell, o)
	}
}

func (h *spatialHash) cellOf(at do.Location, x, y float64) cell {
	if !h.zoned {
		at.Zone = 0
	}
	number := func(v float64) int64 {
		if math.IsNaN(v) {
			return 0
		}
		return int64(max(-1<<50, min(math.Floor(v/h.size), 1<<50)))
	}
	return cell{at, number(x), number(y)}
}

// hash returns the spatial hash for all objects of a type, with cells of one to two radii.
func (n *near) hash(t reflect.Type, all objectSet, radius float64, zoned bool) *spatialHash {
	_, exp := math.Frexp(radius)
	size := math.Ldexp(1, max(exp, -10))
	for _, h := range n.hashes[t] {
		if h.size == size && h.zoned == zoned {
			return h
		}
	}
	h := &spatialHash{size: size, zoned: zoned, cells: make(index[cell]), listed: make(map[*Object]point, len(all))}
	for o := range all {
		h.update(o)
	}
	if n.hashes == nil {
		n.hashes, n.dirty = make(map[reflect.Type][]*spatialHash), make(objectSet)
	}
	n.hashes[t] = append(n.hashes[t], h)
	return h
}

// maxRadius keeps squares of distances finite.
const maxRadius = 1e150

// Near returns the Go objects that are listed as a *T within a radius of x's present position, without x, the nearest first. They are
// in x's zone, or on the same grid if its parent has one.
func Near[T any](s *State, x *do.Object, radius float64) []*T {
	s.transits.lookAbroad(x.Location().Parent)
	centre := s.recordOf(x)
	checkList[T](s)
	if centre == nil || centre.Instance == nil || !(radius >= 0) {
		return nil
	}
	f := centre.Class.Marked(fields.Position)
	if f == nil {
		return nil
	}
	cx, cy, ok := centre.Instance.Position(f)
	if !ok {
		return nil
	}
	for o := range s.near.dirty {
		s.near.update(o)
	}
	radius = min(radius, maxRadius)
	grid, onGrid := s.GridBelow(centre.At.Parent)
	onGrid = onGrid && grid.Contains(centre.At.Zone)
	stored := comesWithZones[T](&s.Zones)
	s.Waking.lookAround(&circle{at: centre.At, grid: grid, x: cx, y: cy, radius: radius}, centre, stored)
	s.noteListing()
	hits := make([]hit, 0, usualHits)
	for t := range s.places[centre.At.Parent] {
		is, known := s.listings.Known(reflect.TypeFor[T](), t) // listed would need an object to find t
		if is || (!known && listed[T](s, s.byType[t])) {
			hits = s.near.hash(t, s.byType[t], radius, !onGrid).appendWithin(hits, centre.At, cx, cy, radius)
		}
	}
	if len(hits) == 0 {
		return nil
	}
	slices.SortFunc(hits, hit.compare)
	list := make([]*Object, 0, len(hits))
	for _, h := range hits {
		if h.o != centre && (!onGrid || grid.Contains(h.o.At.Zone)) && (!stored || s.Zones.sees(h.o.At)) {
			list = append(list, h.o)
		}
	}
	return useAs[T](list)
}

// hit is an object with the square of its distance.
type hit struct {
	o      *Object
	square float64
}

// usualHits is for how many hits Near has room on the stack.
const usualHits = 256

// compare orders hits by distance, and compares their ids only in a tie. No square is NaN.
func (h hit) compare(other hit) int {
	switch {
	case h.square < other.square:
		return -1
	case h.square > other.square:
		return 1
	}
	return h.o.ID.Compare(other.o.ID)
}

func (h *spatialHash) appendWithin(hits []hit, at do.Location, x, y, radius float64) []hit {
	from, to := h.cellOf(at, x-radius, y-radius), h.cellOf(at, x+radius, y+radius)
	for col := from.col; col <= to.col; col++ {
		for row := from.row; row <= to.row; row++ {
			for o := range h.cells[cell{from.at, col, row}] {
				p := h.listed[o]
				if square := (p.x-x)*(p.x-x) + (p.y-y)*(p.y-y); square <= radius*radius {
					hits = append(hits, hit{o, square})
				}
			}
		}
	}
	return hits
}
