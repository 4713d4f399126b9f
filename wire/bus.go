package wire

import (
	"fmt"
	"reflect"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Packets are sent between the directors of two processes. The bus keeps the order from one node to another but may lose packets.
// Each packet is a msgpack array of its number and its members, like a frame.
//
// Every packet names its node and epoch. Packets of a dead epoch are refused. All others arrive once and in order, because those
// that are not acknowledged are sent again.

// Packet is a pointer to one of the Bus structs.
type Packet interface {
	PacketType() PacketType
	Origin() *Source
	code(c *coder)
}

// PacketType is a packet's number.
type PacketType uint16

// packet returns the spec of a struct.
func packet[T any, P interface {
	*T
	Packet
}]() spec[PacketType, Packet] {
	return spec[PacketType, Packet]{number: P(nil).PacketType(), name: reflect.TypeFor[T]().Name(), empty: func() Packet { return P(new(T)) }}
}

// packets has every packet, ascending by number.
var packets = specs[PacketType, Packet]{
	packet[BusHello](),
	packet[BusSubscribe](),
	packet[BusAck](),
	packet[BusBatch](),
	packet[BusGoodbye](),
	packet[BusWill](),
	packet[BusBeat](),
	packet[BusCredit](),
	packet[BusPart](),
	packet[BusSync](),
	packet[BusFollow](),
	packet[BusEstate](),
}

// String is the name of the packet.
func (t PacketType) String() string { return packets.nameOf(t, "packet") }

// Source says which node sent a packet, in which epoch, and its place among the packets to this receiver. Seq counts from 1 for
// each receiver. A BusBeat does not count. A gap means that packets were lost.
type Source struct {
	Node  do.ID
	Epoch uint64
	Seq   uint64
	Taken uint64 // acknowledges the receiver's packets up to this Seq
}

// Origin returns m, for the packets that embed it.
func (m *Source) Origin() *Source { return m }

func (m *Source) code(c *coder) {
	c.id("node", &m.Node)
	num(c, "epoch", &m.Epoch)
	num(c, "seq", &m.Seq)
	num(c, "taken", &m.Taken)
}

// BusHello is the first packet from one node to another. The wills of its participants and all its subscriptions follow. Later
// releases may add members, which are skipped, so that two releases that do not fit can still find that out.
type BusHello struct {
	Source
	Protocol   uint64 // Speaks minus 4. A process of 0.7.0 refuses a peer whose number differs from its own by two
	Name       string // for people: the process and its host
	Partitions bool   // it hosts partitions, so openings wait for its acknowledgements
	Clock      int64  // the host's clock, unix nanoseconds
	Daemon     uint64 // the level that a daemon writes; 0: it is no daemon
	Speaks     uint64 // the newest level that it reads
	Oldest     Level  // the oldest level that it works with; 0: it is an AI program of 0.7.0
}

func (*BusHello) PacketType() PacketType { return 1 }

func (m *BusHello) code(c *coder) {
	c.nested("source", &m.Source)
	num(c, "protocol", &m.Protocol)
	c.string("name", &m.Name)
	c.bool("partitions", &m.Partitions)
	c.int("clock", &m.Clock)
	if c.optional(m.Daemon == 0 && m.Speaks == 0 && m.Oldest == 0) {
		num(c, "daemon", &m.Daemon)
	}
	if c.optional(m.Speaks == 0 && m.Oldest == 0) {
		num(c, "speaks", &m.Speaks)
	}
	if c.optional(m.Oldest == 0) {
		num(c, "oldest", &m.Oldest)
	}
	c.later()
}

// BusSubscribe changes the subscriptions of a node as a whole: what its first member covers now, or its last one does
// not any more. Number counts the changes of the node, and BusAck repeats it.
type BusSubscribe struct {
	Source
	Number         uint64
	Whole          bool // with this packet the receiver has all subscriptions
	AddChannels    []do.Channel
	RemoveChannels []do.Channel
	AddRanges      []do.Range
	RemoveRanges   []do.Range
}

func (*BusSubscribe) PacketType() PacketType { return 2 }

func (m *BusSubscribe) code(c *coder) {
	c.nested("source", &m.Source)
	num(c, "subscription", &m.Number)
	c.bool("whole", &m.Whole)
	list(c, "addChannels", &m.AddChannels, 1, plainChannel)
	list(c, "removeChannels", &m.RemoveChannels, 1, plainChannel)
	list(c, "addRanges", &m.AddRanges, 3, plainRange)
	list(c, "removeRanges", &m.RemoveRanges, 3, plainRange)
}

// BusAck says that changes up to Number are in force: all later packets take them into account.
type BusAck struct {
	Source
	Number uint64
}

func (*BusAck) PacketType() PacketType { return 3 }

func (m *BusAck) code(c *coder) {
	c.nested("source", &m.Source)
	num(c, "subscription", &m.Number)
}

// BusBatch carries messages in order. A message is sent once to each node that has a receiver.
type BusBatch struct {
	Source
	Messages []Message
}

func (*BusBatch) PacketType() PacketType { return 4 }

func (m *BusBatch) code(c *coder) {
	c.nested("source", &m.Source)
	list(c, "messages", &m.Messages, 5, plainMessage)
}

// BusWill gives the peers a copy of a participant's post-removes under one key, so that they outlive its process. It
// replaces the previous copy. Without Messages there are none any more.
type BusWill struct {
	Source
	Participant uint64 // of the node
	Key         do.Channel
	Messages    []Message
}

func (*BusWill) PacketType() PacketType { return 6 }

func (m *BusWill) code(c *coder) {
	c.nested("source", &m.Source)
	num(c, "participant", &m.Participant)
	c.channel("key", &m.Key)
	list(c, "messages", &m.Messages, 5, plainMessage)
}

// BusGoodbye ends a node's epoch. The node has routed its post-removes itself.
type BusGoodbye struct {
	Source
	Reason string
}

func (*BusGoodbye) PacketType() PacketType { return 5 }

func (m *BusGoodbye) code(c *coder) {
	c.nested("source", &m.Source)
	c.string("reason", &m.Reason)
}

// BusBeat has no number of its own: Seq is that of the last packet before it. A node sends one to acknowledge packets if it has
// nothing else to send, and repeatedly while packets of its own are not acknowledged. So the loss of a last packet, or of a last
// acknowledgement, is found, too.
type BusBeat struct {
	Source
	Ask   bool // asks for an acknowledgement at once
	Again bool // packets after Taken were lost and have to be sent again
}

func (*BusBeat) PacketType() PacketType { return 7 }

func (m *BusBeat) code(c *coder) {
	c.nested("source", &m.Source)
	c.bool("ask", &m.Ask)
	c.bool("again", &m.Again)
}

// BusCredit says which sessions and AI processes on the receiving node have to wait, because a receiver of their messages is
// overloaded, and which may continue.
type BusCredit struct {
	Source
	Hold []do.Channel
	Free []do.Channel
}

func (*BusCredit) PacketType() PacketType { return 8 }

func (m *BusCredit) code(c *coder) {
	c.nested("source", &m.Source)
	list(c, "hold", &m.Hold, 1, plainChannel)
	list(c, "free", &m.Free, 1, plainChannel)
}

// BusPart is a part of a packet that is too large for the bus. The bytes of all parts, up to the one with Last, are the packet.
// Each part counts in Seq. The Source within the packet has no meaning.
type BusPart struct {
	Source
	Last  bool
	Bytes []byte
}

func (*BusPart) PacketType() PacketType { return 9 }

func (m *BusPart) code(c *coder) {
	c.nested("source", &m.Source)
	c.bool("last", &m.Last)
	c.bytes("bytes", &m.Bytes)
}

// BusSync asks whether everything that was sent before has arrived. The receiver answers with the same number when all of that is in the
// inboxes of its participants, and when nothing more is on its way to what leaves the sender.
type BusSync struct {
	Source
	Number   uint64
	Answer   bool
	Leaves   []do.Partition // the sender hosts these no more
	Channels []do.Channel   // sessions that leave. Nodes keep their messages until the next host subscribes
	Next     do.ID          // if set, the node whose standby gets Leaves. There is no answer
}

func (*BusSync) PacketType() PacketType { return 10 }

func (m *BusSync) code(c *coder) {
	c.nested("source", &m.Source)
	num(c, "number", &m.Number)
	c.bool("answer", &m.Answer)
	list(c, "leaves", &m.Leaves, 1, plainPartition)
	list(c, "channels", &m.Channels, 1, plainChannel)
	c.id("next", &m.Next)
}

// BusFollow says below which parents the sender needs the receiver's subscriptions to locations and children. The zero
// id stands for all parents, and is followed from the start. The receiver answers with a BusSubscribe that makes up
// the difference.
type BusFollow struct {
	Source
	Add    []do.ID
	Remove []do.ID
}

func (*BusFollow) PacketType() PacketType { return 11 }

func (m *BusFollow) code(c *coder) {
	c.nested("source", &m.Source)
	list(c, "add", &m.Add, 1, plainID)
	list(c, "remove", &m.Remove, 1, plainID)
}

// BusEstate tells the other daemons that the sender runs the will of a dead one. They acknowledge nothing more to that
// daemon, and answer with the wills of the sessions that have begun after the last one that the sender has heard.
type BusEstate struct {
	Source
	Dead  do.ID
	Heard uint64    // the highest Revision of an AdoptSession that the sender got from the dead daemon
	Wills []Message // only in an answer
}

func (*BusEstate) PacketType() PacketType { return 12 }

func (m *BusEstate) code(c *coder) {
	c.nested("source", &m.Source)
	c.id("dead", &m.Dead)
	num(c, "heard", &m.Heard)
	list(c, "wills", &m.Wills, 5, plainMessage)
}

// AppendPacket appends p.
func AppendPacket(dst []byte, p Packet) []byte {
	c := coder{mode: encoding, buf: dst}
	c.packet(p)
	return c.buf
}

// packet codes the number and the members of p.
func (c *coder) packet(p Packet) {
	m := c.open()
	t := p.PacketType()
	num(c, "number", &t)
	p.code(c)
	c.close(m)
}

// DecodePacket decodes b, which must be exactly one packet. Values alias b, which must not be reused. Errors wrap
// ErrMalformed or ErrUnknown.
func DecodePacket(b []byte) (Packet, error) {
	_, rest, err := fields.ReadArrayHeader(b)
	if err != nil {
		return nil, fmt.Errorf("wire: decode packet: %w: %w", ErrMalformed, err)
	}
	n, _, err := fields.ReadUint(rest)
	if err != nil {
		return nil, fmt.Errorf("wire: decode packet: %w: %w", ErrMalformed, err)
	}
	s := packets.find(PacketType(min(n, 1<<16-1)))
	if s == nil {
		return nil, fmt.Errorf("wire: decode packet %d: %w", n, ErrUnknown)
	}
	p := s.empty()
	c := coder{mode: decoding, buf: b}
	c.packet(p)
	if err := c.finish(); err != nil {
		return nil, fmt.Errorf("wire: decode %s: %w: %w", s.name, ErrMalformed, err)
	}
	return p, nil
}

// SourceOf, for otpd's own packages, returns the Source of a packet, even if the rest cannot be decoded. Every packet
// of every release begins with its number and its Source.
func SourceOf(packet []byte) (src Source, ok bool) {
	c := coder{mode: decoding, buf: packet}
	c.open()
	num(&c, "number", new(uint64))
	c.nested("source", &src)
	return src, c.err == nil
}

// How an AI process learns what the States are and what they understand.

// ShardsChannel returns the channel on which States hear AskShard.
func ShardsChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16)) }

