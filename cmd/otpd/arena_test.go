package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/uberdog"
)

// Dummy is only in memory. Each player has one to hit.
type Dummy struct {
	do.Object
	Hits int64                 `do:"required,broadcast"`
	Hit  do.Call[int64, int64] `do:"clsend,rate=10000"`
}

// DummyAI counts.
type DummyAI struct{ Dummy }

// OnHit returns the number of hits so far.
func (d *DummyAI) OnHit(_ context.Context, n int64) (int64, error) {
	d.Hits += n
	return d.Hits, nil
}

// Turnstile lets everybody into the arena.
type Turnstile struct {
	do.Object
	Enter do.Call[bool, bool] `do:"clsend"`
}

// TurnstileUD serves it.
type TurnstileUD struct {
	Turnstile
	r *ai.Repository
}

// OnEnter establishes the session.
func (g *TurnstileUD) OnEnter(ctx context.Context, _ bool) (bool, error) {
	return true, g.r.Session(ai.CallerOf(ctx).Channel).Establish(ctx)
}

var (
	turnstileID = do.WellKnown(71)
	arenaID     = do.WellKnown(72)
)

// arena is a game that has nothing in the database and restores nothing, so each loss shows. Its players know what they were answered.
type arena struct {
	t        *testing.T
	game     *ai.Repository
	fighters []*fighter
}

func arenaClasses(t *testing.T) *do.Registry {
	registry := registered(t, Dummy{}, Clock{})
	require.NoError(t, registry.UberDOG(turnstileID, Turnstile{}, true))
	return registry
}

// newArena starts the game by way of a daemon, with a crowd of other objects.
func newArena(t *testing.T, by *server, crowd int) *arena {
	registry := arenaClasses(t)
	require.NoError(t, errors.Join(registry.Behave(func() *DummyAI { return &DummyAI{} }), registry.Behave(func() *TurnstileUD { return &TurnstileUD{} })))
	a := &arena{t: t, game: joined(t, by.join, "arena", registry, patience)}
	require.NoError(t, uberdog.Serve(a.game, turnstileID, &TurnstileUD{r: a.game}))
	drive(t, a.game.Run)
	a.create(do.New[Clock](), ai.Place{ID: arenaID})
	for made := 0; made < crowd; made += 1000 {
		require.NoError(t, a.game.DoWait(t.Context(), func(context.Context) (err error) {
			for i := 0; i < min(1000, crowd-made) && err == nil; i++ {
				err = a.game.CreateAs(do.New[Clock](), ai.Place{At: do.Location{Parent: arenaID, Zone: do.Zone(2 + made/1000)}})
			}
			return err
		}))
	}
	return a
}

func (a *arena) create(o any, at ai.Place) {
	require.NoError(a.t, a.game.DoWait(a.t.Context(), func(ctx context.Context) error { return a.game.CreateWait(ctx, o, at) }))
}

// visit connects a client that sees all dummies.
func (a *arena) visit(at *server) (r *client.Repository, leave func()) {
	r, err := client.Dial(a.t.Context(), at.addr, client.Config{Registry: arenaClasses(a.t), TLS: at.tls().TLS, Log: slog.New(slog.DiscardHandler), Timeout: patience})
	require.NoError(a.t, err)
	leave, _ = drive(a.t, r.Run)
	require.NoError(a.t, r.DoWait(a.t.Context(), func(ctx context.Context) error {
		turnstile, err := client.UberDOG[Turnstile](r, turnstileID)
		if err == nil {
			_, err = turnstile.Enter.Call(ctx, true)
		}
		if err != nil {
			return err
		}
		in, err := r.AddInterest(arenaID, 1)
		if err != nil {
			return err
		}
		return in.Wait(ctx)
	}))
	return r, leave
}

// fighter is a player who hits a dummy all the time.
type fighter struct {
	dummy do.ID
	at    *server // where the session began
	stop  func()

	hits    atomic.Int64 // the last answer
	unknown atomic.Int64 // calls that ended with CodeUnknown
	doubts  atomic.Int64 // those since the last answer
	pause   atomic.Int64 // the longest time without an answer
	failure atomic.Pointer[error]
}

// enter adds a player at each daemon.
func (a *arena) enter(at ...*server) *arena {
	for _, s := range at {
		dummy := do.New[DummyAI]()
		a.create(dummy, ai.Place{At: do.Location{Parent: arenaID, Zone: 1}})
		r, leave := a.visit(s)
		f, stopped, ended := &fighter{dummy: dummy.ID(), at: s}, new(atomic.Bool), make(chan struct{})
		f.stop = sync.OnceFunc(func() { stopped.Store(true); <-ended; leave() })
		go func() {
			defer close(ended)
			if err := f.fight(a.t.Context(), r, stopped); err != nil {
				f.failure.Store(&err)
			}
		}()
		a.fighters = append(a.fighters, f)
	}
	a.goesOn()
	return a
}

