package economy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
)

// insertHeroes stores heroes with 0, 1, 2 and so on gold.
func insertHeroes(repo *ai.Repository, n int) (ids []do.ID, _ error) {
	for gold := range int64(n) {
		id, err := ai.Insert(repo, &Hero{Gold: gold})
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func (w *world) newHeroes(n int) (ids []do.ID) {
	w.t.Helper()
	w.Do(w.tool, func(context.Context) (err error) {
		ids, err = insertHeroes(w.tool, n)
		return err
	})
	return ids
}

func idsOf[T any](rows []ai.Row[T]) (ids []do.ID) {
	for _, row := range rows {
		ids = append(ids, row.ID)
	}
	return ids
}

func TestLoadAllGivesEachRowOnceInTheOrderOfItsIDs(t *testing.T) {
	everyDatabase(t, func(t *testing.T, db otpdtest.Option) {
		w := newWorld(t, nil, db)
		ids := slices.Concat(w.newHeroes(600), w.newHeroes(600))
		slices.Reverse(ids)
		missing := []do.ID{{}, do.NewID(1, 1, 1), do.NewID(999, 1, 1)}

		w.Do(w.tool, func(ctx context.Context) error {
			rows, err := ai.LoadAll[Hero](ctx, w.tool, slices.Concat(ids[:5], missing, ids)...)
			require.NoError(t, err)
			require.Equal(t, ids, idsOf(rows))

			one, err := ai.Load[Hero](ctx, w.tool, ids[1100])
			require.Equal(t, []any{one.Version, int64(99)}, []any{rows[1100].Version, rows[1100].Object.Gold})
			return errors.Join(err, ai.Remove(w.tool, rows[0]))
		})
		w.Do(w.tool, func(ctx context.Context) error {
			rows, err := ai.LoadAll[Hero](ctx, w.tool, ids[0], ids[1])
			require.Equal(t, ids[1:2], idsOf(rows))
			return err
		})
	})
}

func TestLoadAllFailsAsAWhole(t *testing.T) {
	w := newWorld(t, nil)
	hero := w.newHero()
	_, err := ai.LoadAll[Hero](t.Context(), w.east, hero)
	require.Error(t, err, "it is outside of a handler")

	w.Do(w.east, func(ctx context.Context) error {
		rows, err := ai.LoadAll[Hero](ctx, w.east)
		require.NoError(t, err)
		require.Empty(t, rows)

		ticket, err := w.east.CreateStored(ctx, &Ticket{}, ai.Place{})
		require.NoError(t, err)
		rows, err = ai.LoadAll[Hero](ctx, w.east, hero, ticket)
		require.ErrorIs(t, err, ai.CodeNoClass)
		require.ErrorContains(t, err, ticket.String())
		require.Empty(t, rows)
		return nil
	})
}

func TestLoadAllFindsWhatEarlierHandlersHaveStored(t *testing.T) {
	w := newWorld(t, nil, otpdtest.Shards(3))
	hero := w.online(East)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})

	var heroes, houses, found []do.ID
	require.NoError(t, errors.Join(
		w.east.Do(func(context.Context) (err error) {
			heroes, err = insertHeroes(w.east, 5)
			return err
		}),
		w.east.Do(func(ctx context.Context) error {
			rows, err := ai.LoadAll[Hero](ctx, w.east, heroes...)
			found = idsOf(rows)
			return err
		}),
	))
	w.Advance(time.Second)
	require.Len(t, found, 5)

	require.NoError(t, errors.Join(
		w.east.Do(func(context.Context) error {
			house := &HouseAI{}
			err := w.east.Create(house, hero.Location())
			houses = append(houses, house.ID())
			return err
		}),
		w.east.Do(func(ctx context.Context) error {
			rows, err := ai.LoadAll[House](ctx, w.east, houses...)
			found = idsOf(rows)
			return err
		}),
	))
	w.Advance(time.Second)
	require.Equal(t, houses, found)
}

func TestLoadAllIsAQueryForMessagesAndRetries(t *testing.T) {
	w := newWorld(t, func(g *Game, r *do.Registry) error {
		return r.Behave(func() *CensusAI { return &CensusAI{Game: g} })
	})
	ids, runs := w.newHeroes(4), 0
	var census do.ID
	w.Do(w.east, func(ctx context.Context) (err error) {
		if _, err := ai.LoadAll[Hero](ctx, w.east, ids...); err != nil {
			return err
		}
		census, err = ai.Insert(w.east, &Census{})
		if runs++; runs == 1 {
			return errors.Join(err, ai.Remove(w.east, ai.Row[Hero]{ID: ids[0], Version: 99}))
		}
		return errors.Join(err, ai.To[Census](w.east, census).Count.Send(ids))
	})
	w.Advance(soon)
	require.Equal(t, 2, runs)
	require.EqualValues(t, 6, stored[Census](w, w.east, census).Gold)
}

