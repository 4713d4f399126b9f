package wire

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// How zones wake and sleep: see do.Traits.Paged. docs/development/consistency.md has the steps.

// HoldEvery is how often a HoldZones is repeated, in nanoseconds. A hold lasts twice as long.
const HoldEvery = int64(1e9)

// MarkID returns the id of a row of decl.PlaceMark. It is in the partition of the parent, and the same each time.
func MarkID(parent do.ID, place string) do.ID {
	sum := sha256.Sum256([]byte(place))
	return do.NewID(parent.Partition(), int64(binary.BigEndian.Uint64(sum[8:])>>1), binary.BigEndian.Uint64(sum[:]))
}

// TombstonePrefix begins the place of the mark that rows below a deleted object are still to be removed.
const TombstonePrefix = "deleted/"

// StoredAt returns the location in the row of a persistent object, zero if it has none.
func StoredAt(row fields.Map) do.Location {
	value, _ := row.Get(decl.PlaceField)
	text, _, _ := fields.ReadString(value)
	at, _ := do.ParseLocation(string(text))
	return at
}

// HoldZones wakes some zones of a paged parent, and keeps them awake for a moment. It has no answer. A GetZonesObjects that follows it is
// answered when they are awake. Without zones, the AI of a well-known parent that is not paged asks for its ZoneState, now and later.
//
// With ForPlayer, it is about the parent itself, and counts as a player there for the parent's autodelete. A stored
// object that is on no map and lacks that word is then unloaded in the same way. Release 0.7.0 ignores this.
//
//	agent, AI → the parent
type HoldZones struct {
	Parent do.ID
	Zones  []do.Zone
	Ahead  bool // on a grid, also the cells next to those that are awake: a walker sees them next

	// Why is ForInterest with Ahead, and otherwise ForGame, if it is missing. Only for a State whose Shard has Reasons.
	Why WakeReasons
}

func (*HoldZones) Type() Type       { return 5500 }
func (m *HoldZones) String() string { return text(m) }
func (m *HoldZones) Facts() Facts   { return Facts{DO: m.Parent, Waits: WhileLoading} }

func (m *HoldZones) code(c *coder) {
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
	c.bool("ahead", &m.Ahead)
	if c.optional(m.Why == 0) {
		num(c, "why", &m.Why)
	}
}

// ZonePhase says how far a zone is on its way into memory, or out of it.
type ZonePhase uint8

// The phases of a zone, in the order in which it passes them.
const (
	ZoneAsleep     ZonePhase = 1 // nothing of it is in memory
	ZoneQueued     ZonePhase = 2 // it waits for its turn to be read
	ZoneLoading    ZonePhase = 3
	ZoneGenerating ZonePhase = 4 // its first wake ever: the AI runs OnZoneGenerate
	ZoneAwake      ZonePhase = 5 // with a Turn, the AI runs OnZoneWake
	ZoneClosing    ZonePhase = 6 // the AI runs OnZoneSleep
	ZoneUnloading  ZonePhase = 7
	ZoneTooLarge   ZonePhase = 8 // it stays closed until it sleeps
	ZoneSweeping   ZonePhase = 9 // its parent is deleted, and the rows below that are being removed
)

// String is the name of the phase for people.
func (p ZonePhase) String() string {
	if p < ZoneAsleep || p > ZoneSweeping {
		return "phase " + strconv.Itoa(int(p))
	}
	return [...]string{"asleep", "queued", "loading", "generating", "awake", "closing", "unloading", "toolarge", "sweeping"}[p-1]
}

// ZoneState tells the AI of a parent the phase of a zone. It is also the zone's image.
//
//	state server → AI
type ZoneState struct {
	DO     do.ID // stands for the zone
	At     do.Location
	Whole  bool // it is about all zones of a parent that is not paged
	Phase  ZonePhase
	Turn   uint32 // the AI runs the hook of the phase, and answers with an OpZone; 0: there is nothing to do
	Hooked bool   // OnZoneWake has run, and OnZoneSleep has not

	Outdated bool   // only in an image: it has to be read again when it has been generated
	Waking   uint32 // only in an image: the Turn of an OnZoneWake that is being committed
}

