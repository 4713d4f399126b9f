package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// How an event waits for an object that has just been revealed.

// Listener names clients that may see an object when its AI sends an event, but may not have been shown it yet.
type Listener struct {
	Owner do.Channel    // a session or an account; zero: all clients
	Owns  do.ID         // with Owner, the object whose fields let them see. The AI may not know its present owner
	At    []do.Location // they must see one of these; empty: they watch the object or what carries it
	Above do.ID         // the first ancestor that the AI does not know, and that must not be hidden from them

	Listed bool   // a seehidden field names the object itself, so Parent and Party do not matter
	Parent do.ID  // the object must have this parent
	Party  uint64 // the object must be in this party if it is hidden; 0: it must not be hidden
}

func (m *Listener) code(c *coder) {
	c.channel("owner", &m.Owner)
	c.id("owns", &m.Owns)
	list(c, "at", &m.At, 1, func(c *coder, l *do.Location) { c.location("location", l) })
	c.id("above", &m.Above)
	c.bool("listed", &m.Listed)
	c.id("parent", &m.Parent)
	num(c, "party", &m.Party)
}

// HoldEvent precedes the Update of an event. An agent keeps the event for those of the listener's sessions that will
// miss the Update, until they are shown the object.
//
//	state server → the listener's sessions, or all agents
type HoldEvent struct {
	DO      do.ID
	Version do.Version // of the object before the event
	Class   uint32
	Fields  fields.Map
	For     Listener
}

func (*HoldEvent) Type() Type       { return 5890 }
func (m *HoldEvent) String() string { return text(m) }
func (m *HoldEvent) Facts() Facts   { return Facts{DO: m.DO} }

func (m *HoldEvent) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
	num(c, "class", &m.Class)
	c.fields("fields", &m.Fields)
	c.nested("for", &m.For)
}
