package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// release gives up one instance of a pool, while the process goes on with the others. It takes the steps of lull.go.
// Then the objects are in transit, until their States have given them to the heir. If a step takes too long, the
// instance stays, and no handler is cut off.
type release struct {
	s    *State
	tops []do.ID

	hold     *loop.Gate // of new calls, events and timers; nil: they still run
	transits []*transit // of the last step
}

// Release stops running some objects and their descendants, and calls released when all their changes are applied.
func (s *State) Release(tops []do.ID, released func(*wire.ReleaseTrees)) {
	if slices.ContainsFunc(tops, func(id do.ID) bool { return s.releases[id] != nil }) {
		return
	}

	r := &release{s: s, tops: tops}
	if s.releases == nil {
		s.releases = make(map[do.ID]*release)
	}
	for _, id := range tops {
		s.releases[id] = r
	}

	s.AwaitLull(r.concerns, r.next(func() {
		r.hold = new(loop.Gate)
		s.pollUntil(r.isQuiet, r.next(func() { r.letGo(released) }))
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
		r.freeze(r.s.Objects[id])
	}
	r.hold.Open(&r.s.Scheduler) // the transits hold them now

	r.s.pollUntil(r.isSettled, func(ok bool) {
		if !ok || !r.isQuiet() {
			r.end()
			return
		}

		r.thawMoved()
		released(r.trees())
		r.s.pollUntil(func() bool {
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
	o.returnLoan()
	o.book()

	t := &transit{o: o, parent: o.At.Parent, released: true}
	o.residence.transit = t
	r.s.transits.add(t.parent, o)
	r.transits = append(r.transits, t)
	for _, child := range o.childrenRunHere() {
		r.freeze(child)
	}
}

// SaveOutsideChanges sends the changes that were made outside of handlers.
func (o *Object) SaveOutsideChanges() {
	o.UndoSuspect()
	ops, err := o.TakeChanges()
	if err != nil {
		o.s.Report(err)
		return
	}
	o.s.Writes.Emit(ops, &Write{})
}

// concerns reports whether a handler has used an object of the instance.
func (r *release) concerns(a *Handler) bool {
	for o := range a.involved() {
		if o.release() == r {
			return true
		}
	}
	return false
}

func (r *release) isQuiet() bool { return len(r.s.midway(r.concerns)) == 0 }

func (r *release) isSettled() bool {
	return !slices.ContainsFunc(r.transits, func(t *transit) bool {
		return len(t.o.Unanswered) > 0 || t.o.Doubt != nil
	})
}

// trees returns the parts that the instance has in each shard.
func (r *release) trees() *wire.ReleaseTrees {
	tops, shardOf := slices.Clone(r.tops), r.s.Shards.Of
	for _, t := range r.transits {
		if t.IsClosed() && r.s.releases[t.o.ID] != r && shardOf(t.o.ID) != shardOf(t.parent) {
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
		if t.IsClosed() && moved && t.o.release() != r {
			thawed[t.o.ID] = true
			t.thaw()
		}
	}
}

func (t *transit) thaw() {
	t.end()
	t.o.checkTransit()
}

func (r *release) hasLeft() bool {
	return !slices.ContainsFunc(r.transits, func(t *transit) bool { return t.IsClosed() })
}

// end lets the process go on with whatever it still has of the instance.
func (r *release) end() {
	for _, id := range r.tops {
		delete(r.s.releases, id)
	}
	if r.hold.IsClosed() {
		r.hold.Open(&r.s.Scheduler)
	}

	for _, t := range r.transits {
		if t.IsClosed() {
			t.thaw()
		}
	}
}

// release returns the release that includes the object, or nil.
func (o *Object) release() *release {
	s := o.s
	for range len(s.Objects) { // own moves may have made a cycle
		if o == nil || !o.Runs {
			break
		}
		if r := s.releases[o.ID]; r != nil {
			return r
		}
		o = s.Objects[o.At.Parent]
	}
	return nil
}

// holdOfRelease returns the gate that keeps a new handler from starting while the waiting ones of its instance finish,
// or nil. Ticks and inputs go on.
func (a *Handler) holdOfRelease() *loop.Gate {
	if len(a.s.releases) == 0 || a.turn != nil || a.tick != nil || !a.followsObject() || a.handlesInput() {
		return nil
	}
	if r := a.Object.release(); r != nil && r.hold.IsClosed() {
		return r.hold
	}
	return nil
}
