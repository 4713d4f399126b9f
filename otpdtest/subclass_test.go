package otpdtest_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

type (
	Yard struct{ do.Object }
	Spot struct{ X, Y float32 }

	Placed struct {
		do.Object `do:"subclasses,manualrow"`
		Chunk     int32  `do:"required,db,index,broadcast"`
		Label     string `do:"required,db,unique,nocase,perclass"`
		At        Spot   `do:"required,broadcast,position"`
	}
	Fuel struct {
		do.Object `do:"nosubclasses,manualrow"`
		Heat      int32 `do:"required,db,index,broadcast,default=50"`
		Soot      int32 `do:"ram,default=2"`
	}
	Wall   struct{ Placed }
	WallAI struct{ Wall }
	// In a Brazier the fields of Placed have other numbers than in a Wall.
	Brazier struct {
		do.Object
		Fuel
		Placed
	}
	Bonfire struct {
		do.Object
		Placed
		Fuel
	}
)

var yard = do.Location{Parent: do.WellKnown(4000), Zone: 1}

// sandbox returns a world with a yard, its AI, and the AI's log.
func sandbox(t *testing.T, options ...otpdtest.Option) (*otpdtest.World, *ai.Repository, *bytes.Buffer) {
	t.Helper()
	reg := do.NewRegistry()
	require.NoError(t, errors.Join(reg.Class(Yard{}), reg.Class(Wall{}), reg.Class(Brazier{}), reg.Class(Bonfire{}),
		reg.Behave(func() *WallAI { return new(WallAI) })))
	w, log := otpdtest.New(t, reg, append(options, otpdtest.Interests("any"))...), new(bytes.Buffer)
	r, err := ai.Connect(w.Context("game"), ai.Config{Registry: reg, Name: "game", Log: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))})
	require.NoError(t, err)
	w.Do(r, func(ctx context.Context) error { return r.CreateWait(ctx, do.New[Yard](), ai.Place{ID: yard.Parent}) })
	return w, r, log
}

func TestObjectsAreFoundByTheirBaseClass(t *testing.T) {
	w, r, log := sandbox(t)
	wall, brazier, bonfire := do.New[WallAI](), do.New[Brazier](), do.New[Bonfire]()
	brazier.At, bonfire.At = Spot{X: 1}, Spot{X: 50}
	w.Do(r, func(context.Context) error {
		return errors.Join(r.Create(wall, yard), r.Create(brazier, yard), r.Create(bonfire, yard))
	})
	require.Equal(t, "Wall", wall.Class().Name())
	c := w.Client("viewer", w.LetIn, func(ctx context.Context, c *client.Repository) error {
		view, err := c.AddInterest(yard.Parent, yard.Zone)
		return errors.Join(err, view.Wait(ctx))
	})
	all := []*Placed{&wall.Placed, &brazier.Placed, &bonfire.Placed}
	w.Do(r, func(context.Context) error {
		require.ElementsMatch(t, all, ai.FindAll[Placed](r))
		require.ElementsMatch(t, all, ai.In[Placed](r, yard.Parent))
		require.Equal(t, all[1:2], ai.Near[Placed](r, &wall.Object, 5))
		return nil
	})
	require.Empty(t, log.String())

	w.Do(r, func(context.Context) error {
		for _, p := range ai.FindAll[Placed](r) {
			p.Chunk = 9
		}
		return nil
	})
	w.Do(r, func(context.Context) error {
		ai.Find[Fuel](r, brazier.ID()).Heat, ai.Find[Fuel](r, bonfire.ID()).Heat = 1, 2
		return nil
	})
	require.Len(t, client.FindAll[Placed](c), 3)
	for _, p := range client.FindAll[Placed](c) {
		require.EqualValues(t, 9, p.Chunk)
	}
	require.EqualValues(t, 1, client.Find[Fuel](c, brazier.ID()).Heat)
	require.EqualValues(t, 2, client.Find[Bonfire](c, bonfire.ID()).Heat)
	require.Nil(t, client.Find[Fuel](c, wall.ID()))

	w.Do(r, func(ctx context.Context) error {
		require.Empty(t, ai.FindAll[Fuel](r), "Fuel has nosubclasses")
		require.Empty(t, ai.In[Fuel](r, yard.Parent))
		return r.SetOwner(ctx, brazier.ID(), c.Session().Channel())
	})
	require.Empty(t, log.String())
	w.Do(c, func(ctx context.Context) error {
		own, err := client.AwaitOwn[Fuel](ctx, c)
		require.Equal(t, brazier.ID(), own.ID())
		return err
	})

	w.Do(r, func(context.Context) error { return ai.Find[Placed](r, brazier.ID()).Delete() })
	require.Len(t, client.FindAll[Placed](c), 2)
}

func TestCopiesByABaseClassHaveTheRightFields(t *testing.T) {
	w, r, _ := sandbox(t)
	brazier, bonfire := do.New[Brazier](), do.New[Bonfire]()
	brazier.Chunk, bonfire.Chunk = 4, 4
	for _, obj := range []any{brazier, bonfire} {
		w.Do(r, func(ctx context.Context) error {
			id, err := r.CreateStored(ctx, obj, ai.Place{})
			require.NoError(t, err)
			_, err = ai.Load[Wall](ctx, r, id)
			require.ErrorContains(t, err, "it is no Wall")
			row, err := ai.Load[Placed](ctx, r, id)
			require.NoError(t, err)
			require.EqualValues(t, 4, row.Object.Chunk)
			row.Object.Chunk++
			_, err = ai.Store(ctx, r, id, row.Object, row.Version)
			require.NoError(t, err)
			require.NoError(t, r.Transact(ctx, func() error { row.Object.Chunk++; return nil }, &row.Object.Object))

			fuel, err := ai.Activate[Fuel](ctx, r, id, ai.Place{At: yard})
			require.NoError(t, err)
			require.EqualValues(t, 50, fuel.Heat)
			remote, err := ai.Remote[Placed](ctx, r, id)
			require.NoError(t, err)
			require.EqualValues(t, 6, remote.Chunk)
			return nil
		})
	}
}
