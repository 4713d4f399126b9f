package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// maxSlowSteps is how many steps one SlowSteps has.
const maxSlowSteps = 1000

// TellSlowStep has the agents told of a step, before they get the step itself.
func (s *State) TellSlowStep(step wire.SlowStep) {
	if !step.At.IsZero() {
		s.steps.slow = append(s.steps.slow, step)
	}
}

// sendSlowSteps puts the slow steps of the round in front of its other messages.
func (s *State) sendSlowSteps() {
	var messages []wire.Message
	for steps := range slices.Chunk(s.steps.slow, maxSlowSteps) {
		agents := []do.Channel{do.Control(do.RoleClientAgent)}
		messages = append(messages, wire.Message{To: agents, From: s.channel, Body: &wire.SlowSteps{Steps: steps}})
	}

	s.out.Messages = slices.Insert(s.out.Messages, 0, messages...)
	s.steps.slow = nil
}

// TellInputsWait tells a session that its inputs are queued.
func (s *State) TellInputsWait(session do.Channel, b *wire.InputsWait) {
	s.send(session, b)
}
