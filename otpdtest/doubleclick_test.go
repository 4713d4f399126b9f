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
)

// slowCarterAI waits before it travels, as for the creation of a dungeon.
type slowCarterAI struct {
	Carter
	game *haulGame
}

func (c *slowCarterAI) OnTravel(ctx context.Context, to do.ID) (bool, error) {
	if err := c.game.Sleep(ctx, time.Second); err != nil {
		return false, err
	}
	return true, c.Move(inside(to))
}

func TestSecondClickOnAnEntranceIsAConflict(t *testing.T) {
	t.Parallel()
	w := newHaulage(t, func(r *do.Registry, g *haulGame) error {
		return errors.Join(r.Behave(func() *slowCarterAI { return &slowCarterAI{game: g} }), r.Class(Pannier{}))
	})

	var answers []error
	for range 2 {
		require.NoError(t, w.player.Do(func(ctx context.Context) error {
			_, err := client.Find[Carter](w.player, w.carter).Travel.Call(ctx, westID)
			answers = append(answers, err)
			return nil
		}))
		w.Advance(100 * time.Millisecond)
	}
	w.Advance(3 * time.Second)

	require.Len(t, answers, 2)
	require.NoError(t, answers[0])
	require.ErrorIs(t, answers[1], ai.CodeConflict)
}
