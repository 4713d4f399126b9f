package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// needsNoAnswer reports whether the agent itself can acknowledge the next value of a field. It can for inputs: the client repeats them until
// the predicted field says that they are used. But an acknowledgement counts for all earlier latest values of the object, so the State must
// have answered those. Its answer to the first input says so of values that were sent through another agent, or before the object came back.
func (k *knownObject) needsNoAnswer(in *inField) bool {
	f, _ := k.o.class.Inputs()
	return f != nil && f.Number == in.number && in.hasSerial && !slices.ContainsFunc(k.in, func(in inField) bool { return in.hasSerial && !in.acked })
}

// lastInputs returns the messages that end the waiting inputs of the objects which outlive their owner's session.
func (t *session) lastInputs() (all []wire.Message) {
	for _, o := range t.owned {
		if o.class == nil {
			continue
		}
		if f, _ := o.class.Inputs(); f != nil && !slices.Contains(t.objects, o.id) {
			all = append(all, wire.Message{
				To: []do.Channel{do.ObjectChannel(o.id)}, From: t.channel, Body: &wire.DeleteFields{DO: o.id, Fields: []fields.Number{f.Number}},
			})
		}
	}
	return all
}