// AskShard asks every State for its Shard. An AI process sends nothing of a new level until a State has answered
// that the world has it. A State sends an AI something new only in answer to a message that is as new.
//
//	AI → ShardsChannel
type AskShard struct {
	Protocol uint64 // the newest level that the asker speaks
}

func (*AskShard) Type() Type       { return 5061 }
func (m *AskShard) String() string { return text(m) }
func (m *AskShard) Facts() Facts   { return Facts{} }

func (m *AskShard) code(c *coder) { num(c, "protocol", &m.Protocol) }

// Shard says which partitions share a State. That stays true until all daemons have ended.
//
//	state server → sender of AskShard
type Shard struct {
	Protocol   uint64 // the world's level, which is the newest that the asker may use
	Partitions []do.Partition
	Reasons    bool // it has a database. Without this, an AI of 0.7.0 does not say why it holds zones
}

func (*Shard) Type() Type       { return 5062 }
func (m *Shard) String() string { return text(m) }
func (m *Shard) Facts() Facts   { return Facts{} }

func (m *Shard) code(c *coder) {
	num(c, "protocol", &m.Protocol)
	list(c, "partitions", &m.Partitions, 1, plainPartition)
	if c.optional(!m.Reasons) {
		c.bool("reasons", &m.Reasons)
	}
}

