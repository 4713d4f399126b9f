package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// How steps and inputs bypass a State. It lends the field in which an object moves to the object's AI, which asks for
// that in a Set. docs/development/consistency.md has the rules.

// Steps has values of lent fields. An AI sends them as it makes them, and a State once it has stored them. A director
// gives a receiver that does not know this message an Update for each stored value instead.
//
//	AI → locations; state server → locations and owners
type Steps struct {
	Steps  []Step
	Stored bool  // they come from a State
	Phase  Phase // as in SetEach: a tick's steps are their own TickEnd
}

func (*Steps) Type() Type       { return 5800 }
func (m *Steps) String() string { return text(m) }
func (*Steps) Facts() Facts     { return Facts{} }

func (m *Steps) code(c *coder) {
	list(c, "steps", &m.Steps, 6, nest[*Step])
	c.bool("stored", &m.Stored)
	c.nested("phase", &m.Phase)
}

// Step is one object's part of Steps.
type Step struct {
	DO      do.ID
	Version do.Version // from an AI, the version that the step builds on; from a State, as in Update
	Fields  fields.Map
	Serial  uint16
	At      uint8 // the index of the object's location among the message's recipients
	Owner   uint8 // that of its owner; 0: the owner is not told
}

func (m *Step) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
	c.fields("fields", &m.Fields)
	num(c, "serial", &m.Serial)
	num(c, "at", &m.At)
	num(c, "owner", &m.Owner)
}

// RecallLoan asks an AI to report its last step of an object, and to send ReturnLoan.
//
//	state server → the AI that has the loan
type RecallLoan struct {
	DO do.ID
}

func (*RecallLoan) Type() Type       { return 5801 }
func (m *RecallLoan) String() string { return text(m) }
func (m *RecallLoan) Facts() Facts   { return Facts{DO: m.DO} }
func (m *RecallLoan) code(c *coder)  { c.id("do", &m.DO) }

// ReturnLoan ends a loan.
//
//	AI → object
type ReturnLoan struct {
	DO     do.ID
	Loan   uint32     // its number
	Serial uint16     // of the last step that agents were sent; 0: there was none
	Inputs fields.Map // the input field, if its value has come straight from an agent
}

func (*ReturnLoan) Type() Type       { return 5802 }
func (m *ReturnLoan) String() string { return text(m) }
func (m *ReturnLoan) Facts() Facts   { return Facts{DO: m.DO, Waits: WhileBusy} }

func (m *ReturnLoan) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "loan", &m.Loan)
	num(c, "serial", &m.Serial)
	c.fields("inputs", &m.Inputs)
}

// RouteInputs says where an agent is to send an owner's inputs.
//
//	state server → the session that owns the object
type RouteInputs struct {
	DO   do.ID
	AI   do.Channel // none: to the State again
	Loan uint32     // with an AI: the number of its loan
	Last uint32     // without one: the number of the last input that the State has
}

func (*RouteInputs) Type() Type       { return 5803 }
func (m *RouteInputs) String() string { return text(m) }
func (m *RouteInputs) Facts() Facts   { return Facts{DO: m.DO} }

func (m *RouteInputs) code(c *coder) {
	c.id("do", &m.DO)
	c.channel("ai", &m.AI)
	num(c, "loan", &m.Loan)
	num(c, "last", &m.Last)
}

// Inputs has new values of input fields.
//
//	agent → the AI that RouteInputs has named
type Inputs struct {
	Inputs []Input
}

func (*Inputs) Type() Type       { return 5804 }
func (m *Inputs) String() string { return text(m) }
func (*Inputs) Facts() Facts     { return Facts{} }
func (m *Inputs) code(c *coder)  { list(c, "inputs", &m.Inputs, 4, nest[*Input]) }

// Input is one object's part of Inputs.
type Input struct {
	DO      do.ID
	Session do.ID
	Loan    uint32 // as in RouteInputs. The AI ignores the input unless it still has that loan
	Fields  fields.Map
}

func (m *Input) code(c *coder) {
	c.id("do", &m.DO)
	c.id("session", &m.Session)
	num(c, "loan", &m.Loan)
	c.fields("fields", &m.Fields)
}
