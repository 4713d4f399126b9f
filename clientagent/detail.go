package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/fieldset"
)

// nearCells is the distance up to which a cell is near. A player at the edge of a cell stands next to the neighbors.
const nearCells = 1

// remoteness is how far a watched place is from what the session follows.
type remoteness struct {
	distance uint8 // in cells
	every    uint8 // its feed is sent in one of so many ticks; 0 is 1
	tick     int64 // nanoseconds
}

// round is the timetable of a feed for one reduced rate. All sessions keep to it, so that they share an encoding.
type round struct{ began, next int64 }

// due reports whether detail by distance lets the session have the feed now. It begins a round if it is time for that.
func (w *placeWatch) due(now int64) bool {
	if w.every <= 1 {
		return true
	}

	// Ticks are never exactly on time, so a round begins with the nearest one.
	r, period := &w.place.feed.rounds[w.every/4], int64(w.every)*w.tick
	if late := now - r.next; late > -w.tick/2 {
		r.began = now
		r.next = now + period + max(0, -late)*7/8
	}
	return w.toldAt < r.began
}

// noteCenter records where the object of an interest is, after its rules were updated.
func (t *session) noteCenter(f *follower, at do.Location) {
	f.at, t.ration.measured = at, false
	if slices.ContainsFunc(f.rules, func(r *zoneRules) bool { return r.detail != do.Detail{} }) {
		t.ration.detailed = true
		t.updateRation()
	}
}

// measureDistances updates the remoteness of all watches, if interests have changed. The nearest interest counts, and
// one that follows nothing is at no distance.
func (t *session) measureDistances() {
	if t.ration.measured {
		return
	}
	t.ration.measured, t.ration.detailed = true, false
	t.ration.waiting.stale = true

	for _, w := range t.watches {
		before := w.detailInterval()
		w.remoteness = t.remotenessOf(w)
		if w.detailInterval() != before {
			w.checkIntervals()
		}
		t.ration.detailed = t.ration.detailed || w.tick > 0
	}
}

func (t *session) remotenessOf(w *placeWatch) (nearest remoteness) {
	followers := 0
	for _, h := range t.handles {
		if h.follow == nil || !among(h.follow.locs, w.place.loc) {
			continue
		}
		if r := h.follow.remotenessOf(w.place.loc); followers == 0 || r.distance < nearest.distance {
			nearest = r
		}
		followers++
	}

	if followers < w.handles {
		return remoteness{tick: nearest.tick}
	}
	return nearest
}

// remotenessOf measures from the followed object, or on a grid further up from the parent that carries it.
func (f *follower) remotenessOf(l do.Location) remoteness {
	rulesOf := func(parent do.ID) int {
		return slices.IndexFunc(f.rules, func(r *zoneRules) bool { return r.parent == parent })
	}

	from := f.at
	for range f.outer + 1 {
		i := rulesOf(from.Parent)
		if i < 0 {
			break
		}

		r := f.rules[i]
		if r.parent != l.Parent {
			from = r.at
			continue
		}

		// A cell beyond the radius is seen through an edge.
		if cells, ok := r.grid.Distance(from.Zone, l.Zone); ok && cells <= r.grid.Radius {
			return remoteness{uint8(cells), uint8(fieldset.Every(r.detail, cells)), int64(fieldset.Tick(r.detail))}
		}
		break
	}
	return remoteness{}
}
