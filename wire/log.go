package wire

import (
	"encoding/binary"
	"fmt"
	"slices"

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

// An image is all that another State needs in order to go on with an object. Images are what a standby gets,
// and what the world file has of a daemon that has ended.

// Replica has images of what has changed in a State. Its recipient takes it in as a whole. An image replaces all that earlier ones
// said about the same id.
//
//	state server → world file; within a LogRecord, standby
type Replica struct {
	Partitions []do.Partition // of the State
	Epoch      uint32         // of these partitions
	Images     []Image
	Gone       []do.ID   // nothing is left to know about these
	Instance   do.ID     // names the State. A successor that gets the answers for it has the same name; zero: none does
	Asked      uint32    // the last context that it used
	Lives      uint32    // how many objects came to life in this epoch
	Schema     []byte    // its text, if a standby may not have it: the images can only be read with it
	More       bool      // others follow before the successor may act
	Before     uint32    // how many came before
	Unsaid     []Message // always empty. Saved worlds have the member
}

func (*Replica) Type() Type       { return 5060 }
func (m *Replica) String() string { return text(m) }
func (*Replica) Facts() Facts     { return Facts{} }

func (m *Replica) code(c *coder) {
	list(c, "partitions", &m.Partitions, 1, plainPartition)
	num(c, "epoch", &m.Epoch)
	list(c, "images", &m.Images, 7, nest[*Image])
	list(c, "gone", &m.Gone, 1, plainID)
	c.id("instance", &m.Instance)
	num(c, "asked", &m.Asked)
	num(c, "lives", &m.Lives)
	c.bytes("schema", &m.Schema)
	c.bool("more", &m.More)
	num(c, "before", &m.Before)
	list(c, "unsaid", &m.Unsaid, 5, plainMessage)
}

// Image is what a State knows about an id.
type Image struct {
	Entry   Entry          // of an object: as its AI gets it; else its id
	Is      ImageIs        // a sum: 1 in memory, 2 its AI was set and not inherited, 4 its parent has listed it, 8 a State asked for its moves, 16 a child in another State of a parent in this one, 32 a child may be on its way from another State, 64 it waits for its AI: see Row, 128 its latest fields may be newer; 128 alone: only they, its version and its writer have changed
	Arrived uint32         // n of the version with which it came to its location
	Writer  do.Channel     // who has set its latest fields last
	Written []WrittenField // the newest serials of that writer
	Row     []RowImage     // one, if it has a row in the database. The entry of an object that waits for its AI lacks db fields then
	Open    []Message      // what is under way. The successor handles what is addressed to the object; anything else was sent
	Turns   []Turn         // of the messages in Open that wait
}

// Turn says when a message began to wait, since those about several objects are in the image of one.
type Turn struct {
	Message uint32 // its index in Open
	Turn    uint64 // greater than that of all before, whatever object they are about
}

func (t *Turn) code(c *coder) {
	num(c, "message", &t.Message)
	num(c, "turn", &t.Turn)
}

func (m *Image) code(c *coder) {
	if c.mode == weighing && len(m.Written)+len(m.Row)+len(m.Open)+len(m.Turns) == 0 { // a tick makes thousands of these
		c.weigh(len(m.Entry.Fields))
		return
	}
	c.nested("entry", &m.Entry)
	num(c, "is", &m.Is)
	num(c, "arrived", &m.Arrived)
	c.channel("writer", &m.Writer)
	list(c, "written", &m.Written, 1, nest[*WrittenField])
	list(c, "row", &m.Row, 1, nest[*RowImage])
	list(c, "open", &m.Open, 1, openMessage)
	if c.mode == decoding {
		m.Open = slices.DeleteFunc(m.Open, func(m Message) bool { return m.Body == nil })
	}
	list(c, "turns", &m.Turns, 2, nest[*Turn])
}

// typeFreeze was the message by which a transaction held an object. Old world files have it.
const typeFreeze = 5040

// openMessage is plainMessage, but skips a Freeze: an object that comes back from a file gets its db fields from its row anyway.
func openMessage(c *coder, v *Message) {
	if c.mode == decoding && c.err == nil {
		_, rest, _ := fields.ReadArrayHeader(c.buf) // plainMessage reports errors
		if number, _, _ := fields.ReadUint(rest); number == typeFreeze {
			c.value("message", new([]byte))
			return
		}
	}
	plainMessage(c, v)
}

// ImageIs says what is true of an Image.
type ImageIs uint8

// What may be true of an Image.
const (
	ImageAlive    ImageIs = 1 << iota // it is in memory
	ImageExplicit                     // its AI was set, not inherited
	ImageEntered                      // its parent has listed it
	ImageWatched                      // a State asked to be told of its moves
	ImageChild                        // a child in another State of a parent in this one
	ImageExpects                      // a child may be on its way from another State
	ImageAsleep                       // it is not in memory until its AI is there
	ImageLoose                        // others may have heard newer values of its latest fields
)

// Has reports whether all of these are true.
func (is ImageIs) Has(all ImageIs) bool { return is&all == all }

// WrittenField is the newest serial that a writer has used for a latest field.
type WrittenField struct {
	Field  fields.Number
	Serial uint16
}

func (m *WrittenField) code(c *coder) {
	c.field(&m.Field)
	num(c, "serial", &m.Serial)
}

// RowImage is what a State knows about the row of an object, and what the database may not have yet.
type RowImage struct {
	Class  uint32
	Row    uint64 // the row's version as last heard; 0: any
	Fields fields.Map
	Delete []fields.Number // fields to remove
	Stamp  uint64          // always 0. Saved worlds have the member
	Parent bool            // the row has decl.ParentField
	Notes  []Note          // for the ledger
}

func (m *RowImage) code(c *coder) {
	c.class(&m.Class)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	list(c, "delete", &m.Delete, 1, plainField)
	if c.optional(m.Stamp == 0 && !m.Parent && len(m.Notes) == 0) {
		num(c, "stamp", &m.Stamp)
	}
	if c.optional(!m.Parent && len(m.Notes) == 0) {
		c.bool("parent", &m.Parent)
	}
	notes(c, &m.Notes)
}

// Daemons place shards and the database role by orders. Each order gets an answer, unless its receiver dies.

// Order is an order of the leader, an answer to one, or a step between a shard's owner and its standby.
//
//	daemon → daemon
type Order struct {
	Kind    OrderKind // 1 claim a shard, 2 take the database role, 3 give a shard, 4 one of these is done, 5 be the standby, 6 ready for it, 7 it is complete, 8 take over, 9 it has, 10 resign, 11 it has
	Shard   uint32
	Term    uint64 // of the leader
	Epoch   uint32 // of a claim: in the shard's row. From 5 on: of the owner
	Version uint32 // the same
	Daemon  do.ID  // of a claim: the owner in that row. Else the daemon that gets the shard
	Error   string // of an answer: why it has failed
}

// OrderKind says what an Order means.
type OrderKind uint8

// The kinds of orders.
const (
	OrderClaim    OrderKind = 1
	OrderDatabase OrderKind = 2
	OrderGive     OrderKind = 3
	OrderDone     OrderKind = 4

	OrderFollow    OrderKind = 5
	OrderFollowing OrderKind = 6
	OrderComplete  OrderKind = 7
	OrderPromote   OrderKind = 8
	OrderPromoted  OrderKind = 9
	OrderDismiss   OrderKind = 10
	OrderResigned  OrderKind = 11
)

func (*Order) Type() Type       { return 5063 }
func (m *Order) String() string { return text(m) }
func (*Order) Facts() Facts     { return Facts{} }

func (m *Order) code(c *coder) {
	num(c, "kind", &m.Kind)
	num(c, "shard", &m.Shard)
	num(c, "term", &m.Term)
	num(c, "epoch", &m.Epoch)
	num(c, "version", &m.Version)
	c.id("daemon", &m.Daemon)
	c.string("error", &m.Error)
}
