package main

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/otpdtest/steptest"
	"github.com/otpd/otpd/uberdog/auth"
)

func TestCoinsAreCollectedAndKept(t *testing.T) {
	g, classes, token := new(game), do.NewRegistry(), ""
	require.NoError(t, g.classes(classes))
	w := otpdtest.New(t, classes, otpdtest.FailOnAdviceOf("0.8.0"))
	w.Start("server", func(ctx context.Context) error { return g.server().Run(ctx, ai.Config{}) })
	join := func(name string) (*client.Repository, *Avatar) {
		c := w.Client(name)
		door, err := client.UberDOG[auth.Auth](c, auth.ID())
		require.NoError(t, err)
		guest, err := otpdtest.Call(c, &door.Guest, auth.Resumption{Secret: token})
		require.NoError(t, err)
		token = guest.Token.Secret
		me := client.FindAll[Avatar](c)[0]
		_, err = c.Follow(&me.Object, 0)
		require.NoError(t, err)
		return c, me
	}

	c, me := join("today")
	w.Do(g.repo, func(context.Context) error { return g.dropCoin(2, 0) })
	stick, err := client.Predict(c, &me.Stick, func(b Body, _ Stick) Body { return b })
	require.NoError(t, err)
	for range 15 {
		require.NoError(t, stick.Input(Stick{X: 1}))
		w.Advance(time.Second / 30)
	}
	require.InDelta(t, speed*0.5, me.Body.X, 0.1)
	require.Positive(t, me.Score)

	_, again := join("tomorrow")
	require.Equal(t, me.Score, again.Score)

	// A lantern costs a coin, and is still there after a crash of the server.
	c, builder := join("builder")
	_, err = otpdtest.Call(c, &builder.Place, struct{}{})
	require.NoError(t, err)
	w.Kill("builder")
	w.Advance(time.Second)
	w.RestartDaemon()
	w.Advance(10 * time.Second)

	c, visitor := join("visitor")
	w.Settle()
	require.Len(t, client.FindAll[Lantern](c), 1)
	require.Equal(t, me.Score-1, visitor.Score)
}

// TestClientsPredictTheSameStep fails if you change step on one side only. It skips a client whose tool, such as
// Node.js, is missing: go test -v says so.
func TestClientsPredictTheSameStep(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))

	steptest.Compare(t, steptest.Rule[Body, Stick]{
		Classes: classes,
		Class:   "Avatar",
		Step:    step,
		Input:   func(r *rand.Rand) Stick { return Stick{X: int8(r.IntN(3) - 1), Y: int8(r.IntN(3) - 1)} },
	}, "*/rules.*")
}

// TestDeployment says what it takes to ship this code (go test -v), and fails if the server would have to stop for a migration.
func TestDeployment(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))
	otpdtest.CheckDeployment(t, "deployed.dc", classes, otpdtest.NeedsMigration)
}
