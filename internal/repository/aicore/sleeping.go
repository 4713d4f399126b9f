package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// The AI of a parent is told when all that is stored in a zone is in memory, and before that stops being so. A handler that looks into
// another zone is undone, and runs again when the zone is awake. So nothing is decided by half a zone.

// parentZones is what an AI knows about the zones of a parent that it runs.
type parentZones struct {
	loading bool               // the parent is not paged, and its children are not all there yet
	awake   map[do.Zone]bool   // of a paged one. false: it was awake, and is being read again
	hooks   map[do.Zone]uint32 // the turns of the hooks that have been started
	waiting []*zoneWait        // in the order in which they began

	rereading map[do.Zone]bool // the zones that are false in awake
	heldZones
}

const (
	// wakePatience is how long a handler waits for zones, in all.
	wakePatience = 5 * time.Second
	// MostZonesAtOnce is how many zones one look may wake.
	MostZonesAtOnce = 1024
)

func (s *State) zonesOf(parent do.ID) *parentZones {
	if s.zones[parent] == nil {
		s.zones[parent] = &parentZones{
			awake: make(map[do.Zone]bool), hooks: make(map[do.Zone]uint32), rereading: make(map[do.Zone]bool),
			heldZones: newHeldZones(),
		}
	}
	return s.zones[parent]
}

// Awake reports whether all that is stored at a location is in memory. It is true below the parents that this side does not run.
func (s *State) Awake(at do.Location) bool {
	z := s.zones[at.Parent]
	if z == nil {
		return true
	}
	if parent := s.Objects[at.Parent]; parent != nil && parent.Class.Traits().Paged != 0 {
		return z.awake[at.Zone] || !parent.Runs
	}
	return !z.loading
}

// ExpectZones is called when this side begins to run an object. created says that it is making it, so that its State cannot be asked yet.
func (s *State) ExpectZones(id do.ID, class *do.Class, created bool) {
	if class.Traits().Paged != 0 {
		s.zonesOf(id)
		s.hasPaged.Store(true)
		return
	}
	if !id.IsWellKnown() || s.ClusterSchema.Class(decl.PlaceMark) == nil {
		return
	}
	s.beginLoading(s.zonesOf(id))
	if !created {
		s.askLoaded(id, s.zones[id])
	}
}

// beginLoading notes that a parent which is not paged lacks children. ForgetZones ends that.
func (s *State) beginLoading(z *parentZones) {
	if !z.loading {
		z.loading = true
		s.ParentsLoading.Add(1)
	}
}

// askLoaded asks whether all children of a well-known parent are there, until they are.
func (s *State) askLoaded(id do.ID, z *parentZones) {
	if s.zones[id] == z {
		s.HoldZones(id, nil)
		s.Timers.After(time.Duration(wire.HoldEvery), func() { s.askLoaded(id, z) })
	}
}

// ForgetZones is called when this side does not run an object any more.
func (s *State) ForgetZones(parent do.ID) {
	if z := s.zones[parent]; z != nil {
		if z.loading {
			s.ParentsLoading.Add(-1)
		}
		delete(s.zones, parent)
		s.recheckParked(parent)
		s.letWaitingGo(z)
	}
}

// letWaitingGo ends the waits for zones that are awake now.
func (s *State) letWaitingGo(z *parentZones) {
	z.waiting = slices.DeleteFunc(z.waiting, func(w *zoneWait) bool {
		if w.IsClosed() && s.allAwake(w.need) {
			w.Open(&s.Scheduler)
		}
		return w.IsOpen()
	})
}

// allAwake reports whether the zones that a handler needs are known to be awake.
func (s *State) allAwake(need *asleepError) bool {
	asleep := func(zone do.Zone) bool { return !s.Awake(do.Location{Parent: need.parent, Zone: zone}) }
	return !need.unknown && !slices.ContainsFunc(need.zones, asleep)
}

