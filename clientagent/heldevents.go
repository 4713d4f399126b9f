package clientagent

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// An object that has just been revealed takes a moment to load, and its events of that moment follow its entry. The
// order in which an agent hears of different objects says nothing, so only the AI can tell which events these are.
// "Events of revealed objects" in docs/development/consistency.md has the steps.

const (
	// holdEventsFor is how long an event waits for the entry of its object.
	holdEventsFor = int64(2 * time.Second)
	// maxHeldEvents limits the events that wait for one session.
	maxHeldEvents = 1024
)

// heldEvent is an event that waits until a session is shown its object.
type heldEvent struct {
	*wire.HoldEvent
	field *do.Field
	until int64
}

// holdEvent keeps an event for the listeners that will miss its Update.
func (ws *watching) holdEvent(m *wire.Message, b *wire.HoldEvent) {
	class := ws.zones.schema.class(b.Class)
	if class == nil || b.Fields.Len() != 1 {
		return
	}
	f := class.Field(slices.Collect(b.Fields.Numbers())[0])
	if f == nil || f.HasValue() {
		return
	}

	for _, t := range ws.listeners(m, b) {
		if !b.For.Above.IsZero() && ws.zones.sightOf(t, ws.zones.byParent[b.For.Above]) != sightClear {
			continue
		}
		if k := ws.objects.known(t, b.DO); k == nil || !f.Keywords.ToldTo(k.relation()) {
			t.holdEvent(heldEvent{HoldEvent: b, field: f, until: ws.now + holdEventsFor})
		}
	}
}

// listeners returns the sessions that a HoldEvent is for. Some may be there twice.
func (ws *watching) listeners(m *wire.Message, b *wire.HoldEvent) (list []*session) {
	if !b.For.Owner.IsZero() {
		for _, t := range ws.views.sessions.addressees(m) {
			inView := len(b.For.At) == 0 || slices.ContainsFunc(b.For.At, t.covers)
			if inView && t.surelyOwnsID(b.For.Owns) {
				list = append(list, t)
			}
		}
		return list
	}

	there := b.DO // the object at each location: the event's own, and then those that carry it
	for _, at := range b.For.At {
		if p := ws.views.places[at]; p != nil {
			for _, w := range p.watches {
				list = append(list, w.session)
			}
		}
		if w := ws.byID[there]; w != nil {
			list = append(list, w.sessions...)
		}
		there = at.Parent
	}
	return list
}

// holdEvent keeps an event once, even if the session has several reasons to hear it.
func (t *session) holdEvent(e heldEvent) {
	same := func(other heldEvent) bool { return other.Version == e.Version && other.DO == e.DO }
	if len(t.heldEvents) < maxHeldEvents && !slices.ContainsFunc(t.heldEvents, same) {
		t.heldEvents = append(t.heldEvents, e)
	}
}

// sendHeldEvents sends the events that have waited for an entry with that version.
func (k *knownObject) sendHeldEvents(entry do.Version) {
	t := k.t
	keep := t.heldEvents[:0]
	for _, e := range t.heldEvents {
		if e.DO == k.o.id && e.Version.Inc == entry.Inc && e.field.Keywords.ToldTo(k.relation()) {
			t.conn.send(directedFrame(k.o.alias, e.Fields))
		} else {
			keep = append(keep, e)
		}
	}

	clear(t.heldEvents[len(keep):])
	t.heldEvents = keep
}

// expireHeldEvents drops the events whose objects have not come.
func (t *session) expireHeldEvents() {
	t.heldEvents = slices.DeleteFunc(t.heldEvents, func(e heldEvent) bool { return e.until <= t.env.now })
}
