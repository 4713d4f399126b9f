package otpdtest

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// A handler indexes its ops and copies once they are many. These tests check what it finds then.

type Urn struct {
	do.Object
	Gold int64 `do:"required,db"`
}

// afterManyUrns runs fn in a handler that has inserted and created many urns before.
func afterManyUrns(t *testing.T, fn func(ctx context.Context, game *ai.Repository, urns []*Urn) error) error {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Crypt{}), r.Class(Urn{})))
	game := New(t, r).AI("game", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, new(Crypt), ai.Place{ID: inCrypt.At.Parent})
	})

	return game.DoWait(t.Context(), func(ctx context.Context) error {
		urns := make([]*Urn, 100)
		for i := range urns {
			urns[i] = new(Urn)
			id, err := ai.Insert(game, urns[i])
			require.NoError(t, err)
			require.NoError(t, game.CreateAs(urns[i], inCrypt))
			require.Equal(t, id, urns[i].ID())
		}
		return fn(ctx, game, urns)
	})
}

func TestCreateTakesTheIDOfTheLastInsertionThatWasNotUndone(t *testing.T) {
	t.Parallel()
	errFull := errors.New("the crypt is full")
	require.NoError(t, afterManyUrns(t, func(ctx context.Context, game *ai.Repository, _ []*Urn) error {
		urn := new(Urn)
		id, err := ai.Insert(game, urn)
		require.NoError(t, err)
		require.ErrorIs(t, ai.Atomic(ctx, func(context.Context) error {
			_, err := ai.Insert(game, urn)
			return errors.Join(err, errFull)
		}), errFull)
		_, err = ai.Insert(game, new(Urn)) // it takes the place of the undone op
		require.NoError(t, err)

		require.NoError(t, game.CreateAs(urn, inCrypt))
		require.Equal(t, id, urn.ID())
		return nil
	}))
}

func TestRemoveIsRefusedAfterItsDeleteWasUndone(t *testing.T) {
	t.Parallel()
	errFull := errors.New("the crypt is full")
	_ = afterManyUrns(t, func(ctx context.Context, game *ai.Repository, urns []*Urn) error {
		require.NoError(t, game.Commit(ctx))
		for _, urn := range urns[1:] {
			require.NoError(t, errors.Join(urn.Delete(), ai.Remove(game, ai.Row[Urn]{ID: urn.ID()})))
		}

		row := ai.Row[Urn]{ID: urns[0].ID()}
		require.ErrorIs(t, ai.Atomic(ctx, func(context.Context) error {
			require.NoError(t, errors.Join(urns[0].Delete(), ai.Remove(game, row)))
			return errFull
		}), errFull)
		_, err := ai.Insert(game, new(Urn)) // it takes the place of the undone op
		require.NoError(t, err)

		require.ErrorIs(t, ai.Remove(game, row), ai.CodeActive)
		return errFull
	})
}

func TestOneGoObjectCanBeInsertedAgainAmongManyCopies(t *testing.T) {
	t.Parallel()
	require.NoError(t, afterManyUrns(t, func(_ context.Context, game *ai.Repository, _ []*Urn) error {
		urn := new(Urn)
		for range 3 {
			urn.Gold++
			_, err := ai.Insert(game, urn)
			require.NoError(t, err)
		}
		return nil
	}))
}
