package otpdtest

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
)

type Auction struct {
	do.Object
	Bids int32               `do:"required,db"`
	Bid  do.Call[bool, bool] `do:"ai"`
}

type auctionAI struct {
	Auction
	game **ai.Repository
}

func (a *auctionAI) OnBid(bool) (bool, error) {
	a.Bids++
	_, err := ai.Insert(*a.game, do.New[Crate]())
	return true, err
}

// sluggish is a database that takes 100 ms for each batch.
type sluggish struct{ *database.Memory }

func (b sluggish) Do(ctx context.Context, s *do.Schema, ops []database.Op) ([]database.Result, error) {
	time.Sleep(100 * time.Millisecond) // the clock is synctest's
	return b.Memory.Do(ctx, s, ops)
}

// withRoles runs a test on the roles themselves, with the clock of synctest. A World has no latency, and is always in dev mode.
func withRoles(t *testing.T, backend database.Backend, test func(t *testing.T, connect func(ai.Config) *ai.Repository)) {
	synctest.Test(t, func(t *testing.T) {
		var roles sync.WaitGroup
		ctx, stop := context.WithCancel(t.Context())
		defer roles.Wait()
		defer stop()
		run := func(f func(context.Context) error) { roles.Go(func() { _ = f(ctx) }) }
		log := slog.New(slog.DiscardHandler)
		director, err := messagedirector.New(messagedirector.Config{Log: log})
		require.NoError(t, err)
		opening, err := database.Begin(ctx, backend, database.Cluster{ID: do.NewID(0, 1, 1), Partitions: 1, Created: time.Now()})
		require.NoError(t, err)
		db, err := database.NewServer(director, backend, database.ServerConfig{State: database.Config{Partitions: 1}, Log: log})
		require.NoError(t, err)
		state, err := stateserver.NewServer(stateserver.Config{Instance: do.NewID(0, 1, 2), Epoch: opening.Epoch, Partitions: []do.Partition{0, 1}},
			director.Join("state"), stateserver.Options{Log: log})
		require.NoError(t, err)
		run(db.Run)
		run(state.Run)

		test(t, func(cfg ai.Config) *ai.Repository {
			cfg.Director, cfg.Log = director, cmp.Or(cfg.Log, log)
			repo, err := ai.Connect(ctx, cfg)
			require.NoError(t, err)
			run(repo.Run)
			return repo
		})
	})
}

func TestLastingOverloadKeepsTheQueueOfAnObjectShort(t *testing.T) {
	withRoles(t, sluggish{database.NewMemory()}, func(t *testing.T, connect func(ai.Config) *ai.Repository) {
		ctx := t.Context()
		var game, bidder *ai.Repository
		for _, repo := range []**ai.Repository{&game, &bidder} {
			r := do.NewRegistry()
			require.NoError(t, errors.Join(r.Class(Crate{}), r.Behave(func() *auctionAI { return &auctionAI{game: repo} })))
			*repo = connect(ai.Config{Registry: r})
		}
		var id do.ID
		require.NoError(t, game.DoWait(ctx, func(ctx context.Context) (err error) {
			if id, err = game.CreateStored(ctx, do.New[auctionAI](), ai.Place{}); err == nil {
				_, err = ai.Activate[Auction](ctx, game, id, ai.Place{})
			}
			return err
		}))
		var lot *Auction
		require.NoError(t, bidder.DoWait(ctx, func(ctx context.Context) (err error) { lot, err = ai.Remote[Auction](ctx, bidder, id); return err }))

		var bids sync.WaitGroup
		outcomes := make([]error, 1500)
		for n := range outcomes {
			bids.Go(func() {
				outcomes[n] = bidder.DoWait(ctx, func(ctx context.Context) error { _, err := lot.Bid.Call(ctx, true); return err })
			})
			time.Sleep(40 * time.Millisecond) // the clock is synctest's
		}
		bids.Wait()
		require.NoError(t, errors.Join(outcomes[:40]...), "a burst that can be worked off is not refused")
		done := 0
		for _, err := range outcomes[1000:] {
			if err == nil {
				done++
			} else {
				require.ErrorIs(t, err, ai.CodeOverload, "no outcome is unknown")
			}
		}
		require.Greater(t, done, 180, "of the 200 that the database has time for")
	})
}

// CanGoBack spares the batches a mutex. Waiting for that while another one sleeps would stop the clock.
func (sluggish) CanGoBack() bool { return false }
