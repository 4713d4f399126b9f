package stateserver

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// resets is the State's part in resetting zones, which package internal/stored/tending leads. That reads the rows of a
// sleeping zone, and removes them by a bundle. The database compares their versions, but cannot know of rows that have
// been added. So the bundle also has a ticket, which proves that the zone has slept since before it was read.
//
// A successor has no tickets, so the zones are read again.
type resets struct {
	*env
	paging      *paging
	autoDeletes *autoDeletes
	rows        *rows
	schemas     *schemas
	hash        func(context uint32) uint64 // differs between States, so that no successor gives the same tickets

	tickets map[do.Location]resetTicket
	sweepAt int64 // when expired tickets are dropped next
}

type resetTicket struct {
	number uint32
	until  int64
}

// ticketLife is how long at least a ticket is kept after its last use.
const ticketLife = int64(5 * time.Minute)

// survey handles SurveyZones.
func (rs *resets) survey(m *wire.Message, b *wire.SurveyZones, out *wire.Outbox) error {
	r := requestOf(m)
	switch parent := rs.paging.objects[b.Parent]; {
	case parent == nil:
		return rs.fail(r, wire.CodeNoObject, "the parent is not in memory: check its id, and that the game runs", out)
	case rs.paging.paged(b.Parent) == nil:
		return rs.fail(r, wire.CodeDenied, "the zones of a "+parent.class.Name()+" never sleep: it lacks paged=", out)
	case rs.schemas.partitions == 0:
		return rs.fail(r, wire.CodeNotReady, "", out)
	}

	answer := &wire.ZonesSurveyed{Context: b.Context, Parent: b.Parent, Partitions: uint32(rs.schemas.partitions)}
	for _, n := range b.Zones {
		answer.Zones = append(answer.Zones, rs.surveyZone(do.Location{Parent: b.Parent, Zone: n}, b))
	}
	out.SendTo(m.From, rs.speaker(b.Parent), answer)
	return nil
}

func (rs *resets) surveyZone(at do.Location, b *wire.SurveyZones) wire.SurveyedZone {
	status := wire.SurveyedZone{Phase: wire.ZoneAsleep}
	z := rs.paging.find(at)
	if z != nil {
		status.Phase = z.Phase
	}

	if z == nil || z.Phase == wire.ZoneTooLarge { // players may wait for it, but none of its things is in memory
		if b.Tickets {
			status.Ticket = rs.issue(at)
		}
		return status
	}

	status.Held = z.heldUntil > rs.now
	if r := rs.autoDeletes.roots[z.DO]; r != nil && !status.Held {
		if b.Close {
			rs.autoDeletes.hurry(r)
		}
		status.Held = r.occupied
	}
	return status
}

// hurry starts the last search of a root at the next Tick, as if the root had been empty for long enough.
func (ad *autoDeletes) hurry(r *root) {
	if r.search != nil && r.search.closes {
		return
	}

	r.search = nil // its answers are ignored
	r.occupied = false
	r.empty = true
	r.emptySince = ad.now - int64(r.after)
	ad.note(r.id)

	ad.due.Remove(r)
	ad.due.Add(ad.now, r)
}

// issue returns the ticket of a sleeping zone, and renews it.
func (rs *resets) issue(at do.Location) uint32 {
	t, ok := rs.tickets[at]
	if !ok {
		t.number = max(1, uint32(rs.hash(rs.newContext())))
	}

	t.until = rs.now + ticketLife
	rs.tickets[at] = t
	return t.number
}

// revoke is called when a zone begins to wake.
func (rs *resets) revoke(at do.Location) { delete(rs.tickets, at) }

// tick drops the tickets that nobody has used.
func (rs *resets) tick() {
	if len(rs.tickets) > 0 && rs.now >= rs.sweepAt {
		rs.sweepAt = rs.now + ticketLife
		maps.DeleteFunc(rs.tickets, func(_ do.Location, t resetTicket) bool { return t.until <= rs.now })
	}
}

// isReset reports whether a bundle resets zones. Such a bundle has no other steps.
func isReset(b *wire.Bundle) bool { return len(b.Ops) > 0 && b.Ops[0].Kind == wire.OpReset }

// stale reports whether a step is an OpReset for this State whose ticket is no longer valid.
func (rs *resets) stale(op wire.Op) bool {
	if op.Kind != wire.OpReset || !rs.paging.mine(op.DO) {
		return false
	}
	t, ok := rs.tickets[op.Location]
	return !ok || t.number != op.Had || rs.paging.paged(op.Location.Parent) == nil
}

// zoneWoke is why a bundle with a stale ticket is refused.
const zoneWoke = "the zone has woken since it was read"

// apply does an OpReset. The database has removed the rows.
func (rs *resets) apply(op *wire.Op, out *wire.Outbox) {
	if !op.Final {
		if !rs.stale(*op) {
			rs.issue(op.Location)
		}
		return
	}

	rs.revoke(op.Location)
	z := rs.paging.find(op.Location)
	if z == nil {
		return
	}

	z.generated = false
	if z.Phase == wire.ZoneTooLarge { // it is read again if somebody waits for it
		z.Hooked = false
		rs.autoDeletes.forget(z.DO)
		rs.paging.enter(z, wire.ZoneUnloading, out)
	}
}

// flush handles FlushPlaces.
func (rs *resets) flush(m *wire.Message, b *wire.FlushPlaces, out *wire.Outbox) {
	writers := rs.rows.dirtyRows()
	if b.Postponed {
		writers = append(writers, rs.rows.later.All()...)
	}
	writers = slices.DeleteFunc(writers, func(w *rowWriter) bool {
		k := rs.schemas.class(w.class)
		return k != nil && !k.persistent && !b.All
	})

	r := requestOf(m)
	rs.rows.commit(&commit{end: func(code wire.Code, text string, out *wire.Outbox) {
		if code != wire.CodeOK {
			_ = rs.fail(r, code, text, out)
			return
		}
		out.SendTo(r.From, rs.self, &wire.PlacesFlushed{Context: r.Context, Partitions: rs.cfg.Partitions})
	}}, out, writers...)
}
