package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
)

func TestTurnsAndClock(t *testing.T) {
	g, classes := new(game), do.NewRegistry()
	require.NoError(t, g.classes(classes))
	w := otpdtest.New(t, classes, otpdtest.FailOnAdviceOf("0.8.0"))
	w.Start("server", func(ctx context.Context) error { return g.server().Run(ctx, ai.Config{}) })
	sit := func(name string) (*Player, func(move string) error) {
		c := w.Client(name)
		door, err := client.UberDOG[auth.Auth](c, auth.ID())
		require.NoError(t, err)
		_, err = otpdtest.Call(c, &door.Guest, auth.Resumption{})
		require.NoError(t, err)
		me := client.FindAll[Player](c)[0]
		_, err = c.Follow(&me.Object, 0)
		require.NoError(t, err)
		_, err = otpdtest.Call(c, &me.Play, struct{}{})
		require.NoError(t, err)
		return me, func(move string) error { _, err := otpdtest.Call(c, &me.Push, move); return err }
	}

	ann, white := sit("ann")
	_, black := sit("bob")
	require.ErrorContains(t, black("e7e5"), "not your turn")
	require.ErrorContains(t, white("e2e5"), "not legal")
	require.NoError(t, white("e2e4"))
	w.Advance(thinkingTime - time.Second)
	require.Zero(t, ann.Wins)
	w.Advance(2 * time.Second)
	require.EqualValues(t, 1, ann.Wins)
}

// TestDeployment says what it takes to ship this code (go test -v), and fails if the server would have to stop for a migration.
func TestDeployment(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))
	otpdtest.CheckDeployment(t, "deployed.dc", classes, otpdtest.NeedsMigration)
}
