package otpdtest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
)

var errPoor = errors.New("too poor")

// transactRow has another process change the row of an object.
func transactRow(ctx context.Context, r *ai.Repository, c *Crate, fn func(c *Crate) error) error {
	row, err := ai.Load[Crate](ctx, r, c.ID())
	if err != nil {
		return err
	}
	return r.Transact(ctx, func() error { return fn(row.Object) }, &row.Object.Object)
}

func spend(gold int64) func(c *Crate) error {
	return func(c *Crate) error {
		if c.Gold -= gold; c.Gold < 0 {
			return errPoor
		}
		return nil
	}
}

// behind returns a world in which a bank has had the answer to a change of the hero's gold, and the game has not heard of it yet.
func behind(t *testing.T, shards Option, gold int64) *cellar {
	w := newCellar(t, shards)
	bank := w.AI("bank")
	w.SetLink("game", Link{RoundTrip: 40 * time.Millisecond})
	require.NoError(t, bank.DoWait(t.Context(), func(ctx context.Context) error { return transactRow(ctx, bank, w.hero, spend(-gold)) }))
	require.EqualValues(t, 100, w.hero.Gold)
	return w
}

func TestTransactSeesWhatWasAnswered(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for _, price := range []int64{1, 300} { // with the old value, the second is refused
			for _, handler := range []string{"returns the error", "drops the error"} {
				w := behind(t, shards, 500)
				require.NoError(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
					err := w.game.Transact(ctx, func() error {
						w.room.Gold += price
						return spend(price)(w.hero)
					}, &w.room.Object, &w.hero.Object)
					if handler == "drops the error" {
						return nil
					}
					return err
				}), handler)
				hero, _ := w.stored(w.hero)
				room, _ := w.stored(w.room)
				require.Equal(t, []int64{600 - price, 600 - price, 100 + price}, []int64{hero.Gold, w.hero.Gold, room.Gold}, handler)
			}
		}
	})
}

func TestTransactSeesWhatItOnlyReads(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := behind(t, shards, 500)
		require.NoError(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
			return w.game.Transact(ctx, func() error { w.room.Gold = w.hero.Gold + 1; return nil }, &w.room.Object, &w.hero.Object)
		}))
		require.EqualValues(t, 601, w.room.Gold)
	})
}

func TestChecksBeforeTransactRunAgain(t *testing.T) {
	t.Parallel()
	w := behind(t, Shards(1), -60)
	require.ErrorIs(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
		if w.find(w.hero).Gold < 80 {
			return errPoor
		}
		return w.game.Transact(ctx, func() error { w.hero.Gold -= 80; return nil }, &w.hero.Object)
	}), errPoor)
	require.EqualValues(t, 40, w.hero.Gold)
}

// Calling the function again would pay what the handler's check has not seen.
func TestChecksOfAHandlerThatCannotRunAgainAreNotBypassed(t *testing.T) {
	t.Parallel()
	w := behind(t, Shards(1), -60)
	require.ErrorIs(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
		require.NoError(t, w.game.Sleep(ctx, time.Millisecond))
		require.GreaterOrEqual(t, w.find(w.hero).Gold, int64(80))
		return w.game.Transact(ctx, func() error { w.hero.Gold -= 80; return nil }, &w.hero.Object)
	}), ai.CodeConflict)
	require.EqualValues(t, 40, w.hero.Gold)
}

// The row of an active object lacks the changes of the last 10 ms.
func TestTransactWithARowThatIsBehind(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for _, price := range []int64{1, 300} {
			w := newCellar(t, shards)
			bank, runs := w.AI("bank"), 0
			require.NoError(t, w.game.Do(func(context.Context) error { w.find(w.hero).Gold += 500; return nil }))
			w.Settle()
			w.Do(bank, func(ctx context.Context) error { runs++; return transactRow(ctx, bank, w.hero, spend(price)) })
			require.Equal(t, 2, runs)
			require.Equal(t, 600-price, w.hero.Gold)
		}
	})
}

func TestTransactWithAPlayerWhoKeepsEarning(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newCellar(t, shards)
		bank, earned, runs := w.AI("bank"), int64(0), 0
		w.SetLink("bank", Link{RoundTrip: 4 * time.Millisecond})
		w.Do(w.game, func(context.Context) error {
			w.game.Every(200*time.Millisecond, func(context.Context) error { w.find(w.hero).Gold++; earned++; return nil })
			return nil
		})
		for range 100 {
			require.NoError(t, bank.DoWait(t.Context(), func(ctx context.Context) error { runs++; return transactRow(ctx, bank, w.hero, spend(1)) }))
			w.Advance(3 * time.Millisecond)
		}
		require.Greater(t, runs, 100)
		require.Equal(t, earned, w.hero.Gold)
	})
}

func TestConflictOfTransactFollowsTheUsualRules(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before func(ctx context.Context, w *cellar) error
		runs   int
	}{
		"three runs in all": {func(context.Context, *cellar) error { return nil }, 3},
		"it has slept":      {func(ctx context.Context, w *cellar) error { return w.game.Sleep(ctx, time.Millisecond) }, 1},
		"it has paid": {func(ctx context.Context, w *cellar) error {
			w.find(w.room).Gold++
			return w.game.Commit(ctx)
		}, 1},
	} {
		w, runs := newCellar(t), 0
		old, _ := w.stored(w.hero)
		w.Do(w.game, func(context.Context) error { w.find(w.hero).Gold++; return nil })
		require.ErrorIs(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
			runs++
			require.NoError(t, c.before(ctx, w))
			return w.game.Transact(ctx, func() error { return spend(1)(old) }, &old.Object)
		}), ai.CodeConflict, name)
		require.Equal(t, c.runs, runs, name)
	}
}

// Its wait for the state server must not send that change.
func TestFailedTransactSendsNothingOfAnUnlistedObject(t *testing.T) {
	t.Parallel()
	w := newCellar(t)
	require.ErrorIs(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
		room := w.find(w.room)
		return w.game.Transact(ctx, func() error { room.Gold += 300; return spend(300)(w.hero) }, &w.hero.Object)
	}), errPoor)
	require.EqualValues(t, 100, w.room.Gold)
}

func TestTransactionsOfOneProcessTakeTurns(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newCellar(t, shards)
		var results []error
		for range 12 {
			require.NoError(t, w.game.DoThen(t.Context(), func(ctx context.Context) error {
				hero := w.find(w.hero)
				if hero.Gold < 10 {
					return errPoor
				}
				return w.game.Transact(ctx, func() error { hero.Gold -= 10; return nil }, &hero.Object)
			}, func(err error) { results = append(results, err) }))
		}
		w.Advance(time.Second)
		require.Equal(t, append(make([]error, 10), errPoor, errPoor), results)
		require.Zero(t, w.hero.Gold)
	})
}
