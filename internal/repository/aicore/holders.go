package aicore

import (
	"bytes"
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Waking starts at a holder, and does not spread. So each handler has a cause, which decides whether it may wake a
// zone: the game's requests may, and what an object does by itself only may while the object's own zone is held.
// heldzones.go knows which zones are, and parked.go has the handlers that wait because theirs is not.

// cause says on whose behalf a handler runs.
type cause struct {
	kind   causeKind
	recurs bool        // a tick or a timer has started the handler by Do, and may start any number of others
	object *Object     // with byObject; nil for the hook of a zone
	home   do.Location // with byObject: the zone that counts if there is no object, or its parent has gone
	ofDo   bool        // it is inherited from the handler that has started this one by Do
}

type causeKind uint8

const (
	byGame   causeKind = iota // a client, a job, or a timer that belongs to no object
	byObject                  // OnGenerate, a timer or a tick of an object
	byLoop                    // a tick of no object in a zone. Each step counts for the object that it concerns
	byHeld                    // an object in a held zone has called, or somebody who may wake zones waits behind it
	byUnheld                  // an object in any other zone has called
)

// origin returns the cause of the handler.
func (a *Handler) origin() cause {
	fromAI := a.Call != nil && a.Call.Caller.Kind == do.KindAI
	switch {
	case a.cause.kind != byGame:
		return a.cause
	case a.zone != nil:
		return cause{kind: byObject, home: a.zone.At}
	case fromAI && a.Call.Context&wire.ContextHeld != 0:
		return cause{kind: byHeld}
	case fromAI && a.Call.Context&wire.ContextUnheld != 0:
		return cause{kind: byUnheld}
	case a.tick != nil && a.Object.home().IsZero():
		return cause{kind: byLoop}
	case a.Object != nil && (a.tick != nil || a.timer != nil):
		return cause{kind: byObject, object: a.Object}
	}
	return cause{}
}

// causeOfLife returns the cause of OnGenerate, OnDisable or OnDelete. A persistent object is deleted only once, so a
// refund in its OnDelete could not be made up for. That may wake what it needs, unless its zone is only going to sleep.
func (o *Object) causeOfLife(l repository.Life) cause {
	home := o.home()
	if l == repository.Delete && o.Class.Traits().Persistent && !home.IsZero() && o.s.Awake(home) {
		return cause{kind: byHeld}
	}
	return cause{kind: byObject, object: o}
}

// causeOf returns on whose behalf the handler needs some zones. That is never byLoop.
func (a *Handler) causeOf(need *asleepError) cause {
	c := a.origin()
	switch {
	case c.kind != byLoop:
		return c
	case need.subject != nil:
		return cause{kind: byObject, object: need.subject}
	}
	return cause{kind: byObject, home: a.s.awakeBeside(need.first())}
}

// awakeBeside returns a cell next to a location that is awake, a held one if there is any. A game loop that reaches
// into a cell without naming an object is taken to come from there. The result is zero if all of them sleep.
func (s *State) awakeBeside(at do.Location) (beside do.Location) {
	grid, _ := s.GridBelow(at.Parent)
	grid.Radius = 1

	for _, zone := range grid.Around(nil, at.Zone) {
		next := do.Location{Parent: at.Parent, Zone: zone}
		if s.Awake(next) && (beside.IsZero() || s.held(next)) {
			beside = next
		}
	}
	return beside
}

// pages reports whether this side runs a parent whose zones sleep.
func (s *State) pages(parent do.ID) bool {
	o := s.Objects[parent]
	return o != nil && o.Runs && o.Class.Traits().Paged != 0 && s.zones[parent] != nil
}

// upward yields the object and its ancestors, as far as they are here. o may be nil.
func (o *Object) upward(yield func(*Object) bool) {
	for n := 0; o != nil && n <= len(o.s.Objects); n++ { // own moves may have made a cycle, which the State will refuse
		if !yield(o) {
			return
		}
		o = o.s.Objects[o.At.Parent]
	}
}

// home returns the zone that the object is in at any depth, if this side runs its paged parent. o may be nil.
func (o *Object) home() do.Location {
	for x := range o.upward {
		if x.s.pages(x.At.Parent) {
			return x.At
		}
	}
	return do.Location{}
}

// zone returns the zone that has to be held for a cause to wake others, or the zero Location.
func (c cause) zone() do.Location {
	if at := c.object.home(); !at.IsZero() || (c.object != nil && !c.object.Gone) {
		return at
	}
	return c.home
}

// isHolder reports whether the object holds its zone by itself. Its State may take seconds to notice.
func (o *Object) isHolder() bool {
	if o.Owner.Kind == do.KindSession {
		return true
	}
	return o.Class.Marks().Has(fields.Awake) && slices.ContainsFunc(o.Class.Stored(), func(f *do.Field) bool {
		if !f.Keywords.Has(fields.Awake) || evolve.Retired(f) {
			return false
		}
		on, _, _ := fields.ReadBool(o.Values[f.Slot]) // an unset field is false
		return on
	})
}

// travelsWithHolder reports whether the object is a holder, rides on one, or has one as a child. o may be nil.
func (o *Object) travelsWithHolder() bool {
	if o == nil {
		return false
	}

	for x := range o.upward {
		if x.isHolder() {
			return true
		}
		if o.s.pages(x.At.Parent) {
			break
		}
	}

	for _, byZone := range o.s.places[o.ID] {
		for _, set := range byZone {
			for child := range set {
				if child.isHolder() {
					return true
				}
			}
		}
	}
	return false
}

// reasonFor returns the reason with which the handler wakes zones for a cause, or 0 if it may not.
func (a *Handler) reasonFor(c cause) wire.WakeReasons {
	s, home := a.s, c.zone()
	switch {
	case c.kind == byHeld:
		return wire.ForNeighbor
	case c.kind == byUnheld:
		return 0
	case !s.pages(home.Parent):
		return wire.ForGame
	case s.held(home) || c.object.travelsWithHolder():
		return wire.ForNeighbor
	case !s.zones[home.Parent].told && !a.repeatable(): // it cannot wait for the State's first answer
		return wire.ForNeighbor
	}
	return 0
}

// reasonToWake is reasonFor with the exception for persistent objects that walk, whose zones it counts.
func (a *Handler) reasonToWake(need *asleepError) wire.WakeReasons {
	if !a.s.pages(need.parent) { // its children are being loaded anyway
		return wire.ForGame
	}

	switch why := a.reasonFor(a.causeOf(need)); {
	case why != 0:
		return why
	case need.walker != nil:
		return a.s.admitWalker(need)
	case a.Call != nil && a.needsOnlyItsOwnZone(need):
		return wire.ForNeighbor
	}
	return 0
}

// needsOnlyItsOwnZone reports whether the handler only has to wait for the rest of the zone that has just loaded its
// object. That wakes nothing.
func (a *Handler) needsOnlyItsOwnZone(need *asleepError) bool {
	at := need.first()
	return len(need.zones) == 1 && at == a.Object.home() && a.s.zones[at.Parent].phases[at.Zone] < wire.ZoneAwake
}

// walks reports whether a move by the handler is the step of a persistent object, rather than that of goods which
// are put down somewhere.
func (a *Handler) walks(o *Object, from, to do.Location) bool {
	return o.Class.Traits().Persistent && (from.Parent == to.Parent || o == a.origin().object)
}

// findWalker notes which persistent object has walked in the handler's run, before that is undone. A caravan that
// looks where it goes could not arrive if only its step woke a zone.
func (a *Handler) findWalker(need *asleepError) {
	for i := range a.ops {
		if p := &a.ops[i]; p.Kind == OpMove && a.walks(p.Object, p.from, p.To) {
			need.walker = p.Object
			return
		}
	}

	o := a.causeOf(need).object
	if o == nil || o.Gone || o.Instance == nil || !o.Class.Traits().Persistent || !o.mayBeOnItsWay() {
		return
	}
	if f := o.Class.Marked(fields.Position); f != nil {
		if now, ok := o.Instance.Value(f.Number); ok && !bytes.Equal(now, o.valueBefore(f)) {
			need.walker = o
		}
	}
}

// mayBeOnItsWay reports whether the object has come from another zone, or a holder can have sent it off. Otherwise it
// was only loaded for somebody else, like a cow in its pen, and the cows that its look would load would look, too.
func (o *Object) mayBeOnItsWay() bool {
	z := o.s.zones[o.At.Parent]
	return o.hasCrossed || (z != nil && (z.wasHeld[o.At.Zone] || !z.told))
}

// causeOfDo returns the cause that a function for Do inherits from the handler.
func (a *Handler) causeOfDo() cause {
	if !a.s.hasPaged.Load() {
		return cause{}
	}

	c := a.origin()
	if c.kind == byUnheld && !a.Object.home().IsZero() { // the call will be over, so there is no caller to wait for
		c = cause{kind: byObject, object: a.Object}
	}
	c.home = c.zone()
	c.recurs = c.recurs || a.tick != nil || a.timer != nil
	c.ofDo = true
	return c
}

// OfHandler reports whether a context is that of a handler, or derived from one.
func OfHandler(ctx context.Context) bool { return handlerOf(ctx) != nil }
