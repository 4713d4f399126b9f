package aicore

import (
	"bytes"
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
func (wk *waking) origin(a *Handler) cause {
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
	case a.tick != nil && wk.Zones.home(a.Object).IsZero():
		return cause{kind: byLoop}
	case a.Object != nil && (a.tick != nil || a.timer != nil):
		return cause{kind: byObject, object: a.Object}
	}
	return cause{}
}

// causeOfLife returns the cause of OnGenerate, OnDisable or OnDelete. A persistent object is deleted only once, so a
// refund in its OnDelete could not be made up for. That may wake what it needs, unless its zone is only going to sleep.
func (wk *waking) causeOfLife(o *Object, l repository.Life) cause {
	home := wk.Zones.home(o)
	if l == repository.Delete && o.Class.Traits().Persistent && !home.IsZero() && wk.Zones.Awake(home) {
		return cause{kind: byHeld}
	}
	return cause{kind: byObject, object: o}
}

// causeOf returns on whose behalf the handler needs some zones. That is never byLoop.
func (wk *waking) causeOf(a *Handler, need *asleepError) cause {
	c := wk.origin(a)
	switch {
	case c.kind != byLoop:
		return c
	case need.subject != nil:
		return cause{kind: byObject, object: need.subject}
	}
	return cause{kind: byObject, home: wk.Zones.awakeBeside(need.first())}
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
func (wk *waking) travelsWithHolder(o *Object) bool {
	if o == nil {
		return false
	}

	for x := range o.upward {
		if x.isHolder() {
			return true
		}
		if wk.Zones.pages(x.At.Parent) {
			break
		}
	}

	for _, byZone := range wk.places[o.ID] {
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
func (wk *waking) reasonFor(a *Handler, c cause) wire.WakeReasons {
	home := wk.Zones.homeOf(c)
	switch {
	case c.kind == byHeld:
		return wire.ForNeighbor
	case c.kind == byUnheld:
		return 0
	case !wk.Zones.pages(home.Parent):
		return wire.ForGame
	case wk.Zones.held(home) || wk.travelsWithHolder(c.object):
		return wire.ForNeighbor
	case !wk.Zones.byParent[home.Parent].told && !a.repeatable(): // it cannot wait for the State's first answer
		return wire.ForNeighbor
	}
	return 0
}

// reasonToWake is reasonFor with the exception for persistent objects that walk, whose zones it counts.
func (wk *waking) reasonToWake(a *Handler, need *asleepError) wire.WakeReasons {
	if !wk.Zones.pages(need.parent) { // its children are being loaded anyway
		return wire.ForGame
	}

	switch why := wk.reasonFor(a, wk.causeOf(a, need)); {
	case why != 0:
		return why
	case need.walker != nil:
		return wk.Zones.admitWalker(need)
	case a.Call != nil && wk.needsOnlyItsOwnZone(a, need):
		return wire.ForNeighbor
	}
	return 0
}

// needsOnlyItsOwnZone reports whether the handler only has to wait for the rest of the zone that has just loaded its
// object. That wakes nothing.
func (wk *waking) needsOnlyItsOwnZone(a *Handler, need *asleepError) bool {
	at := need.first()
	return len(need.zones) == 1 && at == wk.Zones.home(a.Object) &&
		wk.Zones.byParent[at.Parent].phases[at.Zone] < wire.ZoneAwake
}

// walks reports whether a move by the handler is the step of a persistent object, rather than that of goods which
// are put down somewhere.
func (wk *waking) walks(a *Handler, o *Object, from, to do.Location) bool {
	return o.Class.Traits().Persistent && (from.Parent == to.Parent || o == wk.origin(a).object)
}

// findWalker notes which persistent object has walked in the handler's run, before that is undone. A caravan that
// looks where it goes could not arrive if only its step woke a zone.
func (wk *waking) findWalker(a *Handler, need *asleepError) {
	for i := range a.ops {
		if p := &a.ops[i]; p.Kind == OpMove && wk.walks(a, p.Object, p.from, p.To) {
			need.walker = p.Object
			return
		}
	}

	o := wk.causeOf(a, need).object
	if o == nil || o.Gone || o.Instance == nil || !o.Class.Traits().Persistent || !wk.Zones.mayBeOnItsWay(o) {
		return
	}
	if f := o.Class.Marked(fields.Position); f != nil {
		if now, ok := o.Instance.Value(f.Number); ok && !bytes.Equal(now, o.valueBefore(f)) {
			need.walker = o
		}
	}
}

// causeOfDo returns the cause that a function for Do inherits from the handler.
func (wk *waking) causeOfDo(a *Handler) cause {
	if !wk.Zones.hasPaged.Load() {
		return cause{}
	}

	c := wk.origin(a)
	if c.kind == byUnheld && !wk.Zones.home(a.Object).IsZero() {
		// the call will be over, so there is no caller to wait for
		c = cause{kind: byObject, object: a.Object}
	}
	c.home = wk.Zones.homeOf(c)
	c.recurs = c.recurs || a.tick != nil || a.timer != nil
	c.ofDo = true
	return c
}
