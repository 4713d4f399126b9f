package wire

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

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
	Unsaid     []Message // Deprecated: always empty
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

// typeFreeze was the message by which a transaction held an object. World files of earlier releases have it.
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
	Stamp  uint64          // Deprecated: always 0
}

func (m *RowImage) code(c *coder) {
	c.class(&m.Class)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	list(c, "delete", &m.Delete, 1, plainField)
	if c.optional(m.Stamp == 0) {
		num(c, "stamp", &m.Stamp)
	}
}
