package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

type Quarry struct{ do.Object }

// The timer belongs to no object, so it keeps running while the process finds out what the new daemon has.
func TestNoObjectIsMissingWhileItIsStillRunAfterARestart(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		r := do.NewRegistry()
		require.NoError(t, r.Class(Quarry{}))
		w := New(t, r, shards)
		id := do.WellKnown(5)

		create := func(ctx context.Context, game *ai.Repository) error {
			return game.CreateWait(ctx, new(Quarry), ai.Place{ID: id})
		}
		game, err := ai.Connect(w.Context("game"), ai.Config{Registry: r, Restore: create})
		require.NoError(t, err)
		w.Do(game, func(ctx context.Context) error { return create(ctx, game) })
		before := ai.Find[Quarry](game, id)
		w.SetLink("game", Link{RoundTrip: 40 * time.Millisecond})

		var stillHere bool
		game.After(10*time.Millisecond, func(ctx context.Context) error {
			require.True(t, game.Runs(id))
			_, err = game.ActiveZones(ctx, id)
			stillHere = ai.Find[Quarry](game, id) == before
			return err // it fails the test, unless the process knows that Restore is due
		})
		w.RestartDaemon()
		w.Advance(time.Second)

		require.ErrorIs(t, err, ai.CodeNoObject)
		require.False(t, stillHere)
		require.True(t, game.Runs(id), "Restore has created it again")
	})
}
