package main

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Player has an Account, so a login loads it, and its cell does not.
type Player struct {
	do.Object `do:"persistent,aimove"`
	Account   do.ID                `do:"required,db,unique"`
	Bag       Goods                `do:"required,db,ownrecv"`
	HP        int32                `do:"required,broadcast,default=100"`
	Body      Body                 `do:"required,db,save=10s,broadcast,position,predicted"`
	Stick     do.Input[Stick]      `do:"rate=30"`
	Build     do.Call[Plan, none]  `do:"ownsend,rate=10"`
	Hit       do.Call[do.ID, none] `do:"ownsend,rate=5"`
	Use       do.Call[do.ID, none] `do:"ownsend,rate=5"`
}

type PlayerAI struct {
	Player
	*game
}

type none = struct{}

type Plan struct {
	Kind string `do:"oneof=wall|chest|crop|boat|lamp"`
	At   Spot
}

type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
}

type Body struct {
	X, Y    float64 `do:"as=int32,scale=100"`
	Sailing bool
	Input   uint32 // set by otpd
}

const maxHP = 100

func (p *Player) spot() Spot { return Spot{p.Body.X, p.Body.Y} }

// slide returns where a step ends: along the things in its way. page/rules.js has the same function.
func slide(from Spot, dx, dy float64, near []*Thing) Spot {
	for _, to := range []Spot{{from.X + dx, from.Y + dy}, {from.X + dx, from.Y}, {from.X, from.Y + dy}} {
		if !slices.ContainsFunc(near, func(t *Thing) bool {
			return t.Kind != "crop" && t.Kind != "boat" && t.Pos.to(to) < min(0.75, t.Pos.to(from))
		}) {
			return to
		}
	}
	return from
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
	boat := slices.IndexFunc(near, func(t *Thing) bool { return t.Kind == "boat" })
	if p.Body.X, p.Body.Y, p.Body.Sailing = to.X, to.Y, boat >= 0 && to.wet(); p.Body.Sailing {
		near[boat].Pos = to
	}
}

type Wolf struct {
	do.Object
	Pos  Spot  `do:"required,broadcast,position,latest"`
	Hits int32 `do:"required,broadcast"`
}

// strike hits a wolf, which dies at the fourth blow.
func (p *PlayerAI) strike(id do.ID) error {
	wolf := ai.Find[Wolf](p.repo, id)
	if wolf == nil || wolf.Pos.to(p.spot()) > reach {
		return errFar
	}
	if wolf.Hits++; wolf.Hits < 4 {
		return nil
	}
	return wolf.Delete()
}

// hunt lets a wolf chase the nearest player. Walls and water stop it.
func (g *game) hunt(ctx context.Context, wolf *Wolf, _ time.Duration) error {
	prey := ai.Near[PlayerAI](g.repo, &wolf.Object, 9)
	if len(prey) == 0 {
		return nil
	}
	p, sway := prey[0], math.Sin(float64(g.repo.Now().UnixMilli())/300) // gets it past a tree
	if wolf.Pos.to(p.spot()) > 1 {
		dy, dx := math.Sincos(math.Atan2(p.Body.Y-wolf.Pos.Y, p.Body.X-wolf.Pos.X) + sway)
		if to := slide(wolf.Pos, dx/2, dy/2, ai.Near[Thing](g.repo, &wolf.Object, 1.3)); !to.wet() {
			wolf.Pos = to
		}
		return g.repo.Walk(&wolf.Object)
	}
	if p.HP -= 2; p.HP > 0 {
		return nil
	}
	return ai.Atomic(ctx, func(context.Context) error { // the bag stays behind, and the player wakes up at home
		sack := &Thing{Kind: "sack", Pos: p.spot(), Stock: p.Bag}
		p.Bag, p.HP, p.Body = Goods{}, maxHP, Body{}
		return errors.Join(g.repo.Create(sack, cellAt(g.land, sack.Pos)), p.Move(cellAt(surface, Spot{})))
	})
}
