package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// setLocation moves an object. If it is there already, only the sender gets an answer (rule 28).
func (s *State) setLocation(m *wire.Message, b *wire.SetLocation, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	if o == nil {
		return s.fail(r, wire.CodeNoObject, "", out)
	}
	if parent := b.Location.Parent; parent != o.location().Parent {
		if refusal, waits := s.moves.mayCome(m, nil, out, planned{id: o.id, parent: parent, class: o.class.number, step: -1}); waits {
			return nil
		} else if refusal != nil {
			return s.failWith(r, refusal, out)
		}
	}
	s.move(o, b.Location, false, m.From, out)
	s.done(r, o, out)
	return nil
}

// move moves an object to another location (rules 30 to 36). Its AI, its owner, the old location and both parents are told first.
// The new location gets the object once the new parent has it in its list. from is the sender of the request. With passing, the
// bundle will move the object on: it does not inherit the AI of this parent, so that the result does not depend on which State
// has the parents in between.
func (s *State) move(o *object, to do.Location, passing bool, from do.Channel, out *wire.Outbox) {
	if to.IsZero() {
		to = do.Location{}
	}
	old := o.location()
	if to == old {
		return
	}
	if s.observer != nil {
		s.observer.Move(Object{o}, to, from)
	}
	left, at := o.place, o.at
	o.place, o.entered = nil, false
	if !to.IsZero() {
		s.join(o, s.placeAt(to), out)
	}
	if left != nil {
		s.published(o)
	} else {
		s.told(o)
	}
	o.arrived = o.n
	var below do.Channel
	if o.watched {
		below = do.Children(o.id)
	}
	out.Send(s.audience(do.At(old), o.ai, o.owner(), left.foreignParent(), o.place.foreignParent(), below), from, o.changing(to, old))
	if left != nil {
		s.leave(o, left, at, out)
	}
	inherits := !o.explicit && !passing
	if o.place == nil {
		if inherits {
			s.changeAI(o, do.Channel{}, from, out)
		}
		return
	}
	if ai, known := s.parentsAI(o.place.family); known && inherits {
		s.changeAI(o, ai, from, out)
	}
	if o.place.family.parent != nil {
		s.enter(o, out)
	}
}

// foreignParent returns the channel of the place's parent if another State has it. p may be nil.
func (p *place) foreignParent() do.Channel {
	if p == nil || !p.family.foreign {
		return do.Channel{}
	}
	return do.ObjectChannel(p.loc.Parent)
}
