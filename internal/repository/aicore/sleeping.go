package aicore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// The AI of a parent is told when all that is stored in a zone is in memory, and before that stops being so. A handler
// that looks into another zone is undone, and runs again when the zone is awake. So nothing is decided by half a zone.

// zones knows which zones are awake and which are held, for the parents that this AI runs. It runs the hooks of zones.
type zones struct {
	*env
	link     *clusterLink
	role     *role
	grids    *grids
	handlers *handlers
	parked   *parkedHandlers

	byParent map[do.ID]*parentZones // of those parents that have any zones which are not awake
	classes  zoneClasses
	hasPaged atomic.Bool // the AI has run a paged parent; any goroutine may read it

	// ParentsLoading counts the parents that are not paged and still lack children. It can be read on any goroutine.
	ParentsLoading atomic.Int64
}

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

func (zs *zones) of(parent do.ID) *parentZones {
	if zs.byParent[parent] == nil {
		zs.byParent[parent] = &parentZones{
			awake: make(map[do.Zone]bool), hooks: make(map[do.Zone]uint32), rereading: make(map[do.Zone]bool),
			heldZones: newHeldZones(),
		}
	}
	return zs.byParent[parent]
}

// Awake reports whether all that is stored at a location is in memory. It is true below the parents that this side does
// not run.
func (zs *zones) Awake(at do.Location) bool {
	z := zs.byParent[at.Parent]
	if z == nil {
		return true
	}
	if parent := zs.Objects[at.Parent]; parent != nil && parent.Class.Traits().Paged != 0 {
		return z.awake[at.Zone] || !parent.Runs
	}
	return !z.loading
}

// expect is called when this side begins to run an object. created says that it is making it, so that its State cannot
// be asked yet.
func (zs *zones) expect(id do.ID, class *do.Class, created bool) {
	if class.Traits().Paged != 0 {
		zs.of(id)
		zs.hasPaged.Store(true)
		return
	}
	if !id.IsWellKnown() || zs.ClusterSchema.Class(decl.PlaceMark) == nil {
		return
	}
	zs.beginLoading(zs.of(id))
	if !created {
		zs.askLoaded(id, zs.byParent[id])
	}
}

// beginLoading notes that a parent which is not paged lacks children. ForgetZones ends that.
func (zs *zones) beginLoading(z *parentZones) {
	if !z.loading {
		z.loading = true
		zs.ParentsLoading.Add(1)
	}
}

// askLoaded asks whether all children of a well-known parent are there, until they are.
func (zs *zones) askLoaded(id do.ID, z *parentZones) {
	if zs.byParent[id] == z {
		zs.link.HoldZones(id, nil)
		zs.Timers.After(time.Duration(wire.HoldEvery), func() { zs.askLoaded(id, z) })
	}
}

// forget is called when this side does not run an object any more.
func (zs *zones) forget(parent do.ID) {
	if z := zs.byParent[parent]; z != nil {
		if z.loading {
			zs.ParentsLoading.Add(-1)
		}
		delete(zs.byParent, parent)
		zs.parked.recheck(parent)
		zs.letWaitingGo(z)
	}
}

// letWaitingGo ends the waits for zones that are awake now.
func (zs *zones) letWaitingGo(z *parentZones) {
	z.waiting = slices.DeleteFunc(z.waiting, func(w *zoneWait) bool {
		if w.IsClosed() && zs.allAwake(w.need) {
			w.Open(&zs.Scheduler)
		}
		return w.IsOpen()
	})
}

// allAwake reports whether the zones that a handler needs are known to be awake.
func (zs *zones) allAwake(need *asleepError) bool {
	asleep := func(zone do.Zone) bool { return !zs.Awake(do.Location{Parent: need.parent, Zone: zone}) }
	return !need.unknown && !slices.ContainsFunc(need.zones, asleep)
}

// changed takes the news of a zone, and runs the hook that it asks for. refused sends the answer of a hook that has
// failed.
func (zs *zones) changed(b *wire.ZoneState, refused func()) {
	parent := zs.Objects[b.At.Parent]
	if !b.Whole && (parent == nil || !parent.Runs) {
		return
	}
	z := zs.of(b.At.Parent)
	switch {
	case b.Whole && (b.Phase == wire.ZoneAwake || b.Phase == wire.ZoneAsleep):
		zs.forget(b.At.Parent)
	case b.Whole && !z.loading:
		zs.beginLoading(z)
		if b.At.Parent.IsWellKnown() { // the State's successor does not know that it has asked
			zs.askLoaded(b.At.Parent, z)
		}
	case b.Whole:
	case b.Phase == wire.ZoneAwake, b.Hooked && b.Phase <= wire.ZoneLoading:
		z.awake[b.At.Zone] = b.Phase == wire.ZoneAwake
	default:
		delete(z.awake, b.At.Zone)
	}
	if b.Turn != 0 && z.hooks[b.At.Zone] != b.Turn {
		z.hooks[b.At.Zone] = b.Turn
		zs.handlers.Spawn(zs.hook(parent, z, *b, refused))
	}
	if !b.Whole {
		zs.notePhase(z, b.At, b.Phase)
	}
	zs.letWaitingGo(z)
}

