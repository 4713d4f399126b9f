// Package realms is the game that bench/hosts runs, and its players. Each map has a role of its own. Heroes walk by
// inputs, change maps, hand coins to their neighbours, send coins by durable messages, and buy gems through a webhook.
package realms

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

const (
	// InputRate is how many inputs a walking player sends each second.
	InputRate = 10

	cell      = 20  // metres
	stride    = 0.5 // metres for each input
	startGold = 1000
)

var gateID = do.WellKnown(5)

// World is the size of the game. Servers and players must agree on it.
type World struct {
	Maps  int
	Cells int // along each side of a map
}

// Role returns the name of the role that runs a map.
func Role(number int) string { return fmt.Sprint("map", number) }

func mapID(number int) do.ID { return do.WellKnown(uint64(10 + number)) }

func (w World) ground() do.Grid {
	return do.Grid{Start: 1, Cols: int32(w.Cells), Rows: int32(w.Cells), Cell: cell, Radius: 1, Hysteresis: 1}
}

// edge is how far a hero can walk from the middle of a map.
func (w World) edge() float32 { return float32(w.Cells*cell)/2 - 1 }

func (w World) locate(number int32, b Body) do.Location {
	zone, _ := w.ground().ZoneAt(float64(b.X), float64(b.Y)) // step keeps a body on the grid
	return do.Location{Parent: mapID(int(number)), Zone: zone}
}

func (w World) step(b Body, in Stick) Body {
	b.X = max(-w.edge(), min(w.edge(), b.X+float32(in.X)*stride))
	b.Y = max(-w.edge(), min(w.edge(), b.Y+float32(in.Y)*stride))
	return b
}

// Land is a map.
type Land struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

// Gate gives each account its hero.
type Gate struct {
	do.Object
	Enter do.Call[int32, do.ID] `do:"clsend"` // takes the map on which a new hero is born
}

// Stick is a player's input.
type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
}

// Body is a hero's position.
type Body struct {
	X, Y  float32 `do:"as=int32,scale=100"`
	Input uint32
}

// Hero is a player's avatar.
type Hero struct {
	do.Object `do:"persistent"`
	Account   do.ID           `do:"required,db,index"`
	Stick     do.Input[Stick] `do:"rate=10"`
	Body      Body            `do:"required,db,save=10s,broadcast,position,predicted"`
	Gold      int64           `do:"required,db,ownrecv"`
	Gems      int64           `do:"required,db,ownrecv"`
	Spent     int64           `do:"required,db,ownrecv"` // coins that have left by Give or Post

	Give   do.Call[do.ID, int64] `do:"ownsend"` // one coin to a hero on the same map; returns Spent
	Post   do.Call[do.ID, int64] `do:"ownsend"` // one coin to any hero, as a Parcel; returns Spent
	Travel do.Call[int32, bool]  `do:"ownsend"`
	Parcel do.Message[int64]
}

// Receipt records that a payment has been credited.
type Receipt struct {
	do.Object
	Payment string `do:"required,db,unique,max=40"`
}

// register declares the classes that both players and servers know.
func register(r *do.Registry) error {
	return errors.Join(auth.Register(r), r.Class(Land{}), r.Class(Hero{}), r.UberDOG(gateID, Gate{}, false))
}
