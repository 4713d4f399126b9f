// Package world has the classes that the benchmark's game and its load generator share.
package world

import (
	"errors"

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
