package main

import (
	"math"
	"time"

	"github.com/otpd/otpd/do"
)

// Fighter is a player's avatar.
type Fighter struct {
	do.Object `do:"aimove"`
	Account   do.ID           `do:"required,db,unique"`
	Stick     do.Input[Stick] `do:"rate=30"`
	Body      Body            `do:"required,broadcast,position,predicted,timed"`
	Wounds    int32           `do:"required,broadcast"`
	Shot      do.Event[Shot]  `do:"broadcast"`
}

type FighterAI struct {
	Fighter
	*game
}

// Stick is what the player presses during one step.
type Stick struct {
	X, Y int8      `do:"min=-1,max=1"`
	Act  uint8     `do:"max=4"`
	Aim  float64   `do:"as=int16,scale=10000"` // in radians, from -π to π
	Seen time.Time // set by the client library
}

// The values of Stick.Act.
const (
	actNone = iota
	actRifle
	actBow
	actBlink
	actBoard
)

// Body is what the inputs change, and the client predicts.
type Body struct {
	X, Y   float64 `do:"as=int32,scale=1000"`
	Aboard bool
	Reload uint8 // steps until the next act. The client sends inputs until it is 0

	// Set by otpd.
	At        time.Time
	Teleports uint8
	Input     uint32
}

const (
	walkSpeed   = 5
	blinkRange  = 6
	reloadSteps = 8
)

// moved returns the body after a move, which ends at the wall or the railing.
func (b Body) moved(by Spot) Body {
	limit := float64(wall)
	if b.Aboard {
		limit = railing
	}

	b.X = max(-limit, min(b.X+by.X, limit))
	b.Y = max(-limit, min(b.Y+by.Y, limit))
	return b
}

func (f *Fighter) wound(push Spot) {
	f.Wounds++
	f.Body = f.Body.moved(push)
}

// step is the part of an input that clients predict.
func step(b Body, in Stick) Body {
	if b.Reload > 0 {
		b.Reload--
	} else if in.Act != actNone {
		b.Reload = reloadSteps
	}

	x, y := float64(in.X), float64(in.Y)
	length := walkSpeed / max(1, math.Hypot(x, y)) / rate
	return b.moved(Spot{x * length, y * length})
}

// OnStick walks for a thirtieth of a second, and then acts.
func (f *FighterAI) OnStick(in Stick) error {
	ready := f.Body.Reload == 0
	f.Body = step(f.Body, in)
	if !ready {
		return nil
	}

	switch in.Act {
	case actRifle:
		return f.fire(in)
	case actBow:
		return f.loose(in)
	case actBlink:
		f.Body = f.Body.moved(Spot{}.toward(in.Aim, blinkRange))
		return f.repo.Teleport(&f.Object)
	case actBoard:
		return f.board(in.Seen)
	}
	return nil
}
