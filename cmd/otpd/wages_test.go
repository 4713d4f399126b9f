package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// workplace is a daemon and the tavern's AI, each in its own process.
type workplace struct {
	*server
	game *process
}

func openTavern(t *testing.T, data string, args ...string) *workplace {
	w := &workplace{server: serve(t, data, args...)}
	w.hire()
	return w
}

// hire starts the AI.
func (w *workplace) hire() {
	w.game = w.apply()
	w.game.says("the street is open")
}

// apply starts another AI, which waits while the first one runs.
func (w *workplace) apply() *process {
	return start(w.t, nil, built.build(w.t, "github.com/otpd/otpd/examples/tavern/ai", ""), "--join="+w.join, "--cheap-passwords", "--lease=2s")
}

// cook is a player who works in the tavern's kitchen.
type cook struct {
	t      testing.TB
	r      *client.Repository
	avatar *tavern.Avatar
}

// enter logs a player in, creates the account the first time, and brings the player to the street.
func (w *workplace) enter(name string) *cook {
	c := &cook{t: w.t}
	registry := do.NewRegistry()
	require.NoError(w.t, tavern.Classes(registry))
	var err error
	c.r, err = client.Dial(w.t.Context(), w.addr, client.Config{
		Registry: registry, TLS: w.tls().TLS, Log: slog.New(slog.DiscardHandler), Timeout: patience,
	})
	require.NoError(w.t, err)
	drive(w.t, c.r.Run)
	limited, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	require.NoError(w.t, c.r.DoWait(limited, func(ctx context.Context) error {
		if err := login(ctx, c.r, name); err != nil {
			return err
		}
		realm, err := client.UberDOG[tavern.Realm](c.r, tavern.RealmID())
		if err != nil {
			return err
		}
		var at tavern.Arrival
		for { // the previous session may still be ending
			if at, err = realm.Enter.Call(ctx, tavern.Entrance{Name: name}); err == nil {
				break
			}
			if err := c.r.Sleep(ctx, 50*time.Millisecond); err != nil {
				return err
			}
		}
		for c.avatar == nil {
			if err := c.r.Sleep(ctx, time.Millisecond); err != nil {
				return err
			}
			if a := client.Find[tavern.Avatar](c.r, at.Avatar); a != nil && c.r.Owned(&a.Object) {
				c.avatar = a
			}
		}
		return nil
	}))
	return c
}

// work works one shift after the other until a call fails. It returns the number of the last promised shift and the error.
// promised is called for each of them.
func (c *cook) work(promised func()) (last int64, end error) {
	end = c.r.DoWait(c.t.Context(), func(ctx context.Context) error {
		for {
			limited, cancel := context.WithTimeout(ctx, 3*time.Second)
			p, err := c.avatar.Work.Call(limited, tavern.Shift{})
			cancel()
			switch {
			case err == nil:
				last = max(last, p.Shift)
				promised()
			case errors.Is(err, client.CodeRate):
				if err := c.r.Sleep(ctx, 20*time.Millisecond); err != nil {
					return err
				}
			default:
				return err
			}
		}
	})
	return last, end
}

// books connects an AI that reads the database.
func (w *workplace) books() *ai.Repository {
	registry := do.NewRegistry()
	require.NoError(w.t, tavern.Classes(registry))
	r := joined(w.t, w.join, "books", registry, 0)
	drive(w.t, r.Run)
	return r
}

// payroll is the state of an avatar's wages in the database.
type payroll struct {
	gold, paid int64
	open       []jobs.Info
	failed     []jobs.Info
	done       map[string]jobs.Info
}

func payrollOf(ctx context.Context, r *ai.Repository, avatar do.ID) (p payroll, err error) {
	p.done = map[string]jobs.Info{}
	for _, s := range []jobs.State{jobs.Waiting, jobs.Taken, jobs.Retried, jobs.Failed, jobs.Done} {
		list, err := jobs.List(ctx, r, "wages", s, 1000)
		if err != nil {
			return p, err
		}
		switch s {
		case jobs.Failed:
			p.failed = list
		case jobs.Done:
			for _, j := range list {
				p.done[j.Key] = j
			}
		default:
			p.open = append(p.open, list...)
		}
	}
	row, err := ai.Load[tavern.Avatar](ctx, r, avatar)
	if err == nil {
		p.gold, p.paid = row.Object.Gold, row.Object.PaidShift
	}
	return p, err
}

// T25: cooks work and are paid while the AI, the daemon or both are killed, and PostgreSQL if it is the database. Each promised
// shift must be paid exactly once.
func TestT25WagesSurviveKills(t *testing.T) {
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		wagesSurviveKills(t, nil)
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		pg := testpg.Own(t, testpg.WithFsync())
		down := func() {
			require.NoError(t, pg.Kill())
			limited, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			require.NoError(t, pg.Restart(limited))
		}
		wagesSurviveKills(t, down, "--db="+pg.URL())
	})
}

// wagesSurviveKills runs the test on one database. down kills that database and starts it again; nil: the database is part of
// the daemon.
func wagesSurviveKills(t *testing.T, down func(), args ...string) {
	data := t.TempDir()
	w := openTavern(t, data, args...)
	kills := []func(){
		func() { w.game.kill() },
		func() { w.kill() },
		func() { w.game.kill(); w.kill() },
	}
	if down != nil {
		kills = append(kills, func() { down(); w.game.kill() }, func() { w.kill(); down() })
	}
	var avatar do.ID
	var promised int64
	for _, kill := range kills {
		c := w.enter("remy")
		avatar = c.avatar.ID()
		some, ended := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(ended)
			n := 0
			for until := time.Now().Add(patience); n < 8 && time.Now().Before(until); { // on a busy machine a shift may time out
				last, err := c.work(func() {
					if n++; n == 8 {
						close(some)
					}
				})
				promised = max(promised, last)
				c.t.Logf("%d shifts in this round, until: %v", n, err)
			}
		}()
		select {
		case <-some: // while further shifts are requested and these are paid
		case <-ended:
			require.Fail(t, "the work stopped unexpectedly")
		}
		time.Sleep(rand.N(50 * time.Millisecond)) // kill at a random moment
		kill()
		<-ended

		select {
		case <-w.done:
			w.game.kill() // after the end of its daemon it would wait at the old address
			w = openTavern(t, data, args...)
		default:
			w.hire()
		}
	}
	require.GreaterOrEqual(t, promised, int64(8*len(kills)))
	books := w.books()
	var p payroll
	require.Eventually(t, func() bool {
		err := books.DoWait(t.Context(), func(ctx context.Context) (err error) {
			p, err = payrollOf(ctx, books, avatar)
			return err
		})
		return err == nil && len(p.open) == 0
	}, 2*patience, 20*time.Millisecond, "all wages are paid")
	require.Empty(t, p.failed)
	require.GreaterOrEqual(t, p.paid, promised)
	require.Equal(t, 10000+p.paid*tavern.Wage, p.gold)
	again := 0
	for n := range p.paid {
		j, ok := p.done[fmt.Sprintf("%s/%d", avatar, n+1)]
		require.True(t, ok, "shift %d has its job", n+1)
		if j.Tries > 1 {
			again++
		}
	}
	t.Logf("%d shifts promised, %d paid; %d jobs were tried more than once", promised, p.paid, again)
}
