package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// holdEvent tells the agents of a step's listeners to keep its event. That has to precede the event's Update: no entry
// can come between the two, so a session that does not see the object now is certain to miss the Update.
func (o *object) holdEvent(op *wire.Op, out *wire.Outbox) {
	for _, l := range op.Listeners {
		if !o.isVisibleTo(&l) {
			continue
		}

		to := l.Owner
		if to.IsZero() {
			to = do.Control(do.RoleClientAgent)
		}
		hold := &wire.HoldEvent{DO: o.id, Version: o.version(), Class: o.class.number, Fields: op.Fields, For: l}
		out.SendTo(to, o.channel(), hold)
	}
}

// tellSecrecy passes the Secrecy of a step's event on to the agents, ahead of its Update. With one shard they hear of
// everything in its order anyway.
func (s *State) tellSecrecy(o *object, op *wire.Op, out *wire.Outbox) {
	if len(op.Secrecy) == 0 || len(s.cfg.Partitions) == s.partitions {
		return
	}

	b := op.Secrecy[0]
	b.DO, b.Version = o.id, o.version()
	out.SendTo(do.Control(do.RoleClientAgent), o.channel(), &b)
}

// isVisibleTo checks what an AI has assumed of the object. Another writer may have hidden or moved it meanwhile.
func (o *object) isVisibleTo(l *wire.Listener) bool {
	hidden, party := o.class.Marked(fields.Hidden), o.class.Marked(fields.PartyID)
	switch {
	case l.Listed:
		return true
	case l.Parent != o.location().Parent:
		return false
	case hidden == nil || !isTrue(o.value(hidden.Slot)):
		return true
	case party == nil || l.Party == 0:
		return false
	}

	id, _, err := fields.ReadUint(o.value(party.Slot))
	return err == nil && id == l.Party
}

// awaitsEvent reports whether the question for a watched object has to wait, because an undecided transaction has an
// event of that object. Another State may have applied its part already, and put the object on a list after the event.
func (w *waits) awaitsEvent(b *wire.AskEntries) bool {
	if !b.Watch || len(b.DOs) != 1 {
		return false
	}

	l, o := w.lines[b.DOs[0]], w.world.objects[b.DOs[0]]
	if l == nil || o == nil || l.block == nil || l.block.part == nil || len(l.queue) >= w.cfg.MaxParked {
		return false
	}

	isEvent := func(op wire.Op) bool { return op.DO == o.id && op.Kind == wire.OpSet && !changesObject(o.class, &op) }
	return o.class.Marks().Any(fields.Hidden|fields.Watched) && slices.ContainsFunc(l.block.part.Bundle.Ops, isEvent)
}
