package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// maxSlowSteps is how many steps one SlowSteps has.
const maxSlowSteps = 1000

// TellSlowStep implements the port.
func (a *AI) TellSlowStep(step wire.SlowStep) {
	if !step.At.IsZero() {
		a.steps.slow = append(a.steps.slow, step)
	}
}

// sendSlowSteps puts the slow steps of the round in front of its other messages.
func (a *AI) sendSlowSteps() {
	var messages []wire.Message
	for steps := range slices.Chunk(a.steps.slow, maxSlowSteps) {
		agents := []do.Channel{do.Control(do.RoleClientAgent)}
		messages = append(messages, wire.Message{To: agents, From: a.channel, Body: &wire.SlowSteps{Steps: steps}})
	}

	a.out.Messages = slices.Insert(a.out.Messages, 0, messages...)
	a.steps.slow = nil
}

// TellInputsWait implements the port.
func (a *AI) TellInputsWait(session do.Channel, b *wire.InputsWait) {
	a.send(session, b)
}
