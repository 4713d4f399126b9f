package stateserver

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// resting is an AI between two processes. The calls and events for it are kept for the next process. Values need not be kept,
// because the next process gets the objects.
type resting struct {
	gone   bool // the process has ended; before that it still gets values and answers
	kept   []keptMessage
	weight int // of what is kept
	scale  wire.Scale
}

// keptMessage is a call or event for the next process.
type keptMessage struct {
	from do.Channel
	body wire.Body
	call *call // nil: an event
}

// Limits for each AI. Further calls are refused, and further events are lost.
const (
	maxKept       = 8192
	maxKeptWeight = 8 << 20
)

func (r *resting) full() bool {
	return r != nil && (len(r.kept) >= maxKept || r.weight >= maxKeptWeight)
}

// restingFull is the text of a refusal because of these limits.
func restingFull() string {
	return fmt.Sprintf("too many messages are waiting for the next AI process: the limit is %d messages or %d bytes", maxKept, maxKeptWeight)
}

func (r *resting) keep(k keptMessage) {
	r.kept = append(r.kept, k)
	r.weight += r.scale.Weigh(k.body)
}

// restAI begins to keep the messages for an AI. If its process is gone, its open calls end with an unknown outcome.
func (s *State) restAI(m *wire.Message, b *wire.RestAI, out *wire.Outbox) {
	s.note(b.AI.ID)
	if b.Turn < s.awake[b.AI] { // the next process is there already
		s.stateDone(m, b.Context, out)
		return
	}
	s.roles.unserve(b.AI)
	r := s.resting[b.AI]
	if r == nil {
		r = &resting{}
		s.resting[b.AI] = r
	}
	if b.Gone {
		r.gone = true
		s.aiGone(b.AI, out)
	}
	s.stateDone(m, b.Context, out)
}

// aiGone ends what the process of an AI was asked.
func (s *State) aiGone(ai do.Channel, out *wire.Outbox) {
	s.calls.aiDied(ai, out)
	s.waits.endWords(ai)
}

// wakeAI sends the new process of an AI its objects, then the kept messages, and then the answer that this was all.
func (s *State) wakeAI(m *wire.Message, b *wire.WakeAI, out *wire.Outbox) {
	if late := append(s.sleepers.late(b.AI), s.revivals.late(b.AI)...); len(late) > 0 {
		s.waits.queue(m, distinct(late), false)
		return
	}
	if b.Turn > s.awake[b.AI] {
		if !s.isGone(b.AI) {
			s.aiGone(b.AI, out) // the news of it is late
		}
		s.note(b.AI.ID)
		s.awake[b.AI] = b.Turn
	}
	s.queries.resendEntries(&wire.AskHeld{Owners: []do.Channel{b.AI}, AI: b.AI}, out)
	s.waits.deadAIs.drop(b.AI.ID)
	if r := s.resting[b.AI]; r != nil {
		s.note(b.AI.ID)
		delete(s.resting, b.AI)
		for _, k := range r.kept {
			if k.call == nil || k.call.kept {
				out.SendTo(b.AI, k.from, k.body)
			}
			if k.call != nil {
				k.call.kept = false
				s.note(k.call.object.id)
			}
		}
	}
	s.stateDone(m, b.Context, out)
}

// stateDone answers a request to all States.
func (s *State) stateDone(m *wire.Message, context uint32, out *wire.Outbox) {
	if context != 0 {
		out.SendTo(m.From, s.self, &wire.StateDone{Context: context, Partitions: s.cfg.Partitions})
	}
}

// keepEvents keeps the events of an update for recipients that rest, and returns the other recipients. A resting recipient that
// still gets values gets them in a message without the events.
func (e *env) keepEvents(o *object, set fields.Map, to []do.Channel, writer do.Channel, out *wire.Outbox) []do.Channel {
	isEvent := func(n fields.Number) bool { return !o.class.Field(n).HasValue() }
	events := set.Filter(isEvent)
	if events.Len() == 0 {
		return to
	}
	var others []do.Channel
	for _, c := range to {
		r := e.resting[c]
		if r == nil {
			others = append(others, c)
			continue
		}
		if r.full() {
			e.counters.Refused++
		} else {
			e.note(c.ID)
			r.keep(keptMessage{from: writer, body: &wire.SendFields{DO: o.id, Fields: events}})
		}
		if values := set.Filter(func(n fields.Number) bool { return !isEvent(n) }); values.Len() > 0 {
			out.SendTo(c, writer, &wire.Update{DO: o.id, Version: o.version(), Fields: values, Serial: o.serial})
		}
	}
	return others
}

// isGone reports whether this AI has no process now.
func (e *env) isGone(ai do.Channel) bool {
	r := e.resting[ai]
	return r != nil && r.gone
}
