package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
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
// If Old is New, the object inherits its AI from now on. If that is another one, a second ChangingAI follows.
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
	How     bool // the answer is to say whether the AI is inherited
}

func (*GetAI) Type() Type       { return 2054 }
func (m *GetAI) String() string { return text(m) }
func (m *GetAI) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *GetAI) code(c *coder) {
	c.about(&m.Context, &m.DO)
	if c.optional(!m.How) {
		c.bool("how", &m.How)
	}
}

// GetAIResp answers GetAI.
//
//	state server → asker
type GetAIResp struct {
	Context   uint32
	DO        do.ID
	AI        do.Channel
	Inherited bool // only if GetAI.How has asked: the object has no AI of its own, and follows that of its parent
}

func (*GetAIResp) Type() Type       { return 2055 }
func (m *GetAIResp) String() string { return text(m) }
func (m *GetAIResp) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *GetAIResp) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.channel("ai", &m.AI)
	if c.optional(!m.Inherited) {
		c.bool("inherited", &m.Inherited)
	}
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
	Page   uint32     // as in WakeAI, for all objects that AI runs or owns. StateDone names the next page, and follows the last
}

func (*AskHeld) Type() Type       { return 5013 }
func (m *AskHeld) String() string { return text(m) }
func (*AskHeld) Facts() Facts     { return Facts{} }

func (m *AskHeld) code(c *coder) {
	list(c, "owners", &m.Owners, 1, plainChannel)
	c.channel("ai", &m.AI)
	list(c, "dos", &m.DOs, 1, plainID)
	if c.optional(m.Page == 0) {
		num(c, "page", &m.Page)
	}
}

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