func (*ZoneState) Type() Type       { return 5501 }
func (m *ZoneState) String() string { return text(m) }
func (m *ZoneState) Facts() Facts   { return Facts{DO: m.DO} }

func (m *ZoneState) code(c *coder) {
	c.id("do", &m.DO)
	c.location("at", &m.At)
	c.bool("whole", &m.Whole)
	enum(c, "phase", &m.Phase, ZoneAsleep, ZoneSweeping)
	num(c, "turn", &m.Turn)
	c.bool("hooked", &m.Hooked)
	if c.optional(!m.Outdated && m.Waking == 0) {
		c.bool("outdated", &m.Outdated)
	}
	if c.optional(m.Waking == 0) {
		num(c, "waking", &m.Waking)
	}
}

// PageZone has each State do its part of a phase: load its rows in a zone, unload its objects there, or remove its rows below a deleted
// parent. ZonePaged answers it. It is repeated until then. With ZoneQueued it goes the other way, and says that the zone has lost a
// persistent object and has to be read again.
//
//	the parent's state server → control stateserver
type PageZone struct {
	Order uint32 // numbers it; 0: it wants no answer
	At    do.Location
	Whole bool
	Phase ZonePhase
	AI    do.Channel // of the parent
}

func (*PageZone) Type() Type       { return 5502 }
func (m *PageZone) String() string { return text(m) }
func (m *PageZone) Facts() Facts   { return Facts{} }

func (m *PageZone) code(c *coder) {
	num(c, "order", &m.Order)
	c.location("at", &m.At)
	c.bool("whole", &m.Whole)
	enum(c, "phase", &m.Phase, ZoneAsleep, ZoneSweeping)
	c.channel("ai", &m.AI)
}

// ZonePaged says that a State has done its part. If it has sent objects to the AI, the AI passes it on. So it has them before it hears from
// another State that the zone is awake.
//
//	state server, AI → the parent
type ZonePaged struct {
	Order      uint32
	At         do.Location
	Partitions []do.Partition // of the sender
	Generated  bool           // it has found the mark of the zone's first wake
	TooLarge   bool
}

func (*ZonePaged) Type() Type       { return 5503 }
func (m *ZonePaged) String() string { return text(m) }
func (m *ZonePaged) Facts() Facts   { return Facts{} }

func (m *ZonePaged) code(c *coder) {
	num(c, "order", &m.Order)
	c.location("at", &m.At)
	list(c, "partitions", &m.Partitions, 1, plainPartition)
	c.bool("generated", &m.Generated)
	c.bool("toolarge", &m.TooLarge)
}

// AwaitRows is answered by Done when the database has the creation or deletion of a persistent object, if the State has one to write.
//
//	AI → the object
type AwaitRows struct {
	Context uint32
	DO      do.ID
	All     bool    // of all objects of its State
	Changed []do.ID // instead: all changes so far of these objects
}

func (*AwaitRows) Type() Type       { return 5504 }
func (m *AwaitRows) String() string { return text(m) }
func (m *AwaitRows) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileLoading} }

func (m *AwaitRows) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.bool("all", &m.All)
	if c.optional(len(m.Changed) == 0) {
		list(c, "changed", &m.Changed, 1, plainID)
	}
}

// RowFate says what becomes of the rows of persistent objects that leave memory.
type RowFate uint8

// The fates of rows.
const (
	RowsStay   RowFate = 0 // the objects are only unloaded
	RowsErased RowFate = 1 // the game has deleted them
	RowsSwept  RowFate = 2 // the game has deleted their parent in another State, which has them removed once that is stored
)
