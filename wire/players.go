package wire

import "github.com/otpd/otpd/do"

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
}

func (*FindPlayers) Type() Type       { return 5080 }
func (m *FindPlayers) String() string { return text(m) }
func (m *FindPlayers) Facts() Facts   { return Facts{Part, m.Context, m.Root, Never} }

func (m *FindPlayers) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("root", &m.Root)
	list(c, "dos", &m.DOs, 1, plainID)
	c.bool("close", &m.Close)
}

// PlayersFound answers FindPlayers.
//
//	state server → state server of the root
type PlayersFound struct {
	Context   uint32
	Root      do.ID
	Found     bool    // there is a player, or there may be one in a moment
	Elsewhere []do.ID // if not: the children of the visited objects that other States hold
}

func (*PlayersFound) Type() Type       { return 5081 }
func (m *PlayersFound) String() string { return text(m) }
func (m *PlayersFound) Facts() Facts   { return Facts{Part, m.Context, m.Root, Never} }

func (m *PlayersFound) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("root", &m.Root)
	c.bool("found", &m.Found)
	list(c, "elsewhere", &m.Elsewhere, 1, plainID)
}

// KeepOpen says that Root stays, and undoes the Close of its FindPlayers.
//
//	state server of the root → an object that it has named in FindPlayers
type KeepOpen struct{ Root do.ID }

func (*KeepOpen) Type() Type       { return 5082 }
func (m *KeepOpen) String() string { return text(m) }
func (m *KeepOpen) Facts() Facts   { return Facts{DO: m.Root} }
func (m *KeepOpen) code(c *coder)  { c.id("root", &m.Root) }
