package server_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/server"
)

// Province is the root of one map of an empire. It is only in memory.
type Province struct {
	do.Object
	Tribute do.Event[int32]      `do:"airecv"`
	Audit   do.Call[bool, int32] `do:"airecv,timeout=3m"`
}

type provinceAI struct {
	Province
	treasure *atomic.Int32
}

func (p *provinceAI) OnTribute(_ context.Context, coins int32) error {
	p.treasure.Add(coins)
	return nil
}

func (p *provinceAI) OnAudit(context.Context, bool) (int32, error) { return p.treasure.Load(), nil }

// empire is a cluster with spread_roles, whose game has a role for each map.
type empire struct {
	t     *testing.T
	db    string
	maps  int
	start func(role int, repo *ai.Repository) error // may be nil
	// alter changes a role of the daemon that joins next. It may be nil.
	alter func(role int, g *server.Game)

	treasure        atomic.Int32
	running         []*atomic.Int32 // how many roles each daemon has
	starts, created atomic.Int32
}

func newEmpire(t *testing.T, maps int) *empire {
	tier.Long(t)
	t.Parallel()
	return &empire{t: t, db: testpg.URL(t), maps: maps}
}

func (r *empire) game(role int, running *atomic.Int32) server.Game {
	province := func() *provinceAI { return &provinceAI{treasure: &r.treasure} }
	g := server.Game{
		Name: fmt.Sprint("map", role), Restartable: true,
		Classes: func(classes *do.Registry) error { return classes.Behave(province) },
		Start: func(repo *ai.Repository) error {
			r.starts.Add(1)
			repo.OnStop(func(context.Context) error { running.Add(-1); return nil })
			if r.start == nil {
				return nil
			}
			return r.start(role, repo)
		},
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			if id := do.WellKnown(uint64(10 + role)); ai.Find[Province](repo, id) == nil {
				if err := repo.CreateWait(ctx, province(), ai.Place{ID: id}); err != nil {
					return err
				}
				r.created.Add(1)
			}

			running.Add(1)
			return nil
		},
	}
	if r.alter != nil {
		r.alter(role, &g)
	}
	return g
}

func (r *empire) join(flags ...string) *server.Server {
	running := new(atomic.Int32)
	r.running = append(r.running, running)
	game := r.game(0, running)
	for role := 1; role < r.maps; role++ {
		game.OtherRoles = append(game.OtherRoles, r.game(role, running))
	}

	flags = append([]string{
		"--spread-roles", "--cluster", "--db", r.db, "--bus-token=a-token-of-this-test",
		"--migrate=auto", "--bus=127.0.0.1:0", fmt.Sprint("--node-name=daemon", len(r.running)),
	}, flags...)
	s, err := server.Start(r.t.Context(), game, freePorts(r.t.TempDir(), flags...)...)
	require.NoError(r.t, err)
	r.t.Cleanup(func() { _ = s.Stop() })
	return s
}

// runs waits until the daemons run so many roles each.
func (r *empire) runs(want ...int32) {
	r.t.Helper()
	require.Eventually(r.t, func() bool {
		return slices.EqualFunc(r.running, want, func(got *atomic.Int32, n int32) bool { return got.Load() == n })
	}, 3*time.Minute, 20*time.Millisecond, "the daemons run %v roles", want)
}

func TestRolesSpreadAsDaemonsComeAndGo(t *testing.T) {
	r := newEmpire(t, 6)
	first := r.join()
	r.runs(6)

	r.join()
	r.runs(3, 3)
	require.EqualValues(t, 6+3, r.starts.Load())

	r.join("--ai-roles=map5")
	r.runs(2, 3, 1)

	r.join()
	r.runs(2, 2, 1, 1)

	require.NoError(t, first.Stop())
	require.Eventually(t, func() bool {
		return r.running[1].Load()+r.running[3].Load() == 5 && r.running[3].Load() >= 2
	}, 3*time.Minute, 20*time.Millisecond)
	require.EqualValues(t, 6, r.created.Load(), "the maps have kept their objects")
}

// The handler of map0 never ends, so map1 has to move. One of its handlers begins to wait at the last moment.
func TestMoveOfARoleInterruptsNoHandler(t *testing.T) {
	r := newEmpire(t, 2)
	ended := make(chan error, 16)
	r.start = func(role int, repo *ai.Repository) error {
		wait := func(d time.Duration) error {
			return repo.Do(func(ctx context.Context) error { ended <- repo.Sleep(ctx, d); return nil })
		}
		if role == 0 {
			return wait(time.Hour)
		}

		repo.OnStop(func(context.Context) error { return wait(time.Second) })
		return nil
	}
	r.join()
	r.runs(2)

	r.join()
	r.runs(1, 1)
	require.NoError(t, <-ended)
	require.Empty(t, ended)
}
