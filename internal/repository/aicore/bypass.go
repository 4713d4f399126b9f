package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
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

// MayBorrow implements the port.
func (a *AI) MayBorrow(id do.ID) bool {
	linked := a.failure == nil && !a.reloads.away && a.Shards.Known(id)
	return linked && !a.role.leaving
}

// SendStep implements the port.
func (a *AI) SendStep(o *repository.Object, serial uint16, set fields.Map, ofTick bool) {
	r, phase := &a.steps, stepPhase
	if ofTick {
		phase = a.Phase
	}
	if !r.batch.HasRoom() || r.batch.Body.Phase != phase {
		r.batch.Open(wire.Steps{Phase: phase})
		r.messages = append(r.messages, wire.Message{From: a.channel, Body: r.batch.Body})
	}

	step := wire.Step{DO: o.ID, Version: o.Version, Fields: a.ticks.keep(set), Serial: serial}
	r.batch.Add(step, o.At, do.Channel{})
	r.messages[len(r.messages)-1].To = r.batch.To
}

// SendReport implements the port. A report belongs to no tick, so it can join the sets of any.
func (a *AI) SendReport(context uint32, serial uint16, p *repository.Op) {
	phase := stepPhase
	if len(a.ticks.open) > 0 {
		phase = a.ticks.open[0].body.Phase
	}

	set := wire.Set{Context: context, DO: p.Object.ID, Fields: p.Fields, Had: had(p, p.Fields), Serial: serial}
	a.sendInTick(a.Shards.Of(set.DO), set, phase)
}

// SendReturn implements the port.
func (a *AI) SendReturn(b *wire.ReturnLoan) { a.send(do.ObjectChannel(b.DO), b) }

// sendSteps puts the steps of the round in front of its other messages.
func (a *AI) sendSteps() {
	r := &a.steps
	for _, m := range r.messages {
		if b := m.Body.(*wire.Steps); !r.behind.IsZero() && b.Phase != stepPhase {
			a.send(do.ObjectChannel(r.behind), bypass.TickEnd(m.To, b.Phase))
			b.Phase = stepPhase
		}
	}
	a.out.Messages = slices.Insert(a.out.Messages, 0, r.messages...)

	r.batch.Close()
	r.messages = slices.Delete(r.messages, 0, len(r.messages))
	r.behind = do.ID{}
}

// receiveSteps takes the steps of objects that this AI sees or owns, once their State has stored them. A handler
// could not build on any others.
func (a *AI) receiveSteps(m wire.Message, b *wire.Steps) {
	if !b.Stored {
		return
	}

	for i := range b.Steps {
		step := &b.Steps[i]
		if o := a.Objects[step.DO]; o != nil && (o.Visible || (o.Owned && step.Owner != 0)) {
			a.receiveUpdate(m, new(bypass.Update(step)))
			a.Scheduler.Drain()
		}
	}
}

func (a *AI) receiveInputs(b *wire.Inputs) {
	for i := range b.Inputs {
		if o := a.Objects[b.Inputs[i].DO]; o != nil {
			o.ReceiveInput(&b.Inputs[i])
			a.Scheduler.Drain()
		}
	}
}

func (a *AI) receiveRecall(b *wire.RecallLoan) {
	if o := a.Objects[b.DO]; o != nil {
		o.Recall()
	}
}
