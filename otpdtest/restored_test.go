package otpdtest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A root is lost and restored while the session goes on, as when its shard restarts.
func TestInterestOfTheLoginComesBackWithItsParent(t *testing.T) {
	w := newVillage(t, Shards(2), Interests("any"))
	root := do.WellKnown(77)
	restore := func() {
		w.Do(w.game, func(context.Context) error { return w.game.CreateAs(do.New[Lantern](), ai.Place{ID: root}) })
		w.lantern(do.Location{Parent: root, Zone: 1})
		w.lantern(do.Location{Parent: root, Zone: 2})
		w.Advance(time.Second)
	}
	lose := func() {
		w.Do(w.game, func(context.Context) error { return ai.Find[Lantern](w.game, root).Delete() })
	}
	restore()
	var first, other client.Interest
	c, err := client.Dial(w.Context("ann"), "", client.Config{Registry: w.registry, Login: func(ctx context.Context, c *client.Repository) (err error) {
		if err = w.LetIn(ctx, c); err == nil {
			first, err = c.AddInterest(root, 1)
		}
		return err
	}})
	require.NoError(t, err)
	w.Advance(time.Second)
	w.Do(c, func(ctx context.Context) (err error) {
		other, err = c.AddInterest(root, 2)
		return errors.Join(err, other.Wait(ctx))
	})
	outcome := func(in client.Interest) error { _, err := in.Done(); return err }
	require.Len(t, client.FindAll[Lantern](c), 2)

	for range 2 {
		lose()
		w.Advance(50 * time.Second)
		require.Empty(t, client.FindAll[Lantern](c))
		require.ErrorIs(t, outcome(first), wire.CodeNoParent)
		restore()
		require.Len(t, client.FindAll[Lantern](c), 1)
		require.NoError(t, outcome(first))
		require.ErrorIs(t, outcome(other), client.ErrClosed)
	}

	// A logout closes it for good: asking again would end the session.
	w.Do(w.game, func(ctx context.Context) error {
		return w.game.Session(c.Session().Channel()).SetState(ctx, wire.StateAnonymous)
	})
	session := c.Session().Channel()
	w.Advance(time.Minute)
	require.ErrorIs(t, outcome(first), client.ErrClosed)
	require.Equal(t, session, c.Session().Channel())
}
