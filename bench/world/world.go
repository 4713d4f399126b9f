// Package world has the classes that the benchmark's game and its load generator share.
package world

import (
	"errors"
	"math"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Workload says what players do.
type Workload string

// The workloads.
const (
	Grid      Workload = "grid"      // players steer stored heroes by inputs, and see those around them
	Groups    Workload = "groups"    // players steer by inputs, and the game moves them and some creatures at 20 Hz
	Tick      Workload = "tick"      // the same with events, and one Tick for all
	Template  Workload = "template"  // the game of otpd new
	Transfers Workload = "transfers" // clients move money between stored accounts
	Logins    Workload = "logins"    // all players log in at once
	Idle      Workload = "idle"      // players are logged in, and do nothing
)

const (
	// TickRate is the number of ticks in a second.
	TickRate = 20
	// TemplateRate is the number of inputs in a second in the game of otpd new.
	TemplateRate = 30
	// Accounts is the number of stored accounts.
	Accounts = 10_000
	// GateNumber is the well-known number of the Gate.
	GateNumber = 1
)

// State is what everybody sees of a moving thing, on all servers. Ack is (player+1)<<16 | the number of the player's last
// input, and 0 for a creature.
type State struct {
	X, Y float32
	Ack  uint32
}

// Append appends the state as MessagePack.
func (s State) Append(b []byte) []byte {
	return fields.AppendUint(fields.AppendFloat32(fields.AppendFloat32(fields.AppendArrayHeader(b, 3), s.X), s.Y), uint64(s.Ack))
}

// Body is a State that inputs change. Players number their inputs so that Input is the Ack.
type Body struct {
	X, Y  float32
	Input uint32
}

// Stick is a velocity.
type Stick struct{ X, Y float32 }

// Runner is steered by inputs, and moved by the game.
type Runner struct {
	do.Object
	Stick do.Input[Stick] `do:"rate=10"`
	Body  Body            `do:"required,broadcast,predicted"`
}

// World is the root. Each group has a zone of it.
type World struct{ do.Object }

// Avatar is moved by the game. In Steer, X and Y are a velocity.
type Avatar struct {
	do.Object
	At    State            `do:"ram,broadcast,latest"`
	Steer do.Event[State]  `do:"ownsend,airecv"`
	Items map[string]int32 `do:"ram,ownrecv"`
}

// Creature is moved by the game.
type Creature struct {
	do.Object
	At State `do:"ram,broadcast,latest"`
}

// Account is stored in the database.
type Account struct {
	do.Object
	Balance int64 `do:"required,db"`
}

// Order is a transfer between two accounts, by their indexes.
type Order struct {
	From, To uint32
	Amount   int64
}

// Gate lets players in, and takes orders.
type Gate struct {
	do.Object
	Enter    do.Call[uint32, bool] `do:"clsend"` // the zone of a group
	Transfer do.Call[Order, bool]  `do:"clsend"` // answered when the database has it
	Audit    do.Call[bool, bool]   `do:"clsend"` // whether the rows equal the memory, and no money is lost
}

// ID returns the id of the World.
func ID() do.ID { return do.WellKnown(2) }

// Classes registers all classes.
func Classes(r *do.Registry) error {
	return errors.Join(r.Class(World{}), r.Class(Avatar{}), r.Class(Creature{}), r.Class(Account{}),
		r.Class(Runner{}), r.Class(Land{}), r.Class(Hero{}), r.UberDOG(do.WellKnown(GateNumber), Gate{}, true))
}

const (
	// Entries is the size of a Hero's inventory.
	Entries = 200
	// Rewards is how many heroes get a reward in each tick.
	Rewards = 10
	// GridArea is the square metres for each player with which 1,000 players see about 70 each.
	GridArea = 28
	// TemplateArea is the same for seeing about 30.
	TemplateArea = 68
)

// Ground is the grid of a Land. Players see nine cells.
func Ground() do.Grid {
	return do.Grid{Start: 1, Cols: 33, Rows: 33, Cell: 16, Radius: 1, Hysteresis: 1}
}

// Spot returns where the n-th player starts. Any number of players fill a disc evenly, as the seeds of a sunflower do.
func Spot(n int, area float64) (x, y float64) {
	r := math.Sqrt(float64(n) * area / math.Pi)
	sin, cos := math.Sincos(float64(n) * math.Pi * (3 - math.Sqrt(5)))
	return r * cos, r * sin
}

// Land is the root of the grid workload.
type Land struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

// Hero walks on a Land, and is stored. It has 40 fields.
type Hero struct {
	do.Object
	Stick do.Input[Stick] `do:"rate=10"`
	Body  Body            `do:"required,broadcast,position,predicted"`

	Name, Guild                                         string           `do:"required,db,broadcast"`
	Level, Race, Hair, Armour, Weapon, Mount            int32            `do:"required,db,broadcast"`
	Health, Pose                                        int32            `do:"required,broadcast"`
	Gold, Experience, Strength, Agility, Wisdom, Luck   int32            `do:"required,db,ownrecv"`
	Mining, Fishing, Cooking, Smithing, Quest, Chapter  int32            `do:"required,db,ownrecv"`
	Kills, Deaths, Honour                               int32            `do:"required,db,ownrecv"`
	Mana, Stamina, Hunger, Thirst, Attack, Defence      int32            `do:"required,ownrecv"`
	Haste, Shield, Poison, Cooldown, Combo, Encumbrance int32            `do:"required,ownrecv"`
	Items                                               map[string]int32 `do:"required,db,ownrecv"`
}
