package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Messages of the state server. A request goes to the object's channel, by whose partition its State is found, also before the
// object exists (Create, Activate). Its sender is answered by Done, a result, or Failed. First come the structs that several
// messages share.

// Entry is an object at one version, as one audience may see it.
type Entry struct {
	DO       do.ID
	Class    uint32 // number in the cluster's schema
	Version  do.Version
	Location do.Location
	AI       do.Channel
	Owner    do.Channel
	Serial   uint16     // of the newest latest value
	Fields   fields.Map // what the audience may see: a location broadcast, clrecv and party fields, the owner ownrecv ones too, the AI everything stored
}

func (m *Entry) code(c *coder) {
	c.id("do", &m.DO)
	c.class(&m.Class)
	c.version(&m.Version)
	c.location("location", &m.Location)
	c.channel("ai", &m.AI)
	c.channel("owner", &m.Owner)
	num(c, "serial", &m.Serial)
	c.fields("fields", &m.Fields)
}

// Listed is one child in a parent's list, with the last version that the parent knows.
type Listed struct {
	DO      do.ID
	Zone    do.Zone
	Version do.Version
}

func (m *Listed) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "zone", &m.Zone)
	c.version(&m.Version)
}

// Creation and deletion of objects.

// Create creates an object. Required fields that are absent get their declared defaults; a required field without one is an error.
//
//	AI, agent → the object's channel
type Create struct {
	Context  uint32
	DO       do.ID
	Class    uint32
	Location do.Location
	AI       do.Channel // none: inherited from the parent
	Owner    do.Channel
	Fields   fields.Map
}

func (*Create) Type() Type       { return 2001 }
func (m *Create) String() string { return text(m) }
func (m *Create) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *Create) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.class(&m.Class)
	c.location("location", &m.Location)
	c.channel("ai", &m.AI)
	c.channel("owner", &m.Owner)
	c.fields("fields", &m.Fields)
}

// Activate loads an object from the database into a location. Fields replace stored values in memory only.
//
//	AI, UberDOG → the object's channel
type Activate struct {
	Context  uint32
	DO       do.ID
	Class    uint32 // AnyClass: the stored one
	Location do.Location
	AI       do.Channel
	Owner    do.Channel
	Fields   fields.Map
}

func (*Activate) Type() Type       { return TypeActivate }
func (m *Activate) String() string { return text(m) }
func (m *Activate) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileSaving} }

func (m *Activate) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.class(&m.Class)
	c.location("location", &m.Location)
	c.channel("ai", &m.AI)
	c.channel("owner", &m.Owner)
	c.fields("fields", &m.Fields)
}

// AnyClass in Activate accepts the stored class.
const AnyClass = ^uint32(0)

// GetActivated asks whether an object is alive; answered by Activated.
//
//	anybody → the object's channel
type GetActivated struct {
	Context uint32
	DO      do.ID
}

func (*GetActivated) Type() Type       { return TypeGetActivated }
func (m *GetActivated) String() string { return text(m) }
func (m *GetActivated) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }
func (m *GetActivated) code(c *coder)  { c.about(&m.Context, &m.DO) }

// Activated answers GetActivated.
//
//	state server → asker
type Activated struct {
	Context uint32
	DO      do.ID
	Active  bool
}

func (*Activated) Type() Type       { return 2208 }
func (m *Activated) String() string { return text(m) }
func (m *Activated) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *Activated) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.bool("active", &m.Active)
}

// Unload writes unsaved changes and removes the object from memory. Watchers receive Deleted. The row stays.
//
//	AI → the object
type Unload struct {
	Context uint32
	DO      do.ID
}

func (*Unload) Type() Type       { return 5003 }
func (m *Unload) String() string { return text(m) }
func (m *Unload) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }
func (m *Unload) code(c *coder)  { c.about(&m.Context, &m.DO) }

// DeleteDisk deletes an object's row. An object in memory stays there without a row. Its location, AI and owner receive the same
// message without a context.
//
//	AI, UberDOG; state server → the object; location, AI, owner
type DeleteDisk struct {
	Context uint32
	DO      do.ID
	By      []Cause
}

func (*DeleteDisk) Type() Type       { return 2232 }
func (m *DeleteDisk) String() string { return text(m) }
func (m *DeleteDisk) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileSaving} }

func (m *DeleteDisk) code(c *coder) {
	c.about(&m.Context, &m.DO)
	causedBy(c, &m.By)
}

// DeleteRAM deletes an object from memory, after its children.
//
//	AI, agent → the object
type DeleteRAM struct {
	Context uint32
	DO      do.ID
	Owned   bool // only if the sender is still the owner
	Erase   bool // the game deletes a persistent object, so its row goes, too
	By      []Cause
	Logout  bool // its player leaves, as if a session had sent this: see LeaveHook
}

func (*DeleteRAM) Type() Type       { return 2032 }
func (m *DeleteRAM) String() string { return text(m) }
func (m *DeleteRAM) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }

func (m *DeleteRAM) code(c *coder) {
	c.about(&m.Context, &m.DO)
	if c.optional(!m.Owned && !m.Erase && len(m.By) == 0 && !m.Logout) {
		c.bool("owned", &m.Owned)
	}
	if c.optional(!m.Erase && len(m.By) == 0 && !m.Logout) {
		c.bool("erase", &m.Erase)
	}
	if c.optional(len(m.By) == 0 && !m.Logout) {
		list(c, "by", &m.By, 5, nest[*Cause])
	}
	if c.optional(!m.Logout) {
		c.bool("logout", &m.Logout)
	}
}

// Deleted tells location, owner and AI that an object is not in memory any more.
//
//	state server, as the sender of the deletion → location, owner, AI
type Deleted struct {
	DO       do.ID
	Version  do.Version
	Location do.Location // where it was
	Unloaded bool        // it still has a row
}

func (*Deleted) Type() Type       { return 5002 }
func (m *Deleted) String() string { return text(m) }
func (m *Deleted) Facts() Facts   { return Facts{DO: m.DO} }

func (m *Deleted) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
	c.location("location", &m.Location)
	c.bool("unloaded", &m.Unloaded)
}

// DeleteChildren, sent to an object, deletes its children. On a parent's children channel, it tells them that they are deleted.
//
//	AI; state server → the parent; the children of a parent
type DeleteChildren struct {
	Context  uint32
	Parent   do.ID
	Unloaded bool    // on the children channel: the parent was only unloaded, and so are children that have a row
	Rows     RowFate // on the children channel
	By       []Cause
}

func (*DeleteChildren) Type() Type       { return 2124 }
func (m *DeleteChildren) String() string { return text(m) }
func (m *DeleteChildren) Facts() Facts   { return Facts{Request, m.Context, m.Parent, WhileLoading} }

func (m *DeleteChildren) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	if c.optional(!m.Unloaded && m.Rows == RowsStay && len(m.By) == 0) {
		c.bool("unloaded", &m.Unloaded)
	}
	if c.optional(m.Rows == RowsStay && len(m.By) == 0) {
		num(c, "rows", &m.Rows)
	}
	causedBy(c, &m.By)
}

// DeleteAIObjects deletes every object whose explicit AI is AI. To the service of the state servers.
//
//	AI, or its post-remove → control stateserver
type DeleteAIObjects struct {
	Context uint32
	AI      do.Channel
}

func (*DeleteAIObjects) Type() Type       { return 2009 }
func (m *DeleteAIObjects) String() string { return text(m) }
func (m *DeleteAIObjects) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DeleteAIObjects) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("ai", &m.AI)
}
