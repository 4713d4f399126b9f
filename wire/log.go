package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// How a standby follows the State of a shard. docs/development/consistency.md has the steps.

// Stamp numbers a message among those of its sender, so that it is handled once although a shard fails over. The zero value is no number.
type Stamp struct {
	Sender uint64 // a participant's random name below 1<<63, or a ShardSender
	Number uint64 // grows with each message
}

// StampJump is what a promotion adds to the numbers of a shard's messages: more than the old owner can use after its last record.
const StampJump = 1 << 32

// ShardSender returns the Stamp.Sender of a State and of the standbys that succeed it. first is the first partition of its shard.
func ShardSender(first do.Partition, instance do.ID) uint64 {
	return 1<<63 | uint64(first)<<47 | binary.BigEndian.Uint64(instance[8:])&(1<<47-1)
}

// Shard reports whether the sender is a shard, whose messages may come twice, and returns its first partition.
func (s Stamp) Shard() (first do.Partition, ok bool) {
	return do.Partition(s.Sender >> 47), s.Sender>>63 == 1
}

func (s *Stamp) code(c *coder) {
	num(c, "sender", &s.Sender)
	num(c, "number", &s.Number)
}

// standbyIDs is the first of the well-known ids in StandbyChannel.
const standbyIDs = 2 << 16

// StandbyChannel returns the channel of the standbys of a partition. Directors give its subscribers a copy of each message to an object of
// that partition.
func StandbyChannel(p do.Partition) do.Channel {
	return do.ControlOf(do.RoleStateServer, do.WellKnown(standbyIDs+uint64(p)))
}

// StandbyOf reports whether c is a StandbyChannel, and of which partition.
func StandbyOf(c do.Channel) (do.Partition, bool) {
	p := do.Partition(binary.BigEndian.Uint16(c.ID[14:]))
	return p, c.Kind == do.KindControl && c == StandbyChannel(p)
}

// LogRecord has what a State did since its last record. A standby takes it in as a whole.
//
//	state server → standby
type LogRecord struct {
	Number   uint64  // one more than that of the record before
	First    bool    // none came before to this standby
	Replica  Replica // what has changed, and some more of the rest while the standby is being filled
	Heard    []Stamp // the last input of each sender that was heard since
	Out      []byte  // what the State sends, one encoded message after the other, except to its director and the database role
	Sent     uint64  // the number of its last output, whether that is in Out or not
	Settled  uint64  // the outputs of records up to this one have arrived, and so has at the State what the standby had before that one
	Complete bool    // the standby has everything, and may be promoted
	Last     bool    // the State has stopped, and all of its outputs have arrived
}

func (*LogRecord) Type() Type       { return 5150 }
func (m *LogRecord) String() string { return text(m) }
func (*LogRecord) Facts() Facts     { return Facts{} }

func (m *LogRecord) code(c *coder) {
	num(c, "number", &m.Number)
	c.bool("first", &m.First)
	c.nested("replica", &m.Replica)
	list(c, "heard", &m.Heard, 3, nest[*Stamp])
	if c.mode != decoding {
		c.bytes("out", &m.Out)
	} else if c.next("out") { // without the limit of one value
		if b, rest, err := fields.ReadBin(c.buf); c.took("out", rest, err) {
			m.Out = b
		}
	}
	num(c, "sent", &m.Sent)
	num(c, "settled", &m.Settled)
	c.bool("complete", &m.Complete)
	c.bool("last", &m.Last)
}

// AppendMessages is AppendMessage for several messages, one after the other.
func AppendMessages(dst []byte, list []Message) []byte {
	c := coder{mode: encoding, buf: dst}
	for i := range list {
		c.envelope(&list[i])
	}
	return c.buf
}

// DecodeMessages appends the messages that are encoded in b, one after the other. Values in them alias b. Errors wrap ErrMalformed.
func DecodeMessages(list []Message, b []byte) ([]Message, error) {
	for c := (coder{mode: decoding, buf: b}); len(c.buf) > 0; {
		var m Message
		if c.envelope(&m); c.err != nil {
			return list, fmt.Errorf("wire: decode messages: %w: %w", ErrMalformed, c.err)
		}
		list = append(list, m)
	}
	return list, nil
}

// LogAck says that a standby has all records up to a number.
//
//	standby → state server
type LogAck struct {
	Number  uint64
	Listens bool // all nodes send it copies of the State's inputs
}

func (*LogAck) Type() Type       { return 5151 }
func (m *LogAck) String() string { return text(m) }
func (*LogAck) Facts() Facts     { return Facts{} }

func (m *LogAck) code(c *coder) {
	num(c, "number", &m.Number)
	c.bool("listens", &m.Listens)
}
