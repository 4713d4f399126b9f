package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// earner is a player who earns one gold with each call, and counts the outcomes.
type earner struct {
	name string
	*guest

	answered, unknown atomic.Int64
}

// earnUntil makes calls until ctx ends.
func (e *earner) earnUntil(ctx context.Context) {
	for ctx.Err() == nil {
		err := e.r.DoWait(ctx, func(ctx context.Context) error {
			_, err := e.hero.Earn.Call(ctx, 1)
			return err
		})

		if err == nil {
			e.answered.Add(1)
			continue
		}

		if errors.Is(err, client.CodeUnknown) {
			e.unknown.Add(1)
		}
		time.Sleep(5 * time.Millisecond) // a player would not hammer a server that is down
	}
}

// mint is an inn whose daemon keeps no journal, so that a kill is like a power cut: only the rows survive.
type mint struct {
	*inn
	args    []string
	endHost func()
	earners []*earner
}

// open starts daemon and game, and logs the players in. Each has all that was answered, and nothing that was refused.
func (m *mint) open(data string) {
	m.server = serve(m.t, data, append([]string{"--world=end"}, m.args...)...)
	_, m.endHost = m.host()

	for _, e := range m.earners {
		e.guest = m.visit(m.addr, e.name, m.player())
		m.check(e)
	}
}

func (m *mint) check(e *earner) {
	gold, answered := e.values().Gold, e.answered.Load()
	require.GreaterOrEqual(m.t, gold, answered, "an answered call of %s is lost", e.name)
	require.LessOrEqual(m.t, gold, answered+e.unknown.Load(), "a call of %s counts that was refused, or twice", e.name)
}

// play lets all players earn, until the function that it returns is called.
func (m *mint) play() (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var playing sync.WaitGroup
	for _, e := range m.earners {
		playing.Go(func() { e.earnUntil(ctx) })
	}

	m.awaitAnswers()
	return func() {
		cancel()
		playing.Wait()
	}
}

// awaitAnswers waits until each player has had another answer.
func (m *mint) awaitAnswers() {
	for _, e := range m.earners {
		before := e.answered.Load()
		m.until(func() bool { return e.answered.Load() > before }, "%s has another answer", e.name)
	}
}

// TestCrashLosesNoAnsweredCall kills the daemon at random moments while players make calls that change a db field.
// In every other round, PostgreSQL is killed and restarted before that.
func TestCrashLosesNoAnsweredCall(t *testing.T) {
	for _, kind := range []string{"sqlite", "postgres"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			m := &mint{inn: &inn{t: t}}
			for i := range 6 {
				m.earners = append(m.earners, &earner{name: fmt.Sprint("earner-", i)})
			}

			var pg *testpg.Server
			if kind == "postgres" {
				pg = testpg.Own(t, testpg.WithFsync())
				m.args = []string{"--db=" + pg.URL()}
			}

			m.open(t.TempDir())
			for round := range *crashRounds {
				stop := m.play()
				time.Sleep(rand.N(200 * time.Millisecond)) // crash at a random moment
				if pg != nil && round%2 == 1 {
					m.outage(pg)
				}

				m.kill()
				stop()
				m.endHost()
				m.open(m.data)
			}

			var answered, unknown int64
			for _, e := range m.earners {
				answered += e.answered.Load()
				unknown += e.unknown.Load()
			}
			t.Logf("%d kills: all %d answered calls are stored; %d had an unknown outcome",
				*crashRounds, answered, unknown)
		})
	}
}

// outage kills PostgreSQL until another player is refused, and then waits until all get answers again. The calls that
// were under way are held meanwhile.
func (m *mint) outage(pg *testpg.Server) {
	late := m.visit(m.addr, "latecomer", m.player())
	before := late.values().Gold
	require.NoError(m.t, pg.Kill())
	m.until(func() bool { return m.metric("otpd_database_away") == 1 }, "the daemon has noticed the outage")

	err := late.do(func(ctx context.Context) error {
		_, err := late.hero.Earn.Call(ctx, 1)
		return err
	})
	require.ErrorIs(m.t, err, client.CodeAway)
	require.NotErrorIs(m.t, err, client.CodeUnknown)
	require.Equal(m.t, before, late.values().Gold)

	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	require.NoError(m.t, pg.Restart(ctx))
	m.awaitAnswers()
}
