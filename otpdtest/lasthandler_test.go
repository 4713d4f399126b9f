package otpdtest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// These tests use the treasury of torn_test.go. Its first box is unloaded, and runs a function in OnDisable.

type lastHandler func(ctx context.Context, w *treasury, me *Strongbox) error

func unloadFirstBox(t *testing.T, last lastHandler, setUp ...func(*treasury)) *treasury {
	w := newTreasury(t)
	for _, f := range setUp {
		f(w)
	}
	w.last = func(ctx context.Context, me *Strongbox) error { return last(ctx, w, me) }
	w.Do(w.game, func(ctx context.Context) error { return w.game.Unload(ctx, w.boxes[0]) })
	w.Advance(time.Second)
	return w
}

// storedGold returns the gold of all rows.
func (w *treasury) storedGold() (gold int64, rows int) {
	w.Do(w.game, func(ctx context.Context) error {
		all, err := ai.Select[Strongbox](ctx, w.game, ai.Order{}, nil, 0)
		for _, row := range all {
			gold += row.Object.Gold
		}
		rows = len(all)
		return err
	})
	return gold, rows
}

// storedChanges each add 100 gold to the database, or remove them.
var storedChanges = map[string]func(ctx context.Context, w *treasury) error{
	"a db field": func(_ context.Context, w *treasury) error {
		w.box(1).Gold += 100
		return nil
	},
	"a saved db field": func(_ context.Context, w *treasury) error {
		w.box(1).Gold += 100
		return w.box(1).Save()
	},
	"a db field in Atomic": func(ctx context.Context, w *treasury) error {
		return ai.Atomic(ctx, func(context.Context) error {
			w.box(1).Gold += 100
			return nil
		})
	},
	"a new persistent object": func(_ context.Context, w *treasury) error {
		return w.game.Create(&strongboxAI{Strongbox{Gold: 100}, w}, do.Location{})
	},
	"a deleted persistent object": func(_ context.Context, w *treasury) error { return w.box(1).Delete() },
}

func TestALastHandlerMayNotStoreMoreThanItsObject(t *testing.T) {
	t.Parallel()

	for name, change := range storedChanges {
		handlers := map[string]lastHandler{
			"its own first": func(ctx context.Context, w *treasury, me *Strongbox) error {
				me.Gold -= 7
				return errors.Join(me.Save(), change(ctx, w))
			},
			"its own last": func(ctx context.Context, w *treasury, me *Strongbox) error {
				err := change(ctx, w)
				me.Gold -= 7
				return err
			},
			"with a Commit whose error is ignored": func(ctx context.Context, w *treasury, me *Strongbox) error {
				me.Gold -= 7
				_ = change(ctx, w)
				_ = me.Commit(ctx)
				me.Gold--
				return nil
			},
		}
		for order, last := range handlers {
			t.Run(name+"/"+order, func(t *testing.T) {
				w := unloadFirstBox(t, func(ctx context.Context, w *treasury, me *Strongbox) error {
					w.Expect("Make these changes in OnBeforeLeave")
					w.box(2).Visitors++
					return last(ctx, w, me)
				})

				require.Equal(t, [3]int64{100, 100, 100}, w.rows())
				gold, rows := w.storedGold()
				require.Equal(t, [2]int64{300, 3}, [2]int64{gold, int64(rows)})
				require.Zero(t, w.box(2).Visitors)
				require.Contains(t, w.log.String(), "OnDisable has changed Strongbox.Gold")
			})
		}

		t.Run(name+"/alone", func(t *testing.T) {
			w := unloadFirstBox(t, func(ctx context.Context, w *treasury, me *Strongbox) error {
				me.Visitors++ // it is not stored
				return change(ctx, w)
			})

			gold, _ := w.storedGold()
			require.Contains(t, []int64{200, 400}, gold)
			require.Empty(t, w.log.String())
		})
	}
}

