package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/uberdog"
)

// Hero shows its health to its party.
type Hero struct {
	do.Object
	Name   string `do:"required,broadcast,max=16"`
	Party  uint32 `do:"required,broadcast,partyid"`
	Health int16  `do:"ram,party"`
}

// HeroGate makes a hero for everybody who enters.
type HeroGate struct {
	do.Object
	Enter do.Call[string, do.ID] `do:"clsend,max=16"`
}

type HeroGateUD struct {
	HeroGate
	repo *ai.Repository
}

func (g *HeroGateUD) OnEnter(ctx context.Context, name string) (do.ID, error) {
	who := ai.CallerOf(ctx).Channel
	if err := g.repo.Session(who).Establish(ctx); err != nil {
		return do.ID{}, err
	}
	h := do.New[Hero]()
	h.Name, h.Health = name, 100
	err := g.repo.CreateWait(ctx, h, ai.Place{At: arena, Owner: who})
	return h.ID(), err
}

// HeroCL tells its player what it hears of heroes.
type HeroCL struct {
	Hero
	heard chan<- string
}

func (h *HeroCL) OnHealth(int16) { h.heard <- fmt.Sprint(h.Name, " has ", h.Health) }
func (h *HeroCL) OnName(string)  { h.heard <- fmt.Sprint(h.Name, " has its name") }

// A game forms a party by giving heroes the same number. From then on their players see each other's health, and nobody else does.
func TestPartySeesHealth(t *testing.T) {
	c := testcluster.New(t)
	classes := func() *do.Registry {
		r := do.NewRegistry()
		require.NoError(t, errors.Join(r.Class(Arena{}), r.Class(Hero{}), r.UberDOG(gateID, HeroGate{}, true)))
		return r
	}
	registry := classes()
	require.NoError(t, registry.Behave(func() *HeroGateUD { return &HeroGateUD{} }))
	game, err := ai.Connect(t.Context(), ai.Config{Director: c.Director, Registry: registry, Name: "game", Log: c.Log})
	require.NoError(t, err)
	require.NoError(t, errors.Join(
		game.CreateAs(do.New[Arena](), ai.Place{ID: arena.Parent}), uberdog.Serve(game, gateID, &HeroGateUD{repo: game}),
	))
	c.RunAI(game)

	heroes := map[string]do.ID{}
	enter := func(name string) <-chan string {
		heard := make(chan string, 100)
		r := classes()
		require.NoError(t, r.Behave(func() *HeroCL { return &HeroCL{heard: heard} }))
		player := c.Dial(r)
		c.Run(player.Run)
		require.NoError(t, player.DoWait(t.Context(), func(ctx context.Context) error {
			gate, err := client.UberDOG[HeroGate](player, gateID)
			if err != nil {
				return err
			}
			if heroes[name], err = gate.Enter.Call(ctx, name); err != nil {
				return err
			}
			view, err := player.AddInterest(arena.Parent, arena.Zone)
			return errors.Join(err, view.Wait(ctx))
		}))
		return heard
	}
	set := func(name string, change func(h *Hero)) {
		require.NoError(t, game.DoWait(t.Context(), func(context.Context) error {
			change(ai.Find[Hero](game, heroes[name]))
			return nil
		}))
	}
	ann, bob, cem := enter("Ann"), enter("Bob"), enter("Cem")
	set("Ann", func(h *Hero) { h.Party = 7 })
	set("Bob", func(h *Hero) { h.Party = 7 })
	require.Equal(t, "Bob has 100", <-ann)
	require.Equal(t, "Ann has 100", <-bob)
	set("Bob", func(h *Hero) { h.Health = 80 })
	set("Bob", func(h *Hero) { h.Name = "Bobby" })
	for _, want := range []string{"Bob has 80", "Bobby has its name"} {
		require.Equal(t, want, <-ann)
		require.Equal(t, want, <-bob)
	}
	require.Equal(t, "Bobby has its name", <-cem, "it is told this alone")
}
