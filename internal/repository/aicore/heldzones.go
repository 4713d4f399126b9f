package aicore

import (
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/wire"
)

// heldZones is what an AI knows about why the zones of a paged parent are awake.
type heldZones struct {
	phases  map[do.Zone]wire.ZonePhase // the last that was told, unless that is asleep
	held    map[do.Zone]bool
	wasHeld map[do.Zone]bool // since it woke, or perhaps before this side was told
	asking  bool             // AskHeldZones is being repeated
	told    bool             // it has been answered

	unheldSince map[do.Zone]int64 // when a zone of phases has woken, or has lost its last holder

	renewed map[do.Zone]bool // by renew, in the last second

	walked  map[do.Zone]string  // zones that are awake only for a walker, and its class
	walkers map[string]*walkers // by class
}

// walkers counts the zones that are awake only for the walkers of one class.
type walkers struct {
	zones  int
	warned throttle.Limiter
}

const (
	// MaxWalkerZones is how many zones of a parent may be awake only for the walkers of one class. Each class has its
	// own limit, so that animals which roam cannot stop a caravan.
	MaxWalkerZones = 256

	warnOfWalkersEvery = 10 * time.Minute
)

func newHeldZones() heldZones {
	return heldZones{
		phases:  make(map[do.Zone]wire.ZonePhase),
		held:    make(map[do.Zone]bool),
		wasHeld: make(map[do.Zone]bool),
		renewed: make(map[do.Zone]bool),
		walked:  make(map[do.Zone]string),
		walkers: make(map[string]*walkers),

		unheldSince: make(map[do.Zone]int64),
	}
}

// held reports whether the State has said that a zone has a holder.
func (zs *zones) held(at do.Location) bool {
	z := zs.byParent[at.Parent]
	return z != nil && z.held[at.Zone]
}

// notePhase is told of each phase of a zone of a paged parent.
func (zs *zones) notePhase(z *parentZones, at do.Location, phase wire.ZonePhase) {
	if phase == wire.ZoneAsleep {
		delete(z.phases, at.Zone)
		delete(z.wasHeld, at.Zone)
		delete(z.unheldSince, at.Zone)
		z.forgetWalker(at.Zone)
	} else {
		if z.phases[at.Zone] == 0 {
			z.unheldSince[at.Zone] = zs.Now()
		}
		z.phases[at.Zone] = phase
	}

	if awake, was := z.awake[at.Zone]; was && !awake {
		z.rereading[at.Zone] = true
	} else {
		delete(z.rereading, at.Zone)
	}

	if !z.asking {
		zs.askHeld(at.Parent, z)
	}
	zs.parked.recheck(at)
}

// askHeld asks which zones of a parent are held, for as long as any is in memory.
func (zs *zones) askHeld(parent do.ID, z *parentZones) {
	z.asking = zs.byParent[parent] == z && len(z.phases) > 0
	if !z.asking {
		z.told = false
		return
	}

	zs.link.send(do.ObjectChannel(parent), &wire.AskHeldZones{Parent: parent, Process: zs.role.process, All: !z.told})
	zs.Timers.After(time.Duration(wire.HoldEvery), func() { zs.askHeld(parent, z) })
}

// heldChanged takes the news of which zones are held.
func (zs *zones) heldChanged(b *wire.HeldZones) {
	z := zs.byParent[b.Parent]
	if z == nil {
		return
	}

	if b.All {
		for zone := range z.phases {
			z.wasHeld[zone] = z.wasHeld[zone] || !z.told
		}
		z.told = true
		clear(z.held)
		for zone := range z.walked {
			if z.phases[zone] == 0 { // its hold may have been lost with a State
				z.forgetWalker(zone)
			}
		}
	}

	for _, zone := range b.Zones {
		if !b.Held {
			delete(z.held, zone)
			if z.phases[zone] != 0 {
				z.unheldSince[zone] = zs.Now()
			}
			continue
		}
		z.held[zone] = true
		z.wasHeld[zone] = true
		z.forgetWalker(zone)
		zs.parked.recheck(do.Location{Parent: b.Parent, Zone: zone})
	}
}

// renew wakes some zones, or keeps them awake. Objects ask in each tick, so their holds are sent once a second.
func (zs *zones) renew(parent do.ID, zones []do.Zone, why wire.WakeReasons) {
	if why != wire.ForGame {
		z := zs.byParent[parent]
		if len(z.renewed) == 0 {
			zs.Timers.After(time.Duration(wire.HoldEvery), func() { clear(z.renewed) })
		}

		zones = slices.DeleteFunc(slices.Clone(zones), func(zone do.Zone) bool { return z.renewed[zone] })
		for _, zone := range zones {
			z.renewed[zone] = true
		}
	}

	if len(zones) > 0 {
		zs.holdFor(parent, zones, why)
	}
}

