package aicore

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/interval"
	"github.com/otpd/otpd/wire"
)

// From its positions alone, a client cannot tell a walk in the steps of a slow tick from a series of pushes. It has to
// draw the first late, and the second at once. So the AI says which objects such a tick walks.

// slowWalk says what has made the last moves of an object.
type slowWalk uint8

const (
	notSlow     slowWalk = iota
	oneSlowStep          // a slow tick has made the last one, which may have been a push
	slowlyWalks          // it has made the last two, and the agents were told
)

// noteMove is told of the changes of an object before they become its saved values. Only its AI sees all that moves
// it, and an avatar that a slow tick pushes still walks by its inputs.
func (o *Object) noteMove(changes fields.Map) {
	var period uint16
	if a := o.s.running(); a != nil && a.tick != nil && o.Runs && (o.inputs == nil || a.tick.takes) {
		period = interval.Told(time.Duration(a.tick.period))
	}
	if (period == 0 && o.slow == notSlow) || !o.movesBy(changes) {
		return
	}

	before := o.slow
	if period == 0 {
		o.slow = notSlow
	} else {
		o.slow = min(before+1, slowlyWalks)
	}

	if before == slowlyWalks || o.slow == slowlyWalks {
		o.s.TellSlowStep(wire.SlowStep{DO: o.ID, At: o.At, Period: period})
	}
}

// movesBy reports whether a set changes X or Y of the object's position.
func (o *Object) movesBy(changes fields.Map) bool {
	f := o.Class.Marked(fields.Position)
	if f == nil {
		return false
	}
	value, ok := changes.Get(f.Number)
	if !ok {
		return false
	}

	x, y, _ := fieldset.Position(f, value)
	oldX, oldY, _ := fieldset.Position(f, o.Values[f.Slot])
	return !same(x, oldX) || !same(y, oldY)
}

// maxSlowSteps is how many steps one SlowSteps has.
const maxSlowSteps = 1000

// TellSlowStep has the agents told of a step, before they get the step itself.
func (l *clusterLink) TellSlowStep(step wire.SlowStep) {
	if !step.At.IsZero() {
		l.steps.slow = append(l.steps.slow, step)
	}
}

// sendSlowSteps puts the slow steps of the round in front of its other messages.
func (l *clusterLink) sendSlowSteps() {
	var messages []wire.Message
	for steps := range slices.Chunk(l.steps.slow, maxSlowSteps) {
		agents := []do.Channel{do.Control(do.RoleClientAgent)}
		messages = append(messages, wire.Message{To: agents, From: l.channel, Body: &wire.SlowSteps{Steps: steps}})
	}

	l.out.Messages = slices.Insert(l.out.Messages, 0, messages...)
	l.steps.slow = nil
}