// fight checks that each hit counts once. One whose outcome is unknown may not count.
func (f *fighter) fight(ctx context.Context, r *client.Repository, stopped *atomic.Bool) error {
	for last := time.Now(); !stopped.Load(); time.Sleep(10 * time.Millisecond) { // the pace of the game
		var hits int64
		err := r.DoWait(ctx, func(ctx context.Context) (err error) {
			dummy := client.Find[Dummy](r, f.dummy)
			if dummy == nil {
				return errAway
			}
			hits, err = dummy.Hit.Call(ctx, 1)
			return err
		})
		switch before, doubts := f.hits.Load(), f.doubts.Load(); {
		case errors.Is(err, client.CodeUnknown):
			f.doubts.Add(1)
			f.unknown.Add(1)
		case (errors.Is(err, errAway) || errors.Is(err, client.CodeLinkLost)) && time.Since(last) < patience/2:
		case err != nil:
			return fmt.Errorf("after %d hits: %w", before, err)
		case hits <= before || hits > before+1+doubts:
			return fmt.Errorf("%w: %d follows %d, with %d unknown ones between them", errMiscounted, hits, before, doubts)
		default:
			f.pause.Store(max(f.pause.Load(), int64(time.Since(last))))
			f.hits.Store(hits)
			f.doubts.Store(0)
			last = time.Now()
		}
	}
	return nil
}

var (
	errAway       = errors.New("the dummy is not in view")
	errMiscounted = errors.New("a hit was lost, or counted twice")
)

// goesOn waits until each player has had some more answers, and returns the longest pause of any since the last call.
func (a *arena) goesOn() (pause time.Duration) {
	a.t.Helper()
	for i, f := range a.fighters {
		want := f.hits.Load() + 3
		require.Eventually(a.t, func() bool { return f.hits.Load() >= want || f.failure.Load() != nil }, patience, 5*time.Millisecond, "player %d waits", i)
		if err := f.failure.Load(); err != nil {
			require.NoError(a.t, *err, "player %d", i)
		}
		pause = max(pause, time.Duration(f.pause.Swap(0)))
	}
	return pause
}

// audit stops the players. A new one must see what they were answered. It returns how many calls had an unknown outcome at daemons that live.
func (a *arena) audit(at *server) (unknown int64) {
	a.t.Helper()
	a.goesOn()
	for _, f := range a.fighters {
		f.stop()
	}
	r, leave := a.visit(at)
	defer leave()
	for i, f := range a.fighters {
		seen := int64(-1)
		require.NoError(a.t, r.DoWait(a.t.Context(), func(context.Context) error {
			if dummy := client.Find[Dummy](r, f.dummy); dummy != nil {
				seen = dummy.Hits
			}
			return nil
		}))
		doubts := f.doubts.Load()
		if err := f.failure.Load(); err != nil {
			require.NotErrorIs(a.t, *err, errMiscounted, "player %d", i)
			doubts++
		}
		require.True(a.t, f.hits.Load() <= seen && seen <= f.hits.Load()+doubts, "player %d was told of %d hits, and there are %d", i, f.hits.Load(), seen)
		if !f.at.ended() {
			unknown += f.unknown.Load()
		}
	}
	a.fighters = nil
	return unknown
}

// protected waits until each shard has a complete standby among some daemons, and returns the owner and the standby of the first.
func protected(all ...*server) (owner, standby *server) {
	all[0].t.Helper()
	all[0].until(func() bool {
		var seen daemon.Status
		_, text := page("http://" + all[0].admin + "/status")
		if json.Unmarshal([]byte(text), &seen) != nil {
			return false
		}
		find := func(id do.ID) *server {
			for _, d := range seen.Daemons {
				if i := slices.IndexFunc(all, func(s *server) bool { return d.ID == id && d.Bus == s.bus() }); i >= 0 {
					return all[i]
				}
			}
			return nil
		}
		for _, shard := range slices.Backward(seen.Shards) {
			if owner, standby = find(shard.Owner), find(shard.Standby); owner == nil || standby == nil {
				return false
			}
		}
		return true
	}, "each shard has a standby")
	return owner, standby
}

// without returns the other daemons.
func without(all []*server, gone ...*server) []*server {
	return slices.DeleteFunc(slices.Clone(all), func(s *server) bool { return slices.Contains(gone, s) })
}

// quiet checks that daemons have logged no error.
func quiet(all ...*server) {
	for _, s := range all {
		require.False(s.t, strings.Contains(s.errs.String(), `"level":"ERROR"`), "a daemon has logged an error")
	}
}
