package wire

import (
	"github.com/otpd/otpd/do"
)

// Type is the number of a message: that of the older OTP servers if the message exists there, else 5000 and up.
type Type uint16

// Body is the content of a message: a pointer to one of the structs of this package.
type Body interface {
	Type() Type
	String() string
	Facts() Facts
	code(c *coder)
}

// Message is one message. Neither it nor its bytes are changed after it was sent.
type Message struct {
	To   []do.Channel // 1 to 255; without any it is not sent
	From do.Channel   // not verified, except where an agent sets it
	Body Body

	Trace *Trace // nil: not traced
	Stamp Stamp  // set by directors and States, in a cluster with standbys
}

// Outbox collects the messages that a Step causes, in the order in which they must be sent. Slices and slabs are shared by a
// whole batch, so that most messages cost no allocation.
type Outbox struct {
	Messages []Message
	updates  []Update
	dones    []Done
	channels []do.Channel
	unsent   Done // what nobody waits for: see Asker.Done
}

// Send appends a message. A message without recipients is not sent.
func (o *Outbox) Send(to []do.Channel, from do.Channel, b Body) {
	if len(to) == 0 {
		return
	}
	o.Messages = append(o.Messages, Message{To: to, From: from, Body: b})
}

// SendTo appends a message to one channel, unless that is invalid.
func (o *Outbox) SendTo(to, from do.Channel, b Body) {
	if to.IsZero() {
		return
	}
	o.Send(o.One(to), from, b)
}

// One returns a recipient list of one channel from the slab.
func (o *Outbox) One(c do.Channel) []do.Channel {
	if len(o.channels) == cap(o.channels) {
		o.channels = make([]do.Channel, 0, slab)
	}
	o.channels = append(o.channels, c)
	n := len(o.channels)
	return o.channels[n-1 : n : n]
}

// Update returns a zeroed Update from the slab.
func (o *Outbox) Update() *Update {
	if len(o.updates) == cap(o.updates) {
		o.updates = make([]Update, 0, slab)
	}
	o.updates = append(o.updates, Update{})
	return &o.updates[len(o.updates)-1]
}

// Done returns a zeroed Done from the slab.
func (o *Outbox) Done() *Done {
	if len(o.dones) == cap(o.dones) {
		o.dones = make([]Done, 0, slab)
	}
	o.dones = append(o.dones, Done{})
	return &o.dones[len(o.dones)-1]
}

// slab is the number of bodies or recipients in one allocation.
const slab = 64

// Reset forgets the messages, which belong to the caller now.
func (o *Outbox) Reset() {
	clear(o.Messages)
	o.Messages = o.Messages[:0]
}
