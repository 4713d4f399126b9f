package main

import (
	"math"
	"time"

	"github.com/otpd/otpd/do"
)

// Land is 80 by 80 m. A player sees the cells around the hero.
type Land struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

func landID() do.ID { return do.WellKnown(1) }

var ground = do.Grid{Start: 100, Cols: 8, Rows: 8, Cell: 10, Radius: 2, Hysteresis: 1}

// onLand returns the cell of a spawn point. One that is beside the land is a mistake, which fails its handler.
func onLand(s Spot) do.Location {
	zone, ok := ground.ZoneAt(s.X, s.Y)
	if !ok {
		panic("a spawn point is beside the land, whose middle is at 0, 0")
	}
	return do.Location{Parent: landID(), Zone: zone}
}

// Spot is a point on the land or in a room.
type Spot struct {
	X, Y float64   `do:"as=int16,scale=100"`
	At   time.Time // in a timed position, otpd sets it
}

// Stick is what the player presses during one step.
type Stick struct {
	X, Y int8      `do:"min=-1,max=1"`
	Fire bool      // in the direction Aim
	Aim  float64   `do:"as=int16,scale=1000"` // radians
	Seen time.Time // when the others were drawn: the client library sets it
}

// Body is everything that Step reads and changes.
type Body struct {
	X, Y      float64   `do:"as=int16,scale=100"`
	At        time.Time // when the hero got here: otpd sets it
	Input     uint32    // the number of the last input: otpd sets it
	Reload    uint8     // steps until the next shot
	Inside    bool      // in a Room, whose walls are closer
	Teleports uint8     // changes with each jump: otpd sets it
}

const (
	reloadSteps = 10
	landWall    = 39.0 // metres from the middle of the land
	roomWall    = 11.0
)

// Step is one thirtieth of a second, at 6 m/s. page/play.js has the same function.
func Step(b Body, in Stick) Body {
	speed := 0.2
	if in.X != 0 && in.Y != 0 {
		speed = 0.14
	}
	wall := landWall
	if b.Inside {
		wall = roomWall
	}
	b.X = min(max(b.X+float64(in.X)*speed, -wall), wall)
	b.Y = min(max(b.Y+float64(in.Y)*speed, -wall), wall)

	if b.Reload > 0 {
		b.Reload--
	} else if in.Fire {
		b.Reload = reloadSteps
	}
	return b
}

// OnStick runs once for each input, in order, and at most 30 times a second.
func (h *HeroAI) OnStick(in Stick) error {
	h.Body = Step(h.Body, in)

	if h.Body.Reload == reloadSteps { // this step has fired
		h.Sneaking = false
		return h.shoot(in.Aim, in.Seen)
	}
	return h.pickUp()
}

// teleport puts the hero somewhere else. Nobody draws or hits the hero in between.
func (h *HeroAI) teleport(to do.Location, x, y float64) error {
	h.Body.X = x
	h.Body.Y = y
	h.Body.Inside = to.Parent != landID()

	if to.Parent == h.Location().Parent { // a move to another parent is a jump by itself
		if err := h.game.repo.Teleport(&h.Object); err != nil {
			return err
		}
	}
	return h.Move(to)
}

func (h *HeroAI) spot() Spot { return Spot{X: h.Body.X, Y: h.Body.Y} }

func distance(a, b Spot) float64 { return math.Hypot(a.X-b.X, a.Y-b.Y) }

// toward returns the spot at some distance in a direction.
func (s Spot) toward(angle, d float64) Spot {
	return Spot{X: s.X + math.Cos(angle)*d, Y: s.Y + math.Sin(angle)*d}
}
