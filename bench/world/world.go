// Package world has the classes that the benchmark's game and its load generator share.
package world

import (
	"errors"

	"github.com/otpd/otpd/do"
)

// Workload says what players do.
type Workload string

// The workloads.
const (
	Tick      Workload = "tick"      // players steer, and the game moves them and some creatures at 20 Hz
	Move      Workload = "move"      // players set their own positions
	Transfers Workload = "transfers" // clients move money between stored accounts
)

const (
	// GroupSize is how many players see each other.
	GroupSize = 10
	// TickRate is the number of ticks in a second.
	TickRate = 20
	// Accounts is the number of stored accounts.
	Accounts = 10_000
	// GateNumber is the well-known number of the Gate.
	GateNumber = 1
)

// State is what everybody sees of a moving thing, on all servers. Ack is (player+1)<<16 | the number of the player's last position or
// input, and 0 for a creature.
type State struct {
	X, Y float32
	Ack  uint32
}

// World is the root. Each group has a zone of it.
type World struct{ do.Object }

// Walker is moved by its player.
type Walker struct {
	do.Object
	At State `do:"ram,broadcast,ownsend,latest"`
}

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
	return errors.Join(r.Class(World{}), r.Class(Walker{}), r.Class(Avatar{}), r.Class(Creature{}), r.Class(Account{}),
		r.UberDOG(do.WellKnown(GateNumber), Gate{}, true))
}
