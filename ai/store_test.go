package ai_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

// What was stored is what the database has: a transaction goes on from there. A value that was taken back is not left in the row
// without a word.
func TestRowGoesOnAfterStore(t *testing.T) {
	c := testcluster.New(t)
	r := connect(t, c, "one")
	on(t, r, func(ctx context.Context) error {
		p := do.New[Purse]()
		p.Gold, p.Label = 10, "mine"
		id, err := r.CreateStored(ctx, p, ai.Place{})
		require.NoError(t, err)
		row, err := ai.Load[Purse](ctx, r, id)
		require.NoError(t, err)
		row.Object.Gold = 20
		row.Version, err = ai.Store(ctx, r, id, row.Object, row.Version)
		require.NoError(t, err)
		require.NoError(t, r.Transact(ctx, func() error { row.Object.Gold++; return nil }, &row.Object.Object))
		require.EqualValues(t, 21, row.Object.Gold)

		require.NoError(t, row.Object.Unset(&row.Object.Label))
		_, err = ai.Store(ctx, r, id, row.Object, 0)
		require.ErrorContains(t, err, "DeleteFields")
		return nil
	})
}

// An object that is activated for others is not here, and that is no error.
func TestActivateForAnotherAI(t *testing.T) {
	c := testcluster.New(t)
	one, two := connect(t, c, "one"), connect(t, c, "two")
	on(t, one, func(ctx context.Context) error {
		id, err := one.CreateStored(ctx, do.New[Purse](), ai.Place{})
		require.NoError(t, err)
		p, err := ai.Activate[Purse](ctx, one, id, ai.Place{AI: two.Channel(), Owner: two.Channel()})
		require.NoError(t, err)
		require.Nil(t, p)
		active, err := one.IsActive(ctx, id)
		require.True(t, active)
		return err
	})
}
