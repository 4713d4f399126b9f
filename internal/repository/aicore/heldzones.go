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
func (s *State) held(at do.Location) bool {
	z := s.zones[at.Parent]
	return z != nil && z.held[at.Zone]
}

// notePhase is told of each phase of a zone of a paged parent.
func (s *State) notePhase(z *parentZones, at do.Location, phase wire.ZonePhase) {
	if phase == wire.ZoneAsleep {
		delete(z.phases, at.Zone)
		delete(z.wasHeld, at.Zone)
		delete(z.unheldSince, at.Zone)
		z.forgetWalker(at.Zone)
	} else {
		if z.phases[at.Zone] == 0 {
			z.unheldSince[at.Zone] = s.Now()
		}
		z.phases[at.Zone] = phase
	}

	if awake, was := z.awake[at.Zone]; was && !awake {
		z.rereading[at.Zone] = true
	} else {
		delete(z.rereading, at.Zone)
	}

	if !z.asking {
		s.askHeld(at.Parent, z)
	}
	s.recheckParked(at)
}

// askHeld asks which zones of a parent are held, for as long as any is in memory.
func (s *State) askHeld(parent do.ID, z *parentZones) {
	z.asking = s.zones[parent] == z && len(z.phases) > 0
	if !z.asking {
		z.told = false
		return
	}

	s.AskHeldZones(parent, !z.told)
	s.Timers.After(time.Duration(wire.HoldEvery), func() { s.askHeld(parent, z) })
}

// HeldChanged takes the news of which zones are held.
func (s *State) HeldChanged(b *wire.HeldZones) {
	z := s.zones[b.Parent]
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
				z.unheldSince[zone] = s.Now()
			}
			continue
		}
		z.held[zone] = true
		z.wasHeld[zone] = true
		z.forgetWalker(zone)
		s.recheckParked(do.Location{Parent: b.Parent, Zone: zone})
	}
}

// renew wakes some zones, or keeps them awake. Objects ask in each tick, so their holds are sent once a second.
func (s *State) renew(parent do.ID, zones []do.Zone, why wire.WakeReasons) {
	if why != wire.ForGame {
		z := s.zones[parent]
		if len(z.renewed) == 0 {
			s.Timers.After(time.Duration(wire.HoldEvery), func() { clear(z.renewed) })
		}

		zones = slices.DeleteFunc(slices.Clone(zones), func(zone do.Zone) bool { return z.renewed[zone] })
		for _, zone := range zones {
			z.renewed[zone] = true
		}
	}

	if len(zones) > 0 {
		s.HoldZonesFor(parent, zones, why)
	}
}

// unheld returns those of some zones that are known to be awake without a holder.
func (s *State) unheld(parent do.ID, zones []do.Zone) (list []do.Zone) {
	z := s.zones[parent]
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

// keepNeighbors keeps the zones awake that an object in a held zone looks into. Otherwise a machine at a border would
// have them unloaded and loaded again all day.
func (a *Handler) keepNeighbors(parent do.ID, zones []do.Zone, subject *Object) {
	c := a.origin()
	if c.kind == byLoop {
		c.object = subject
	}
	if !a.s.held(c.zone()) {
		return
	}

	if unheld := a.s.unheld(parent, zones); len(unheld) > 0 {
		a.s.renew(parent, unheld, wire.ForNeighbor)
	}
}

// admitWalker counts the zones that a walker needs and returns ForWalker, or returns 0 if they would be too many.
func (s *State) admitWalker(need *asleepError) wire.WakeReasons {
	z, class := s.zones[need.parent], need.walker.Class.Name()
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

	if s.Config.Advise != nil && w.warned.Allow(time.Unix(0, s.Now()), warnOfWalkersEvery) {
		text := fmt.Sprintf("persistent objects of the class %s walk where nobody is, and would keep more "+
			"than %d zones of %s awake, so some stop at a border: give those that must arrive a field with the "+
			"keyword awake, and let the others stand still unless repo.Awake is true",
			class, MaxWalkerZones, need.parent)
		s.Config.Advise(Advice{Text: text})
	}
	return 0
}

func (z *heldZones) forgetWalker(zone do.Zone) {
	if class, ok := z.walked[zone]; ok {
		delete(z.walked, zone)
		z.walkers[class].zones--
	}
}
