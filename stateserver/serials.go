package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// The latest fields of an object share one serial of 16 bits. A client that heard nothing for half a round would take
// the next value for an old one. So the State tells everybody the serial eight times in a round, by an Update without
// fields, and agents then show the object again to the clients that may have fallen behind.

// tellSerial sends the Update without fields, if that has become due since the object's serial was before.
func (fs *fieldSets) tellSerial(o *object, before uint16, out *wire.Outbox) {
	if o.serial/serials.TellEvery == before/serials.TellEvery {
		return
	}

	fs.published(o)
	to := fs.recipients(o, fields.Views|fields.Owns|fields.Runs, do.Channel{})
	out.Send(to, o.channel(), &wire.Update{
		DO: o.id, Version: o.version(), Fields: fields.EmptyMap(), Serial: o.serial, Latest: true,
	})
}
