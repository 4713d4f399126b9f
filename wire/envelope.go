package wire

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// MaxTo is the most recipients of a message.
const MaxTo = 255

// Trace connects the messages that one message causes: the ids of W3C Trace Context.
type Trace struct {
	ID   [16]byte
	Span [8]byte
}

// AppendMessage appends m: an array of number, recipients, sender, body (an array of the body's members) and, if it has them,
// the trace (a bin of 24 bytes) and the stamp (a bin of 16 bytes). m must have a body with valid encoded values.
func AppendMessage(dst []byte, m *Message) []byte {
	c := coder{mode: encoding, buf: dst}
	c.envelope(m)
	return c.buf
}

// DecodeMessage decodes b, which must be exactly one message. Values in it alias b, which must not be reused.
// Errors wrap ErrMalformed or ErrUnknown.
func DecodeMessage(b []byte) (Message, error) {
	var m Message
	c := coder{mode: decoding, buf: b}
	c.envelope(&m)
	if err := c.finish(); err != nil {
		what := "message"
		if m.Body != nil {
			what = m.Body.Type().String()
		}
		return Message{}, fmt.Errorf("wire: decode %s: %w: %w", what, ErrMalformed, err)
	}
	return m, nil
}

// message visits a message within another one. It must not contain a third.
func (c *coder) message(name string, v *Message) {
	if c.mode == weighing && v.Body != nil {
		v.Body.code(c)
	}
	if !c.needed(name) {
		return
	}
	if c.mode == describing {
		c.sink.member(name, *v)
		return
	}
	if c.within {
		c.fail(name, fields.ErrDepth)
		return
	}
	c.within = true
	c.envelope(v)
	c.within = false
}

// plainMessage is an element of a list of messages.
func plainMessage(c *coder, v *Message) {
	if !c.next("message") {
		return
	}
	if c.mode == describing {
		c.sink.member("message", *v)
		return
	}
	c.envelope(v)
}

// envelope encodes or decodes a message.
func (c *coder) envelope(v *Message) {
	m := c.open()
	var t Type
	if c.mode == encoding {
		t = v.Body.Type()
	}
	num(c, "number", &t)
	list(c, "to", &v.To, 1, plainChannel)
	if c.mode == decoding && c.err == nil && (len(v.To) > MaxTo || len(v.To) == 0 && !c.loose) {
		c.fail("to", fmt.Errorf("%d recipients: %w", len(v.To), fields.ErrLength))
	}
	c.channel("from", &v.From)
	if c.mode == decoding && c.err == nil {
		s := messages.find(t)
		if s == nil {
			c.fail("body", fmt.Errorf("message %d: %w", t, ErrUnknown))
			return
		}
		v.Body = s.empty()
	}
	if c.err != nil {
		return
	}
	c.nested("body", v.Body)
	c.trace(&v.Trace)
	c.stamp(&v.Stamp)
	c.close(m)
}

// stampHeader begins a stamp: a bin of 16 bytes.
const stampHeader = "\xc4\x10"

func (c *coder) atStamp() bool { return len(c.buf) >= 2 && string(c.buf[:2]) == stampHeader }

// stamp visits the optional last member of a message.
func (c *coder) stamp(v *Stamp) {
	switch {
	case c.mode == encoding && v.Sender != 0 && c.next("stamp"):
		c.buf = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(c.buf, stampHeader...), v.Sender), v.Number)
	case c.mode == decoding && c.members > 0 && c.atStamp() && c.next("stamp"):
		if b, rest, err := fields.ReadBin(c.buf); c.took("stamp", rest, err) && binary.BigEndian.Uint64(b) != 0 {
			v.Sender, v.Number = binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])
		}
	}
}

// trace visits an optional member of a message.
func (c *coder) trace(v **Trace) {
	if c.mode == encoding && *v == nil {
		return
	}
	if c.mode == decoding && (c.members == 0 || c.atStamp()) {
		return
	}
	if !c.next("trace") {
		return
	}

	if c.mode == encoding {
		c.buf = fields.AppendBinHeader(c.buf, len((*v).ID)+len((*v).Span))
		c.buf = append(append(c.buf, (*v).ID[:]...), (*v).Span[:]...)
		return
	}
	b, rest, err := fields.ReadBin(c.buf)
	t := new(Trace)
	if err == nil && len(b) != len(t.ID)+len(t.Span) {
		err = fields.ErrLength
	}
	if c.took("trace", rest, err) {
		copy(t.Span[:], b[copy(t.ID[:], b):])
		*v = t
	}
}

// Control messages are for the message director itself: their only recipient is its control channel (rule 5). They take effect at
// their place in the sender's order.

// AddChannels subscribes the sender. With Context, ChannelsAdded answers when every node that hosts partitions knows of it.
// Without Channels it answers when all daemons have the sender's post-removes.
//
//	any participant → control director
type AddChannels struct {
	Context  uint32
	Channels []do.Channel
	Wills    []do.Channel // without Channels: only the post-removes under these keys count, so their heirs may suffice
}

