package clientagent

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The zones of a paged parent are awake while somebody holds them. The agent holds those that its sessions watch: before it asks for their
// objects, and then again and again. So a hold ends with its agent, and the heir of a session has its own.

// A session may have wakeBurst new zones held at once, and then one in each wakeEvery. Each may cause a read, and new terrain.
const (
	wakeBurst = 1024
	wakeEvery = int64(time.Second) / 64
)

// maySleep reports whether the zones of a parent are paged, or may be.
func (ld *openings) maySleep(parent do.ID) bool {
	if s := ld.zones.schema.current; s == nil || s.Traits().Paged == 0 {
		return false
	}
	if o := ld.objects.byID[parent]; o != nil && o.class != nil {
		return o.class.Traits().Paged != 0
	}
	r := ld.zones.byParent[parent]
	return r == nil || r.class == nil || r.class.Traits().Paged != 0
}

// hold holds the zones of an opening as far as its session may, and reports whether that was all of them. Otherwise sweepHolds asks again.
func (ld *openings) hold(o *opening) bool {
	if !ld.maySleep(o.parent) {
		return true
	}
	b, all := &wire.HoldZones{Parent: o.parent, Ahead: true}, true
	for _, z := range o.zones() {
		p := ld.views.places[do.Location{Parent: o.parent, Zone: z}]
		if t := o.t; t != nil && !p.held {
			if t.wakesUntil = max(t.wakesUntil, ld.now); t.wakesUntil-ld.now >= wakeBurst*wakeEvery {
				all = false
				continue
			}
			t.wakesUntil += wakeEvery
		} else if o.rules != nil {
			continue // in an earlier attempt
		}
		p.held, b.Zones = true, append(b.Zones, z)
	}
	if len(b.Zones) > 0 {
		ld.out.SendTo(do.ObjectChannel(o.parent), ld.self, b)
	}
	if !all {
		if ld.unheld = append(ld.unheld, o); o.rules == nil {
			o.rules = ld.zones.use(o.parent) // they may say that it is not paged
		}
	}
	return all
}

// sweepHolds goes on with the openings that wait for holds, and repeats all holds when that is due.
func (ld *openings) sweepHolds() {
	unheld := ld.unheld
	ld.unheld = nil
	for _, o := range unheld {
		if !ld.dropped(o) {
			ld.ask(o)
		}
	}
	if s := ld.zones.schema.current; ld.now < ld.holdAt || s == nil || s.Traits().Paged == 0 {
		return
	}
	ld.holdAt = ld.now + wire.HoldEvery
	held := make(map[do.ID][]do.Zone)
	for at, p := range ld.views.places {
		if p.held && ld.maySleep(at.Parent) {
			held[at.Parent] = append(held[at.Parent], at.Zone)
		}
	}
	for _, parent := range slices.SortedFunc(maps.Keys(held), do.ID.Compare) {
		slices.Sort(held[parent])
		ld.out.SendTo(do.ObjectChannel(parent), ld.self, &wire.HoldZones{Parent: parent, Zones: held[parent], Ahead: true})
	}
}
