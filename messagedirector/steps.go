package messagedirector

import (
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/wire"
)

// One wire.Steps stands for the updates of many objects in many locations. Agents and AIs of this process get it as it
// is. Another node gets only the steps that it has subscribed to. Any other receiver, such as the admin API, gets
// an Update for each value that a State has stored.

// ReadSteps says that a participant understands wire.Steps. It must be called before the first subscription.
func (p *Participant) ReadSteps() { p.member.readsSteps = true }

// putSteps puts steps into the inbox of a receiver, and reports whether that has just exceeded its limit.
func (s *sending) putSteps(r *Member, m *wire.Message, b *wire.Steps, sender *Member) (overflow bool) {
	put := func(m *wire.Message) bool { return r.inbox.put(m, weight(&s.scale, m), &s.clock, sender) }

	switch {
	case slices.Contains(s.unsure, r), r.readsSteps:
		return put(m)
	case r.peer:
		part := *m
		steps := s.stepsFor(r, m.To, b.Steps)
		if len(steps) == 0 {
			return false
		}
		if len(steps) < len(b.Steps) {
			part.To = readdress(steps, m.To)
			part.Body = &wire.Steps{Steps: steps, Stored: b.Stored, Phase: b.Phase}
		}
		return put(&part)
	case !b.Stored:
		return false
	}

	for _, step := range s.stepsFor(r, m.To, b.Steps) {
		to := []do.Channel{m.To[step.At]}
		if step.Owner != 0 {
			to = append(to, m.To[step.Owner])
		}
		if full := put(&wire.Message{To: to, From: m.From, Body: new(bypass.Update(&step))}); full {
			return true
		}
	}
	return false
}

// readdress returns the recipients that some steps name, and changes the steps' indexes to match.
func readdress(steps []wire.Step, all []do.Channel) (to []do.Channel) {
	var places [math.MaxUint8 + 1]int // in to, counted from 1
	index := func(old uint8) uint8 {
		if places[old] == 0 {
			to = append(to, all[old])
			places[old] = len(to)
		}
		return uint8(places[old] - 1)
	}

	for i := range steps {
		step := &steps[i]
		step.At = index(step.At)
		if step.Owner != 0 {
			step.Owner = index(step.Owner)
		}
	}
	return to
}

// stepsFor returns the steps to whose location or owner a member has subscribed: all of them, or a copy of some.
func (s *sending) stepsFor(r *Member, to []do.Channel, steps []wire.Step) []wire.Step {
	unwanted := func(step wire.Step) bool {
		if int(max(step.At, step.Owner)) >= len(to) {
			return true
		}

		table := s.router.table
		return !table.subscribes(r, to[step.At]) && (step.Owner == 0 || !table.subscribes(r, to[step.Owner]))
	}

	if !slices.ContainsFunc(steps, unwanted) {
		return steps
	}
	return slices.DeleteFunc(slices.Clone(steps), unwanted)
}

// putTickEnd gives another node the end of a tick for the locations to which it has subscribed, if there are any. It
// reports whether the node's queue has just exceeded its limit.
func (s *sending) putTickEnd(r *Member, m *wire.Message, b *wire.TickEnd, sender *Member) (overflow bool) {
	var watched []do.Location
	for _, at := range b.Locations {
		if s.router.table.subscribes(r, do.At(at)) {
			watched = append(watched, at)
		}
	}
	if len(watched) == 0 {
		return false
	}

	part := *m
	part.Body = &wire.TickEnd{Locations: watched, Phase: b.Phase}
	return r.inbox.put(&part, weight(&s.scale, &part), &s.clock, sender)
}

// putSlowSteps is putTickEnd for the steps of a slow tick.
func (s *sending) putSlowSteps(r *Member, m *wire.Message, b *wire.SlowSteps, sender *Member) (overflow bool) {
	var watched []wire.SlowStep
	for _, step := range b.Steps {
		if s.router.table.subscribes(r, do.At(step.At)) {
			watched = append(watched, step)
		}
	}
	if len(watched) == 0 {
		return false
	}

	part := *m
	part.Body = &wire.SlowSteps{Steps: watched}
	return r.inbox.put(&part, weight(&s.scale, &part), &s.clock, sender)
}

// subscribes reports whether a member gets what is sent to a channel. Any goroutine may call it.
func (t *Table) subscribes(m *Member, c do.Channel) bool {
	if slices.Contains(t.exact.lookup(c), m) {
		return true
	}

	ranges := t.ranges[c.Kind%kinds].Load()
	return ranges != nil && slices.Contains(ranges.find(c), m)
}
