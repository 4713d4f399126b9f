package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// releases has the instances of a pool that the process is giving up.
type releases struct {
	*env
	link     *clusterLink
	draining *draining
	transits *transits
	lane     *lane
	loans    *loans

	byTop map[do.ID]*release
}

// release gives up one instance of a pool, while the process goes on with the others. It takes the steps of
// draining.go. Then the objects are in transit, until their States have given them to the heir. If a step takes too
// long, the instance stays, and no handler is cut off.
type release struct {
	releases *releases
	tops     []do.ID

	hold     *loop.Gate // of new calls, events and timers; nil: they still run
	transits []*transit // of the last step
}

// begin stops running some objects and their descendants, and calls released when all their changes are applied.
func (rs *releases) begin(tops []do.ID, released func(*wire.ReleaseTrees)) {
	if slices.ContainsFunc(tops, func(id do.ID) bool { return rs.byTop[id] != nil }) {
		return
	}

	r := &release{releases: rs, tops: tops}
	for _, id := range tops {
		rs.byTop[id] = r
	}

	rs.draining.awaitLull(r.concerns, r.next(func() {
		r.hold = new(loop.Gate)
		rs.draining.pollUntil(r.isQuiet, r.next(func() { r.letGo(released) }))
	}))
}

// next returns what follows a step: the next one, or the end if it has failed.
func (r *release) next(step func()) func(ok bool) {
	return func(ok bool) {
		if ok {
			step()
		} else {
			r.end()
		}
	}
}

func (r *release) letGo(released func(*wire.ReleaseTrees)) {
	for _, id := range r.tops {
		r.freeze(r.releases.Objects[id])
	}
	r.hold.Open(&r.releases.Scheduler) // the transits hold them now

	r.releases.draining.pollUntil(r.isSettled, func(ok bool) {
		if !ok || !r.isQuiet() {
			r.end()
			return
		}

		r.thawMoved()
		released(r.trees())
		r.releases.draining.pollUntil(func() bool {
			r.thawMoved()
			return r.hasLeft()
		}, func(bool) { r.end() })
	})
}

// freeze puts an object and its descendants in transit, and sends what they have not sent yet. o may be nil.
func (r *release) freeze(o *Object) {
	if o == nil || !o.Runs || o.residence.transit != nil {
		return
	}

	o.sendHeld()
	o.SaveOutsideChanges()
	r.releases.loans.giveBack(o)
	r.releases.lane.book(o)

	t := &transit{transits: r.releases.transits, o: o, parent: o.At.Parent, released: true}
	o.residence.transit = t
	r.releases.transits.byParent.add(t.parent, o)
	r.transits = append(r.transits, t)
	for _, child := range o.childrenRunHere() {
		r.freeze(child)
	}
}

// concerns reports whether a handler has used an object of the instance.
func (r *release) concerns(a *Handler) bool {
	for o := range a.involved() {
		if r.releases.of(o) == r {
			return true
		}
	}
	return false
}

func (r *release) isQuiet() bool { return len(r.releases.draining.midway(r.concerns)) == 0 }

func (r *release) isSettled() bool {
	return !slices.ContainsFunc(r.transits, func(t *transit) bool {
		return len(t.o.Unanswered) > 0 || t.o.Doubt != nil
	})
}

// trees returns the parts that the instance has in each shard.
func (r *release) trees() *wire.ReleaseTrees {
	tops, shardOf := slices.Clone(r.tops), r.releases.link.Shards.Of
	for _, t := range r.transits {
		if t.IsClosed() && r.releases.byTop[t.o.ID] != r && shardOf(t.o.ID) != shardOf(t.parent) {
			tops = append(tops, t.o.ID)
		}
	}

	shards := map[do.Partition]bool{}
	for _, id := range tops {
		shards[shardOf(id)] = true
	}
	return &wire.ReleaseTrees{Tops: tops, States: uint32(len(shards))}
}

// thawMoved ends the transits of objects that have been moved out of the instance meanwhile.
func (r *release) thawMoved() {
	thawed := map[do.ID]bool{}
	for _, t := range r.transits { // parents come first
		moved := t.o.At.Parent != t.parent || thawed[t.parent]
		if t.IsClosed() && moved && r.releases.of(t.o) != r {
			thawed[t.o.ID] = true
			t.thaw()
		}
	}
}

func (t *transit) thaw() {
	t.end()
	t.transits.check(t.o)
}

func (r *release) hasLeft() bool {
	return !slices.ContainsFunc(r.transits, func(t *transit) bool { return t.IsClosed() })
}

// end lets the process go on with whatever it still has of the instance.
func (r *release) end() {
	for _, id := range r.tops {
		delete(r.releases.byTop, id)
	}
	if r.hold.IsClosed() {
		r.hold.Open(&r.releases.Scheduler)
	}

	for _, t := range r.transits {
		if t.IsClosed() {
			t.thaw()
		}
	}
}

// of returns the release that includes the object, or nil.
func (rs *releases) of(o *Object) *release {
	for range len(rs.Objects) { // own moves may have made a cycle
		if o == nil || !o.Runs {
			break
		}
		if r := rs.byTop[o.ID]; r != nil {
			return r
		}
		o = rs.Objects[o.At.Parent]
	}
	return nil
}

// holdOf returns the gate that keeps a new handler from starting while the waiting ones of its instance finish,
// or nil. Ticks and inputs go on.
func (rs *releases) holdOf(a *Handler) *loop.Gate {
	if len(rs.byTop) == 0 || a.turn != nil || a.tick != nil || !a.followsObject() || a.handlesInput() {
		return nil
	}
	if r := rs.of(a.Object); r != nil && r.hold.IsClosed() {
		return r.hold
	}
	return nil
}
