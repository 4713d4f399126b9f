package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
)

// Order is the argument of a job that a player has paid for.
type Order struct {
	Hero  do.ID
	Price int64
}

// mailOrder is a game in which a job delivers what a coffer has paid for.
type mailOrder struct {
	*World
	repo      *ai.Repository
	hero      do.ID
	delivered int64
	unpaid    int // deliveries that ran before the database had their payment
}

func newMailOrder(t *testing.T, options ...Option) *mailOrder {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Stash{}), classes.Class(Coffer{}), jobs.Register(classes)))
	w := &mailOrder{World: New(t, classes, options...)}
	w.repo = w.AI("game", func(ctx context.Context, r *ai.Repository) error {
		if err := r.CreateWait(ctx, &Stash{}, ai.Place{ID: wreckBay()}); err != nil {
			return err
		}
		worker, err := jobs.NewWorker(r, jobs.Config{Concurrency: 1, Poll: 30 * time.Millisecond})
		if err != nil {
			return err
		}
		defer worker.Start()
		return jobs.Handle(worker, "deliver", jobs.Policy{}, w.deliver)
	})

	hero := &Coffer{Gold: 100}
	w.Do(w.repo, func(ctx context.Context) error {
		return w.repo.CreateWait(ctx, hero, ai.Place{At: aboard(wreckBay()), Partition: 2})
	})
	w.hero = hero.ID()
	w.Advance(time.Second)
	w.SetLink("game", Link{RoundTrip: 40 * time.Millisecond})
	return w
}

func (w *mailOrder) deliver(ctx context.Context, _ jobs.Task, order Order) error {
	row, err := ai.Load[Coffer](ctx, w.repo, order.Hero)
	if err != nil {
		return err
	}

	w.delivered += order.Price
	if row.Object.Gold+w.delivered > 100 {
		w.unpaid++
	}
	return nil
}

// buy runs a handler that pays for a delivery and then returns result. It returns how that handler has ended.
func (w *mailOrder) buy(key string, price int64, result error) error {
	repo, ended := w.repo, errPending
	require.NoError(w.t, repo.DoThen(context.Background(), func(context.Context) error {
		hero := ai.Find[Coffer](repo, w.hero)
		hero.Gold -= price
		_, err := jobs.Insert(repo, "deliver", key, Order{Hero: hero.ID(), Price: price}, time.Time{})
		return errors.Join(err, result)
	}, func(err error) { ended = err }))

	w.Advance(2 * time.Second)
	return ended
}

func (w *mailOrder) paid() (gold int64) {
	w.Do(w.repo, func(context.Context) error {
		gold = 100 - ai.Find[Coffer](w.repo, w.hero).Gold
		return nil
	})
	return gold
}

func TestAnInsertedJobExistsOnlyWithItsPayment(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newMailOrder(t, shards)
		soldOut := errors.New("sold out")
		require.NoError(t, w.buy("first", 1, nil))
		require.ErrorIs(t, w.buy("first", 2, nil), ai.CodeUnique)
		require.ErrorIs(t, w.buy("second", 4, soldOut), soldOut)
		require.NoError(t, w.buy("", 8, nil))
		require.NoError(t, w.buy("", 16, nil))

		require.EqualValues(t, 1+8+16, w.paid())
		require.EqualValues(t, 1+8+16, w.delivered)
		require.Zero(t, w.unpaid)
	})
}

// A worker reads only the first few waiting jobs, in the order of their ids.
func TestAnInsertedJobIsNotDelayedByLaterOnes(t *testing.T) {
	t.Parallel()
	w := newMailOrder(t)
	w.Do(w.repo, func(context.Context) error {
		nextYear := w.repo.Now().AddDate(1, 0, 0)
		for i := range 50 {
			if _, err := jobs.Insert(w.repo, "deliver", fmt.Sprint(i), Order{w.hero, 1000}, nextYear); err != nil {
				return err
			}
		}
		return nil
	})

	require.NoError(t, w.buy("now", 1, nil))
	require.EqualValues(t, 1, w.delivered)
}
