package stateserver

import (
	"math"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// passAI gives the objects of a pool's seat without a process to its heir.
func (s *State) passAI(b *wire.PassAI, out *wire.Outbox) {
	if !s.isGone(b.AI) || b.Heir.IsZero() || b.Heir == b.AI {
		return
	}

	s.restorer.restore(b.AI, math.MaxInt, out)
	if s.restorer.late(b.AI) != nil {
		return // the order is repeated
	}

	s.mailboxes[b.AI].passed = true
	defer s.redirectKept(b.AI, out)()

	s.fresh = nil // or held would leave out what has just been restored
	ids := s.held(b.AI, map[do.Channel]bool{b.AI: true})
	if len(ids) == 0 {
		return
	}

	out.SendTo(b.Heir, s.self, &wire.Passing{})
	for _, id := range ids {
		if o := s.objects[id]; o.explicit && o.ai == b.AI {
			s.changeAI(o, b.Heir, s.self, out)
		}
	}
	for _, id := range ids {
		if s.objects[id].owner() == b.AI {
			give := &wire.SetOwner{DO: id, Owner: b.Heir}
			_ = s.setOwner(&wire.Message{From: s.self, Body: give}, give, out) // only a session can be refused
		}
	}
	out.SendTo(b.Heir, s.self, &wire.Passing{Done: true})
}

// redirectKept is called before objects leave an AI, and its result afterwards. If the AI is a seat that is being
// passed, that sends the calls and events which were kept for those objects to their new AI.
func (s *State) redirectKept(ai do.Channel, out *wire.Outbox) (after func()) {
	box := s.mailboxes[ai]
	if box == nil || !box.passed || len(box.kept) == 0 {
		return func() {}
	}

	// Events of other objects were kept for the seat as their owner, and their AIs have had them.
	ran := make(map[do.ID]*object)
	for _, k := range box.kept {
		if event, ok := k.body.(*wire.SendFields); ok {
			if o := s.objects[event.DO]; o != nil && o.ai == ai {
				ran[o.id] = o
			}
		}
	}

	return func() {
		kept := box.kept
		box.kept, box.weight = nil, 0
		s.note(ai.ID)

		for _, k := range kept {
			to := ai
			if event, ok := k.body.(*wire.SendFields); ok && ran[event.DO] != nil {
				to = ran[event.DO].ai
			}
			if c := k.call; c != nil && c.kept && !c.owner && !c.object.ai.IsZero() {
				to = c.object.ai
				c.ai, c.moved = to, false
				c.kept = s.mailboxes[to] != nil
				s.note(c.object.id)
			}
			s.sendOrKeep(to, k, out)
		}
	}
}

// sendOrKeep sends a message to an AI, or keeps it if that has a mailbox.
func (s *State) sendOrKeep(ai do.Channel, k keptMessage, out *wire.Outbox) {
	if box := s.mailboxes[ai]; box != nil {
		s.note(ai.ID)
		box.keep(k)
		return
	}
	out.SendTo(ai, k.from, k.body)
}
