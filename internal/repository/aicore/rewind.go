package aicore

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
)

// crossings lists objects with timed positions under the locations that they have left. An entry stays for at least
// crossingAge. So a rewind finds all that was in a zone there or in State.places, and a step updates no index.
type crossings struct {
	recent, older places
	since         int64 // when recent began
}

const crossingAge = int64(MaxRewind) + maxStampLead

// noteCrossing is called before an object with a trail is listed under its new location.
func (o *Object) noteCrossing() {
	o.trail.saved.in = o.At // a move follows the set of its position

	c := &o.s.crossings
	if c.recent == nil || o.s.Now()-c.since > crossingAge {
		*c = crossings{recent: places{}, older: c.recent, since: o.s.Now()}
	}
	c.recent.add(o)
}

// sighting is a hit, with the position that it had.
type sighting struct {
	hit
	x, y float64
}

// NearAt calls found with each Go object that is listed as a *T and was within a circle at a time, the nearest first.
func NearAt[T any](s *State, at do.Location, x, y, radius float64, seen time.Time, found func(_ *T, x, y float64)) {
	checkList[T](s)
	if !repository.Finite(x, y) || !(radius >= 0) {
		return
	}

	s.transits.lookAbroad(at.Parent)
	c := &circle{at: at, x: x, y: y, radius: min(radius, maxRadius)}
	if grid, ok := s.GridBelow(at.Parent); ok {
		c.grid = grid
	}
	stored := comesWithZones[T](&s.Zones)
	s.Waking.lookAround(c, nil, stored)
	s.noteListing()

	var all []sighting
	then := s.rewindTo(seen)
	for _, p := range [...]places{s.places, s.crossings.recent, s.crossings.older} {
		for t, zones := range p[at.Parent] {
			if listed[T](s, s.byType[t]) {
				c.eachAround(zones, func(set objectSet) { all = c.appendSightings(all, set, then) })
			}
		}
	}
	slices.SortFunc(all, func(a, b sighting) int {
		return cmp.Or(cmp.Compare(a.square, b.square), a.o.ID.Compare(b.o.ID))
	})

	for _, h := range slices.Compact(all) {
		if o := h.o; o.findable() && !o.hidden() && (!stored || s.Zones.sees(o.At)) {
			o.use()
			object, _ := do.As[T](o.Instance.Target())
			found(object, h.x, h.y)
		}
	}
}

// rewindTo bounds a time that a client has chosen.
func (s *State) rewindTo(seen time.Time) int64 {
	if seen.IsZero() {
		return math.MaxInt64
	}
	return s.Now() - int64(max(0, min(time.Unix(0, s.Now()).Sub(seen), MaxRewind)))
}

// eachAround calls fn with the objects of each zone in or next to the circle. Between two samples, an object may have
// crossed a cell in which it never was listed.
func (c *circle) eachAround(zones index[do.Zone], fn func(objectSet)) {
	g := &c.grid
	if !g.Contains(c.at.Zone) {
		fn(zones[c.at.Zone])
		return
	}

	wider := *c
	wider.radius += g.Cell / 2
	left, right, top, bottom := wider.bounds()
	if int64(right-left+1)*int64(bottom-top+1) > int64(len(zones)) {
		for zone, set := range zones {
			if wider.covers(zone) {
				fn(set)
			}
		}
		return
	}

	for row := top; row <= bottom; row++ {
		for col := left; col <= right; col++ {
			fn(zones[g.Start+do.Zone(row)*do.Zone(g.Cols)+do.Zone(col)])
		}
	}
}

// appendSightings appends the objects of a set that were within the circle at a time.
func (c *circle) appendSightings(all []sighting, set objectSet, then int64) []sighting {
	onGrid := c.grid.Contains(c.at.Zone)
	for o := range set {
		p, ok := o.positionAt(then)
		sameGrid := onGrid && p.in.Parent == c.at.Parent && c.grid.Contains(p.in.Zone)
		if !ok || (p.in != c.at && !sameGrid) {
			continue
		}

		if square := (p.x-c.x)*(p.x-c.x) + (p.y-c.y)*(p.y-c.y); square <= c.radius*c.radius {
			all = append(all, sighting{hit{o, square}, p.x, p.y})
		}
	}
	return all
}

// positionAt returns where an object was at a time, or else where it is.
func (o *Object) positionAt(then int64) (p sample, ok bool) {
	if o.Gone {
		return p, false
	}
	if o.trail != nil {
		return o.trail.sampleAt(then), o.trail.known
	}

	if f := o.Class.Marked(fields.Position); f != nil {
		p.in = o.At
		p.x, p.y, ok = fieldset.Position(f, o.Values[f.Slot])
	}
	return p, ok
}
