package wire

import "github.com/otpd/otpd/do"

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

// After a lost link the States of parents and children compare what they know of each other. Differences are repaired as if the
// message about them had arrived late.

// ChildrenHere tells the State of a parent which of its children live at the sender: all of them, in one or several messages.
// ChildrenKnown answers it. As an answer to AskChildren it has only Gone.
//
//	state server of children, after a lost link → the parent
type ChildrenHere struct {
	Parent   do.ID
	Children []Child
	Gone     []do.ID // asked for, and not children of the parent any more
}

func (*ChildrenHere) Type() Type       { return 5020 }
func (m *ChildrenHere) String() string { return text(m) }
func (m *ChildrenHere) Facts() Facts   { return Facts{DO: m.Parent} }

func (m *ChildrenHere) code(c *coder) {
	c.id("parent", &m.Parent)
	list(c, "children", &m.Children, 6, nest[*Child])
	list(c, "gone", &m.Gone, 1, plainID)
}

// Child is one child in ChildrenHere.
type Child struct {
	DO      do.ID
	Class   uint32
	Zone    do.Zone
	Version do.Version
	Entered bool // the parent has acknowledged its present location
}

func (m *Child) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "class", &m.Class)
	num(c, "zone", &m.Zone)
	c.version(&m.Version)
	c.bool("entered", &m.Entered)
}

// ChildrenKnown answers ChildrenHere. It names the children in the parent's list, which acknowledges their arrival like
// LocationAck, and those that were deleted with or by the parent without being told.
//
//	state server of the parent → sender of ChildrenHere
type ChildrenKnown struct {
	Parent  do.ID
	AI      do.Channel // of the parent
	Listed  []Listed
	Deleted []Listed
}

func (*ChildrenKnown) Type() Type       { return 5021 }
func (m *ChildrenKnown) String() string { return text(m) }
func (m *ChildrenKnown) Facts() Facts   { return Facts{DO: m.Parent} }

func (m *ChildrenKnown) code(c *coder) {
	c.id("parent", &m.Parent)
	c.channel("ai", &m.AI)
	list(c, "listed", &m.Listed, 4, nest[*Listed])
	list(c, "deleted", &m.Deleted, 4, nest[*Listed])
}

// AskChildren asks the State of a partition which of the children that a parent lists are not its children any more. All DOs are
// of one partition; the message is addressed to the channel of the first. With Dead, their former State is dead and they are not
// listed any more. The answer then also has those that live again in the new State.
//
//	state server of the parent, after a lost link → the first of the objects
type AskChildren struct {
	Parent do.ID
	DOs    []do.ID
	Dead   bool
}

func (*AskChildren) Type() Type       { return 5022 }
func (m *AskChildren) String() string { return text(m) }
func (m *AskChildren) Facts() Facts   { return Facts{DO: m.Parent} }

func (m *AskChildren) code(c *coder) {
	c.id("parent", &m.Parent)
	list(c, "dos", &m.DOs, 1, plainID)
	c.bool("dead", &m.Dead)
}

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

// How the State of an object with do.Traits.AutoDelete finds out whether a player is below it, in any State.

// FindPlayers asks whether a client owns one of some objects, or anything below them in the same State. All DOs are of one partition;
// the message is addressed to the channel of the first. Answered by PlayersFound.
//
//	state server of the root → the first of the objects
type FindPlayers struct {
	Context uint32
	Root    do.ID // the object that may be deleted
	DOs     []do.ID
	Close   bool // if there is no player, the visited objects take no children and no client as owner, for a minute or until KeepOpen
	Zone    bool // Root stands for a zone: awake fields count, too, and owners whose sessions have ended do not
}

func (*FindPlayers) Type() Type       { return 5080 }
func (m *FindPlayers) String() string { return text(m) }
func (m *FindPlayers) Facts() Facts   { return Facts{Part, m.Context, m.Root, Never} }

func (m *FindPlayers) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("root", &m.Root)
	list(c, "dos", &m.DOs, 1, plainID)
	c.bool("close", &m.Close)
	if c.optional(!m.Zone) {
		c.bool("zone", &m.Zone)
	}
}

// PlayersFound answers FindPlayers.
//
//	state server → state server of the root
type PlayersFound struct {
	Context   uint32
	Root      do.ID
	Found     bool    // there is a player, or there may be one in a moment
	Elsewhere []do.ID // if not: the children of the visited objects that other States hold

	Why WakeReasons // what the search of a zone has found
}

func (*PlayersFound) Type() Type       { return 5081 }
func (m *PlayersFound) String() string { return text(m) }
func (m *PlayersFound) Facts() Facts   { return Facts{Part, m.Context, m.Root, Never} }

func (m *PlayersFound) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("root", &m.Root)
	c.bool("found", &m.Found)
	list(c, "elsewhere", &m.Elsewhere, 1, plainID)
	if c.optional(m.Why == 0) {
		num(c, "why", &m.Why)
	}
}

// KeepOpen says that Root stays, and undoes the Close of its FindPlayers.
//
//	state server of the root → an object that it has named in FindPlayers
type KeepOpen struct{ Root do.ID }

func (*KeepOpen) Type() Type       { return 5082 }
func (m *KeepOpen) String() string { return text(m) }
func (m *KeepOpen) Facts() Facts   { return Facts{DO: m.Root} }
func (m *KeepOpen) code(c *coder)  { c.id("root", &m.Root) }
