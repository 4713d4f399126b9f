package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// waking decides what becomes of a handler that needs a sleeping zone. The handler wakes the zone and runs again, or is
// parked, or only sees less.
type waking struct {
	*env
	Zones  *zones
	parked *parkedHandlers

	spills   spills
	halfSeen halfSeen
}

// handlerZones is what zones, waking and parkedHandlers keep in each handler.
type handlerZones struct {
	zone    *wire.ZoneState // the zone whose hook it is
	cause   cause           // on whose behalf it wakes zones; zero: that follows from the rest, see origin
	parking *parking        // not nil: it needs a zone that it may not wake
	backlog *backlog        // not nil: it carries goods, and has had to wait for a zone
}

// objectZones is what they keep in each object.
type objectZones struct {
	ungenerated bool     // its OnGenerate or OnRunHere was parked, and has not ended
	hasCrossed  bool     // it has been in another location since it came here
	backlog     *backlog // nil: no handler with its goods has ever waited for a zone
}

// WakeZones waits until some zones are awake. It is a save point.
func (wk *waking) WakeZones(ctx context.Context, parent do.ID, zones []do.Zone) error {
	a, err := wk.CurrentHandler()
	if err == nil {
		err = a.SavePoint()
	}
	if len(zones) == 0 {
		zones = []do.Zone{0}
	}
	if err == nil && len(zones) <= MostZonesAtOnce {
		wk.Zones.renew(parent, wk.Zones.unheld(parent, zones), wire.ForGame)
	}
	switch o, e := wk.Objects[parent], wk.Zones.asleep(parent, zones); {
	case err != nil:
	case o == nil || !o.Runs:
		err = fmt.Errorf("%w: this process does not run it; AddInterest wakes the zones of others",
			repository.ErrNoObject)
	case len(zones) > MostZonesAtOnce:
		err = fmt.Errorf("%w: the limit is %d zones", &wire.Error{Code: wire.CodeOverload}, MostZonesAtOnce)
	case e != nil:
		w := wk.Zones.await(e, wire.ForGame, wk.Scheduler.Deadline(ctx))
		err = w.Await(ctx, &wk.Scheduler, "wake zones of "+parent.String(), loop.EndOfTime)
		if err == nil && w.timedOut {
			err = e.Unwrap()
		}
	}
	if err != nil {
		return fmt.Errorf("repository: wake zones of %s: %w", parent, err)
	}
	return nil
}

// look has the running handler run again if some zones are not awake, whatever it returns. Ticks and the hooks of zones
// only see less: a hook that woke its neighbors would wake the whole map. subject is the object around which it looks,
// or nil.
func (wk *waking) look(parent do.ID, zones []do.Zone, subject *Object) {
	a := wk.running()
	if a == nil || a.zone != nil || wk.Zones.byParent[parent] == nil {
		return
	}
	if !a.inPlainTick() {
		wk.keepNeighbors(a, parent, zones, subject)
	}

	e := wk.Zones.asleep(parent, zones)
	if e == nil {
		return
	}
	e.subject = subject

	switch first, ok := errors.AsType[*asleepError](a.mustRetry); {
	case a.tick != nil:
		wk.sawHalf(a, e)
	case a.mustRetry == nil:
		a.mustRetry = fmt.Errorf("repository: %w", e.retry())
	case ok:
		_ = first.with(e) // which changes it in place
	}
}

// wakeIfAllowed wakes the zones that the handler needs without waiting for them, and reports whether it may.
func (wk *waking) wakeIfAllowed(a *Handler, need *asleepError) bool {
	why := wk.reasonToWake(a, need)
	if why != 0 {
		wk.Zones.renew(need.parent, need.zones, why)
	}
	return why != 0
}

// forMove completes the need of a zone into which the handler brings an object. o is nil for a new one.
func (wk *waking) forMove(a *Handler, need *asleepError, o *Object) *asleepError {
	need.subject = o
	if o != nil && wk.walks(a, o, o.At, need.first()) {
		need.walker = o
	}
	return need
}

