package world

import (
	"math"

	"github.com/otpd/otpd/do"
)

const (
	// Entries is the size of a Hero's inventory.
	Entries = 200
	// Rewards is how many heroes get a reward in each tick.
	Rewards = 10
	// GridArea is the square metres for each player with which 1,000 players see about 70 each.
	GridArea = 28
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
