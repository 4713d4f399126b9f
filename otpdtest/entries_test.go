package otpdtest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// Chest has a map that is large enough for patches.
type Chest struct {
	do.Object
	Items map[string]int32 `do:"required,broadcast,ownrecv,clsend,airecv"`
}

// heard records the entries that a behaviour hears of.
type heard []string

func (h *heard) OnItemsEntry(e do.EntryChange[string, int32]) { *h = append(*h, fmt.Sprintf("%+v", e)) }

type watchedChest struct {
	Chest
	heard
}

type ChestAI struct {
	Chest
	heard
}

// chests returns a world with chests of so many items, each in another partition, and a player who sees them.
func chests(t *testing.T, sizes ...int) (w *World, game *ai.Repository, player *client.Repository, made []*ChestAI) {
	r := registry(t)
	require.NoError(t, r.Behave(func() *watchedChest { return &watchedChest{} }))
	require.NoError(t, r.Behave(func() *ChestAI { return &ChestAI{} }))
	w = New(t, r, Shards(2), Interests("any"))
	game = w.AI("game", kennel)
	for i, n := range sizes {
		c := do.New[ChestAI]()
		for i := range n {
			c.Items[fmt.Sprint("item", i)] = 1
		}
		w.Do(game, func(ctx context.Context) error {
			return game.CreateWait(ctx, c, ai.Place{ID: do.NewID(do.Partition(1+i%2), 1, uint64(i)), At: yard()})
		})
		made = append(made, c)
	}
	return w, game, w.Client("flippy", climb, look), made
}

func TestOneChangedEntrySendsOneEntry(t *testing.T) {
	t.Parallel()
	w, game, player, made := chests(t, 100, 1000, 10000)
	for _, c := range made {
		before := player.Traffic().BytesIn
		w.Do(game, func(context.Context) error { ai.Find[ChestAI](game, c.ID()).Items["item7"]++; return nil })
		w.Settle()
		require.Less(t, player.Traffic().BytesIn-before, uint64(30), "of %d entries", len(c.Items))
		seen := client.Find[watchedChest](player, c.ID())
		require.Equal(t, c.Items, seen.Items)
		require.Equal(t, heard{"{Key:item7 Old:1 New:2 Added:false Removed:false}"}, seen.heard)
	}
}

func TestEntriesMoveBetweenShardsInOneHandler(t *testing.T) {
	t.Parallel()
	w, game, player, made := chests(t, 100, 100)
	w.Do(game, func(context.Context) error {
		from, to := ai.Find[ChestAI](game, made[0].ID()), ai.Find[ChestAI](game, made[1].ID())
		delete(from.Items, "item7")
		to.Items["sword"] = 1
		return nil
	})
	w.Settle()
	require.Equal(t, heard{"{Key:item7 Old:1 New:0 Added:false Removed:true}"}, client.Find[watchedChest](player, made[0].ID()).heard)
	require.Equal(t, heard{"{Key:sword Old:0 New:1 Added:true Removed:false}"}, client.Find[watchedChest](player, made[1].ID()).heard)
}

// The AI's patch meets a value that a client has set meanwhile, so its handler runs again.
func TestAPatchOfAnOutdatedValueIsAConflict(t *testing.T) {
	t.Parallel()
	w, game, player, made := chests(t, 100)
	id := made[0].ID()
	w.SetLink("game", Link{RoundTrip: 100 * time.Millisecond})
	seen := client.Find[watchedChest](player, id)
	w.Do(player, func(context.Context) error { seen.Items["item1"] = 5; return seen.Save() })
	runs := 0
	w.Do(game, func(context.Context) error { runs++; ai.Find[ChestAI](game, id).Items["item2"]++; return nil })
	w.Advance(time.Second)
	require.Equal(t, 2, runs)
	require.Equal(t, [2]int32{5, 2}, [2]int32{seen.Items["item1"], seen.Items["item2"]})
	require.Equal(t, made[0].Items, seen.Items)
	require.Contains(t, made[0].heard, "{Key:item1 Old:1 New:5 Added:false Removed:false}")
}
