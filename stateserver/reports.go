package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// A report is a set by which an AI tells the State the newest value of a lent field. Agents have that value already,
// so it keeps the serial that the AI has given it.

// loanEnded is why a report is refused.
const loanEnded = "its steps were taken back"

// isReport reports whether a set is a report that could not be applied as a part of its SetEach.
func isReport(m *wire.Message, b *wire.SetFields) bool {
	return b.Serial != 0 && !b.Latest && m.From.Kind == do.KindAI
}

// covers reports whether a loan, which may be nil, lets an AI report a set.
func (l *loan) covers(ai do.Channel, c *checked) bool {
	return l != nil && l.ai == ai && c.n == 1 && c.found[0].field.Number == l.field
}

// onlyInputs reports whether a set has nothing but inputs, of which only the AI hears.
func (c *checked) onlyInputs() bool {
	return c.n == 1 && c.any.Has(fields.Input) && c.to == fields.Runs
}

// expects reports whether a set of latest fields leaves a loan as it is: it is the AI's own, or has the owner's inputs.
func (l *loan) expects(writer do.Channel, c *checked) bool {
	return writer == l.ai || (c.onlyInputs() && writer == l.o.owner())
}

// applyReport applies a report that the object's loan covers. The caller has to close the batch.
func (ls *loans) applyReport(o *object, set fields.Map, c checked, serial uint16, out *wire.Outbox) {
	l, before := o.loan(), o.serial
	switch {
	case !serials.Newer(serial, o.serial):
		ls.recall(l, loanOvertaken, out)
	case !ls.allows(o, l.ai, c.found[0].field, l.paced):
		ls.recall(l, loanRecalled, out)
	}

	l.reported = serial
	c.report = true
	ls.sets.applyLone(o, set, c, l.ai, out)
	ls.sets.tellSerial(o, before, out)

	if l.stage == loanOpen {
		l.silent = 0
		ls.routeInputs(l, out)
	}
}

// routeInputs has the owner's agent send inputs to the AI. It follows a report, since only that shows that the AI knows
// of its loan.
func (ls *loans) routeInputs(l *loan, out *wire.Outbox) {
	o := l.o
	if input, _ := o.class.Inputs(); input == nil || l.routed || o.owner().Kind != do.KindSession {
		return
	}

	l.routed = true
	o.extra.writes = o.extra.writes[:0] // the client's serials may go round before the next one comes here
	out.SendTo(o.owner(), o.channel(), &wire.RouteInputs{DO: o.id, AI: l.ai, Loan: l.number})
}

// publish is announce for a report. It leaves the version's N alone, on which later steps build.
func (ls *loans) publish(l *loan, set fields.Map, to fields.Relation, out *wire.Outbox) {
	o := l.o
	ls.told(o)
	o.serial++
	if serials.Newer(l.reported, o.serial) {
		o.serial = l.reported
	}

	step := wire.Step{DO: o.id, Version: o.version(), Fields: set, Serial: l.reported}
	logged := ls.unlogged != nil // a standby would repeat this update, but it repeats no batch
	if l.stage != loanOpen || logged {
		out.Send(ls.sets.recipients(o, to|fields.Runs, l.ai), l.ai, new(bypass.Update(&step)))
		return
	}

	if !ls.batch.HasRoom() {
		ls.batch.Open(wire.Steps{Stored: true})
		ls.batchAt = len(out.Messages)
		out.Messages = append(out.Messages, wire.Message{From: l.ai, Body: ls.batch.Body})
	}

	var owner do.Channel
	if to.Any(fields.Owns) && o.owner() != l.ai {
		owner = o.owner()
	}
	ls.batch.Add(step, o.place.loc, owner)
	out.Messages[ls.batchAt].To = ls.batch.To
}

// beforeSet is told of a set of a lent object's latest fields that is no report, before it is published. It returns by
// how much the object's serial has to rise.
func (ls *loans) beforeSet(l *loan, set fields.Map, c *checked, writer do.Channel, out *wire.Outbox) uint16 {
	if l.expects(writer, c) {
		if !c.onlyInputs() {
			return 1
		}

		l.routed = false // its agent may be another one by now
		return 0
	}

	ls.recall(l, loanOvertaken, out)
	if _, replaced := l.o.class.parts(set).Get(l.field); !replaced {
		return 1
	}

	ls.end(l, out)
	return 1 + bypass.MaxAhead
}
