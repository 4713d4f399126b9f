package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Stash is an object that holds gold, or other objects.
type Stash struct {
	do.Object
	Gold int64 `do:"required,broadcast"`
}

// stashWorld is an AI with stashes in all partitions.
type stashWorld struct {
	*World
	game *ai.Repository
	all  []*Stash
}

func newStashWorld(t *testing.T, stashes int, options ...Option) *stashWorld {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Stash{}))
	w := &stashWorld{World: New(t, r, options...)}
	w.game = w.AI("game", func(ctx context.Context, r *ai.Repository) error {
		for i := range stashes {
			w.all = append(w.all, do.New[Stash]())
			if err := r.CreateAs(w.all[i], ai.Place{Partition: do.Partition(1 + i%4)}); err != nil {
				return err
			}
		}
		return nil
	})
	return w
}

// start runs a handler without waiting for it. ended gets the time that it took.
func (w *stashWorld) start(fn func() error, ended func(took time.Duration)) {
	began := w.cluster.Now()
	require.NoError(w.t, w.game.DoThen(context.Background(), func(context.Context) error { return fn() }, func(err error) {
		if err != nil {
			w.t.Errorf("handler: %v", err)
		}
		ended(time.Duration(w.cluster.Now() - began))
	}))
}

func (w *stashWorld) pay(from, to int) func() error {
	return func() error {
		ai.Find[Stash](w.game, w.all[from].ID()).Gold--
		ai.Find[Stash](w.game, w.all[to].ID()).Gold++
		return nil
	}
}

func withEachNumberOfShards(t *testing.T, test func(t *testing.T, shards Option)) {
	t.Parallel()
	for _, n := range []int{1, 2, 3, 5} {
		t.Run(fmt.Sprint(n, " shards"), func(t *testing.T) { test(t, Shards(n)) })
	}
}

// One handler moves the last player out of a dungeon, and the next one deletes that without looking at the player.
func TestPlayerIsNotDeletedWithTheDungeonThatHeHasLeft(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for seed := range uint64(12) {
			w := newStashWorld(t, 5, shards, Seed(seed))
			street, dungeon, room, player := w.all[0], w.all[1], w.all[2], w.all[3+seed%2]
			in := func(parent *Stash) do.Location { return do.Location{Parent: parent.ID(), Zone: 1} }
			w.Do(w.game, func(context.Context) error { return room.Move(in(dungeon)) })
			w.Do(w.game, func(context.Context) error { return player.Move(in(room)) })
			w.start(func() error { return player.Move(in(street)) }, func(time.Duration) {})
			w.start(dungeon.Delete, func(time.Duration) {})
			w.Settle()
			w.Do(w.game, func(ctx context.Context) error {
				require.Nil(t, ai.Find[Stash](w.game, room.ID()))
				at, err := w.game.LocationOf(ctx, player.ID())
				require.Equal(t, in(street), at, "seed %d", seed)
				return err
			})
		}
	})
}

func TestPaymentsIntoOneTillTakeOneRoundTripInOneShard(t *testing.T) {
	t.Parallel()
	const roundTrip = 30 * time.Millisecond
	w := newStashWorld(t, 101)
	w.SetLink("game", Link{RoundTrip: roundTrip})
	var took []time.Duration
	for i := range 100 {
		w.start(w.pay(i+1, 0), func(d time.Duration) { took = append(took, d) })
	}
	w.Advance(5 * time.Second)
	require.Len(t, took, 100)
	require.Equal(t, roundTrip, took[99])
	require.EqualValues(t, 100, w.all[0].Gold)
}

// A handler reads 250 objects, of which some always have a payment without an answer.
func TestReaderDoesNotStarve(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newStashWorld(t, 250, shards)
		w.SetLink("game", Link{RoundTrip: 5 * time.Millisecond})
		dice := rand.New(rand.NewPCG(1, 2))
		reads, runs := 0, 0
		read := func() error {
			runs++
			sum := int64(0)
			for _, s := range ai.FindAll[Stash](w.game) {
				sum += s.Gold
			}
			require.Zero(t, sum)
			return nil
		}
		for i := range 700 {
			w.start(w.pay(dice.IntN(250), dice.IntN(250)), func(time.Duration) {})
			if i%100 == 50 {
				w.start(read, func(took time.Duration) {
					reads++
					require.Less(t, took, 50*time.Millisecond)
				})
			}
			w.Advance(time.Second / 1400)
		}
		w.Advance(time.Second)
		require.Equal(t, []int{7, 7}, []int{reads, runs})
	})
}

// One handler does both, and the first object that it changes is in yet another shard.
func TestPlayerIsNotDeletedWithTheDungeonThatHeLeaves(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for seed := range uint64(24) {
			w := newStashWorld(t, 5, shards, Seed(seed))
			street, dungeon, room, player := w.all[0], w.all[1], w.all[2], w.all[3]
			in := func(parent *Stash) do.Location { return do.Location{Parent: parent.ID(), Zone: 1} }
			w.Do(w.game, func(context.Context) error { return room.Move(in(dungeon)) })
			w.Do(w.game, func(context.Context) error { return player.Move(in(w.all[1+seed%2])) })
			w.Do(w.game, func(context.Context) error {
				return errors.Join(w.all[4].Move(in(street)), player.Move(in(street)), dungeon.Delete())
			})
			w.Do(w.game, func(ctx context.Context) error {
				require.Nil(t, ai.Find[Stash](w.game, room.ID()))
				at, err := w.game.LocationOf(ctx, player.ID())
				require.Equal(t, in(street), at, "seed %d", seed)
				return err
			})
		}
	})
}