// hook returns the handler of a hook. Its answer leaves with what it does, so it counts once, whichever process runs
// it.
func (zs *zones) hook(parent *Object, z *parentZones, b wire.ZoneState, refused func()) *Handler {
	a := &Handler{Object: parent, What: "OnZoneWake", zone: &b}
	answer := Op{Kind: OpZone, Object: parent.standIn(b.DO), Row: uint64(b.Turn), To: b.At, Class: wire.AnyClass}
	switch b.Phase {
	case wire.ZoneGenerating:
		a.What, answer.Class = "OnZoneGenerate", zs.ClusterSchema.Class(decl.PlaceMark).Number()
	case wire.ZoneClosing:
		a.What = "OnZoneSleep"
	}
	a.Task = func(ctx context.Context) error {
		if z.hooks[b.At.Zone] != b.Turn || !parent.Runs || !zs.still(&b) {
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
		zs.Report(a.failed(fmt.Errorf("zone %s: %w", b.At, err)))
	}
	return a
}

// still reports whether a zone is still awake, if its hook was asked for in that phase.
func (zs *zones) still(b *wire.ZoneState) bool { return b.Phase != wire.ZoneAwake || zs.Awake(b.At) }

// sees reports whether the running handler may act on a location. a may be nil.
func (zs *zones) sees(at do.Location) bool {
	a := zs.running()
	return zs.Awake(at) || a != nil && a.zone != nil && a.zone.At == at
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
	return fmt.Sprintf("zone %s did not wake in time, or the handler cannot wait for it. One that has waited before, "+
		"or has just created the parent, calls WakeZones first",
		e.first())
}

func (*asleepError) Unwrap() error { return &wire.Error{Code: wire.CodeAsleep} }

// staysAsleepError is the error of a tick about a zone that it may not wake, so that the next tick will get it, too.
type staysAsleepError struct{ error }

func (e staysAsleepError) Unwrap() error { return e.error }

// asleep returns those of some zones that the running handler may not act on, or nil.
func (zs *zones) asleep(parent do.ID, zones []do.Zone) *asleepError {
	if zs.byParent[parent] == nil {
		return nil
	}
	zones = slices.DeleteFunc(slices.Clone(zones), func(z do.Zone) bool {
		return zs.sees(do.Location{Parent: parent, Zone: z})
	})
	if len(zones) == 0 {
		return nil
	}
	return &asleepError{parent: parent, zones: zones}
}

// zoneWait is the wait for some zones that a handler has woken.
type zoneWait struct {
	loop.Gate // is open when they are awake, or the time is over

	need     *asleepError
	home     do.Location // of a handler with goods, which is kept awake meanwhile; zero for all others
	timedOut bool
}

// await wakes some zones, and holds them until they are awake or a time has come.
func (zs *zones) await(need *asleepError, why wire.WakeReasons, until int64) *zoneWait {
	w, z := &zoneWait{need: need}, zs.of(need.parent)
	z.waiting = append(z.waiting, w)

	var hold func()
	hold = func() {
		zs.letWaitingGo(z)
		switch {
		case w.IsOpen():
		case zs.Now() >= until:
			w.timedOut = true
			w.Open(&zs.Scheduler)
		default:
			zs.keepHome(w.home)
			zs.holdFor(need.parent, need.zones, why)
			zs.Timers.Add(min(until, zs.Now()+wire.HoldEvery), 0, hold)
		}
	}
	zs.Timers.Add(zs.Now(), 0, hold)
	zs.holdFor(need.parent, need.zones, why)
	return w
}

// receiveState runs the hooks of a zone. If one fails, the zone goes on without what it did.
func (zs *zones) receiveState(b *wire.ZoneState) {
	zs.changed(b, func() {
		zs.link.send(do.ObjectChannel(b.DO), &wire.Bundle{
			DO: b.DO, Ops: []wire.Op{{Kind: wire.OpZone, DO: b.DO, Had: b.Turn, Class: wire.AnyClass}},
		})
	})
}

// mayLackChildren reports whether some children of the object are still on their way to this side.
func (zs *zones) mayLackChildren(o *Object) bool {
	z := zs.byParent[o.ID]
	return z != nil && z.loading
}

// awaitChildren waits until the stored children of a parent that is not paged are all here, or until a time.
func (zs *zones) awaitChildren(ctx context.Context, parent do.ID, until int64) error {
	if o := zs.Objects[parent]; o == nil || !o.Runs || !zs.mayLackChildren(o) {
		return nil
	}

	need := &asleepError{parent: parent, zones: []do.Zone{0}}
	w := zs.await(need, wire.ForGame, until)
	err := w.Await(ctx, &zs.Scheduler, "load the children of "+parent.String(), loop.EndOfTime)
	if err == nil && w.timedOut {
		return fmt.Errorf("its children are still being loaded: %w", need.Unwrap())
	}
	return err
}