// ZoneChanged takes the news of a zone, and runs the hook that it asks for. refused sends the answer of a hook that has failed.
func (s *State) ZoneChanged(b *wire.ZoneState, refused func()) {
	parent := s.Objects[b.At.Parent]
	if !b.Whole && (parent == nil || !parent.Runs) {
		return
	}
	z := s.zonesOf(b.At.Parent)
	switch {
	case b.Whole && (b.Phase == wire.ZoneAwake || b.Phase == wire.ZoneAsleep):
		s.ForgetZones(b.At.Parent)
	case b.Whole && !z.loading:
		s.beginLoading(z)
		if b.At.Parent.IsWellKnown() { // the State's successor does not know that it has asked
			s.askLoaded(b.At.Parent, z)
		}
	case b.Whole:
	case b.Phase == wire.ZoneAwake, b.Hooked && b.Phase <= wire.ZoneLoading:
		z.awake[b.At.Zone] = b.Phase == wire.ZoneAwake
	default:
		delete(z.awake, b.At.Zone)
	}
	if b.Turn != 0 && z.hooks[b.At.Zone] != b.Turn {
		z.hooks[b.At.Zone] = b.Turn
		s.Spawn(s.zoneHook(parent, z, *b, refused))
	}
	if !b.Whole {
		s.notePhase(z, b.At, b.Phase)
	}
	s.letWaitingGo(z)
}

// zoneHook returns the handler of a hook. Its answer leaves with what it does, so it counts once, whichever process runs it.
func (s *State) zoneHook(parent *Object, z *parentZones, b wire.ZoneState, refused func()) *Handler {
	a := &Handler{Object: parent, What: "OnZoneWake", zone: &b}
	answer := Op{Kind: OpZone, Object: &Object{s: s, Record: repository.Record{ID: b.DO, Class: parent.Class}}, Row: uint64(b.Turn), To: b.At, Class: wire.AnyClass}
	switch b.Phase {
	case wire.ZoneGenerating:
		a.What, answer.Class = "OnZoneGenerate", s.ClusterSchema.Class(decl.PlaceMark).Number()
	case wire.ZoneClosing:
		a.What = "OnZoneSleep"
	}
	a.Task = func(ctx context.Context) error {
		if z.hooks[b.At.Zone] != b.Turn || !parent.Runs || !s.zoneStill(&b) {
			return nil
		}
		if a.ops = append(a.ops, answer); parent.Behaviour == nil {
			return nil
		}
		return parent.Behaviour.ZoneHook(ctx, parent.Instance, a.What, b.At.Zone)
	}
	a.After = func(err error) {
		if z.hooks[b.At.Zone] == b.Turn {
			delete(z.hooks, b.At.Zone)
		}
		if err == nil || errors.Is(err, loop.ErrClosed) || errors.Is(err, wire.CodeGone) || parent.Gone {
			return
		}
		if b.Phase == wire.ZoneGenerating {
			err = fmt.Errorf("%w. The zone stays closed, and the hook is tried again", err)
		} else {
			refused()
		}
		s.Report(a.failed(fmt.Errorf("zone %s: %w", b.At, err)))
	}
	return a
}

// zoneStill reports whether a zone is still awake, if its hook was asked for in that phase.
func (s *State) zoneStill(b *wire.ZoneState) bool { return b.Phase != wire.ZoneAwake || s.Awake(b.At) }

// errGenerateWaits keeps a zone from being generated in part.
var errGenerateWaits = errors.New("OnZoneGenerate cannot wait: all that it creates is one transaction")

// mayWait returns why a handler cannot wait, apart from being a tick.
func (a *Handler) mayWait() error {
	if a.zone != nil && a.zone.Phase == wire.ZoneGenerating {
		return errGenerateWaits
	}
	if a.s.leaveHooks.visited != nil {
		return errLeaveWaits
	}
	return a.message.checkWait()
}

// sees reports whether the running handler may act on a location. a may be nil.
func (s *State) sees(at do.Location) bool {
	a := s.running()
	return s.Awake(at) || a != nil && a.zone != nil && a.zone.At == at
}

// asleepError is the error of a handler that needs some zones of a parent.
type asleepError struct {
	parent do.ID
	zones  []do.Zone // empty, with unknown: the handler has not run yet, so it is not known which it needs

	subject *Object // around which the handler has looked, or which it moves or calls; nil: none
	walker  *Object // a persistent object that walks in the handler; nil: none
	unknown bool    // this side will not learn when the zones wake
	refused bool    // the handler may not wake the zones, and cannot be parked
}

// first returns the zone that stands for all of them in errors.
func (e *asleepError) first() do.Location {
	if len(e.zones) == 0 {
		return unknownZone
	}
	return do.Location{Parent: e.parent, Zone: e.zones[0]}
}

// retry returns the error for a run that is to be repeated when the zones are awake.
func (e *asleepError) retry() error { return &retryError{cause: retryZoneAsleep, err: e} }

