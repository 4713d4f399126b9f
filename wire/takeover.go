package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// How an AI that was given an object finds out that everything below it has entered, too (rule 48).

// AIEntered tells the new AI of Root, after SetAI, that objects have entered, with all objects below them in the same State that
// inherit the AI. Elsewhere are the objects below them in other States. Each of these is among the DOs of a later AIEntered. When
// none is left, the takeover is complete.
//
//	state server → the new AI
type AIEntered struct {
	Root      do.ID
	DOs       []do.ID
	Elsewhere []do.ID
}

func (*AIEntered) Type() Type       { return 5019 }
func (m *AIEntered) String() string { return text(m) }
func (m *AIEntered) Facts() Facts   { return Facts{DO: m.Root} }

func (m *AIEntered) code(c *coder) {
	c.id("root", &m.Root)
	list(c, "dos", &m.DOs, 1, plainID)
	list(c, "elsewhere", &m.Elsewhere, 1, plainID)
}

// AskAIEntered asks the State of a partition to send AIEntered to AI when these objects, which inherit it, have entered. All DOs
// are of one partition; the message is addressed to the channel of the first.
//
//	state server of the parent → the first of the objects
type AskAIEntered struct {
	Root do.ID
	AI   do.Channel
	DOs  []do.ID
}

func (*AskAIEntered) Type() Type       { return 5023 }
func (m *AskAIEntered) String() string { return text(m) }
func (m *AskAIEntered) Facts() Facts   { return Facts{DO: m.Root} }

func (m *AskAIEntered) code(c *coder) {
	c.id("root", &m.Root)
	c.channel("ai", &m.AI)
	list(c, "dos", &m.DOs, 1, plainID)
}

// PassEvents returns events that an AI could not handle, because the object has got another AI meanwhile. The State sends them to the
// present AI as SendFields from the caller. Without an AI, or without the object, they are dropped.
//
//	former AI → the object
type PassEvents struct {
	DO     do.ID
	Caller do.Channel // who sent the events
	Fields fields.Map
}

func (*PassEvents) Type() Type       { return 5070 }
func (m *PassEvents) String() string { return text(m) }
func (m *PassEvents) Facts() Facts   { return Facts{DO: m.DO, Waits: WhileBusy} }

func (m *PassEvents) code(c *coder) {
	c.id("do", &m.DO)
	c.channel("caller", &m.Caller)
	c.fields("fields", &m.Fields)
}

// ClaimObject gives an object an explicit AI, as SetAI does, but only if the object is at a location. Otherwise it is
// refused with CodeConflict. So the claim of a zone's AI cannot follow the object into the next zone.
//
//	AI → the object
type ClaimObject struct {
	Context uint32
	DO      do.ID
	AI      do.Channel
	At      do.Location
}

func (*ClaimObject) Type() Type       { return TypeClaimObject }
func (m *ClaimObject) String() string { return text(m) }
func (m *ClaimObject) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *ClaimObject) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.channel("ai", &m.AI)
	c.location("at", &m.At)
}
