package wire

import (
	"github.com/otpd/otpd/do"
)

// Where objects are.

// SetLocation moves an object.
//
//	AI, agent for a client → the object
type SetLocation struct {
	Context  uint32
	DO       do.ID
	Location do.Location
}

func (*SetLocation) Type() Type       { return 2040 }
func (m *SetLocation) String() string { return text(m) }
func (m *SetLocation) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *SetLocation) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.location("location", &m.Location)
}

// ChangingLocation tells AI, owner, old parent, old location and new parent of a move; its sender is the mover.
//
//	state server, as the mover → AI, owner, old parent, old location, new parent
type ChangingLocation struct {
	DO      do.ID
	Class   uint32
	Version do.Version
	New     do.Location
	Old     do.Location
}

func (*ChangingLocation) Type() Type       { return 2041 }
func (m *ChangingLocation) String() string { return text(m) }
func (m *ChangingLocation) Facts() Facts   { return Facts{DO: m.DO} }

func (m *ChangingLocation) code(c *coder) {
	c.id("do", &m.DO)
	c.class(&m.Class)
	c.version(&m.Version)
	c.location("new", &m.New)
	c.location("old", &m.Old)
}

// LocationAck tells a child that its new parent has it in its list, and the parent's AI.
//
//	state server, as the parent → the child
type LocationAck struct {
	DO       do.ID // the child
	Version  do.Version
	Location do.Location
	AI       do.Channel
}

func (*LocationAck) Type() Type       { return 2046 }
func (m *LocationAck) String() string { return text(m) }
func (m *LocationAck) Facts() Facts   { return Facts{DO: m.DO} }

func (m *LocationAck) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
	c.location("location", &m.Location)
	c.channel("ai", &m.AI)
}

// EnterLocation shows an object to the watchers of its new location. Its sender is the object.
//
//	state server, as the object → the new location
type EnterLocation struct{ Entry Entry }

func (*EnterLocation) Type() Type       { return 2043 }
func (m *EnterLocation) String() string { return text(m) }
func (m *EnterLocation) Facts() Facts   { return Facts{DO: m.Entry.DO} }
func (m *EnterLocation) code(c *coder)  { c.nested("entry", &m.Entry) }

// WakeChildren asks the children that a new parent had before it was created. It is sent on the children
// channel.
//
//	state server, as the parent → the children of a parent
type WakeChildren struct{ Parent do.ID }

func (*WakeChildren) Type() Type       { return 5004 }
func (m *WakeChildren) String() string { return text(m) }
func (m *WakeChildren) Facts() Facts   { return Facts{DO: m.Parent} }
func (m *WakeChildren) code(c *coder)  { c.id("parent", &m.Parent) }

// GetLocation asks where an object is. Answered by GetLocationResp.
//
//	anybody → the object
type GetLocation struct {
	Context uint32
	DO      do.ID
}

func (*GetLocation) Type() Type       { return 2044 }
func (m *GetLocation) String() string { return text(m) }
func (m *GetLocation) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }
func (m *GetLocation) code(c *coder)  { c.about(&m.Context, &m.DO) }

// GetLocationResp answers GetLocation.
//
//	state server → asker
type GetLocationResp struct {
	Context  uint32
	DO       do.ID
	Version  do.Version
	Location do.Location
}

func (*GetLocationResp) Type() Type       { return 2045 }
func (m *GetLocationResp) String() string { return text(m) }
func (m *GetLocationResp) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *GetLocationResp) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.version(&m.Version)
	c.location("location", &m.Location)
}
