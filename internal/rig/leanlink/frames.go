package leanlink

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quic-go/quic-go/quicvarint"

	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// Types of frames (RFC 9000, 19, and RFC 9221, 4).
const (
	framePadding       = 0x00
	framePing          = 0x01
	frameAck           = 0x02
	frameAckECN        = 0x03
	frameCrypto        = 0x06
	frameNewToken      = 0x07
	frameStream        = 0x08 // to 0x0f, with the bits below
	frameNewID         = 0x18
	frameClose         = 0x1c
	frameCloseApp      = 0x1d
	frameHandshakeDone = 0x1e
	frameDatagram      = 0x30
	frameDatagramLen   = 0x31

	streamLen, streamOffset = 0x02, 0x04
)

// plainFrames are frames that a Conn skips, with how many numbers they have.
var plainFrames = map[uint64]int{
	0x05: 2, // STOP_SENDING
	0x10: 1, // MAX_DATA
	0x11: 2, // MAX_STREAM_DATA
	0x12: 1, // MAX_STREAMS
	0x13: 1, // MAX_STREAMS
	0x14: 1, // DATA_BLOCKED
	0x15: 2, // STREAM_DATA_BLOCKED
	0x16: 1, // STREAMS_BLOCKED
	0x17: 1, // STREAMS_BLOCKED
	0x19: 1, // RETIRE_CONNECTION_ID
}

var errFrame = errors.New("leanlink: a frame that is cut off")

// reader reads the frames of a packet. After an error, all that it returns is zero.
type reader struct {
	b   []byte
	err error
}

func (r *reader) number() uint64 {
	if r.err != nil {
		return 0
	}
	v, n, err := quicvarint.Parse(r.b)
	r.b, r.err = r.b[n:], err
	return v
}

func (r *reader) bytes(n uint64) []byte {
	if r.err == nil && n > uint64(len(r.b)) {
		r.err = errFrame
	}
	if r.err != nil {
		return nil
	}
	b := r.b[:n]
	r.b = r.b[n:]
	return b
}

// handle takes the frames of a packet. It reports whether the packet wants to be acknowledged.
func (c *Conn) handle(payload []byte) (eliciting bool, err error) {
	r := &reader{b: payload}
	for len(r.b) > 0 && r.err == nil {
		kind := r.number()
		if kind != framePadding && kind != frameAck && kind != frameAckECN && kind != frameClose && kind != frameCloseApp {
			eliciting = true
		}
		switch {
		case kind == framePadding, kind == framePing:
		case kind == frameAck, kind == frameAckECN:
			c.acked(r, kind == frameAckECN)
		case kind == frameCrypto: // session tickets
			r.number()
			r.bytes(r.number())
		case kind == frameNewToken:
			r.bytes(r.number())
		case kind&^0x07 == frameStream:
			c.stream(r, kind)
		case kind == frameNewID:
			r.number()
			r.number()
			if n := r.bytes(1); len(n) == 1 {
				r.bytes(uint64(n[0]) + 16)
			}
		case kind == frameClose, kind == frameCloseApp:
			return eliciting, closed(r, kind)
		case kind == frameHandshakeDone:
			c.confirm()
		case kind == frameDatagram:
			c.receive(r.bytes(uint64(len(r.b))), true)
		case kind == frameDatagramLen:
			c.receive(r.bytes(r.number()), true)
		default:
			n, known := plainFrames[kind]
			if !known {
				return eliciting, fmt.Errorf("leanlink: an unknown frame %#x", kind)
			}
			for range n {
				r.number()
			}
		}
	}
	return eliciting, r.err
}

// closed reads why the server has closed the connection.
func closed(r *reader, kind uint64) error {
	code := r.number()
	if kind == frameClose {
		r.number()
	}
	text := r.bytes(r.number())
	if r.err != nil {
		return r.err
	}
	if kind == frameClose {
		return fmt.Errorf("leanlink: the server closed the connection: error %#x %s", code, text)
	}
	return &transport.ClosedError{Remote: true, Reason: wire.Reason(code), Text: string(text)}
}

