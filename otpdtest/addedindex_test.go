package otpdtest_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// The cluster has an added index in another form than either program declares.
func TestReleasesWithAndWithoutAnIndexRunSideBySide(t *testing.T) {
	t.Parallel()

	without, with := do.NewRegistry(), do.NewRegistry()
	{
		type Knight struct {
			do.Object
			Level int32 `do:"required,db"`
		}
		require.NoError(t, without.Class(Knight{}))
	}
	type Knight struct {
		do.Object
		Level int32 `do:"required,db,index"`
	}
	require.NoError(t, with.Class(Knight{}))

	w := otpdtest.New(t, without)
	connect := func(name string, r *do.Registry) *ai.Repository {
		repo, err := ai.Connect(w.Context(name), ai.Config{Registry: r})
		require.NoError(t, err, name)
		w.Settle()
		return repo
	}
	connect("old", without)
	repo := connect("new", with)
	connect("rolled back", without)

	w.Do(repo, func(ctx context.Context) error {
		if _, err := repo.CreateStored(ctx, &Knight{Level: 7}, ai.Place{}); err != nil {
			return err
		}
		rows, err := ai.Select[Knight](ctx, repo, ai.Order{}, nil, 0, ai.Where("Level", "=", 7))
		require.Len(t, rows, 1)
		return err
	})
}
