package wire

import "github.com/otpd/otpd/do"

// Durable messages are rows, which AI processes deliver. What they tell each other here only saves time and work:
// without it each would find the rows by itself.

// CouriersChannel returns the channel of the AI processes whose games declare durable messages.
func CouriersChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16+5684)) }

// Dispatching names the classes whose durable messages its sender looks for in the database. It is repeated each
// second, and has no classes when the sender starts or ends, which the others answer.
//
// Further entries, whose names have a dot, claim single methods. Of several senders with one claim, the oldest goes on.
//
//	AI → CouriersChannel
type Dispatching struct {
	Since   int64 // when the sender started, unix nanoseconds
	Classes []DispatchedClass
}

// Type implements Body.
func (*Dispatching) Type() Type { return 5684 }

// Facts implements Body.
func (*Dispatching) Facts() Facts     { return Facts{} }
func (m *Dispatching) String() string { return text(m) }

func (m *Dispatching) code(c *coder) {
	c.int("since", &m.Since)
	list(c, "classes", &m.Classes, 3, nest[*DispatchedClass])
}

// DispatchedClass is a class that declares durable messages.
type DispatchedClass struct {
	Name    string
	Methods uint32 // not used
}

func (m *DispatchedClass) code(c *coder) {
	c.string("name", &m.Name)
	num(c, "methods", &m.Methods)
}

// MessagesDue says that the database has durable messages for some objects.
//
//	AI, daemon → CouriersChannel
type MessagesDue struct {
	Targets []DueTarget
}

// Type implements Body.
func (*MessagesDue) Type() Type { return 5685 }

// Facts implements Body.
func (*MessagesDue) Facts() Facts     { return Facts{} }
func (m *MessagesDue) String() string { return text(m) }

func (m *MessagesDue) code(c *coder) { list(c, "targets", &m.Targets, 4, nest[*DueTarget]) }

// DueTarget is an object for which a durable message is due, or will be soon.
type DueTarget struct {
	DO    do.ID
	Class string // that declares the message; or a claim, whose leader the object's AI asks to deliver to the row
	At    int64  // when it is due, unix nanoseconds; 0: now
	Found bool   // the dispatcher of the class passes it on from a backlog, only to the object's AI
}

func (m *DueTarget) code(c *coder) {
	c.id("do", &m.DO)
	c.string("class", &m.Class)
	c.int("at", &m.At)
	c.bool("found", &m.Found)
}
