package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// undecided is a database that goes away during its next transaction with an outcome record, once it is armed.
type undecided struct {
	*database.Memory
	commits     bool // that transaction is stored all the same
	armed, away bool
}

func (*undecided) CanGoBack() bool { return false }

func (b *undecided) Do(ctx context.Context, s *do.Schema, ops []database.Op) ([]database.Result, error) {
	if b.armed && slices.ContainsFunc(ops, func(op database.Op) bool { return op.Kind == database.OpTransact }) {
		b.armed = false
		b.away = true
		if b.commits {
			_, _ = b.Memory.Do(ctx, s, ops)
		}
	}
	if b.away {
		return nil, database.ErrUnavailable
	}
	return b.Memory.Do(ctx, s, ops)
}

// succession is a role whose first process has died after it has taken the gold from a cask, in a transaction that the
// database has not answered. A bag and a barge have nothing to do with that.
type succession struct {
	*wreck
	db    *undecided
	began bool // the next process has, and is the game now
}

func newSuccession(t *testing.T, byTransact, commits bool, options ...Option) *succession {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Stash{}), classes.Class(Coffer{}), classes.Class(Crate{})))
	db := &undecided{Memory: database.NewMemory(), commits: commits}
	w := &succession{wreck: &wreck{World: New(t, classes, append(options, Database(db))...)}, db: db}
	config := ai.Config{Registry: classes, Role: "bay"}

	first, err := ai.Connect(w.Context("first"), config)
	require.NoError(t, err)
	w.game = first
	w.Do(first, func(ctx context.Context) error { return first.CreateWait(ctx, &Stash{}, ai.Place{ID: wreckBay()}) })
	w.cask = w.add(3, wreckBay())
	w.bag = w.add(1, wreckBay())
	w.barge = w.add(1, wreckBay())
	w.till = w.add(4, wreckBay())
	w.Do(first, func(ctx context.Context) error { return first.Unload(ctx, w.till) })
	w.Start("next", func(ctx context.Context) error {
		next, err := ai.Connect(ctx, config)
		if err != nil {
			return err
		}
		w.game = next
		w.began = true
		return next.Run(ctx)
	})
	w.Advance(2 * time.Second)

	take := w.transact(first, w.cask, 100, true)
	if !byTransact {
		take = func(context.Context) error {
			ai.Find[Coffer](first, w.cask).Gold -= 100
			_, err := ai.Insert(first, &Crate{Gold: 100})
			return err
		}
	}
	db.armed = true
	w.begin(first, take)
	w.Advance(100 * time.Millisecond)
	require.True(t, db.away)
	w.Kill("first")
	return w
}

// copyGold returns a handler that only reads the cask, so that no check of a State protects it.
func (w *succession) copyGold(context.Context) error {
	ai.Find[Coffer](w.game, w.bag).Gold = ai.Find[Coffer](w.game, w.cask).Gold
	return nil
}

// requireCopied requires that the bag has the gold that the transaction has left in the cask's row.
func (w *succession) requireCopied(t *testing.T) {
	w.Do(w.game, func(ctx context.Context) error {
		row, err := ai.Load[Coffer](ctx, w.game, w.cask)
		require.NoError(t, err)
		if w.db.commits {
			require.Zero(t, row.Object.Gold)
		}

		require.Equal(t, row.Object.Gold, ai.Find[Coffer](w.game, w.cask).Gold, "cask")
		require.Equal(t, row.Object.Gold, ai.Find[Coffer](w.game, w.bag).Gold, "bag")
		return nil
	})
}

func withEachSuccession(t *testing.T, test func(t *testing.T, w *succession)) {
	t.Parallel()
	for i := range 8 {
		byTransact, commits, shards := i&1 == 0, i&2 == 0, 1+i&4
		t.Run(fmt.Sprintf("Transact %t, commits %t, %d shards", byTransact, commits, shards), func(t *testing.T) {
			test(t, newSuccession(t, byTransact, commits, Shards(shards), Seed(uint64(i))))
		})
	}
}

func TestNextProcessBeginsAfterAShortStall(t *testing.T) {
	withEachSuccession(t, func(t *testing.T, w *succession) {
		w.Advance(time.Second)
		require.False(t, w.began)

		w.db.away = false
		w.Advance(1500 * time.Millisecond)
		require.True(t, w.began)
		w.Do(w.game, w.copyGold)
		w.requireCopied(t)
	})
}

func TestOnlyHandlersOfAnUndecidedObjectWaitOutALongStall(t *testing.T) {
	withEachSuccession(t, func(t *testing.T, w *succession) {
		w.Advance(4 * time.Second)
		require.True(t, w.began)

		copied := w.begin(w.game, w.copyGold)
		refused := w.begin(w.game, func(context.Context) error {
			return fmt.Errorf("the cask has %d", ai.Find[Coffer](w.game, w.cask).Gold)
		})
		late := w.begin(w.game, func(ctx context.Context) error {
			if err := w.game.Sleep(ctx, time.Millisecond); err != nil {
				return err
			}
			ai.Find[Coffer](w.game, w.barge).Gold += ai.Find[Coffer](w.game, w.cask).Gold
			return nil
		})
		unrelated := w.begin(w.game, func(context.Context) error {
			ai.Find[Coffer](w.game, w.barge).Gold++
			return nil
		})
		w.Advance(time.Second)
		require.ErrorIs(t, *copied, errPending)
		require.ErrorIs(t, *refused, errPending)
		require.ErrorIs(t, *late, ai.CodeConflict)
		require.NoError(t, *unrelated)

		w.db.away = false
		w.Advance(3 * time.Second)
		require.NoError(t, *copied)
		w.requireCopied(t)
		w.Do(w.game, func(context.Context) error {
			require.EqualError(t, *refused, fmt.Sprint("the cask has ", ai.Find[Coffer](w.game, w.cask).Gold))
			return nil
		})
	})
}

// The answer to the inherited write is lost with the link, and must not be waited for.
func TestInheritedWriteIsLostWithItsLink(t *testing.T) {
	withEachSuccession(t, func(t *testing.T, w *succession) {
		w.Advance(4 * time.Second)
		copied := w.begin(w.game, w.copyGold)
		w.Advance(time.Second)

		release := w.take()
		m := w.here("next")[0]
		link := m.part
		m.part = nil
		w.cluster.Leave(link)
		release()

		w.db.away = false
		w.Advance(5 * time.Second)
		require.NoError(t, *copied)
		w.requireCopied(t)
	})
}