// checkStep refuses a step into a sleeping zone that the handler may not wake. It is for steps that do not wait for the
// zone, which their arrival wakes.
func (wk *waking) checkStep(a *Handler, o *Object, to do.Location) error {
	need := wk.Zones.asleep(to.Parent, []do.Zone{to.Zone})
	if need == nil || a.zone != nil || o.Owner.Kind == do.KindSession {
		return nil
	}

	switch why := wk.reasonToWake(a, wk.forMove(a, need, o)); {
	case why == wire.ForGame:
		return nil
	case why != 0:
		wk.Zones.renew(need.parent, need.zones, why)
		return nil
	case a.tick != nil:
		return need.inTick()
	case a.repeatable():
		a.mustRetry = fmt.Errorf("repository: %w", need.retry())
		return a.mustRetry
	case a.carriesGoods():
		wk.noteSpill(a)
		return nil
	}
	return fmt.Errorf("zone %s: %w", to, errNotHeld)
}

// put is called before the running handler brings an object to a location. Any arrival wakes a zone, so a handler that
// cannot run again may go on, except with a step that it may not wake a zone for. A client's object holds its zone
// anyway.
func (wk *waking) put(o *Object, at do.Location) error {
	a, e := wk.running(), wk.Zones.asleep(at.Parent, []do.Zone{at.Zone})
	switch parent := wk.Objects[at.Parent]; {
	case e == nil || a == nil || parent == nil || parent.Class.Traits().Paged == 0:
	case wk.mayGenerateAsleep(a, o):
	case a.zone != nil:
		return fmt.Errorf("%s only puts objects into its own zone, and into those that are awake: %w", a.What,
			e.Unwrap())
	case a.tick != nil && (o == nil || o.Owner.Kind != do.KindSession):
		wakes := wk.wakeIfAllowed(a, wk.forMove(a, e, o))
		if !wakes {
			return staysAsleepError{e.inTick()}
		}
		return e.inTick()
	case a.tick == nil && a.repeatable() && parent.Creating == nil:
		wk.look(e.parent, e.zones, o)
	case a.tick == nil && o != nil && o.At.Parent == at.Parent:
		return wk.checkStep(a, o, at)
	case a.tick == nil && parent.Creating == nil:
		wk.noteSpill(a)
	}
	return nil
}

// waitsForZones lets the next run of a handler wait for the zones that it needs. It reports false if there is to be
// none.
func (wk *waking) waitsForZones(a *Handler, e *asleepError) bool {
	a.retries.wakeUntil = cmp.Or(a.retries.wakeUntil, wk.Now()+int64(wakePatience))
	if a.carriesGoods() {
		a.retries.wakeUntil = loop.EndOfTime
		wk.parked.joinBacklog(a, wk.causeOf(a, e).object)
	}
	if e.unknown {
		return wk.parked.park(a, e)
	}
	if wk.Objects[e.parent] == nil || len(e.zones) > MostZonesAtOnce {
		return false
	}

	why := wk.reasonToWake(a, e)
	if why == 0 {
		return wk.parked.park(a, e)
	}
	if wk.Now() >= a.retries.wakeUntil {
		return false
	}

	w := wk.Zones.await(e, why, a.retries.wakeUntil)
	if a.carriesGoods() {
		w.home = wk.Zones.homeOf(wk.causeOf(a, e))
	}
	a.waitAt(&w.Gate)
	return true
}

// keepNeighbors keeps the zones awake that an object in a held zone looks into. Otherwise a machine at a border would
// have them unloaded and loaded again all day.
func (wk *waking) keepNeighbors(a *Handler, parent do.ID, zones []do.Zone, subject *Object) {
	c := wk.origin(a)
	if c.kind == byLoop {
		c.object = subject
	}
	if !wk.Zones.held(wk.Zones.homeOf(c)) {
		return
	}

	if unheld := wk.Zones.unheld(parent, zones); len(unheld) > 0 {
		wk.Zones.renew(parent, unheld, wire.ForNeighbor)
	}
}
