package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// How agents keep a secret from those who may see its object only before or afterwards.

// Secrecy says what hid an object when something happened to it, for an agent that has to judge that later. It precedes
// the Update of an event whose handler goes on to reveal the object, and messages in the record of a Handover.
//
//	state server → all agents
type Secrecy struct {
	DO      do.ID
	Version do.Version // of the object before the event; zero in a step and in a record
	Lineage []Cover    // the object, and then its ancestors
	Above   do.ID      // the first ancestor that the sender does not know
	Later   []Right    // what was granted only afterwards, and does not count
}

func (*Secrecy) Type() Type       { return 5910 }
func (m *Secrecy) String() string { return text(m) }
func (m *Secrecy) Facts() Facts   { return Facts{DO: m.DO} }

func (m *Secrecy) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
	list(c, "lineage", &m.Lineage, 3, nest[*Cover])
	c.id("above", &m.Above)
	list(c, "later", &m.Later, 3, nest[*Right])
}

// Cover has the values of an object's hidden and partyid fields.
type Cover struct {
	DO     do.ID
	Hidden bool
	Party  uint64
}

func (m *Cover) code(c *coder) {
	c.id("do", &m.DO)
	c.bool("hidden", &m.Hidden)
	num(c, "party", &m.Party)
}

// Right is a value that lets the owner of an object see more: an id in a watch field, or the object's party.
type Right struct {
	Owns   do.ID
	Field  fields.Number // the watch field; 0 for the party
	Listed do.ID         // zero for the party
}

func (m *Right) code(c *coder) {
	c.id("owns", &m.Owns)
	num(c, "field", &m.Field)
	c.id("listed", &m.Listed)
}
