package server_test

import (
	"context"
	"errors"
	"flag"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

var cottages = flag.Int("cottages", 600, "parents in TestStartWaitsForParentsThatAreNotPaged")

// The village has so many persistent classes that each parent is surveyed before it is read.
type (
	Village struct{ do.Object }
	Cottage struct {
		do.Object `do:"persistent"`
	}
	Furniture struct {
		do.Object `do:"persistent"`
	}
	Stool struct{ Furniture }
	Bed   struct{ Furniture }
	Stove struct{ Furniture }
)

func TestStartWaitsForParentsThatAreNotPaged(t *testing.T) {
	village := do.WellKnown(7)
	var repo *ai.Repository
	game := server.Game{
		Name: "village",
		Classes: func(r *do.Registry) error {
			return errors.Join(r.Class(Village{}), r.Class(Cottage{}), r.Class(Furniture{}),
				r.Class(Stool{}), r.Class(Bed{}), r.Class(Stove{}))
		},
		Restore: func(ctx context.Context, r *ai.Repository) error {
			repo = r
			return r.CreateWait(ctx, &Village{}, ai.Place{ID: village})
		},
	}
	flags := freePorts(t.TempDir(), "--dev", "--world=never")

	first, err := server.Start(t.Context(), game, flags...)
	require.NoError(t, err)
	for range *cottages {
		require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) error {
			cottage := &Cottage{}
			if err := repo.CreateWait(ctx, cottage, ai.Place{At: do.Location{Parent: village, Zone: 1}}); err != nil {
				return err
			}
			return repo.CreateWait(ctx, &Bed{}, ai.Place{At: do.Location{Parent: cottage.ID(), Zone: 1}})
		}))
	}
	require.NoError(t, first.Stop())

	began := time.Now()
	second, err := server.Start(t.Context(), game, flags...)
	require.NoError(t, err)
	defer func() { require.NoError(t, second.Stop()) }()
	t.Log("ready after", time.Since(began))

	beds := 0
	require.NoError(t, repo.DoWait(t.Context(), func(context.Context) error {
		beds = len(ai.FindAll[Bed](repo))
		return nil
	}))
	require.Equal(t, *cottages, beds)
	require.Equal(t, "ready\n", get(t, http.DefaultClient, "http://"+second.AdminAddr()+"/readyz"))
}
