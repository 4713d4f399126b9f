package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// setEach applies the sets of a tick or of a round of inputs. Nearly all are plain, and share one answer. Any other is handled as if it had come
// alone. A refusal is answered and counted, but is no error of the Step, which would mean that nothing has changed.
func (s *State) setEach(m *wire.Message, b *wire.SetEach, out *wire.Outbox) {
	done := make([]wire.SetDone, 0, len(b.Sets))
	answer := func() {
		if n := len(done); n > 0 {
			out.SendTo(m.From, s.self, &wire.DoneEach{Sets: done[:n:n]})
			done = done[n:]
		}
	}
	var places []*place
	tick := b.Phase.Part <= b.Phase.Parts // steps of inputs come all the time, so agents have to gather them
	for i := range b.Sets {
		set := &b.Sets[i]
		o := s.objects[set.DO]
		if tick && o != nil && o.place != nil && !o.place.ticked {
			o.place.ticked, places = true, append(places, o.place)
		}
		if o != nil && s.applyPlain(o, set, m.From, out) {
			done = append(done, wire.SetDone{Context: set.Context, Version: o.version(), Now: o.serial})
			continue
		}
		answer() // answers stay in order
		alone := set.Alone(m.From)
		if s.mine(set.DO) {
			_ = s.step(&alone, out)
			s.handles(m.From, b)
		} else {
			_ = s.fail(requestOf(&alone), wire.CodeMalformed, "the object belongs to another state server", out)
		}
	}
	if len(places) > 0 {
		end := &wire.TickEnd{Locations: make([]do.Location, len(places)), Phase: b.Phase}
		for i, p := range places {
			p.ticked, end.Locations[i] = false, p.loc
		}
		out.SendTo(do.Control(do.RoleClientAgent), s.self, end)
	}
	answer()
}

// applyPlain applies a set that is valid, and needs neither a wait nor anybody else. Otherwise it returns false and has changed nothing.
func (s *State) applyPlain(o *object, set *wire.Set, from do.Channel, out *wire.Outbox) bool {
	if set.Context == 0 || s.waits.lines[o.id] != nil {
		return false
	}
	values, refusal := o.whole(set.Fields)
	if refusal != nil {
		return false
	}
	c, code, _ := s.sets.check(o.class, values)
	if code != wire.CodeOK || c.molecular || c.any.Any(fields.Unique) || c.any.Has(fields.Review) && from != o.ai ||
		set.Had != 0 && o.class.Had(values, o.value) != set.Had {
		return false
	}
	if s.cfg.IdleUnload > 0 {
		s.useOne(o.id)
	}
	s.sets.applyLone(o, values, c, from, out)
	return true
}
