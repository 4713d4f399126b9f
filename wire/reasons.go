package wire

import (
	"strings"

	"github.com/otpd/otpd/do"
)

// Why zones are awake. Waking starts at a holder, and does not spread: see docs/games/sleeping.md.

// WakeReasons is a set of the reasons why a zone is awake.
type WakeReasons uint8

// The reasons. All but the last two hold a zone.
const (
	ForInterest WakeReasons = 1  // an interest of a client or an AI covers it
	ForAhead    WakeReasons = 2  // a client sees the next cell
	ForGame     WakeReasons = 4  // a request of the game has needed it
	ForPlayer   WakeReasons = 8  // a client's object is in it
	ForKeyword  WakeReasons = 16 // an object in it has an awake field that is true
	ForNeighbor WakeReasons = 32 // an object in a zone that is held needs it
	ForWalker   WakeReasons = 64 // a persistent object in a zone that is not held has walked up to it
)

// Held reports whether the zone has a holder, so that its objects may wake other zones.
func (r WakeReasons) Held() bool { return r&^(ForNeighbor|ForWalker) != 0 }

// String returns the names of the reasons, with spaces between them.
func (r WakeReasons) String() string {
	var names []string
	for i, name := range [...]string{"interest", "ahead", "game", "player", "awake", "neighbor", "walker"} {
		if r&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// AskHeldZones subscribes the process that runs a paged parent to HeldZones. It is repeated like a hold, since the
// successor of a State does not know who has asked.
//
//	AI → the parent
type AskHeldZones struct {
	Parent  do.ID
	Process do.Channel // receives the answers
	All     bool       // it wants all zones, even if it has asked before
}

func (*AskHeldZones) Type() Type       { return 5600 }
func (m *AskHeldZones) String() string { return text(m) }
func (m *AskHeldZones) Facts() Facts   { return Facts{DO: m.Parent, Waits: WhileLoading} }

func (m *AskHeldZones) code(c *coder) {
	c.id("parent", &m.Parent)
	c.channel("process", &m.Process)
	c.bool("all", &m.All)
}

// HeldZones says that some zones of a paged parent have got a holder, or have lost their last one.
//
//	state server → AI
type HeldZones struct {
	Parent do.ID
	Zones  []do.Zone
	Held   bool
	All    bool // no other zone is held
}

func (*HeldZones) Type() Type       { return 5601 }
func (m *HeldZones) String() string { return text(m) }
func (m *HeldZones) Facts() Facts   { return Facts{DO: m.Parent} }

func (m *HeldZones) code(c *coder) {
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
	c.bool("held", &m.Held)
	c.bool("all", &m.All)
}

// An AI sets one of these bits in the context of a Call that an object makes by itself. The handler of the call may
// then wake what the caller may.
const (
	ContextHeld   = 1 << 30 // the caller's zone is held
	ContextUnheld = 1 << 31 // it is not
)
