// Command fog is a game on the benchmark's grid, with or without fog of war. With --fog all players are hidden, and
// each sees the 50 nearest through a watch list. Without it, they see about as many in the nine cells around them.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

const (
	inSight   = 50
	sightEnds = 30 // meters, within which even a player at the edge of the crowd has nearly that many
	lookEvery = 200 * time.Millisecond
)

func main() {
	g := &gateAI{}
	flags := flag.NewFlagSet("fog", flag.ContinueOnError)
	flags.BoolVar(&g.fog, "fog", false, "hide all players, and show each the nearest ones")
	server.Main(server.Game{Name: "fog", Classes: g.classes, Start: g.start, Restore: restore, Flags: flags})
}

// Hero has the inputs and the position of a world.Hero, so that the load generator can steer it.
type Hero struct {
	do.Object `do:"subclasses"`
	Stick     do.Input[world.Stick] `do:"rate=10"`
	Body      world.Body            `do:"required,broadcast,position,predicted"`
	Name      string                `do:"required,broadcast"`
}

// Scout is a Hero in the fog.
type Scout struct {
	Hero
	Fogged bool    `do:"required,hidden,default=true"`
	Sight  []do.ID `do:"required,ownrecv,watch,seehidden"`
}

type gateAI struct {
	world.Gate
	fog    bool
	repo   *ai.Repository
	heroes int
	sticks map[do.ID]world.Stick // the newest input of each hero
}

func (g *gateAI) classes(r *do.Registry) error {
	err := errors.Join(
		r.Class(world.Land{}),
		r.Class(Hero{}),
		r.UberDOG(do.WellKnown(world.GateNumber), world.Gate{}, true),
		r.Behave(func() *gateAI { return &gateAI{} }),
	)
	if err != nil || !g.fog {
		return err
	}
	return r.Class(Scout{})
}

func (g *gateAI) start(repo *ai.Repository) error {
	g.repo = repo
	g.sticks = map[do.ID]world.Stick{}

	ai.TickEach(repo, time.Second/world.TickRate, g.walk)
	if g.fog {
		ai.TickEach(repo, lookEvery, g.look)
	}
	return uberdog.Serve(repo, do.WellKnown(world.GateNumber), g)
}

func restore(ctx context.Context, repo *ai.Repository) error {
	if err := repo.CreateWait(ctx, &world.Land{Ground: world.Ground()}, ai.Place{ID: world.ID()}); err != nil {
		return err
	}
	fmt.Println("READY")
	return nil
}

func (g *gateAI) walk(_ context.Context, h *Hero, dt time.Duration) error {
	for in := range h.Stick.Take() {
		g.sticks[h.ID()] = in
	}

	stick := g.sticks[h.ID()]
	h.Body.X += stick.X * float32(dt.Seconds())
	h.Body.Y += stick.Y * float32(dt.Seconds())
	return g.repo.Walk(&h.Object)
}

func (g *gateAI) look(_ context.Context, s *Scout, _ time.Duration) error {
	near := ai.Near[Scout](g.repo, &s.Object, sightEnds)

	s.Sight = s.Sight[:0]
	for _, other := range near[:min(len(near), inSight)] {
		s.Sight = append(s.Sight, other.ID())
	}
	slices.SortFunc(s.Sight, do.ID.Compare)
	return nil
}

func (g *gateAI) OnEnter(ctx context.Context, _ uint32) (bool, error) {
	session := g.repo.Session(ai.CallerOf(ctx).Channel)
	if err := session.Establish(ctx); err != nil {
		return false, err
	}

	hero := do.New[Hero]()
	var object any = hero
	if g.fog {
		scout := do.New[Scout]()
		hero, object = &scout.Hero, scout
	}

	x, y := world.Spot(g.heroes, world.GridArea)
	cell, _ := world.Ground().ZoneAt(x, y)
	hero.Name = fmt.Sprint("hero", g.heroes)
	hero.Body = world.Body{X: float32(x), Y: float32(y)}
	g.heroes++

	place := ai.Place{At: do.Location{Parent: world.ID(), Zone: cell}, Owner: session.Channel()}
	if err := g.repo.CreateWait(ctx, object, place); err != nil {
		return false, err
	}
	return true, session.AddObject(ctx, hero.ID())
}
