package otpdtest_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

type Burrow struct {
	do.Object `do:"autodelete=1s"`
}

type Mole struct{ do.Object }

// The moles are in several shards, and their AI does not see the burrow that they go with.
func TestDeletedObjectsAreNotLost(t *testing.T) {
	t.Parallel()
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Burrow{}), r.Class(Mole{})))
	w, restored := otpdtest.New(t, r, otpdtest.Shards(4)), 0
	join := func(name string) *ai.Repository {
		repo, err := ai.Connect(w.Context(name), ai.Config{Registry: r, Restore: func(context.Context, *ai.Repository) error {
			restored++
			return nil
		}})
		require.NoError(t, err)
		return repo
	}
	burrows, moles := join("burrows"), join("moles")
	lost := func(repo *ai.Repository) float64 {
		all := repo.Metrics()
		return all[slices.IndexFunc(all, func(m ai.Metric) bool { return m.Name == "otpd_ai_objects_lost_total" })].Value
	}
	dig := func() *Burrow {
		b := do.New[Burrow]()
		w.Do(burrows, func(ctx context.Context) error { return burrows.CreateWait(ctx, b, ai.Place{}) })
		for range 8 {
			w.Do(moles, func(ctx context.Context) error {
				return moles.CreateWait(ctx, do.New[Mole](), ai.Place{At: do.Location{Parent: b.ID(), Zone: 1}})
			})
		}
		return b
	}
	dig()
	emptied, deleted := dig(), dig()
	w.Do(burrows, func(ctx context.Context) error {
		return errors.Join(burrows.DeleteChildren(ctx, emptied.ID()), deleted.Delete())
	})
	w.Advance(5 * time.Second)
	require.Empty(t, ai.FindAll[Mole](moles))
	require.Zero(t, lost(burrows)+lost(moles))
	require.Zero(t, restored)

	dig()
	w.RestartDaemon()
	w.Advance(5 * time.Second)
	require.EqualValues(t, 9, lost(burrows)+lost(moles))
	require.Equal(t, 2, restored)
}
