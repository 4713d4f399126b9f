package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// setAI gives an object an AI of its own, or lets it inherit that of its parent (rules 41 to 45). If the AI is the same, nothing
// is sent, but it is explicit from now on (rule 44). The new AI gets all entries, and then a message that they are complete (rule
// 48).
func (s *State) setAI(m *wire.Message, b *wire.SetAI, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	if o == nil {
		return s.fail(r, wire.CodeNoObject, "", out)
	}
	if b.Inherit && o.explicit && !o.ai.IsZero() { // the AI has to know that it can now lose the object by a move
		out.SendTo(o.ai, m.From, &wire.ChangingAI{DO: o.id, Version: o.version(), New: o.ai, Old: o.ai})
	}
	o.explicit = !b.Inherit
	s.note(o.id)
	if b.Inherit {
		s.inherit(o, m.From, out)
	} else {
		s.waits.deadAIs.drop(b.AI.ID)
		s.changeAI(o, b.AI, m.From, out)
		if !b.AI.IsZero() {
			s.sayEntered(o.id, []do.ID{o.id}, b.AI, out)
		}
	}
	s.done(r, o, out)
	return nil
}

// claimObject gives an object to an AI, if it is still where that AI has seen it arrive.
func (s *State) claimObject(m *wire.Message, b *wire.ClaimObject, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	switch {
	case o == nil:
		return s.fail(r, wire.CodeNoObject, "", out)
	case b.AI.IsZero():
		return s.fail(r, wire.CodeMalformed, "no AI", out)
	case o.location() != b.At:
		return s.fail(r, wire.CodeConflict, "it has moved on", out)
	}
	o.explicit = true
	s.note(o.id)
	s.waits.deadAIs.drop(b.AI.ID)
	s.changeAI(o, b.AI, m.From, out)
	s.done(r, o, out)
	return nil
}

// passEvents sends events that a former AI has returned to the present one.
func (s *State) passEvents(b *wire.PassEvents, out *wire.Outbox) {
	o := s.objects[b.DO]
	if o == nil || o.ai.IsZero() {
		return
	}
	_, code, _ := s.sets.check(o.class, b.Fields)
	isValue := func(n fields.Number) bool { return o.class.Field(n).HasValue() }
	if code != wire.CodeOK || b.Fields.Filter(isValue).Len() > 0 {
		s.counters.Refused++
		return
	}

	events := &wire.SendFields{DO: o.id, Fields: b.Fields}
	if s.mail.keeps(o, o.ai) {
		s.mail.keepReturned(o, keptMessage{to: o.ai, from: b.Caller, body: events})
	} else {
		out.SendTo(o.ai, b.Caller, events)
	}
}

// inherit gives an object the AI of its parent. If the parent is in another State, the object keeps its AI until the answer comes
// (rule 47).
func (s *State) inherit(o *object, from do.Channel, out *wire.Outbox) {
	switch {
	case o.place == nil:
		s.changeAI(o, do.Channel{}, from, out)
	case o.place.family.parent != nil:
		s.changeAI(o, o.place.family.parent.ai, from, out)
	case o.place.family.foreign:
		out.SendTo(do.ObjectChannel(o.place.loc.Parent), o.channel(), &wire.GetAI{DO: o.place.loc.Parent})
	}
}

