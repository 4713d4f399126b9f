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

// Strongbox holds gold, but no debts. Its AI runs last when it leaves memory.
type Strongbox struct {
	do.Object `do:"persistent"`
	Gold      int64 `do:"required,db,min=0"`
	Visitors  int32 `do:"required,broadcast"`
}

type strongboxAI struct {
	Strongbox
	w *treasury
}

func (c *strongboxAI) OnDisable(ctx context.Context) error {
	if last := c.w.last; last != nil {
		c.w.last = nil
		return last(ctx, &c.Strongbox)
	}

	return nil
}

// treasury has three boxes with 100 gold each.
type treasury struct {
	*World
	game  *ai.Repository
	log   interface{ String() string }
	boxes [3]do.ID
	last  func(ctx context.Context, me *Strongbox) error
}

func newTreasury(t *testing.T) *treasury {
	w := new(treasury)
	r := do.NewRegistry()
	require.NoError(t, r.Behave(func() *strongboxAI { return &strongboxAI{w: w} }))

	w.World = New(t, r)
	w.game, w.log = advised(t, w.World, "game")

	for i := range w.boxes {
		w.Do(w.game, func(ctx context.Context) error {
			c := &strongboxAI{Strongbox{Gold: 100}, w}
			if err := w.game.Create(c, do.Location{}); err != nil {
				return err
			}

			w.boxes[i] = c.ID()

			return c.Commit(ctx)
		})
	}

	return w
}

func (w *treasury) box(i int) *Strongbox { return ai.Find[Strongbox](w.game, w.boxes[i]) }

func (w *treasury) pay(from, to int, gold int64) {
	w.box(from).Gold -= gold
	w.box(to).Gold += gold
}

// rows returns the gold that the database has.
func (w *treasury) rows() (gold [3]int64) {
	w.Advance(time.Second)
	w.Do(w.game, func(ctx context.Context) error {
		for i, id := range w.boxes {
			row, err := ai.Load[Strongbox](ctx, w.game, id)
			if err != nil {
				return err
			}

			gold[i] = row.Object.Gold
		}

		return nil
	})

	return gold
}

// interludes are what a handler may do between its changes, without looking at the error.
var interludes = map[string]func(ctx context.Context, w *treasury) error{
	"Atomic": func(ctx context.Context, _ *treasury) error {
		return ai.Atomic(ctx, func(context.Context) error { return nil })
	},
	"a query": func(ctx context.Context, w *treasury) error {
		_, err := ai.Count[Strongbox](ctx, w.game)
		return err
	},
	"Commit": func(ctx context.Context, w *treasury) error { return w.box(1).Commit(ctx) },
	"Save":   func(_ context.Context, w *treasury) error { return w.box(0).Save() },
}

func TestAnIgnoredConflictLeavesNoHalfOfAPayment(t *testing.T) {
	t.Parallel()

	for name, interlude := range interludes {
		t.Run(name, func(t *testing.T) {
			w := newTreasury(t)
			w.SetDatabaseLink(Link{RoundTrip: 40 * time.Millisecond})
			require.NoError(t, w.game.Do(func(ctx context.Context) error {
				from, to := w.box(0), w.box(2)
				return w.game.Transact(ctx, func() error {
					from.Gold -= 30
					to.Gold += 30

					return nil
				}, &from.Object, &to.Object)
			}))
			w.Advance(10 * time.Millisecond)

			w.Do(w.game, func(ctx context.Context) error {
				w.pay(0, 1, 5)
				_ = interlude(ctx, w)

				return nil
			})

			require.Contains(t, [][3]int64{{65, 105, 130}, {70, 100, 130}}, w.rows())
		})
	}
}

func TestAnIgnoredRefusalLeavesNoHalfOfAPayment(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"Atomic", "a query", "Commit", "Save"} {
		t.Run(name, func(t *testing.T) {
			w := newTreasury(t)
			err := w.game.DoWait(t.Context(), func(ctx context.Context) error {
				w.pay(0, 1, 101)
				if interludes[name](ctx, w) == nil {
					return errors.New("the debt was accepted")
				}

				w.box(2).Gold++

				return nil
			})

			if name == "Atomic" || name == "Save" { // it does not end the transaction
				require.ErrorContains(t, err, "Strongbox.Gold")
				require.Equal(t, [3]int64{100, 100, 100}, w.rows())
			} else {
				require.NoError(t, err)
				require.Equal(t, [3]int64{100, 100, 101}, w.rows())
			}
		})
	}
}
