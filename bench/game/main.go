// Command game is otpd's side of the benchmark, as a newcomer would write it: one root, with a grid or a zone for each group. It is a whole
// server, or joins a daemon with --join. It prints READY when the world is there.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"net/http"
	_ "net/http/pprof"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

func main() {
	g, flags := &gateAI{}, flag.NewFlagSet("game", flag.ContinueOnError)
	flags.StringVar((*string)(&g.workload), "workload", string(world.Tick),
		"grid, groups, tick, transfers or purchases")
	flags.IntVar(&g.groups, "groups", 1, "groups of players")
	flags.IntVar(&g.creatures, "creatures", 5, "creatures in each group")
	flags.BoolVar(&g.unrewarded, "unrewarded", false, "give no rewards on the grid")
	flags.BoolVar(&g.ledger, "ledger", false, "keep all transfers in the ledger")
	flags.StringVar(&g.pprof, "pprof", "", "address for profiles of this process")
	server.Main(server.Game{Name: "bench", Classes: g.classes, Start: g.start, Restore: g.restore, Flags: flags})
}

type gateAI struct {
	world.Gate
	workload          world.Workload
	groups, creatures int
	unrewarded        bool
	ledger            bool
	pprof             string

	repo     *ai.Repository
	playing  bool // nothing moves before the first input, so that all can come in however many they are; the same in Colyseus
	accounts []do.ID
	heroes   int
}

type avatarAI struct {
	world.Avatar
	gate  *gateAI
	steer world.State
}

func (a *avatarAI) OnSteer(s world.State) {
	a.steer, a.gate.playing = s, true
}

type creatureAI struct {
	world.Creature
	angle float64
}

func (c *creatureAI) circle(dt time.Duration) {
	c.angle += dt.Seconds()
	c.At = world.State{X: float32(10 * math.Cos(c.angle)), Y: float32(10 * math.Sin(c.angle))}
}

func (g *gateAI) classes(r *do.Registry) error {
	err := errors.Join(world.Classes(r), r.Behave(func() *avatarAI { return &avatarAI{gate: g} }),
		r.Behave(func() *runnerAI { return &runnerAI{} }), r.Behave(func() *heroAI { return &heroAI{} }),
		r.Behave(func() *creatureAI { return &creatureAI{} }), r.Behave(func() *gateAI { return &gateAI{} }))
	if err == nil && g.workload == world.Purchases {
		return r.Behave(func() *customerAI { return &customerAI{} })
	}
	if err != nil || !g.ledger {
		return err
	}
	return r.Class(BookedAccount{})
}

func (g *gateAI) start(repo *ai.Repository) error {
	if g.pprof != "" {
		go func() { log.Print(http.ListenAndServe(g.pprof, nil)) }()
	}
	const period = time.Second / world.TickRate
	switch g.repo = repo; g.workload {
	case world.Grid:
		ai.TickEach(repo, period, g.tickHero)
	case world.Groups:
		ai.TickEach(repo, period, g.tickRunner)
		ai.TickEach(repo, period, g.tickCreature)
	case world.Tick:
		repo.Tick(period, func(_ context.Context, dt time.Duration) error {
			g.move(ai.FindAll[avatarAI](repo), ai.FindAll[creatureAI](repo), dt)
			return nil
		})
	}
	return uberdog.Serve(repo, do.WellKnown(world.GateNumber), g)
}

func (g *gateAI) restore(ctx context.Context, repo *ai.Repository) error {
	var root any = do.New[world.World]()
	if g.workload == world.Grid {
		root = &world.Land{Ground: world.Ground()}
	}
	if err := repo.CreateWait(ctx, root, ai.Place{ID: world.ID()}); err != nil {
		return err
	}
	if g.workload == world.Transfers {
		return g.openAccounts()
	}
	for i := range g.groups * g.creatures {
		c := do.New[creatureAI]()
		c.angle = float64(i)
		if err := repo.CreateWait(ctx, c, ai.Place{At: zone(uint32(1 + i/g.creatures))}); err != nil {
			return err
		}
	}
	fmt.Println("READY")
	return nil
}

func zone(n uint32) do.Location { return do.Location{Parent: world.ID(), Zone: do.Zone(n)} }

func (g *gateAI) move(avatars []*avatarAI, creatures []*creatureAI, dt time.Duration) {
	if !g.playing {
		return
	}
	s := float32(dt.Seconds())
	for _, a := range avatars {
		a.At = world.State{X: a.At.X + a.steer.X*s, Y: a.At.Y + a.steer.Y*s, Ack: a.steer.Ack}
	}
	for _, c := range creatures {
		c.circle(dt)
	}
}

func (g *gateAI) OnEnter(ctx context.Context, group uint32) (bool, error) {
	s := g.repo.Session(ai.CallerOf(ctx).Channel)
	if err := s.Establish(ctx); err != nil || g.workload == world.Transfers {
		return true, err
	}
	var body interface{ ID() do.ID } = do.New[runnerAI]()
	switch g.workload {
	case world.Grid:
		return true, g.enterLand(ctx, s)
	case world.Purchases:
		return true, g.enterShop(ctx, s)
	case world.Tick:
		a := do.New[avatarAI]()
		a.gate, a.steer, body = g, world.State{X: 1, Y: 1}, a
	}
	if err := g.repo.CreateWait(ctx, body, ai.Place{At: zone(group), Owner: s.Channel()}); err != nil {
		return false, err
	}
	return true, s.AddObject(ctx, body.ID())
}
