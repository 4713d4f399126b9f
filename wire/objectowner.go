package wire

import (
	"github.com/otpd/otpd/do"
)

// The AI that runs an object, and its owner.

// SetAI gives an object an explicit AI, which may be none. With Inherit it has the parent's again.
//
//	AI → the object
type SetAI struct {
	Context uint32
	DO      do.ID
	AI      do.Channel
	Inherit bool
}

func (*SetAI) Type() Type       { return 2050 }
func (m *SetAI) String() string { return text(m) }
func (m *SetAI) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *SetAI) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.channel("ai", &m.AI)
	c.bool("inherit", &m.Inherit)
}

// ChangingAI tells the old AI of a change, and on the children channel the objects that inherit the AI.
//
//	state server, as the sender of the change → the old AI, the object's children
type ChangingAI struct {
	DO      do.ID
	Version do.Version
	New     do.Channel
	Old     do.Channel
}

func (*ChangingAI) Type() Type       { return 2051 }
func (m *ChangingAI) String() string { return text(m) }
func (m *ChangingAI) Facts() Facts   { return Facts{DO: m.DO} }

func (m *ChangingAI) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
	c.channel("new", &m.New)
	c.channel("old", &m.Old)
}

// EnterAI gives an object to its new AI, with everything stored.
//
//	state server, as the object → the new AI
type EnterAI struct{ Entry Entry }

func (*EnterAI) Type() Type       { return 2053 }
func (m *EnterAI) String() string { return text(m) }
func (m *EnterAI) Facts() Facts   { return Facts{DO: m.Entry.DO} }
func (m *EnterAI) code(c *coder)  { c.nested("entry", &m.Entry) }

// GetAI asks for an object's AI. Answered by GetAIResp.
//
//	anybody → the object
type GetAI struct {
	Context uint32
	DO      do.ID
}

func (*GetAI) Type() Type       { return 2054 }
func (m *GetAI) String() string { return text(m) }
func (m *GetAI) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }
func (m *GetAI) code(c *coder)  { c.about(&m.Context, &m.DO) }

// GetAIResp answers GetAI.
//
//	state server → asker
type GetAIResp struct {
	Context uint32
	DO      do.ID
	AI      do.Channel
}

func (*GetAIResp) Type() Type       { return 2055 }
func (m *GetAIResp) String() string { return text(m) }
func (m *GetAIResp) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *GetAIResp) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.channel("ai", &m.AI)
}

// SetOwner changes an object's owner.
//
//	AI → the object
type SetOwner struct {
	Context uint32
	DO      do.ID
	Owner   do.Channel
}

func (*SetOwner) Type() Type       { return 2060 }
func (m *SetOwner) String() string { return text(m) }
func (m *SetOwner) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *SetOwner) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.channel("owner", &m.Owner)
}

// ChangingOwner tells the old owner.
//
//	state server, as the sender of the change → the old owner
type ChangingOwner struct {
	DO      do.ID
	Version do.Version
	New     do.Channel
	Old     do.Channel
}

func (*ChangingOwner) Type() Type       { return 2061 }
func (m *ChangingOwner) String() string { return text(m) }
func (m *ChangingOwner) Facts() Facts   { return Facts{DO: m.DO} }

func (m *ChangingOwner) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
	c.channel("new", &m.New)
	c.channel("old", &m.Old)
}

// EnterOwner gives an object to its new owner.
//
//	state server, as the object → the new owner
type EnterOwner struct{ Entry Entry }

func (*EnterOwner) Type() Type       { return 2063 }
func (m *EnterOwner) String() string { return text(m) }
func (m *EnterOwner) Facts() Facts   { return Facts{DO: m.Entry.DO} }
func (m *EnterOwner) code(c *coder)  { c.nested("entry", &m.Entry) }

// GetOwner asks for an object's owner. Answered by GetOwnerResp.
//
//	anybody → the object
type GetOwner struct {
	Context uint32
	DO      do.ID
}

func (*GetOwner) Type() Type       { return 2064 }
func (m *GetOwner) String() string { return text(m) }
func (m *GetOwner) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }
func (m *GetOwner) code(c *coder)  { c.about(&m.Context, &m.DO) }

// GetOwnerResp answers GetOwner.
//
//	state server → asker
type GetOwnerResp struct {
	Context uint32
	DO      do.ID
	Owner   do.Channel
}

func (*GetOwnerResp) Type() Type       { return 2065 }
func (m *GetOwnerResp) String() string { return text(m) }
func (m *GetOwnerResp) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *GetOwnerResp) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.channel("owner", &m.Owner)
}

// AskHeld asks States to repeat EnterOwner for every object that one of Owners owns, and EnterAI for every object that AI runs;
// with DOs, only for these. A participant sends it when messages to it may have been lost. There is no other answer. AskEntries
// finds out that an object does not belong to the sender any more.
//
//	agent, AI, after a loss → control stateserver, or an object: its State alone
type AskHeld struct {
	Owners []do.Channel
	AI     do.Channel // none if the sender is no AI
	DOs    []do.ID    // of one State, addressed by the channel of the first; empty: all objects
}

func (*AskHeld) Type() Type       { return 5013 }
func (m *AskHeld) String() string { return text(m) }
func (*AskHeld) Facts() Facts     { return Facts{} }

func (m *AskHeld) code(c *coder) {
	list(c, "owners", &m.Owners, 1, plainChannel)
	c.channel("ai", &m.AI)
	list(c, "dos", &m.DOs, 1, plainID)
}