func (*AddChannels) Type() Type       { return TypeAddChannels }
func (m *AddChannels) String() string { return text(m) }
func (m *AddChannels) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *AddChannels) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "channels", &m.Channels, 1, plainChannel)

	_, traces := c.sink.(*printing) // a trace has the wills themselves
	if !traces && c.optional(len(m.Wills) == 0) {
		list(c, "wills", &m.Wills, 1, plainChannel)
	}
}

// ChannelsAdded answers AddChannels and AddRanges.
//
//	director → subscriber
type ChannelsAdded struct{ Context uint32 }

func (*ChannelsAdded) Type() Type       { return 5200 }
func (m *ChannelsAdded) String() string { return text(m) }
func (m *ChannelsAdded) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }
func (m *ChannelsAdded) code(c *coder)  { num(c, "context", &m.Context) }

// RemoveChannels ends subscriptions. Channels and ranges are independent.
//
//	any participant → control director
type RemoveChannels struct{ Channels []do.Channel }

func (*RemoveChannels) Type() Type       { return 9001 }
func (m *RemoveChannels) String() string { return text(m) }
func (*RemoveChannels) Facts() Facts     { return Facts{} }
func (m *RemoveChannels) code(c *coder)  { list(c, "channels", &m.Channels, 1, plainChannel) }

// AddRanges subscribes the sender to ranges.
//
//	any participant → control director
type AddRanges struct {
	Context uint32
	Ranges  []do.Range
}

func (*AddRanges) Type() Type       { return 9002 }
func (m *AddRanges) String() string { return text(m) }
func (m *AddRanges) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *AddRanges) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "ranges", &m.Ranges, 3, plainRange)
}

// RemoveRanges ends range subscriptions.
//
//	any participant → control director
type RemoveRanges struct{ Ranges []do.Range }

func (*RemoveRanges) Type() Type       { return 9003 }
func (m *RemoveRanges) String() string { return text(m) }
func (*RemoveRanges) Facts() Facts     { return Facts{} }
func (m *RemoveRanges) code(c *coder)  { list(c, "ranges", &m.Ranges, 3, plainRange) }

// AddPostRemove stores a message that is routed when the sender is gone. It must be idempotent.
//
//	any participant → control director
type AddPostRemove struct {
	Key     do.Channel
	Message Message
}

func (*AddPostRemove) Type() Type       { return 9010 }
func (m *AddPostRemove) String() string { return text(m) }
func (*AddPostRemove) Facts() Facts     { return Facts{} }

func (m *AddPostRemove) code(c *coder) {
	c.channel("key", &m.Key)
	c.message("message", &m.Message)
}

// ClearPostRemoves removes the messages stored under Key.
//
//	any participant → control director
type ClearPostRemoves struct{ Key do.Channel }

func (*ClearPostRemoves) Type() Type       { return 9011 }
func (m *ClearPostRemoves) String() string { return text(m) }
func (*ClearPostRemoves) Facts() Facts     { return Facts{} }
func (m *ClearPostRemoves) code(c *coder)  { c.channel("key", &m.Key) }

// LinkLost tells the participants of a process that a node is gone with its objects, or that partitions of a dead node have a new
// owner. Requests that only the old owner could answer fail, and messages that were sent meanwhile are lost, so everybody
// compares with the new owner. All other requests go on.
//
//	director → all participants of the process
type LinkLost struct {
	Node  do.ID
	Epoch uint64       // of the node
	Dead  bool         // the node is gone for good: its will was run, and its epoch is refused
	Hosts []do.Range   // object channels of the partitions that it hosts
	Alone []do.Channel // roles and UberDOGs that only a dead node served
}

// Holds reports whether the State of an object is behind the link.
func (m *LinkLost) Holds(id do.ID) bool {
	c := do.ObjectChannel(id)
	return slices.ContainsFunc(m.Hosts, func(r do.Range) bool { return r.Contains(c) })
}

// Ends reports whether nobody will answer a request to a channel any more. A request to an object is answered by its State,
// regardless of its AI. A call to an UberDOG may be lost with the State that keeps it between two processes.
func (m *LinkLost) Ends(c do.Channel) bool {
	if c.Kind == do.KindUberDOG && m.Holds(c.ID) {
		return true
	}
	return slices.ContainsFunc(m.Hosts, func(r do.Range) bool { return r.Contains(c) }) || slices.Contains(m.Alone, c)
}

func (*LinkLost) Type() Type       { return 5201 }
func (m *LinkLost) String() string { return text(m) }
func (*LinkLost) Facts() Facts     { return Facts{} }

func (m *LinkLost) code(c *coder) {
	c.id("node", &m.Node)
	num(c, "epoch", &m.Epoch)
	c.bool("dead", &m.Dead)
	list(c, "hosts", &m.Hosts, 3, plainRange)
	list(c, "alone", &m.Alone, 1, plainChannel)
}
