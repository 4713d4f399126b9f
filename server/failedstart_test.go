package server_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

var errNoLayouts = errors.New("the service with the layouts does not answer")

// shows waits until a page of the admin port has a text.
func shows(t *testing.T, s *server.Server, path, text string) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		page := get(t, http.DefaultClient, "http://"+s.AdminAddr()+path)
		if strings.Contains(page, text) {
			return
		}
		require.True(t, time.Now().Before(end), "%s lacks %q:\n%s", path, text, page)
	}
}

func failsToStart(t *testing.T, s *server.Server, times int) {
	t.Helper()
	shows(t, s, "/metrics", fmt.Sprintf("otpd_role_start_failures_total{role=\"map0\"} %d\n", times))
	shows(t, s, "/metrics", `otpd_role_start_failed{role="map0"} 1`)
	shows(t, s, "/metrics", "\notpd_ready 1")
}

// handOver stops a daemon once it has a standby. Any earlier, it might save the world for a restart instead.
func handOver(t *testing.T, s *server.Server) {
	t.Helper()
	shows(t, s, "/metrics", "\notpd_shards_unprotected 0")
	require.NoError(t, s.Stop())
}

// envoy joins as a process without a role.
func envoy(t *testing.T, s *server.Server) *ai.Repository {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Province{}), classes.UberDOG(capitalID, Province{}, false)))
	repo, err := ai.Connect(t.Context(), ai.Config{URL: s.JoinURL(), Registry: classes, Timeout: 3 * time.Minute})
	require.NoError(t, err)

	ended := make(chan error)
	go func() { ended <- repo.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	return repo
}

// capitalID is that of an UberDOG.
var capitalID = do.WellKnown(9)

func TestFailedStartsLoseNothing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ spread, pool, panics bool }{
		"spread": {spread: true}, "a standby that panics": {panics: true}, "a pool": {pool: true},
	} {
		t.Run(name, func(t *testing.T) {
			r, flag := newEmpire(t, 1), fmt.Sprint("--spread-roles=", c.spread)
			r.alter = func(_ int, g *server.Game) {
				g.AI.Grace, g.AI.Pool = 3*time.Second, c.pool
				addClasses(g, func(classes *do.Registry) error { return classes.UberDOG(capitalID, Province{}, false) })
			}

			var down atomic.Bool
			stray := do.WellKnown(99)
			r.start = func(_ int, repo *ai.Repository) error {
				for i := 0; r.starts.Load() == 1 && i < 2500; i++ { // more than a page
					if err := repo.CreateAs(new(provinceAI), ai.Place{}); err != nil {
						return err
					}
				}
				if err := repo.Serve(capitalID, &provinceAI{treasure: &r.treasure}); err != nil || !down.Load() {
					return err
				}

				err := repo.CreateAs(new(provinceAI), ai.Place{ID: stray})
				if c.panics {
					panic(errNoLayouts)
				}
				return errors.Join(errNoLayouts, err)
			}
			first := r.join(flag)
			r.runs(1)

			down.Store(true)
			second := r.join(flag)
			handOver(t, first)
			shows(t, second, "/status", "failed_starts")

			repo, audited := envoy(t, second), make(chan error, 1)
			require.NoError(t, repo.DoThen(t.Context(), func(ctx context.Context) error {
				province, err := ai.Remote[Province](ctx, repo, do.WellKnown(10))
				if err != nil {
					return err
				}
				capital, err := ai.UberDOG[Province](repo, capitalID)
				if err != nil {
					return err
				}

				if err := errors.Join(province.Tribute.Send(1), capital.Tribute.Send(10)); err != nil {
					return err
				}
				if _, err := province.Audit.Call(ctx, true); err != nil {
					return err
				}
				if active, _ := repo.IsActive(ctx, stray); active {
					return errors.New("a failed start has created an object")
				}
				_, err = capital.Audit.Call(ctx, true)
				return err
			}, func(err error) { audited <- err }))

			failsToStart(t, second, 4) // the pauses are longer than the grace by now
			down.Store(false)
			require.NoError(t, <-audited)
			r.runs(0, 1)
			require.EqualValues(t, 11, r.treasure.Load())
			require.EqualValues(t, 1, r.created.Load())
			shows(t, second, "/metrics", `otpd_role_start_failed{role="map0"} 0`)
		})
	}
}

func TestOnlyARestartableRoleIsTriedAgain(t *testing.T) {
	r := newEmpire(t, 2)
	r.alter = func(_ int, g *server.Game) { g.Restartable, g.AI.Grace = false, 3*time.Second }
	first := r.join()
	r.runs(2)

	var attempts [2]atomic.Int32
	r.alter = func(role int, g *server.Game) {
		g.Restartable, g.AI.Grace = role == 1, 3*time.Second
		g.Start = func(*ai.Repository) error { attempts[role].Add(1); return errNoLayouts }
	}
	second := r.join()
	handOver(t, first)
	failsToStart(t, second, 1)
	require.Eventually(t, func() bool { return attempts[1].Load() >= 4 }, 3*time.Minute, 20*time.Millisecond)

	r.alter = nil
	r.join()
	r.runs(0, 0, 2)
	require.EqualValues(t, 1, attempts[0].Load())
	require.EqualValues(t, 2, r.created.Load())
}

func TestRoleThatCannotStartReturnsAndAnotherMoves(t *testing.T) {
	r := newEmpire(t, 2)
	r.join()
	r.runs(2)

	r.alter = func(role int, g *server.Game) {
		if role == 0 {
			g.Start = func(*ai.Repository) error { return errNoLayouts }
		}
	}
	second := r.join()
	failsToStart(t, second, 1)
	r.runs(1, 1)
	require.EqualValues(t, 2, r.created.Load())
}

func TestDaemonWithAStartThatHangsGetsNoFurtherRole(t *testing.T) {
	r := newEmpire(t, 5)
	first := r.join()
	r.runs(5)

	r.alter = func(_ int, g *server.Game) {
		g.Start = func(*ai.Repository) error { <-t.Context().Done(); return nil }
	}
	second := r.join()
	shows(t, second, "/status", `"pending":true`)
	r.alter = nil
	r.join()

	time.Sleep(3 * time.Second) // until all games have asked for their roles again
	require.NoError(t, first.Stop())
	r.runs(0, 0, 4)
}

func addClasses(g *server.Game, more func(*do.Registry) error) {
	before := g.Classes
	g.Classes = func(classes *do.Registry) error { return errors.Join(before(classes), more(classes)) }
}