// changeAI changes the AI of an object and of all objects below it that inherit it (rule 42). The old AI and the children in
// other States are told first. Then the new AI gets the object, and then the children in this State. from is the sender of the
// request.
func (s *State) changeAI(o *object, ai, from do.Channel, out *wire.Outbox) {
	if o.ai == ai {
		return
	}
	s.loans.recall(o.loan(), loanRecalled, out)
	old := o.ai
	o.ai = ai
	o.moveCalls()
	s.departures.aiChanged(o.id)
	s.told(o)
	s.handBacks.aiChanged(o, old, out)
	s.mail.redirect(o, old, out)
	s.passes.stopAwaiting(o.id)
	f := s.families[o.id]
	elsewhere := do.Channel{}
	if f != nil && f.away > 0 {
		elsewhere = do.Children(o.id)
	}
	out.Send(s.audience(old, elsewhere), from, &wire.ChangingAI{DO: o.id, Version: o.version(), New: ai, Old: old})
	if !ai.IsZero() {
		if f != nil && s.hasPlaces { // the new AI must not look into it before all children have followed
			s.paging.readAgain(o, out)
		}
		if !s.passes.defers(o, old, ai) {
			s.paging.enterAI(o, out)
		}
	}

	defer s.mail.deliver(o, out) // its handlers may need the children
	if f == nil {
		return
	}
	for _, c := range f.children() {
		if !c.explicit {
			s.changeAI(c, ai, from, out)
		}
	}
}

// ownerAway tells the AI of an object that the owner's client has lost its connection, or has come back.
func (s *State) ownerAway(m *wire.Message, b *wire.OwnerAway, out *wire.Outbox) {
	if o := s.objects[b.DO]; o != nil && o.owner() == m.From && !o.ai.IsZero() {
		out.SendTo(o.ai, o.channel(), b)
	}
}

// setOwner changes the owner of an object. The old owner is told, and the new one gets the object. Parent, location and AI are
// not told (rule 52).
func (s *State) setOwner(m *wire.Message, b *wire.SetOwner, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	if o == nil {
		return s.fail(r, wire.CodeNoObject, "", out)
	}
	if b.Owner.Kind == do.KindSession && s.closures.has(o.id) {
		return s.fail(r, wire.CodeGone, "autodelete is deleting it", out)
	}
	s.changeOwner(o, b.Owner, m.From, out)
	s.done(r, o, out)
	return nil
}

func (s *State) changeOwner(o *object, owner, from do.Channel, out *wire.Outbox) {
	old := o.owner()
	if old == owner {
		return
	}

	s.sets.changeDriver(o, out)
	if s.observer != nil {
		s.observer.Give(Object{o}, owner, from)
	}
	o.setOwner(owner)
	s.told(o)

	out.SendTo(old, from, &wire.ChangingOwner{DO: o.id, Version: o.version(), New: owner, Old: old})
	if !owner.IsZero() && !s.passes.defers(o, old, owner) {
		out.SendTo(owner, o.channel(), &wire.EnterOwner{Entry: o.entry(ownerView)})
	}
	s.calls.ownerChanged(o, out)
}

// sayEntered tells an AI that it has the entries of some objects, and of all that inherit the AI from them here. The States of
// objects that inherit it elsewhere are asked to do the same (rule 48). The entries were sent before, and so was ChangingAI to the
// children elsewhere. Objects that have gone, or that have another AI, are skipped.
func (s *State) sayEntered(root do.ID, ids []do.ID, ai do.Channel, out *wire.Outbox) {
	var away []do.ID
	for _, id := range ids {
		if o := s.objects[id]; o != nil && o.ai == ai {
			away = s.inheritElsewhere(o, away)
		}
	}
	for part := range byPartition(away) {
		// Announce remote children before reporting their ancestors as done. Otherwise the AI could finish too early.
		out.SendTo(ai, s.self, &wire.AIEntered{Root: root, Elsewhere: part})
		out.SendTo(do.ObjectChannel(part[0]), s.self, &wire.AskAIEntered{Root: root, AI: ai, DOs: part})
	}
	out.SendTo(ai, s.self, &wire.AIEntered{Root: root, DOs: ids})
}

// inheritElsewhere appends the remote children of an object, and those of all that inherit its AI here.
func (w *world) inheritElsewhere(o *object, away []do.ID) []do.ID {
	f := w.families[o.id]
	if f == nil {
		return away
	}
	for _, p := range f.places {
		for _, c := range p.away {
			away = append(away, c.id)
		}
		for _, c := range p.members {
			if !c.explicit {
				away = w.inheritElsewhere(c, away)
			}
		}
	}
	return away
}
