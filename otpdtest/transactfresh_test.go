package otpdtest

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

type Strongroom struct {
	do.Object `do:"persistent"`
	Gold      int64 `do:"required,db"`
	Locks     int64 `do:"required,db,default=2"`
	Guards    int64 `do:"ram,db,default=3"`
	Keys      int64 `do:"ram,db"`
}

func TestTransactChangesFieldsThatNobodyHasSet(t *testing.T) {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Strongroom{}))
	w := New(t, registry)
	game := w.AI("game")

	room := do.New[Strongroom]()
	w.Do(game, func(context.Context) error { return game.CreateAs(room, ai.Place{ID: do.WellKnown(1)}) })

	for _, field := range []*int64{&room.Gold, &room.Locks, &room.Guards, &room.Keys} {
		w.Do(game, func(ctx context.Context) error {
			return game.Transact(ctx, func() error {
				*field += 5
				return nil
			}, &room.Object)
		})
	}

	var stored *Strongroom
	w.Do(game, func(ctx context.Context) error {
		row, err := ai.Load[Strongroom](ctx, game, room.ID())
		stored = row.Object
		return err
	})
	for _, r := range []*Strongroom{room, stored} {
		require.Equal(t, []int64{5, 7, 8, 5}, []int64{r.Gold, r.Locks, r.Guards, r.Keys})
	}
}