// with adds the zones of a later look, as far as one wait is enough for all. e may be nil.
func (e *asleepError) with(later *asleepError) *asleepError {
	if e == nil {
		return later
	}

	if e.parent == later.parent && len(e.zones)+len(later.zones) <= MostZonesAtOnce {
		known := func(z do.Zone) bool { return slices.Contains(e.zones, z) }
		e.zones = append(e.zones, slices.DeleteFunc(later.zones, known)...)
	}
	return e
}

// inTick returns the error for a tick, which tries again. Nothing is wrong, so it is not logged.
func (e *asleepError) inTick() error {
	return reportedError{fmt.Errorf("zone %s: %w", e.first(), e.Unwrap())}
}

func (e *asleepError) Error() string {
	if len(e.zones) > MostZonesAtOnce {
		return fmt.Sprintf("a look reaches more than %d sleeping zones of %s: use a smaller radius, or fewer zones",
			MostZonesAtOnce, e.parent)
	}
	return fmt.Sprintf("zone %s did not wake in time, or the handler cannot wait for it. One that has waited before, or has just created the parent, calls WakeZones first",
		e.first())
}

func (*asleepError) Unwrap() error { return &wire.Error{Code: wire.CodeAsleep} }

// staysAsleepError is the error of a tick about a zone that it may not wake, so that the next tick will get it, too.
type staysAsleepError struct{ error }

func (e staysAsleepError) Unwrap() error { return e.error }

// asleep returns those of some zones that the running handler may not act on, or nil.
func (s *State) asleep(parent do.ID, zones []do.Zone) *asleepError {
	if s.zones[parent] == nil {
		return nil
	}
	zones = slices.DeleteFunc(slices.Clone(zones), func(z do.Zone) bool { return s.sees(do.Location{Parent: parent, Zone: z}) })
	if len(zones) == 0 {
		return nil
	}
	return &asleepError{parent: parent, zones: zones}
}

// look has the running handler run again if some zones are not awake, whatever it returns. Ticks and the hooks of zones only see less: a
// hook that woke its neighbors would wake the whole map.
// subject is the object around which it looks, or nil.
func (s *State) look(parent do.ID, zones []do.Zone, subject *Object) {
	a := s.running()
	if a == nil || a.zone != nil || s.zones[parent] == nil {
		return
	}
	if !a.inPlainTick() {
		a.keepNeighbors(parent, zones, subject)
	}

	e := s.asleep(parent, zones)
	if e == nil {
		return
	}
	e.subject = subject

	switch first, ok := errors.AsType[*asleepError](a.mustRetry); {
	case a.tick != nil:
		a.sawHalf(e)
	case a.mustRetry == nil:
		a.mustRetry = fmt.Errorf("repository: %w", e.retry())
	case ok:
		_ = first.with(e) // which changes it in place
	}
}

// wakeIfAllowed wakes the zones that the handler needs without waiting for them, and reports whether it may.
func (a *Handler) wakeIfAllowed(need *asleepError) bool {
	why := a.reasonToWake(need)
	if why != 0 {
		a.s.renew(need.parent, need.zones, why)
	}
	return why != 0
}

// forMove completes the need of a zone into which the handler brings an object. o is nil for a new one.
func (a *Handler) forMove(need *asleepError, o *Object) *asleepError {
	need.subject = o
	if o != nil && a.walks(o, o.At, need.first()) {
		need.walker = o
	}
	return need
}

// checkStep refuses a step into a sleeping zone that the handler may not wake. It is for steps that do not wait for the
// zone, which their arrival wakes.
func (a *Handler) checkStep(o *Object, to do.Location) error {
	need := a.s.asleep(to.Parent, []do.Zone{to.Zone})
	if need == nil || a.zone != nil || o.Owner.Kind == do.KindSession {
		return nil
	}

	switch why := a.reasonToWake(a.forMove(need, o)); {
	case why == wire.ForGame:
		return nil
	case why != 0:
		a.s.renew(need.parent, need.zones, why)
		return nil
	case a.tick != nil:
		return need.inTick()
	case a.repeatable():
		a.mustRetry = fmt.Errorf("repository: %w", need.retry())
		return a.mustRetry
	case a.carriesGoods():
		a.noteSpill()
		return nil
	}
	return fmt.Errorf("zone %s: %w", to, errNotHeld)
}

