package main

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/otpdtest"
)

func TestPlayersHearEachOther(t *testing.T) {
	w := otpdtest.New(t, nil, otpdtest.FailOnAdviceOf("0.8.0"))
	w.Start("game", func(ctx context.Context) error { return runAI(ctx, ai.Config{}) })
	player := func(name string) *bytes.Buffer {
		out := new(bytes.Buffer)
		w.Start(name, func(ctx context.Context) error { return ring(ctx, "", name, client.Config{}, out) })
		return out
	}
	flippy := player("Flippy")
	require.Equal(t, "rung 1 times\n", flippy.String(), "rule 93: players do not hear their own ring")
	duke := player("Duke")
	require.Equal(t, "rung 2 times\n", duke.String())
	require.Equal(t, "rung 1 times\nding, says Duke\nrung 2 times\n", flippy.String())
}

func TestBellHangsAgainWhenTheDaemonDied(t *testing.T) {
	w := otpdtest.New(t, nil, otpdtest.FailOnAdviceOf("0.8.0"))
	w.Start("game", func(ctx context.Context) error { return runAI(ctx, ai.Config{}) })
	w.RestartDaemon()
	w.Advance(time.Second)
	out := new(bytes.Buffer)
	w.Start("Flippy", func(ctx context.Context) error { return ring(ctx, "", "Flippy", client.Config{}, out) })
	require.Equal(t, "rung 1 times\n", out.String())
}

// A player who comes before the game has started gets an error at once.
func TestPlayerWithoutAGame(t *testing.T) {
	registry, err := classes()
	require.NoError(t, err)
	w := otpdtest.New(t, registry, otpdtest.FailOnAdviceOf("0.8.0"))
	w.AI("schema only")
	err = ring(w.Context("Flippy"), "", "Flippy", client.Config{}, io.Discard)
	require.ErrorIs(t, err, client.CodeNoAI)
}

func TestUsage(t *testing.T) {
	for _, args := range [][]string{{}, {"ai"}, {"dance", "x"}, {"ring", "xyz"}, {"ring", "00"}} {
		require.ErrorIs(t, run(t.Context(), args), errUsage, "%q", args)
	}
}
