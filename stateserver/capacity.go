package stateserver

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// capacity refuses the things that would overfill a zone of a paged parent. A thing is an object that is loaded with
// its zone.
//
// A move within a parent asks no other State, and only the parent's State knows all that a zone has. So that State
// reports the zones that are half full, and the others go by its last report.
type capacity struct {
	*world
	schemas *schemas
	paging  *paging

	crowded  map[do.Location]struct{} // zones of this State's parents
	reportAt int64
	reports  map[do.Location]crowdReport // about the parents of other States
}

type crowdReport struct {
	elsewhere int // things in other States
	until     int64
}

const (
	// zoneMargin is how many more things than mostZoneRows are loaded in a zone that has been open. They can get into
	// a full zone between two reports, or while it is not in memory.
	zoneMargin = mostZoneRows / 10

	crowdedAt   = mostZoneRows / 2
	reportEvery = int64(time.Second)
	reportSoon  = int64(50 * time.Millisecond) // after an arrival
	reportLife  = 3 * reportEvery
)

func (c *capacity) isThing(class uint32) bool {
	k := c.schemas.class(class)
	return k != nil && k.comesWithZone
}

// listed returns how many objects of any class this State knows in a zone. It takes constant time.
func (c *capacity) listed(at do.Location) int {
	if p := c.places[at]; p != nil {
		return len(p.members) + len(p.away)
	}
	return 0
}

// things counts the things among the listed objects.
func (c *capacity) things(at do.Location) (n int) {
	p := c.places[at]
	if p == nil {
		return 0
	}

	for _, o := range p.members {
		if o.class.comesWithZone {
			n++
		}
	}
	for _, child := range p.away {
		if c.isThing(child.class) {
			n++
		}
	}
	return n
}

// unlisted returns how many things a zone has besides those that this State knows, and whether its limit applies here.
func (c *capacity) unlisted(at do.Location) (n int, limited bool) {
	if c.paging.paged(at.Parent) == nil {
		report := c.reports[at]
		return report.elsewhere, report.until > c.now
	}
	if z := c.paging.find(at); z != nil && z.Phase == wire.ZoneTooLarge {
		return mostZoneRows, true
	}
	return 0, true
}

// mayOverfill is a quick check of whether some more things could be too many.
func (c *capacity) mayOverfill(at do.Location, more int) bool {
	unlisted, limited := c.unlisted(at)
	return limited && unlisted+c.listed(at)+more > mostZoneRows
}

// check refuses some more things in a zone that has no room for them.
func (c *capacity) check(at do.Location, more int) *wire.Failed {
	if more <= 0 || !c.mayOverfill(at, more) {
		return nil
	}
	if unlisted, _ := c.unlisted(at); unlisted+c.things(at)+more <= mostZoneRows {
		return nil
	}
	return refused(wire.CodeFull, fmt.Sprintf("zone %s takes at most %d persistent objects", at, mostZoneRows))
}

// checkOne is check for an object that goes from one location to another.
func (c *capacity) checkOne(k *class, from, to do.Location) *wire.Failed {
	if !k.comesWithZone || from == to {
		return nil
	}
	return c.check(to, 1)
}

// checkSteps is check for the outcome of a bundle, which may also take things out of a zone.
func (c *capacity) checkSteps(ops []wire.Op) *wire.Failed {
	var growth map[do.Location]int
	for i := 0; i < len(ops) && c.schemas.hasPlaces; i++ {
		op := &ops[i]
		if (op.Kind != wire.OpCreate && op.Kind != wire.OpMove) || !c.mayOverfill(op.Location, len(ops)) {
			continue
		}

		if growth == nil {
			growth = c.growth(ops)
		}
		if refusal := c.check(op.Location, growth[op.Location]); refusal != nil {
			refusal.DO = op.DO
			return refusal
		}
		delete(growth, op.Location) // one count is enough
	}
	return nil
}

// growth returns how many things some steps add to each zone, as far as this State knows their objects.
func (c *capacity) growth(ops []wire.Op) map[do.Location]int {
	growth := make(map[do.Location]int)
	moved := make(map[do.ID]do.Location)
	for i := range ops {
		op := &ops[i]
		from, isThing := moved[op.DO]
		switch o, child := c.objects[op.DO], c.away[op.DO]; {
		case !changesParent(*op):
			continue
		case isThing:
		case op.Kind == wire.OpCreate:
			isThing = c.isThing(op.Class)
		case o != nil:
			from, isThing = o.location(), o.class.comesWithZone
		case child != nil:
			from, isThing = child.place.loc, c.isThing(child.class)
		}

		if isThing {
			growth[from]--
			growth[op.Location]++ // zero for a deletion
			moved[op.DO] = op.Location
		}
	}
	return growth
}

// arrived is called when an object has come to a zone of a paged parent of this State.
func (c *capacity) arrived(at do.Location) {
	if len(c.cfg.Partitions) != c.schemas.partitions && c.listed(at) >= crowdedAt {
		c.crowded[at] = struct{}{}
		c.reportAt = min(c.reportAt, c.now+reportSoon)
	}
}

// report tells the other States about a zone, if it is crowded.
func (c *capacity) report(at do.Location, out *wire.Outbox) {
	if _, crowded := c.crowded[at]; !crowded {
		return
	}

	unlisted, _ := c.unlisted(at)
	things := unlisted + c.things(at)
	if things < crowdedAt {
		delete(c.crowded, at)
	}
	out.SendTo(do.Control(do.RoleStateServer), c.self, &wire.ZoneCrowded{At: at, Things: uint32(things)})
}

// reported handles ZoneCrowded.
func (c *capacity) reported(b *wire.ZoneCrowded) {
	if c.mine(b.At.Parent) {
		return
	}

	maps.DeleteFunc(c.reports, func(_ do.Location, r crowdReport) bool { return r.until <= c.now })
	c.reports[b.At] = crowdReport{elsewhere: max(0, int(b.Things)-c.things(b.At)), until: c.now + reportLife}
}

// tick repeats the reports.
func (c *capacity) tick(out *wire.Outbox) {
	if len(c.crowded) == 0 || c.now < c.reportAt {
		return
	}

	c.reportAt = c.now + reportEvery
	for _, at := range slices.SortedFunc(maps.Keys(c.crowded), do.Location.Compare) {
		c.report(at, out)
	}
}
