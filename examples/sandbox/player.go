package main

import (
	"math"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Player has an Account, so a login loads it, and its cell does not.
type Player struct {
	do.Object `do:"persistent,aimove"`
	Account   do.ID                `do:"required,db,unique"`
	Bag       Goods                `do:"required,db,ledger,ownrecv"`
	HP        int32                `do:"required,broadcast,default=100"`
	Body      Body                 `do:"required,db,save=10s,broadcast,position,predicted"`
	Stick     do.Input[Stick]      `do:"rate=30"`
	Build     do.Call[Plan, none]  `do:"ownsend,rate=10"`
	Hit       do.Call[do.ID, none] `do:"ownsend,rate=5"`
	Use       do.Call[do.ID, none] `do:"ownsend,rate=5"`
	Chests    []do.ID              `do:"required,ownrecv,watch,seewatched"` // whose Stock the client gets
}

type PlayerAI struct {
	Player
	*game
}

// none is the answer of a call that needs none.
type none = struct{}

// Plan is what a player wants to build, and where.
type Plan struct {
	Kind string `do:"oneof=wall|chest|crop|boat|lamp"`
	At   Spot
}

// Stick is what the player presses during one step.
type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
}

// Body is what the inputs change, and the page predicts.
type Body struct {
	X, Y    float64 `do:"as=int32,scale=100"`
	Sailing bool
	Input   uint32 // set by otpd
}

const maxHP = 100

func (p *Player) spot() Spot { return Spot{p.Body.X, p.Body.Y} }

// slide returns where a step ends. If a thing is in its way, the step goes along that thing, on one axis.
// page/rules.js has the same function.
func slide(from Spot, dx, dy float64, near []*Thing) Spot {
	tries := []Spot{{from.X + dx, from.Y + dy}, {from.X + dx, from.Y}, {from.X, from.Y + dy}}
	for _, to := range tries {
		if !blocked(from, to, near) {
			return to
		}
	}
	return from
}

// blocked reports whether a step runs into a thing. A step away from a thing is always allowed.
func blocked(from, to Spot, near []*Thing) bool {
	for _, thing := range near {
		if thing.Kind == "crop" || thing.Kind == "boat" {
			continue
		}
		if thing.Pos.to(to) < min(0.75, thing.Pos.to(from)) {
			return true
		}
	}
	return false
}

// OnStick walks, swims or sails for a thirtieth of a second. A swimmer takes along the boat that is there.
func (p *PlayerAI) OnStick(in Stick) {
	speed := 0.18
	if p.Body.Sailing {
		speed = 0.3
	} else if p.spot().wet() {
		speed = 0.07
	}
	speed /= max(1, math.Hypot(float64(in.X), float64(in.Y)))

	near := ai.Near[Thing](p.repo, &p.Object, 1.2)
	to := slide(p.spot(), float64(in.X)*speed, float64(in.Y)*speed, near)
	p.Body.X = to.X
	p.Body.Y = to.Y

	boat := slices.IndexFunc(near, func(t *Thing) bool { return t.Kind == "boat" })
	p.Body.Sailing = boat >= 0 && to.wet()
	if p.Body.Sailing {
		near[boat].Pos = to
	}
}