// Census is a row that adds up the gold of some heroes.
type Census struct {
	do.Object
	Gold  int64 `do:"required,db"`
	Count do.Message[[]do.ID]
}

type CensusAI struct {
	Census
	*Game
}

func (c *CensusAI) OnCount(ctx context.Context, heroes []do.ID) error {
	rows, err := ai.LoadAll[Hero](ctx, c.repo, heroes...)
	for _, row := range rows {
		c.Gold += row.Object.Gold
	}
	return err
}

func (c *CensusAI) OnCountGone([]do.ID, do.ID) {}

func TestLoadAllDoesNotWaitForEachRow(t *testing.T) {
	const trip = 4 * time.Millisecond
	w := newWorld(t, nil)
	ids := w.newHeroes(1000)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: trip})

	for _, n := range []int{100, 1000} {
		began := w.Now()
		w.Do(w.tool, func(ctx context.Context) error {
			_, err := ai.LoadAll[Hero](ctx, w.tool, ids[:n]...)
			require.LessOrEqual(t, w.tool.Now().Sub(began), time.Duration(1+n/100)*trip)
			return err
		})
	}
}

// Together they ask for more rows than the database role lets wait.
func TestCrowdThatLoadsAtOnceTakesTurns(t *testing.T) {
	w := newWorld(t, nil)
	ids, loaded := w.newHeroes(1000), 0
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: time.Millisecond})

	for i := range 80 {
		require.NoError(t, w.tool.Do(func(ctx context.Context) error {
			if i%10 == 5 { // it gives up its place in the line
				ctx, cancel := context.WithCancel(ctx)
				cancel()
				_, err := ai.LoadAll[Hero](ctx, w.tool, ids...)
				require.ErrorIs(t, err, context.Canceled)
				return nil
			}
			rows, err := ai.LoadAll[Hero](ctx, w.tool, ids...)
			loaded += len(rows)
			return err
		}))
	}
	w.Advance(2 * time.Second)
	require.Equal(t, 72_000, loaded)
}

// BenchmarkLoad runs a daemon and a game in this process, with a bus between them.
func BenchmarkLoad(b *testing.B) {
	for _, db := range []string{"sqlite", "postgres"} {
		b.Run(db, func(b *testing.B) {
			var flags []string
			if db == "postgres" {
				flags = append(flags, "--db="+testpg.URL(b))
			}
			benchmarkLoad(b, startTool(b, flags...))
		})
	}
}

func benchmarkLoad(b *testing.B, repo *ai.Repository) {
	var ids []do.ID
	require.NoError(b, repo.DoWait(b.Context(), func(context.Context) (err error) {
		ids, err = insertHeroes(repo, 1000)
		return err
	}))
	measure := func(name string, n int, load func(context.Context) error) {
		b.Run(fmt.Sprintf("%s/%d", name, n), func(b *testing.B) {
			for b.Loop() {
				require.NoError(b, repo.DoWait(b.Context(), load))
			}
		})
	}

	for _, n := range []int{100, 1000} {
		measure("Load", n, func(ctx context.Context) (err error) {
			for i := 0; i < n && err == nil; i++ {
				_, err = ai.Load[Hero](ctx, repo, ids[i])
			}
			return err
		})
		measure("LoadAll", n, func(ctx context.Context) error {
			_, err := ai.LoadAll[Hero](ctx, repo, ids[:n]...)
			return err
		})
	}
}

// startTool starts a daemon, and returns a process that knows heroes.
func startTool(b *testing.B, flags ...string) *ai.Repository {
	data := b.TempDir()
	daemon, err := server.Start(b.Context(), server.Game{}, append(flags, "--data="+data, "--dev", "--log-level=error",
		"--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")...)
	require.NoError(b, err)

	classes := do.NewRegistry()
	require.NoError(b, classes.Class(Hero{}))
	repo, err := ai.Connect(b.Context(), ai.Config{
		URL: "file:" + filepath.Join(data, "join.url"), Registry: classes, Log: slog.New(slog.DiscardHandler),
	})
	require.NoError(b, err)

	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- repo.Run(ctx) }()
	b.Cleanup(func() {
		stop()
		require.NoError(b, <-ended)
		require.NoError(b, daemon.Stop())
	})
	return repo
}
