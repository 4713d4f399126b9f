package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// handBacks keeps the order of calls and events when an object gets another AI. The old AI returns those that it has
// not handled, and new ones wait in the mail until it says that this was all.
type handBacks struct {
	state *State

	able map[do.Channel]bool // the AIs whose present process has sent HandsBack
	byID map[do.ID]*handBack
	due  agenda.List[*handBack] // by the time at which the State stops waiting
}

// handBack is the wait of one object.
type handBack struct {
	agenda.Entry
	object  *object
	from    do.Channel
	version do.Version // of the question
}

// handBackTime is how long an AI that hangs can hold up an object that has left it.
const handBackTime = int64(5 * time.Second)

// takesRequests reports whether the AI of such an object handles calls, events or reviews.
func takesRequests(c *do.Class) bool {
	return slices.ContainsFunc(c.Fields(), func(f *do.Field) bool {
		isEvent := f.Kind == do.FieldEvent && f.Keywords.Has(fields.AIRecv)
		return isEvent || f.Kind == do.FieldCall || f.Keywords.Has(fields.Review)
	})
}

// announced takes in a HandsBack, unless that is from a process that has been replaced.
func (hs *handBacks) announced(ai do.Channel, b *wire.HandsBack, out *wire.Outbox) {
	switch s := hs.state; {
	case b.Ended:
		hs.aiGone(ai, out)
	case ai.Kind == do.KindAI && b.Turn >= s.turns[ai] && !s.isGone(ai) && !hs.able[ai]:
		hs.able[ai] = true
		s.note(ai.ID)
	}
}

// aiChanged is called when an object has got another AI, before the old one is told.
func (hs *handBacks) aiChanged(o *object, old do.Channel, out *wire.Outbox) {
	switch h := hs.byID[o.id]; {
	case !hs.able[o.ai] && hs.state.resting[o.ai] == nil:
		// An AI that has not sent HandsBack could handle a kept event twice if it watches the object's zone.
		hs.forget(h)
	case h != nil: // the AI in between has been sent nothing
	case hs.able[old] && o.class.takesRequests:
		hs.add(o, old, o.version())
		out.SendTo(old, o.channel(), &wire.AskHandBack{DO: o.id, Version: o.version()})
	}
}

func (hs *handBacks) add(o *object, from do.Channel, version do.Version) {
	h := &handBack{object: o, from: from, version: version}
	hs.byID[o.id] = h
	hs.due.Add(hs.state.now+handBackTime, h)
}

// forget removes a wait. h may be nil.
func (hs *handBacks) forget(h *handBack) {
	if h != nil {
		hs.due.Remove(h)
		delete(hs.byID, h.object.id)
		hs.state.note(h.object.id)
	}
}

// end lets the new AI have what has waited. h may be nil.
func (hs *handBacks) end(h *handBack, out *wire.Outbox) {
	if h != nil {
		hs.forget(h)
		hs.state.mail.deliver(h.object, out)
		hs.state.departures.aiChanged(h.object.id)
	}
}

func (hs *handBacks) answered(b *wire.HandedBack, out *wire.Outbox) {
	if h := hs.byID[b.DO]; h != nil && h.version == b.Version {
		hs.end(h, out)
	}
}

func (hs *handBacks) expire(out *wire.Outbox) {
	for hs.due.Due(hs.state.now) {
		hs.end(hs.due.First(), out)
	}
}

// aiGone ends the waits for a process that has ended.
func (hs *handBacks) aiGone(ai do.Channel, out *wire.Outbox) {
	if !hs.able[ai] {
		return
	}

	delete(hs.able, ai)
	hs.state.note(ai.ID)
	for _, h := range hs.due.All() {
		if h.from == ai {
			hs.end(h, out)
		}
	}
}

// appendOpen adds the ability of an AI, or the wait of an object, to an image. It uses older messages for these, so
// that the previous release can still read a world file.
func (hs *handBacks) appendOpen(img *wire.Image) {
	add := func(from do.Channel, b wire.Body) {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{hs.state.self}, From: from, Body: b})
	}

	id := img.Entry.DO
	if hs.able[do.AI(id)] {
		add(do.AI(id), &wire.AskShard{})
	}
	if h := hs.byID[id]; h != nil {
		add(h.from, &wire.ChangingAI{DO: id, Version: h.version})
	}
}

// appendKnown appends the ids that appendOpen has something for, other than those of objects.
func (hs *handBacks) appendKnown(ids []do.ID) []do.ID {
	for ai := range hs.able {
		ids = append(ids, ai.ID)
	}
	return ids
}

// goOnWith takes over what appendOpen has added. The time limit begins anew.
func (hs *handBacks) goOnWith(o *object, m *wire.Message) {
	if b, ok := m.Body.(*wire.ChangingAI); ok {
		hs.add(o, m.From, b.Version)
	} else {
		hs.able[m.From] = true
	}
}
