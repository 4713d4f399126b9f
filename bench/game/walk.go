package main

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
)

type runnerAI struct {
	world.Runner
	stick world.Stick
}

type heroAI struct {
	world.Hero
	stick world.Stick
	ticks int // starts at another number for each, so that rewards are spread evenly
}

// steer moves a body with the velocity of its newest input, which it keeps in stick.
func (g *gateAI) steer(b *world.Body, inputs *do.Input[world.Stick], stick *world.Stick, dt time.Duration) {
	for in := range inputs.Take() {
		*stick, g.playing = in, true
	}
	b.X += stick.X * float32(dt.Seconds())
	b.Y += stick.Y * float32(dt.Seconds())
}

func (g *gateAI) tickRunner(_ context.Context, r *runnerAI, dt time.Duration) error {
	g.steer(&r.Body, &r.Stick, &r.stick, dt)
	return nil
}

func (g *gateAI) tickCreature(_ context.Context, c *creatureAI, dt time.Duration) error {
	if g.playing {
		c.circle(dt)
	}
	return nil
}

func (g *gateAI) tickHero(ctx context.Context, h *heroAI, dt time.Duration) error {
	if g.steer(&h.Body, &h.Stick, &h.stick, dt); !g.playing {
		return nil
	}
	if err := g.repo.Walk(&h.Object); err != nil {
		return err
	}
	if h.ticks++; g.unrewarded || h.ticks%max(1, g.heroes/world.Rewards) != 0 {
		return nil
	}
	return ai.Atomic(ctx, func(context.Context) error {
		h.Gold++
		h.Items[item(int(h.Gold)%world.Entries)]++
		return nil
	})
}

// enterLand stores a new hero with a full inventory, and brings it into the world.
func (g *gateAI) enterLand(ctx context.Context, s ai.Session) error {
	n := g.heroes
	g.heroes++
	x, y := world.Spot(n, world.GridArea)
	cell, _ := world.Ground().ZoneAt(x, y)
	row, place := do.New[world.Hero](), ai.Place{At: zone(uint32(cell)), Owner: s.Channel()}
	row.Name, row.Guild = fmt.Sprint("hero", n), "walkers"
	for i := range world.Entries {
		row.Items[item(i)] = 1
	}
	id, err := g.repo.CreateStored(ctx, row, place)
	if err != nil {
		return err
	}
	h, err := ai.Activate[heroAI](ctx, g.repo, id, place)
	if err != nil {
		return err
	}
	h.Body.X, h.Body.Y, h.ticks = float32(x), float32(y), n
	return s.AddObject(ctx, id)
}

func item(n int) string { return fmt.Sprint("item", n) }
