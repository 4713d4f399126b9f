package wire

import (
	"encoding/binary"
	"fmt"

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
	if c.mode == encoding && *v == nil || c.mode == decoding && (c.members == 0 || c.atStamp()) {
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