// Put is called before the running handler brings an object to a location. Any arrival wakes a zone, so a handler that cannot run again
// may go on, except with a step that it may not wake a zone for. A client's object holds its zone anyway.
func (s *State) Put(o *Object, at do.Location) error {
	a, e := s.running(), s.asleep(at.Parent, []do.Zone{at.Zone})
	switch parent := s.Objects[at.Parent]; {
	case e == nil || a == nil || parent == nil || parent.Class.Traits().Paged == 0:
	case a.mayGenerateAsleep(o):
	case a.zone != nil:
		return fmt.Errorf("%s only puts objects into its own zone, and into those that are awake: %w", a.What, e.Unwrap())
	case a.tick != nil && (o == nil || o.Owner.Kind != do.KindSession):
		wakes := a.wakeIfAllowed(a.forMove(e, o))
		if !wakes {
			return staysAsleepError{e.inTick()}
		}
		return e.inTick()
	case a.tick == nil && a.repeatable() && parent.Creating == nil:
		s.look(e.parent, e.zones, o)
	case a.tick == nil && o != nil && o.At.Parent == at.Parent:
		return a.checkStep(o, at)
	case a.tick == nil && parent.Creating == nil:
		a.noteSpill()
	}
	return nil
}

// zoneWait is the wait for some zones that a handler has woken.
type zoneWait struct {
	loop.Gate // is open when they are awake, or the time is over

	need     *asleepError
	home     do.Location // of a handler with goods, which is kept awake meanwhile; zero for all others
	timedOut bool
}

// awaitZones wakes some zones, and holds them until they are awake or a time has come.
func (s *State) awaitZones(need *asleepError, why wire.WakeReasons, until int64) *zoneWait {
	w, z := &zoneWait{need: need}, s.zonesOf(need.parent)
	z.waiting = append(z.waiting, w)

	var hold func()
	hold = func() {
		s.letWaitingGo(z)
		switch {
		case w.IsOpen():
		case s.Now() >= until:
			w.timedOut = true
			w.Open(&s.Scheduler)
		default:
			s.keepHome(w.home)
			s.HoldZonesFor(need.parent, need.zones, why)
			s.Timers.Add(min(until, s.Now()+wire.HoldEvery), 0, hold)
		}
	}
	s.Timers.Add(s.Now(), 0, hold)
	s.HoldZonesFor(need.parent, need.zones, why)
	return w
}

// waitsForZones lets the next run of a handler wait for the zones that it needs. It reports false if there is to be none.
func (a *Handler) waitsForZones(e *asleepError) bool {
	a.retries.wakeUntil = cmp.Or(a.retries.wakeUntil, a.s.Now()+int64(wakePatience))
	if a.carriesGoods() {
		a.retries.wakeUntil = loop.EndOfTime
		a.joinBacklog(a.causeOf(e).object)
	}
	if e.unknown {
		return a.park(e)
	}
	if a.s.Objects[e.parent] == nil || len(e.zones) > MostZonesAtOnce {
		return false
	}

	why := a.reasonToWake(e)
	if why == 0 {
		return a.park(e)
	}
	if a.s.Now() >= a.retries.wakeUntil {
		return false
	}

	w := a.s.awaitZones(e, why, a.retries.wakeUntil)
	if a.carriesGoods() {
		w.home = a.causeOf(e).zone()
	}
	a.waitAt(&w.Gate)
	return true
}

// WakeZones waits until some zones are awake. It is a save point.
func (s *State) WakeZones(ctx context.Context, parent do.ID, zones []do.Zone) error {
	a, err := s.CurrentHandler()
	if err == nil {
		err = a.SavePoint()
	}
	if len(zones) == 0 {
		zones = []do.Zone{0}
	}
	if err == nil && len(zones) <= MostZonesAtOnce {
		s.renew(parent, s.unheld(parent, zones), wire.ForGame)
	}
	switch o, e := s.Objects[parent], s.asleep(parent, zones); {
	case err != nil:
	case o == nil || !o.Runs:
		err = fmt.Errorf("%w: this process does not run it; AddInterest wakes the zones of others", repository.ErrNoObject)
	case len(zones) > MostZonesAtOnce:
		err = fmt.Errorf("%w: the limit is %d zones", &wire.Error{Code: wire.CodeOverload}, MostZonesAtOnce)
	case e != nil:
		w := s.awaitZones(e, wire.ForGame, s.Scheduler.Deadline(ctx))
		err = w.Await(ctx, &s.Scheduler, "wake zones of "+parent.String(), loop.EndOfTime)
		if err == nil && w.timedOut {
			err = e.Unwrap()
		}
	}
	if err != nil {
		return fmt.Errorf("repository: wake zones of %s: %w", parent, err)
	}
	return nil
}
