package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/wire"
)

// roundSteps has the steps that the present round sends to the agents.
type roundSteps struct {
	batch    bypass.Batch
	messages []wire.Message
	slow     []wire.SlowStep

	// behind is an object whose set or move a tick has sent to its State in this round, or zero. The tick then ends by
	// way of that State, so that clients get all of it in one packet.
	behind do.ID
}

// SendStep sends a copy of a step to the agents.
func (l *clusterLink) SendStep(o *Object, serial uint16, set fields.Map, ofTick bool) {
	r, phase := &l.steps, stepPhase
	if ofTick {
		phase = l.Phase
	}
	if !r.batch.HasRoom() || r.batch.Body.Phase != phase {
		r.batch.Open(wire.Steps{Phase: phase})
		r.messages = append(r.messages, wire.Message{From: l.channel, Body: r.batch.Body})
	}

	step := wire.Step{DO: o.ID, Version: o.Version, Fields: l.ticks.keep(set), Serial: serial}
	r.batch.Add(step, o.At, do.Channel{})
	r.messages[len(r.messages)-1].To = r.batch.To
}

// SendReport sends a copy of the newest step to the State. A report belongs to no tick, so it can join the sets of any.
func (l *clusterLink) SendReport(context uint32, serial uint16, p *Op) {
	phase := stepPhase
	if len(l.ticks.open) > 0 {
		phase = l.ticks.open[0].body.Phase
	}

	set := wire.Set{Context: context, DO: p.Object.ID, Fields: p.Fields, Had: had(p, p.Fields), Serial: serial}
	l.sendInTick(l.Shards.Of(set.DO), set, phase)
}

// SendReturn ends a loan.
func (l *clusterLink) SendReturn(b *wire.ReturnLoan) { l.send(do.ObjectChannel(b.DO), b) }

// sendSteps puts the steps of the round in front of its other messages.
func (l *clusterLink) sendSteps() {
	r := &l.steps
	for _, m := range r.messages {
		if b := m.Body.(*wire.Steps); !r.behind.IsZero() && b.Phase != stepPhase {
			l.send(do.ObjectChannel(r.behind), bypass.TickEnd(m.To, b.Phase))
			b.Phase = stepPhase
		}
	}
	l.out.Messages = slices.Insert(l.out.Messages, 0, r.messages...)

	r.batch.Close()
	r.messages = slices.Delete(r.messages, 0, len(r.messages))
	r.behind = do.ID{}
}

// receiveSteps takes the steps of objects that this AI sees or owns, once their State has stored them. A handler
// could not build on any others.
func (s *State) receiveSteps(m wire.Message, b *wire.Steps) {
	if !b.Stored {
		return
	}

	for i := range b.Steps {
		step := &b.Steps[i]
		if o := s.Objects[step.DO]; o != nil && (o.Visible || (o.Owned && step.Owner != 0)) {
			s.receiveUpdate(m, new(bypass.Update(step)))
			s.Scheduler.Drain()
		}
	}
}
