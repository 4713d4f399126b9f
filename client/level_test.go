package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

// Crier stands on a busy street and shouts.
type Crier struct {
	do.Object
	Day   int32            `do:"required,broadcast"`
	Shout do.Event[string] `do:"broadcast,max=2000"`
}

type CrierAI struct{ Crier }

// HeardCrier counts what a player hears of it.
type HeardCrier struct {
	Crier
	days   []int32
	shouts uint64
}

func (c *HeardCrier) OnDay(int32)    { c.days = append(c.days, c.Day) }
func (c *HeardCrier) OnShout(string) { c.shouts++ }

func street(t *testing.T) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Arena{}), r.Class(Crier{})))
	return r
}

// A game loads a level and does not Poll, in a street where more happens than is kept for it. It stays, and has the present
// view at once: handlers of fields hear the difference, and what it missed of events is counted.
func TestGameThatLoadsALevelCatchesUp(t *testing.T) {
	c := testcluster.New(t)
	r := street(t)
	require.NoError(t, r.Behave(func() *CrierAI { return &CrierAI{} }))
	repo, err := ai.Connect(t.Context(), ai.Config{Director: c.Director, Registry: r, Name: "street", Log: c.Log})
	require.NoError(t, err)
	crier := do.New[CrierAI]()
	require.NoError(t, errors.Join(
		repo.CreateAs(do.New[Arena](), ai.Place{ID: arena.Parent}),
		repo.Create(crier, arena),
	))
	c.Run(repo.Run)
	require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) error { return repo.Await(ctx, &crier.Object) }))

	seen := &HeardCrier{}
	r = street(t)
	require.NoError(t, r.Behave(func() *HeardCrier { return seen }))
	missed := uint64(0)
	caughtUp := false
	player, err := client.Dial(t.Context(), c.Addr, client.Config{
		Registry: r, TLS: client.Pinned(c.Pin), Log: c.Log,
		CaughtUp: func(_ context.Context, n uint64) error {
			missed += n
			caughtUp = true
			return nil
		},
	})
	require.NoError(t, err)
	defer player.Close()
	require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) error {
		return repo.Session(do.Session(player.Session().ID)).Establish(ctx)
	}))
	poll := func(until func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !until(); time.Sleep(time.Millisecond) { // a frame
			require.NoError(t, player.Poll())
			require.True(t, time.Now().Before(end), "it takes too long")
		}
	}
	var view client.Interest
	require.NoError(t, player.Do(func(context.Context) (err error) {
		view, err = player.AddInterest(arena.Parent, arena.Zone)
		return err
	}))
	poll(func() bool {
		if view == nil {
			return false
		}
		done, err := view.Done()
		require.NoError(t, err)
		return done
	})

	const days, shouts = 50, 60 // 6 MB
	word := strings.Repeat("a", 2000)
	for range days {
		require.NoError(t, repo.DoWait(t.Context(), func(context.Context) error {
			crier.Day++
			for range shouts {
				if err := crier.Shout.Send(word); err != nil {
					return err
				}
			}
			return nil
		}))
	}
	poll(func() bool { return caughtUp && seen.Day == days && seen.shouts+missed >= days*shouts }) // the agent may be behind, too
	require.Less(t, len(seen.days), days, "what came between is over")
	require.EqualValues(t, days, seen.days[len(seen.days)-1])
	require.Positive(t, missed)
	require.EqualValues(t, days*shouts, seen.shouts+missed)
}
