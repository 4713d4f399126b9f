package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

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
	if old := o.owner(); old != b.Owner {
		s.sets.changeDriver(o, out)
		if s.observer != nil {
			s.observer.Give(Object{o}, b.Owner, m.From)
		}
		o.setOwner(b.Owner)
		s.told(o)
		out.SendTo(old, m.From, &wire.ChangingOwner{DO: o.id, Version: o.version(), New: b.Owner, Old: old})
		if !b.Owner.IsZero() {
			out.SendTo(b.Owner, o.channel(), &wire.EnterOwner{Entry: o.entry(ownerView)})
		}
		s.calls.ownerChanged(o, out)
	}
	s.done(r, o, out)
	return nil
}

// resendEntries sends objects again to owners and an AI that may have missed something.
func (q *queries) resendEntries(b *wire.AskHeld, out *wire.Outbox) {
	owners := make(map[do.Channel]bool, len(b.Owners))
	for _, c := range b.Owners {
		owners[c] = !c.IsZero()
	}
	var list []*object
	for _, id := range b.DOs {
		if o := q.objects[id]; o != nil {
			list = append(list, o)
		}
	}
	if len(b.DOs) == 0 && len(q.fresh) < len(q.objects) {
		for _, o := range q.objects {
			if _, fresh := q.fresh[o.id]; !fresh && (owners[o.owner()] || o.ai == b.AI && !b.AI.IsZero()) {
				list = append(list, o)
			}
		}
		slices.SortFunc(list, func(a, b *object) int { return a.id.Compare(b.id) })
	}
	for _, o := range list {
		q.note(o.id)
		if o.ai == b.AI && !b.AI.IsZero() {
			out.SendTo(o.ai, o.channel(), &wire.EnterAI{Entry: o.entry(aiView)})
		}
		if owners[o.owner()] {
			out.SendTo(o.owner(), o.channel(), &wire.EnterOwner{Entry: o.entry(ownerView)})
		}
	}
}
