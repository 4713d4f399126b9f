package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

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
