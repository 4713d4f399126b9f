package server_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

// Beacon is a class that only the later release of an empire has.
type Beacon struct{ do.Object }

// map0 has an object of the new class, and map1 serves it as an UberDOG. Without releases, these would move first.
func TestRolesGoToDaemonsThatKnowTheirClasses(t *testing.T) {
	r := newEmpire(t, 6)
	later := func(role int, g *server.Game) {
		addClasses(g, func(classes *do.Registry) error { return classes.UberDOG(capitalID, Beacon{}, false) })
		restore := g.Restore
		g.Restore = func(ctx context.Context, repo *ai.Repository) (err error) {
			if id := do.WellKnown(99); role == 0 && ai.Find[Beacon](repo, id) == nil {
				err = repo.CreateWait(ctx, new(Beacon), ai.Place{ID: id})
			} else if role == 1 {
				err = repo.Serve(capitalID, new(Beacon))
			}
			if err != nil {
				return err
			}
			return restore(ctx, repo)
		}
	}
	var misplaced atomic.Int32
	earlier := func(role int, g *server.Game) {
		if start := g.Start; role < 2 {
			g.Start = func(repo *ai.Repository) error { misplaced.Add(1); return start(repo) }
		}
	}

	r.alter = later
	first := r.join()
	r.runs(6)

	r.alter = earlier
	r.join()
	r.runs(3, 3)

	r.alter = later
	third := r.join()
	r.runs(2, 2, 2)

	require.NoError(t, first.Stop())
	r.runs(0, 3, 3)
	require.Zero(t, misplaced.Load())

	require.NoError(t, third.Stop())
	r.runs(0, 6, 0)

	r.alter = earlier
	r.join()
	r.runs(0, 3, 0, 3)
	require.EqualValues(t, 6, r.created.Load())
}