// unheld returns those of some zones that are known to be awake without a holder.
func (zs *zones) unheld(parent do.ID, zones []do.Zone) (list []do.Zone) {
	z := zs.byParent[parent]
	if z == nil || !z.told {
		return nil
	}

	for _, zone := range zones {
		if !z.held[zone] && z.awake[zone] {
			list = append(list, zone)
		}
	}
	return list
}

// admitWalker counts the zones that a walker needs and returns ForWalker, or returns 0 if they would be too many.
func (zs *zones) admitWalker(need *asleepError) wire.WakeReasons {
	z, class := zs.byParent[need.parent], need.walker.Class.Name()
	w := z.walkers[class]
	if w == nil {
		w = new(walkers)
		z.walkers[class] = w
	}

	more := slices.DeleteFunc(slices.Clone(need.zones), func(zone do.Zone) bool {
		return z.held[zone] || z.walked[zone] != ""
	})
	slices.Sort(more)
	more = slices.Compact(more)

	if w.zones+len(more) <= MaxWalkerZones {
		w.zones += len(more)
		for _, zone := range more {
			z.walked[zone] = class
		}
		return wire.ForWalker
	}

	if zs.Config.Advise != nil && w.warned.Allow(time.Unix(0, zs.Now()), warnOfWalkersEvery) {
		text := fmt.Sprintf("persistent objects of the class %s walk where nobody is, and would keep more "+
			"than %d zones of %s awake, so some stop at a border: give those that must arrive a field with the "+
			"keyword awake, and let the others stand still unless repo.Awake is true",
			class, MaxWalkerZones, need.parent)
		zs.Config.Advise(Advice{Text: text})
	}
	return 0
}

func (z *heldZones) forgetWalker(zone do.Zone) {
	if class, ok := z.walked[zone]; ok {
		delete(z.walked, zone)
		z.walkers[class].zones--
	}
}

// holdFor is HoldZones with another reason than a request of the game.
func (zs *zones) holdFor(parent do.ID, zones []do.Zone, why wire.WakeReasons) {
	if why == wire.ForGame {
		why = 0
	}
	zs.link.send(do.ObjectChannel(parent), &wire.HoldZones{Parent: parent, Zones: zones, Why: why})
}

// home returns the zone that the object is in at any depth, if this side runs its paged parent. o may be nil.
func (zs *zones) home(o *Object) do.Location {
	for x := range o.upward {
		if zs.pages(x.At.Parent) {
			return x.At
		}
	}
	return do.Location{}
}

// pages reports whether this side runs a parent whose zones sleep.
func (zs *zones) pages(parent do.ID) bool {
	o := zs.Objects[parent]
	return o != nil && o.Runs && o.Class.Traits().Paged != 0 && zs.byParent[parent] != nil
}

// awakeBeside returns a cell next to a location that is awake, a held one if there is any. A game loop that reaches
// into a cell without naming an object is taken to come from there. The result is zero if all of them sleep.
func (zs *zones) awakeBeside(at do.Location) (beside do.Location) {
	grid, _ := zs.grids.GridBelow(at.Parent)
	grid.Radius = 1

	for _, zone := range grid.Around(nil, at.Zone) {
		next := do.Location{Parent: at.Parent, Zone: zone}
		if zs.Awake(next) && (beside.IsZero() || zs.held(next)) {
			beside = next
		}
	}
	return beside
}

// unheldPart returns when some quarters of the time have passed for which a zone stays awake without a holder. The
// zone may well stay longer, as for a neighbor. It returns 0 if the zone is not awake, or is going to sleep.
func (zs *zones) unheldPart(at do.Location, quarters int64) int64 {
	if !zs.pages(at.Parent) {
		return 0
	}

	z := zs.byParent[at.Parent]
	if phase := z.phases[at.Zone]; phase == 0 || phase > wire.ZoneAwake {
		return 0
	}
	return z.unheldSince[at.Zone] + int64(zs.Objects[at.Parent].Class.Traits().Paged)/4*quarters
}

// keepHome keeps the zone awake from which goods come, if it would otherwise go to sleep before they arrive.
func (zs *zones) keepHome(home do.Location) {
	if due := zs.unheldPart(home, 3); due != 0 && zs.Now() >= due && !zs.held(home) {
		zs.renew(home.Parent, []do.Zone{home.Zone}, wire.ForNeighbor)
	}
}

// mayBeOnItsWay reports whether the object has come from another zone, or a holder can have sent it off. Otherwise it
// was only loaded for somebody else, like a cow in its pen, and the cows that its look would load would look, too.
func (zs *zones) mayBeOnItsWay(o *Object) bool {
	z := zs.byParent[o.At.Parent]
	return o.hasCrossed || (z != nil && (z.wasHeld[o.At.Zone] || !z.told))
}

// homeOf returns the zone that has to be held for a cause to wake others, or the zero Location.
func (zs *zones) homeOf(c cause) do.Location {
	if at := zs.home(c.object); !at.IsZero() || (c.object != nil && !c.object.Gone) {
		return at
	}
	return c.home
}
