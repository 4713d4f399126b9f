package accounts_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

type Pony struct {
	do.Object `do:"persistent"`
	Account   do.ID `do:"required,db,index"`
}

func TestADeletionSparesWhatIsSoldAtAnyMoment(t *testing.T) {
	for name, active := range map[string]bool{"stored": false, "active": true} {
		t.Run(name+" voucher", func(t *testing.T) {
			sellAtAnyMoment(t, active, func(v *Voucher, account do.ID) { v.Account = account })
		})
		t.Run(name+" pony", func(t *testing.T) {
			sellAtAnyMoment(t, active, func(p *Pony, account do.ID) { p.Account = account })
		})
		t.Run(name+" pony, which could carry a stranger's tent", func(t *testing.T) {
			sellAtAnyMoment(t, active, func(p *Pony, account do.ID) { p.Account = account }, Tent{})
		})
	}
}

func TestADeletionTakesWhatAnUnsoldObjectCarries(t *testing.T) {
	c := newCampOf(t, nil, Pony{}, Basket{})
	c.signUp()
	c.Do(c.game, func(ctx context.Context) error {
		pony := &Pony{Account: c.ann}
		require.NoError(t, c.game.CreateWait(ctx, pony, ai.Place{At: c.ground, Partition: 1}))
		return c.game.CreateWait(ctx, new(Basket), ai.Place{At: do.Location{Parent: pony.ID()}, Partition: 2})
	})

	c.startDeletion()
	c.Advance(5 * time.Second)
	require.Zero(t, c.ann)
	c.Do(c.game, func(ctx context.Context) error {
		ponies, err := ai.Count[Pony](ctx, c.game)
		require.NoError(t, err)
		baskets, err := ai.Count[Basket](ctx, c.game)
		require.Zero(t, ponies+baskets)
		return err
	})
}

type Smithy struct {
	do.Object
	Account do.ID `do:"required,db,index"`
	Finish  do.Message[string]
}

func TestWhatIsSoldDuringADeletionKeepsItsMessages(t *testing.T) {
	var c *camp
	var sold do.ID
	lists := 0
	c = newCampOf(t, func(ctx context.Context, _ auth.Identity, rows []do.ID) (_ []do.ID, err error) {
		lists++
		if lists == 2 {
			_, err = ai.Store(ctx, c.logins, sold, &Smithy{Account: do.WellKnown(9)}, 0)
		}
		return rows, err
	}, Smithy{})
	c.signUp()

	order := func() (smithy, sword do.ID) {
		c.Do(c.game, func(ctx context.Context) (err error) {
			smithy, err = c.game.CreateStored(ctx, &Smithy{Account: c.ann}, ai.Place{})
			require.NoError(t, err)
			sword, err = ai.To[Smithy](c.game, smithy).Finish.SendAt(c.Now().Add(time.Hour), "sword")
			return err
		})
		return smithy, sword
	}
	sold, kept := order()
	_, removed := order()

	c.startDeletion()
	c.Advance(5 * time.Second)
	require.Zero(t, c.ann)
	for message, want := range map[do.ID]bool{kept: true, removed: false} {
		c.Do(c.game, func(ctx context.Context) error {
			pending, err := ai.Pending(ctx, c.game, message)
			require.Equal(t, want, pending)
			return err
		})
	}
}

// sellAtAnyMoment deletes Ann again and again, and sells her object a little later each time.
func sellAtAnyMoment[T any](t *testing.T, active bool, give func(thing *T, account do.ID), others ...any) {
	c := newCampOf(t, nil, append(others, *new(T))...)
	buyer := do.WellKnown(9)

	sell := func(ctx context.Context, id do.ID) error {
		if active {
			thing, err := ai.Activate[T](ctx, c.game, id, ai.Place{At: c.ground})
			if err != nil {
				return err
			}
			give(thing, buyer)
			return any(thing).(interface{ Commit(context.Context) error }).Commit(ctx)
		}

		row, err := ai.Load[T](ctx, c.game, id)
		if err != nil {
			return err
		}
		give(row.Object, buyer)
		_, err = ai.Store(ctx, c.game, id, row.Object, row.Version)
		return err
	}

	sold := 0
	for delay, tooLate := time.Duration(0), false; !tooLate; delay += campLatency {
		c.signUp()
		var id do.ID
		c.Do(c.game, func(ctx context.Context) (err error) {
			thing := new(T)
			give(thing, c.ann)
			id, err = c.game.CreateStored(ctx, thing, ai.Place{})
			return err
		})

		c.startDeletion()
		c.Advance(delay)
		tooLate = c.ann.IsZero()
		c.Do(c.game, func(ctx context.Context) error {
			err := sell(ctx, id)
			if err == nil {
				sold++
			}
			if errors.Is(err, ai.CodeNoObject) || errors.Is(err, ai.CodeActive) {
				return nil
			}
			return err
		})

		c.Advance(5 * time.Second)
		require.Zero(t, c.ann)
		c.Do(c.game, func(ctx context.Context) error {
			left, err := ai.Count[T](ctx, c.game)
			require.EqualValues(t, sold, left, "after %v", delay)
			require.NoError(t, err)

			if !active {
				_, err = ai.Activate[T](ctx, c.game, id, ai.Place{At: c.ground})
				require.NotErrorIs(t, err, ai.CodeActive, "the deletion has left it in memory, after %v", delay)
			}
			return nil
		})
	}
	require.Greater(t, sold, 5)
}
