package otpdtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// The manual shows parts of this code.

// Garden is the root of the world.
type Garden struct{ do.Object }

// Gardener plants what players ask for.
type Gardener struct {
	do.Object
	Plant do.Call[string, do.ID] `do:"clsend,max=24"`
}

// Flower stands in the garden. The database keeps it.
type Flower struct {
	do.Object
	Kind   string                  `do:"required,db,broadcast,max=24"`
	Height int32                   `do:"required,db,broadcast"`
	Pick   do.Call[struct{}, bool] `do:"clsend"`
}

func bed() do.Location { return do.Location{Parent: do.WellKnown(2), Zone: 1} }

type GardenerAI struct {
	Gardener
	repo *ai.Repository
}

type FlowerAI struct {
	Flower
	repo *ai.Repository
}

func (g *GardenerAI) OnPlant(kind string) (do.ID, error) {
	f := do.New[FlowerAI]()
	f.Kind = kind
	id, err := ai.Insert(g.repo, f)
	return id, errors.Join(err, g.repo.Create(f, bed()))
}

func (f *FlowerAI) OnPick(struct{}) (bool, error) {
	return true, errors.Join(f.Delete(), ai.Remove(f.repo, ai.Row[Flower]{ID: f.ID()}))
}

// wake is the game's Restore. It adds whatever is missing from the world.
func wake(ctx context.Context, r *ai.Repository) error {
	if ai.Find[Garden](r, bed().Parent) == nil {
		if err := r.CreateWait(ctx, do.New[Garden](), ai.Place{ID: bed().Parent}); err != nil {
			return err
		}
	}
	if len(ai.FindAll[Gardener](r)) == 0 {
		if err := r.CreateWait(ctx, do.New[GardenerAI](), ai.Place{At: bed()}); err != nil {
			return err
		}
	}
	return ai.ActivateAll(ctx, r, func(ai.Row[Flower]) (ai.Place, bool) { return ai.Place{At: bed()}, true })
}

func TestFlowersSurviveTheDaemon(t *testing.T) {
	registry := do.NewRegistry()
	var repo *ai.Repository
	require.NoError(t, errors.Join(registry.Class(Garden{}), registry.Class(Gardener{}), registry.Class(Flower{}),
		registry.Behave(func() *GardenerAI { return &GardenerAI{repo: repo} }),
		registry.Behave(func() *FlowerAI { return &FlowerAI{repo: repo} })))
	w := otpdtest.New(t, registry, otpdtest.Interests("any"))
	repo, err := ai.Connect(w.Context("game"), ai.Config{Registry: registry, Restore: wake})
	require.NoError(t, err)
	w.Do(repo, func(ctx context.Context) error { return wake(ctx, repo) })
	enter := func(ctx context.Context, c *client.Repository) error {
		view, err := c.AddInterest(bed().Parent, bed().Zone)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	}
	flippy := w.Client("flippy", w.LetIn, enter)
	for _, kind := range []string{"rose", "tulip"} {
		_, err := otpdtest.Call(flippy, &client.FindAll[Gardener](flippy)[0].Plant, kind)
		require.NoError(t, err)
	}
	w.Do(repo, func(ctx context.Context) error { return wake(ctx, repo) })
	rose, tulip := ai.FindAll[Flower](repo)[0], ai.FindAll[Flower](repo)[1]
	if rose.Kind != "rose" {
		rose, tulip = tulip, rose
	}
	w.Do(repo, func(context.Context) error { rose.Height = 7; return rose.Save() })
	picked, err := otpdtest.Call(flippy, &client.Find[Flower](flippy, tulip.ID()).Pick, struct{}{})
	require.NoError(t, err)
	require.True(t, picked)

	w.Advance(time.Second)
	w.RestartDaemon()
	w.Advance(time.Second)
	duke := w.Client("duke", w.LetIn, enter)
	require.Len(t, client.FindAll[Flower](duke), 1)
	require.Equal(t, "rose", client.FindAll[Flower](duke)[0].Kind)
	require.EqualValues(t, 7, client.FindAll[Flower](duke)[0].Height)
}
