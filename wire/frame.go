package wire

import (
	"errors"
	"fmt"
	"math"
	"reflect"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Frames of the client link. A stream is a sequence of frames without a length in front: each is a msgpack array of the frame's
// number and its members. A datagram has one or more whole frames.

// Frame is a pointer to one of the client structs of this package.
type Frame interface {
	FrameType() FrameType
	String() string
	code(c *coder)
}

// FrameType is a frame's number on the client link.
type FrameType uint16

// Ref is how a client names an object: by its last alias, or by the number of a well-known UberDOG. In the encoding an alias is
// positive, and the number of an UberDOG negative.
type Ref int64

// LeaveReason says why an object left a client's view.
type LeaveReason uint8

// The reasons of ClientLeave.
const (
	LeaveMoved    LeaveReason = 1 // out of every interest
	LeaveInterest LeaveReason = 2 // the interest was closed
	LeaveDeleted  LeaveReason = 3 // gone from the world
)

// String is "moved", "interest" or "deleted".
func (r LeaveReason) String() string {
	return enumName(r, "leave", []string{LeaveMoved: "moved", LeaveInterest: "interest", LeaveDeleted: "deleted"})
}

// The limits of the client link.
const (
	// MaxClientFrame is the most bytes of a frame from a client. A larger one ends the session.
	MaxClientFrame = 64 << 10
	// MaxFrame is the most bytes of a frame to a client.
	MaxFrame = 16 << 20
)

// AliasRef is the Ref of an object that entered under an alias.
func AliasRef(alias uint32) Ref { return Ref(alias) }

// UberDOGRef is the Ref of the UberDOG with the well-known number n, which must be below 1<<63.
func UberDOGRef(n uint64) Ref { return -Ref(n) }

// UberDOGAliases is the first alias that names an UberDOG. These never enter.
const UberDOGAliases = uint32(1) << 31

// UberDOGAlias returns the alias of a well-known UberDOG: its number with the high bit set.
func UberDOGAlias(id do.ID) uint32 { return UberDOGAliases | uint32(id.Number()) }

// Alias returns the alias, if r is one.
func (r Ref) Alias() (alias uint32, ok bool) {
	if r <= 0 || r > math.MaxUint32 {
		return 0, false
	}
	return uint32(r), true
}

// UberDOG returns the DoID, if r is an UberDOG.
func (r Ref) UberDOG() (id do.ID, ok bool) {
	if r >= 0 {
		return do.ID{}, false
	}
	return do.WellKnown(-uint64(r)), true
}

// AppendFrame appends f.
func AppendFrame(dst []byte, f Frame) []byte {
	c := coder{mode: encoding, buf: dst}
	c.frame(f)
	return c.buf
}

// frame encodes the number and the members of f.
func (c *coder) frame(f Frame) {
	m := c.open()
	t := f.FrameType()
	num(c, "number", &t)
	f.code(c)
	c.close(m)
}

// PeekFrame reads the number of the frame at the front of b, so that the caller can use the Parse functions for the most frequent
// frames. ErrShort: b ends before it.
func PeekFrame(b []byte) (FrameType, error) {
	return frameNumber(b)
}

// frameNumber reads the header and the number of a frame. The header is one byte, since no frame has 15 members. So bytes that
// start no frame are refused at once.
func frameNumber(b []byte) (FrameType, error) {
	if len(b) == 0 {
		return 0, fields.ErrShort
	}
	if b[0] <= fixArray || b[0] > fixArray|maxMembers {
		return 0, fmt.Errorf("wire: frame begins with byte %#x: %w", b[0], ErrMalformed)
	}
	n, _, err := fields.ReadUint(b[1:])
	switch {
	case errors.Is(err, fields.ErrShort):
		return 0, err
	case err != nil:
		return 0, malformed("frame number", err)
	case n > math.MaxUint16:
		return 0, fmt.Errorf("wire: frame %d: %w", n, ErrMalformed)
	}
	return FrameType(n), nil
}

// NextFrame decodes the frame at the front of b and returns its length. fields.ErrShort says that b is a proper prefix of a
// frame, so that more bytes are needed. Any other error wraps ErrMalformed or ErrUnknown and is final. The caller limits how much
// it collects: MaxClientFrame, MaxFrame. Values alias b, which must not be reused.
func NextFrame(b []byte) (f Frame, n int, err error) {
	t, err := frameNumber(b)
	if err != nil {
		return nil, 0, err
	}
	if t == FrameClientEnter {
		if e, n := nextEnter(b); e != nil {
			return e, n, nil
		}
	}
	s := frames.find(t)
	if s == nil {
		return nil, 0, fmt.Errorf("wire: frame %d: %w", t, ErrUnknown)
	}
	if n, err = frameLen(b, t); err != nil {
		return nil, 0, err
	}
	f = s.empty()
	c := coder{mode: decoding, buf: b[:n:n]}
	c.frame(f)
	if err := c.finish(); err != nil {
		return nil, 0, malformed(s.name, err)
	}
	return f, n, nil
}

// frameLen returns the length of the frame at the front of b, or ErrShort.
func frameLen(b []byte, t FrameType) (int, error) {
	n, err := fields.Skip(b)
	switch {
	case errors.Is(err, fields.ErrShort):
		return 0, fields.ErrShort
	case err != nil:
		return 0, malformed(t.String(), err)
	}
	return n, nil
}

// malformed wraps an error about complete bytes. It hides ErrShort, which would ask the caller for more.
func malformed(what string, err error) error {
	if errors.Is(err, fields.ErrTrailing) {
		return fmt.Errorf("wire: decode %s: %w: %w", what, ErrMalformed, err)
	}
	return fmt.Errorf("wire: decode %s: %w: %v", what, ErrMalformed, err)
}

// The numbers of frames. The most frequent ones are below 128: one byte. 1 to 5 and those from 120 up are the numbers of the
// older OTP servers. A number is never reused.
const (
	FrameClientHello          FrameType = 1
	FrameClientWelcome        FrameType = 2
	FrameClientDisconnect     FrameType = 3
	FrameClientEject          FrameType = 4
	FrameClientHeartbeat      FrameType = 5
	FrameServerHeartbeat      FrameType = 6
	FrameClientReturn         FrameType = 7
	FrameClientReturned       FrameType = 8
	FrameClientToken          FrameType = 9
	FrameClientMove           FrameType = 10
	FrameClientCall           FrameType = 11
	FrameClientReply          FrameType = 12
	FrameClientRefused        FrameType = 13
	FrameClientState          FrameType = 14
	FrameClientSchema         FrameType = 15
	FrameClientInterestOpened FrameType = 16
	FrameClientCalled         FrameType = 17
	FrameClientAnswer         FrameType = 18
	FrameClientDeclare        FrameType = 19
	FrameClientUndeclare      FrameType = 20
	FrameClientGround         FrameType = 21
	FrameClientCaughtUp       FrameType = 22
	FrameClientDraining       FrameType = 23
	FrameClientMoving         FrameType = 24
	FrameClientAliases        FrameType = 25
	FrameClientAliasesTaken   FrameType = 26
	FrameClientHeirs          FrameType = 27
	FrameClientAdopted        FrameType = 28
	FrameClientProbe          FrameType = 29
	FrameClientInvite         FrameType = 30
	FrameClientVisit          FrameType = 31
	FrameClientIntervals      FrameType = 32
	FrameClientInputsWait     FrameType = 33
	FrameClientSmall          FrameType = 109
	FrameClientLatest         FrameType = 110
	FrameClientSetLatest      FrameType = 111
	FrameClientUpdates        FrameType = 112
	FrameClientDone           FrameType = 113
	FrameClientLatestDone     FrameType = 114
	FrameClientPing           FrameType = 115
	FrameClientPong           FrameType = 116
	FrameClientEnters         FrameType = 117
	FrameClientValues         FrameType = 118
	FrameClientLatestBatch    FrameType = 119
	FrameClientUpdate         FrameType = 120
	FrameClientSet            FrameType = 121
	FrameClientLeave          FrameType = 132
	FrameClientLocation       FrameType = 140
	FrameClientEnter          FrameType = 143
	FrameClientLeaveOwner     FrameType = 161
	FrameClientEnterOwner     FrameType = 173
	FrameClientAddInterest    FrameType = 200
	FrameClientRemoveInterest FrameType = 203
	FrameClientInterestDone   FrameType = 204
	FrameClientFollow         FrameType = 205
)

// Senders of frames.
const (
	fromClient = "client"
	fromAgent  = "agent"
)

// frame returns the spec of a struct.
func frame[T any, F interface {
	*T
	Frame
}](from string) spec[FrameType, Frame] {
	return spec[FrameType, Frame]{F(nil).FrameType(), reflect.TypeFor[T]().Name(), from, func() Frame { return F(new(T)) }}
}

// frames is every frame, ascending by number.
var frames = specs[FrameType, Frame]{
	frame[ClientHello](fromClient),
	frame[ClientWelcome](fromAgent),
	frame[ClientDisconnect](fromClient),
	frame[ClientEject](fromAgent),
	frame[ClientHeartbeat](fromClient),
	frame[ServerHeartbeat](fromAgent),
	frame[ClientReturn](fromClient),
	frame[ClientReturned](fromAgent),
	frame[ClientToken](fromAgent),
	frame[ClientMove](fromClient),
	frame[ClientCall](fromClient),
	frame[ClientReply](fromAgent),
	frame[ClientRefused](fromAgent),
	frame[ClientState](fromAgent),
	frame[ClientSchema](fromAgent),
	frame[ClientInterestOpened](fromAgent),
	frame[ClientCalled](fromAgent),
	frame[ClientAnswer](fromClient),
	frame[ClientDeclare](fromAgent),
	frame[ClientUndeclare](fromAgent),
	frame[ClientGround](fromAgent),
	frame[ClientCaughtUp](fromAgent),
	frame[ClientDraining](fromAgent),
	frame[ClientMoving](fromAgent),
	frame[ClientAliases](fromAgent),
	frame[ClientAliasesTaken](fromClient),
	frame[ClientHeirs](fromAgent),
	frame[ClientAdopted](fromAgent),
	frame[ClientProbe](fromAgent),
	frame[ClientInvite](fromAgent),
	frame[ClientVisit](fromClient),
	frame[ClientIntervals](fromAgent),
	frame[ClientInputsWait](fromAgent),
	frame[ClientSmall](fromAgent),
	frame[ClientLatest](fromAgent),
	frame[ClientSetLatest](fromClient),
	frame[ClientUpdates](fromAgent),
	frame[ClientDone](fromAgent),
	frame[ClientLatestDone](fromAgent),
	frame[ClientPing](fromClient),
	frame[ClientPong](fromAgent),
	frame[ClientEnters](fromAgent),
	frame[ClientValues](fromAgent),
	frame[ClientLatestBatch](fromAgent),
	frame[ClientUpdate](fromAgent),
	frame[ClientSet](fromClient),
	frame[ClientLeave](fromAgent),
	frame[ClientLocation](fromAgent),
	frame[ClientEnter](fromAgent),
	frame[ClientLeaveOwner](fromAgent),
	frame[ClientEnterOwner](fromAgent),
	frame[ClientAddInterest](fromClient),
	frame[ClientRemoveInterest](fromClient),
	frame[ClientInterestDone](fromAgent),
	frame[ClientFollow](fromClient),
}

// FromClient reports whether t is a frame that clients send.
func (t FrameType) FromClient() bool {
	s := frames.find(t)
	return s != nil && s.from == fromClient
}

// String is the name of the frame, or its number if there is no such frame.
func (t FrameType) String() string { return frames.nameOf(t, "frame") }
