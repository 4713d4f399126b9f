package wire

import (
	"github.com/otpd/otpd/do"
)

// How cycles of parents across several States are prevented (rule 29).

// Probe walks up the chain of parents that an object would have after a move, from State to State. At the end Asker is
// told whether the mover is in that chain, and so would be its own ancestor. The message is addressed to At. If the walk meets an
// object that is about to move itself, their Leads decide: if the other Lead is higher, the walk of the other starts again, and
// if it is lower, this walk waits until the other move is decided. So of two moves that would make a cycle together, one sees the
// other.
//
//	state server → an object in the chain of parents
type Probe struct {
	Context   uint32
	Asker     do.Channel // the mover's State
	Mover     do.ID
	Lead      do.ID         // the lowest id of the objects that move together: the rank among moves
	At        do.ID         // the next object in the chain
	Arrival   bool          // At is the new parent: it may refuse the mover, else it counts as having a child from now on
	Leaf      bool          // nothing is below the mover, so only the new parent is checked
	Class     uint32        // of the mover
	Attempt   uint32        // in a bundle over several States, for which the mover is held: the context of Asker; see Probed
	Withdrawn bool          // the mover does not come after all: there is no answer
	Plan      []PlannedMove // the moves before this one in the bundle; a followed one leads to the mover, so that coming back to it shows a cycle
}

func (*Probe) Type() Type       { return 5016 }
func (m *Probe) String() string { return text(m) }
func (m *Probe) Facts() Facts   { return Facts{Part, m.Context, m.Mover, Never} }

func (m *Probe) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("asker", &m.Asker)
	c.id("mover", &m.Mover)
	c.id("lead", &m.Lead)
	c.id("at", &m.At)
	c.bool("arrival", &m.Arrival)
	c.bool("leaf", &m.Leaf)
	num(c, "class", &m.Class)
	num(c, "attempt", &m.Attempt)
	c.bool("withdrawn", &m.Withdrawn)
	list(c, "plan", &m.Plan, 2, nest[*PlannedMove])
}

// PlannedMove is an earlier move of the same bundle.
type PlannedMove struct {
	DO     do.ID
	Parent do.ID
}

func (m *PlannedMove) code(c *coder) {
	c.id("do", &m.DO)
	c.id("parent", &m.Parent)
}

// Probed answers Probe to Asker.
//
//	state server → the mover's state server
type Probed struct {
	Context uint32
	Mover   do.ID
	Code    Code       // CodeOK: it may come; CodeNotReady: the walk for a bundle met an object of another one, and does not wait; else why it may not
	Text    string     // says more
	AI      do.Channel // of the new parent, which the mover inherits
}

func (*Probed) Type() Type       { return 5017 }
func (m *Probed) String() string { return text(m) }
func (m *Probed) Facts() Facts   { return Facts{Part, m.Context, m.Mover, Never} }

func (m *Probed) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("mover", &m.Mover)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	c.channel("ai", &m.AI)
}
