package otpdtest

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// Saddlebag has the same entries twice.
type Saddlebag struct {
	do.Object `do:"persistent"`
	Plain     map[string]int32 `do:"required,db,broadcast,maxlen=45"`
	Sorted    do.Map[int32]    `do:"required,db,broadcast,maxlen=45"`
}

// watchedSaddlebag keeps a copy of Sorted by its entries.
type watchedSaddlebag struct {
	Saddlebag
	mirror map[string]int32
}

func (p *watchedSaddlebag) OnGenerate() { p.mirror = maps.Collect(p.Sorted.All()) }

func (p *watchedSaddlebag) OnSortedEntry(e do.EntryChange[string, int32]) {
	if p.mirror[e.Key] = e.New; e.Removed {
		delete(p.mirror, e.Key)
	}
}

func saddlebags(t *testing.T) (w *World, game *ai.Repository, all []*Saddlebag) {
	r := registry(t)
	require.NoError(t, r.Class(Saddlebag{}))
	require.NoError(t, r.Behave(func() *watchedSaddlebag { return &watchedSaddlebag{} }))
	w = New(t, r, Interests("any"))
	game = w.AI("game", kennel)

	for range 3 {
		p := do.New[Saddlebag]()
		for i := range 40 {
			p.Plain[fmt.Sprint("item", i)] = 1
			p.Sorted.Set(fmt.Sprint("item", i), 1)
		}
		w.Do(game, func(context.Context) error { return game.Create(p, yard()) })
		all = append(all, p)
	}
	return w, game, all
}

// repack does the same to both fields, also through variables that were taken before a rollback.
func repack(ctx context.Context, rng *rand.Rand, all []*Saddlebag, depth int) error {
	a, b := all[rng.IntN(len(all))], all[rng.IntN(len(all))]
	plain, sorted := a.Plain, a.Sorted

	for range rng.IntN(8) {
		key, count := fmt.Sprint("item", rng.IntN(55)), rng.Int32N(3)
		switch n := rng.IntN(40); {
		case n == 0:
			a.Plain, a.Sorted = b.Plain, b.Sorted
		case n == 1:
			a.Plain, a.Sorted = maps.Clone(b.Plain), do.MapOf(maps.Collect(b.Sorted.All()))
		case n < 8 && depth < 2:
			_ = ai.Atomic(ctx, func(ctx context.Context) error { return repack(ctx, rng, all, depth+1) })
		case n < 13:
			delete(a.Plain, key)
			a.Sorted.Delete(key)
		case n < 25:
			plain[key] = count
			sorted.Set(key, count)
		default:
			b.Plain[key] += count
			b.Sorted.Set(key, b.Sorted.Get(key)+count)
		}
	}

	if rng.IntN(4) == 0 {
		return errPoor
	}
	return nil
}

func TestADoMapIsSavedSharedAndUndoneLikeAGoMap(t *testing.T) {
	t.Parallel()
	w, game, all := saddlebags(t)
	player := w.Client("flippy", climb, look)
	rng := rand.New(rand.NewPCG(1, 2))

	applied := 0
	for range 2000 {
		err := game.DoWait(t.Context(), func(ctx context.Context) error {
			ai.FindAll[Saddlebag](game)
			return repack(ctx, rng, all, 0)
		})
		if err == nil {
			applied++
		}

		w.Settle()
		for _, p := range all {
			require.Equal(t, p.Plain, maps.Collect(p.Sorted.All()))
			seen := client.Find[watchedSaddlebag](player, p.ID())
			require.Equal(t, p.Plain, maps.Collect(seen.Sorted.All()))
			require.Equal(t, p.Plain, seen.mirror)
		}
	}
	require.InDelta(t, 1200, applied, 400)

	w.Do(game, func(ctx context.Context) error {
		for _, p := range all {
			require.NoError(t, game.Commit(ctx))
			row, err := ai.Load[Saddlebag](ctx, game, p.ID())
			require.NoError(t, err)
			require.Equal(t, p.Plain, maps.Collect(row.Object.Sorted.All()))
		}
		return nil
	})
}