func TestALastHandlerCannotSplitItsChangesByAWait(t *testing.T) {
	t.Parallel()

	transact := func(ctx context.Context, w *treasury) error {
		heir := w.box(1)
		return w.game.Transact(ctx, func() error { heir.Gold++; return nil }, &heir.Object)
	}
	for name, c := range map[string]struct {
		last lastHandler
		rows [3]int64
	}{
		"Commit, then another object": {func(ctx context.Context, w *treasury, me *Strongbox) error {
			me.Gold--
			require.NoError(t, me.Commit(ctx))
			w.box(1).Gold++
			return nil
		}, [3]int64{99, 100, 100}},
		"Commit, then Transact": {func(ctx context.Context, w *treasury, me *Strongbox) error {
			me.Gold--
			require.NoError(t, me.Commit(ctx))
			return transact(ctx, w)
		}, [3]int64{99, 100, 100}},
		"Commit, then CreateStored": {func(ctx context.Context, w *treasury, me *Strongbox) error {
			me.Gold--
			require.NoError(t, me.Commit(ctx))
			_, err := w.game.CreateStored(ctx, &Strongbox{}, ai.Place{})
			require.Error(t, err)
			return nil
		}, [3]int64{99, 100, 100}},
		"CreateStored first": {func(ctx context.Context, w *treasury, me *Strongbox) error {
			_, err := w.game.CreateStored(ctx, &Strongbox{}, ai.Place{})
			me.Gold--
			return err
		}, [3]int64{100, 100, 100}},
		"CreateStored last": {func(ctx context.Context, w *treasury, me *Strongbox) error {
			me.Gold--
			_, err := w.game.CreateStored(ctx, &Strongbox{}, ai.Place{})
			return err
		}, [3]int64{100, 100, 100}},
		"Commit of another object first": {func(ctx context.Context, w *treasury, me *Strongbox) error {
			w.box(1).Gold++
			require.NoError(t, w.box(1).Commit(ctx))
			me.Gold--
			return nil
		}, [3]int64{100, 101, 100}},
		"Transact first": {func(ctx context.Context, w *treasury, me *Strongbox) error {
			require.NoError(t, transact(ctx, w))
			me.Gold--
			return nil
		}, [3]int64{100, 101, 100}},
	} {
		t.Run(name, func(t *testing.T) {
			w := unloadFirstBox(t, func(ctx context.Context, w *treasury, me *Strongbox) error {
				w.Expect("Make these changes in OnBeforeLeave")
				return c.last(ctx, w, me)
			})
			require.Equal(t, c.rows, w.rows())
		})
	}
}

func TestALastHandlerMayStoreWhatIsOneWrite(t *testing.T) {
	t.Parallel()

	w := unloadFirstBox(t, func(ctx context.Context, w *treasury, me *Strongbox) error {
		me.Gold--
		return ai.Atomic(ctx, func(context.Context) error {
			me.Gold--
			w.box(1).Visitors--
			return nil
		})
	})
	require.Equal(t, [3]int64{98, 100, 100}, w.rows())
	require.EqualValues(t, -1, w.box(1).Visitors)
	require.Empty(t, w.log.String())

	w = unloadFirstBox(t, func(ctx context.Context, w *treasury, me *Strongbox) error {
		heir := w.box(1)
		return w.game.Transact(ctx, func() error {
			me.Gold--
			heir.Gold++
			return nil
		}, &me.Object, &heir.Object)
	})
	require.Equal(t, [3]int64{99, 101, 100}, w.rows())
	require.Empty(t, w.log.String())
}

func TestALastHandlerThatFailsAfterAtomicStoresNothing(t *testing.T) {
	t.Parallel()

	w := unloadFirstBox(t, func(ctx context.Context, w *treasury, me *Strongbox) error {
		w.Expect("second thoughts")
		me.Gold--
		require.NoError(t, ai.Atomic(ctx, func(context.Context) error { return nil }))
		return errors.New("second thoughts")
	})
	require.Equal(t, [3]int64{100, 100, 100}, w.rows())
}

func TestCommitOfAnObjectThatHasLeftWaitsForTheWholeTransaction(t *testing.T) {
	t.Parallel()

	var took time.Duration
	w := unloadFirstBox(t, func(ctx context.Context, w *treasury, me *Strongbox) error {
		began := w.game.Now()
		w.box(1).Gold++
		err := me.Commit(ctx)
		took = w.game.Now().Sub(began)
		return err
	}, func(w *treasury) { w.SetDatabaseLink(Link{RoundTrip: 100 * time.Millisecond}) })

	require.GreaterOrEqual(t, took, 100*time.Millisecond)
	require.Equal(t, [3]int64{100, 101, 100}, w.rows())
}

// Otherwise a crash could keep what they deliver, and lose what the object has paid.
func TestWhatALastHandlerStartsWaitsForItsRow(t *testing.T) {
	t.Parallel()

	for name, start := range map[string]func(*ai.Repository, func(context.Context) error){
		"Do":    func(r *ai.Repository, f func(context.Context) error) { _ = r.Do(f) },
		"After": func(r *ai.Repository, f func(context.Context) error) { r.After(time.Millisecond, f) },
	} {
		t.Run(name, func(t *testing.T) {
			w := unloadFirstBox(t, func(_ context.Context, w *treasury, me *Strongbox) error {
				w.SetDatabaseLink(Link{RoundTrip: 4 * time.Second})
				me.Gold -= 7
				start(w.game, func(context.Context) error { w.box(1).Gold += 7; return nil })
				return nil
			})
			require.EqualValues(t, 100, w.box(1).Gold)

			w.SetDatabaseLink(Link{})
			w.Advance(10 * time.Second)
			require.Equal(t, [3]int64{93, 107, 100}, w.rows())
		})
	}
}
