package accounts_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

type Voucher struct {
	do.Object
	Account do.ID `do:"required,db,index"`
}

// campLatency is the round trip of each request of a deletion.
const campLatency = 10 * time.Millisecond

// camp is a world in which Ann is deleted.
type camp struct {
	*otpdtest.World
	t            *testing.T
	auth         *accounts.AuthUD
	logins, game *ai.Repository
	ground       do.Location
	ann          do.ID // zero once she is deleted
}

func newCamp(t *testing.T, list accounts.Belongings) *camp {
	return newCampOf(t, list, Tent{}, Voucher{}, Pavilion{}, Basket{})
}

func newCampOf(t *testing.T, list accounts.Belongings, classes ...any) *camp {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r), r.Class(Meadow{})))
	for _, class := range classes {
		require.NoError(t, r.Class(class))
	}
	c := &camp{World: otpdtest.New(t, r, otpdtest.Shards(3)), t: t, ground: do.Location{Parent: do.WellKnown(1)}}

	c.logins = c.AI("logins", func(_ context.Context, repo *ai.Repository) (err error) {
		c.auth, err = accounts.Serve(repo, accounts.Config{Params: accounts.Cheap(), Log: c.Log("a"), Belongings: list})
		return err
	})
	c.game = c.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, new(Meadow), ai.Place{ID: c.ground.Parent})
	})
	c.SetLink("logins", otpdtest.Link{RoundTrip: campLatency})
	return c
}

func (c *camp) signUp() {
	c.Do(c.logins, func(ctx context.Context) error {
		ann, err := c.auth.CreateAccount.Call(ctx, auth.NewAccount{Login: auth.Login{Name: "ann", Password: secret}})
		c.ann = ann.Account
		return err
	})
}

func (c *camp) startDeletion() {
	require.NoError(c.t, c.logins.Do(func(ctx context.Context) error {
		_, err := c.auth.DeleteAccount.Call(ctx, c.ann)
		c.ann = do.ID{}
		return err
	}))
}

// One by one, the round trips for these rows would exceed the call's minute. One is sold after they were listed.
func TestADeletionTakesManyRowsAndSparesOneThatIsSold(t *testing.T) {
	var c *camp
	lists := 0
	c = newCamp(t, func(ctx context.Context, _ auth.Identity, rows []do.ID) ([]do.ID, error) {
		lists++
		if lists != 2 {
			return rows, nil
		}

		sold, err := ai.Load[Voucher](ctx, c.logins, rows[1000])
		require.NoError(t, err)
		sold.Object.Account = do.WellKnown(9)
		_, err = ai.Store(ctx, c.logins, rows[1000], sold.Object, sold.Version)
		return rows, err
	})

	c.signUp()
	for range 20 {
		c.Do(c.game, func(ctx context.Context) error {
			for range 100 {
				_, err := c.game.CreateStored(ctx, &Voucher{Account: c.ann}, ai.Place{})
				require.NoError(t, err)
			}
			return nil
		})
	}

	c.startDeletion()
	c.Advance(30 * time.Second)
	require.Zero(t, c.ann)
	c.Do(c.game, func(ctx context.Context) error {
		left, err := ai.Count[Voucher](ctx, c.game)
		require.EqualValues(t, 1, left)
		return err
	})
}

// At each moment of Ann's deletion, her tent is loaded, a stranger builds in it, and it leaves memory again.
func TestADeletionSparesWhatArrivesAndIsUnloaded(t *testing.T) {
	c := newCamp(t, nil)
	kept := 0
	for delay, tooLate := time.Duration(0), false; !tooLate; delay += campLatency {
		c.signUp()
		var tent do.ID
		c.Do(c.game, func(ctx context.Context) error {
			hers := &Tent{Account: c.ann}
			err := c.game.CreateWait(ctx, hers, ai.Place{At: c.ground, Partition: 1})
			tent = hers.ID()
			return err
		})

		c.startDeletion()
		c.Advance(delay)
		tooLate = c.ann.IsZero()
		c.Do(c.game, func(ctx context.Context) error {
			_, _ = ai.Activate[Tent](ctx, c.game, tent, ai.Place{At: c.ground}) // it may be active, or gone
			inside := ai.Place{At: do.Location{Parent: tent, Zone: 7}, Partition: 3}
			if c.game.CreateWait(ctx, &Tent{Account: do.WellKnown(9)}, inside) == nil {
				kept++
			}
			_, _ = c.game.Request(ctx, do.ObjectChannel(tent), func(n uint32) wire.Body {
				return &wire.DeleteRAM{Context: n, DO: tent}
			})
			return nil
		})

		c.Advance(5 * time.Second)
		require.Zero(t, c.ann)
		c.Do(c.game, func(ctx context.Context) error {
			tents, err := ai.Count[Tent](ctx, c.game)
			require.EqualValues(t, kept, tents, "after %v", delay)
			return err
		})
	}
	require.Greater(t, kept, 5)
}
