package wire

import (
	"fmt"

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

// Facts describes a message to code that forwards, delays, counts or refuses it without knowing its type. Each message has it
// beside its struct.
type Facts struct {
	Kind    Kind
	Context uint32 // of a request and its answer; 0 if no answer is wanted
	DO      do.ID  // the object that it is about; for zones their parent
	Waits   Waits
}

// Kind says how a message relates to answers.
type Kind uint8

const (
	// Notice has no answer.
	Notice Kind = iota
	// Request has exactly one answer if it has a context: the message named in its comment, Done, or Failed.
	Request
	// Answer has the context of its request. If an answer has several messages, this is the last.
	Answer
	// Part is one of several messages with the same context, which have rules of their own.
	Part
)

// Waits says when a state server delays a message. Each value includes those before it.
type Waits uint8

const (
	// Never is for messages that can always be handled, or that concern no object.
	Never Waits = iota
	// WhileLoading waits for an object that is being loaded from the database.
	WhileLoading
	// WhileBusy also waits for an object that is moving, is part of a transaction, or has a unique value checked.
	WhileBusy
	// WhileSaving also waits until the AI of a deleted object has saved its last changes.
	WhileSaving
)

// Asked returns the context if the message is a request whose sender waits for the answer, else 0.
func (f Facts) Asked() uint32 {
	if f.Kind != Request {
		return 0
	}
	return f.Context
}

// Scale weighs messages. It is reused, so that weighing allocates nothing. It has one owner.
type Scale struct{ c coder }

// Weigh returns roughly how many bytes a message has outside of its struct: values, texts and lists.
func (s *Scale) Weigh(b Body) int {
	s.c.mode, s.c.members = weighing, 0
	b.code(&s.c)
	return s.c.members
}

// Refusal is the error of a role that has refused a message, for log and metrics. The sender gets Failed.
type Refusal struct {
	Role string
	Of   Type
	DO   do.ID
	Code Code
	Text string
}

func (r *Refusal) Error() string {
	s := fmt.Sprintf("%s: %v %v: %v", r.Role, r.Of, r.DO, r.Code)
	if r.Text != "" {
		s += ": " + r.Text
	}
	return s
}

// Unwrap is the code.
func (r *Refusal) Unwrap() error { return r.Code }

// Refusal returns f as the error of a role.
func (m *Failed) Refusal(role string) *Refusal {
	return &Refusal{Role: role, Of: m.Of, DO: m.DO, Code: m.Code, Text: m.Text}
}
