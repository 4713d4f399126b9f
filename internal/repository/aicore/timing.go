package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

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

// TellInputsWait tells a session that its inputs are queued.
func (l *clusterLink) TellInputsWait(session do.Channel, b *wire.InputsWait) {
	l.send(session, b)
}