// stream takes a piece of the server's stream, and passes on what follows what came before.
func (c *Conn) stream(r *reader, kind uint64) {
	r.number() // there is only one
	offset, n := uint64(0), uint64(0)
	if kind&streamOffset != 0 {
		offset = r.number()
	}
	if n = uint64(len(r.b)); kind&streamLen != 0 {
		n = r.number()
	}
	b := r.bytes(n)
	if offset > c.had {
		if c.ahead == nil {
			c.ahead = map[uint64][]byte{}
		}
		c.ahead[offset] = append([]byte(nil), b...)
		return
	}
	c.next(offset, b)
	for again := len(c.ahead) > 0; again; {
		again = false
		for offset, b := range c.ahead {
			if offset <= c.had {
				delete(c.ahead, offset)
				c.next(offset, b)
				again = true
			}
		}
	}
}

// next passes on what is new in b.
func (c *Conn) next(offset uint64, b []byte) {
	if end := offset + uint64(len(b)); end > c.had {
		b = b[c.had-offset:]
		c.had = end
		c.receive(b, false)
	}
}

// acked forgets what the server has, and repeats what it should have by now.
func (c *Conn) acked(r *reader, ecn bool) {
	largest, _ := r.number(), r.number()
	more, first := r.number(), r.number()
	c.mu.Lock()
	defer c.mu.Unlock()
	to := largest
	from := to - first
	c.forget(from, to)
	for ; more > 0 && r.err == nil; more-- {
		to = from - r.number() - 2
		from = to - r.number()
		c.forget(from, to)
	}
	if ecn {
		r.number()
		r.number()
		r.number()
	}
	c.repeat(func(p *piece) bool { return p.number+reorder <= largest })
}

// reorder is how many later packets have to arrive until one is taken for lost.
const reorder = 3

// forget removes what was sent in a range of packets. The caller holds mu.
func (c *Conn) forget(from, to uint64) {
	c.pieces = slices.DeleteFunc(c.pieces, func(p piece) bool { return from <= p.number && p.number <= to })
}

// span is packets from one number to another, both included.
type span struct{ from, to uint64 }

// ranges are the numbers of the packets that came, the latest last.
type ranges []span

// keepRanges is how many ranges an acknowledgement has. Older ones were acknowledged before.
const keepRanges = 8

// add notes a packet. It returns false if that came before, or is too old to tell.
func (r *ranges) add(n uint64) bool {
	s := *r
	i := len(s)
	for i > 0 && s[i-1].from > n {
		i--
	}
	// s[i-1] is the last range that begins at n or before.
	switch {
	case i > 0 && s[i-1].to >= n, i == 0 && len(s) == keepRanges:
		return false
	case i > 0 && s[i-1].to == n-1:
		s[i-1].to = n
		if i < len(s) && s[i].from == n+1 {
			s[i-1].to = s[i].to
			*r = append(s[:i], s[i+1:]...)
		}
	case i < len(s) && s[i].from == n+1:
		s[i].from = n
	default:
		s = slices.Insert(s, i, span{n, n})
		*r = slices.Delete(s, 0, max(len(s)-keepRanges, 0))
	}
	return true
}

// appendAck appends an ACK frame without a delay (RFC 9000, 19.3).
func (r ranges) appendAck(b []byte) []byte {
	last := r[len(r)-1]
	b = append(b, frameAck)
	b = quicvarint.Append(b, last.to)
	b = append(b, 0)
	b = quicvarint.Append(b, uint64(len(r)-1))
	b = quicvarint.Append(b, last.to-last.from)
	for i := len(r) - 2; i >= 0; i-- {
		b = quicvarint.Append(b, r[i+1].from-r[i].to-2)
		b = quicvarint.Append(b, r[i].to-r[i].from)
	}
	return b
}