// How a daemon adds its spans to OpenTelemetry traces.

// An Observer sees the messages of a role, for traces. It is called on the role's goroutine, must not block, and must not change the
// messages or keep the slice.
type Observer interface {
	// Received is called before the role handles a message.
	Received(m Message)
	// Sent is called with the messages that the role is about to send.
	Sent(messages []Message)
}

// TraceChannel returns the channel on which a database role that is traced hears TraceCommit. No other subscribes to it, so the message
// never reaches a daemon that could not decode it.
func TraceChannel() do.Channel { return do.ControlOf(do.RoleDatabase, do.WellKnown(1<<16+5190)) }

// TraceCommit names the OpenTelemetry span of a commit that has just ended, so that the database role can add its write to the trace.
//
//	AI → TraceChannel
type TraceCommit struct {
	DO    do.ID
	Trace []byte // 16 bytes
	Span  []byte // 8 bytes
	Began int64  // unix nanoseconds
	Ended int64
}

func (*TraceCommit) Type() Type       { return 5190 }
func (m *TraceCommit) String() string { return text(m) }
func (m *TraceCommit) Facts() Facts   { return Facts{DO: m.DO} }

func (m *TraceCommit) code(c *coder) {
	c.id("do", &m.DO)
	c.bytes("trace", &m.Trace)
	c.bytes("span", &m.Span)
	c.int("began", &m.Began)
	c.int("ended", &m.Ended)
}
