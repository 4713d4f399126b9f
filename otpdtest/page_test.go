package otpdtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// docs/games/testing-games.md shows this code.

// Hall is the root of the world.
type Hall struct {
	do.Object
	Open []do.Zone `do:"required,broadcast,open,default=[1]"` // clients may look into zone 1
}

// Lamp hangs in the hall. Every player who sees it may press its button.
type Lamp struct {
	do.Object
	On    bool                  `do:"required,broadcast"`
	Press do.Call[string, bool] `do:"clsend,max=24"`
}

// LampAI is the Lamp in the AI process. It switches itself off.
type LampAI struct {
	Lamp
	repo *ai.Repository
}

func (l *LampAI) OnPress(who string) (bool, error) {
	if who == "" {
		return false, errors.New("say who you are")
	}
	l.On = !l.On
	l.repo.After(time.Minute, func(context.Context) error {
		l.On = false
		return l.Save()
	})
	return l.On, nil
}

func hall() do.Location { return do.Location{Parent: do.WellKnown(1), Zone: 1} }

// classes returns the registry of the game, with the behaviours of AI and client.
func classes() (*do.Registry, error) {
	r := do.NewRegistry()
	return r, errors.Join(r.Class(Hall{}), r.Class(Lamp{}), r.Behave(func() *LampAI { return &LampAI{} }))
}

// build creates the world. The AI's main function calls it, too.
func build(ctx context.Context, r *ai.Repository) error {
	lamp := do.New[LampAI]()
	lamp.repo = r
	return errors.Join(
		r.CreateWait(ctx, do.New[Hall](), ai.Place{ID: hall().Parent}),
		r.CreateWait(ctx, lamp, ai.Place{At: hall()}),
	)
}

// look opens an interest in the hall. The client's main function calls it, too.
func look(ctx context.Context, c *client.Repository) error {
	view, err := c.AddInterest(hall().Parent, hall().Zone)
	if err != nil {
		return err
	}
	return view.Wait(ctx)
}

func TestLampStaysForTheNextAI(t *testing.T) {
	registry, err := classes()
	require.NoError(t, err)
	w := otpdtest.New(t, registry)
	first, err := ai.Connect(w.Context("first"), ai.Config{Registry: registry, Role: "game"})
	require.NoError(t, err)
	w.Do(first, func(ctx context.Context) error { return build(ctx, first) })
	w.Kill("first") // or first.Close(), for an orderly end
	second, err := ai.Connect(w.Context("second"), ai.Config{Registry: registry, Role: "game"})
	require.NoError(t, err)
	w.Settle()
	require.Len(t, ai.FindAll[LampAI](second), 1)
}

func TestLamp(t *testing.T) {
	registry, err := classes()
	require.NoError(t, err)
	w := otpdtest.New(t, registry, otpdtest.FailOnAdviceOf("0.8.0"))
	w.AI("game", build)
	flippy := w.Client("flippy", w.LetIn, look)
	w.Client("duke", w.LetIn, look)
	require.Equal(t, "Lamp enters Hall/1 {On:false}\n", w.Saw("duke"))

	lamp := client.FindAll[Lamp](flippy)[0]
	on, err := otpdtest.Call(flippy, &lamp.Press, "Flippy")
	require.NoError(t, err)
	require.True(t, on)
	require.Equal(t, "Lamp.On false -> true\n", w.Saw("duke"))

	w.Advance(time.Minute)
	require.False(t, lamp.On)
}

func TestLampWantsAName(t *testing.T) {
	registry, err := classes()
	require.NoError(t, err)
	w := otpdtest.New(t, registry)
	w.AI("game", build)
	flippy := w.Client("flippy", w.LetIn, look)
	lamp := client.FindAll[Lamp](flippy)[0]

	_, err = otpdtest.Call(flippy, &lamp.Press, "")
	require.ErrorIs(t, err, client.CodeHandler)
	require.ErrorContains(t, err, "say who you are")
}

func TestAccounts(t *testing.T) {
	registry, err := classes()
	require.NoError(t, err)
	require.NoError(t, errors.Join(auth.Register(registry), accounts.Register(registry)))
	w := otpdtest.New(t, registry)
	w.AI("game", build, func(_ context.Context, r *ai.Repository) error {
		_, err := accounts.Serve(r, accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts")})
		return err
	})
	register := func(ctx context.Context, c *client.Repository) error {
		a, err := client.UberDOG[auth.Auth](c, auth.ID())
		if err != nil {
			return err
		}
		_, err = a.SignUp.Call(ctx, auth.Login{Name: "Flippy", Password: "correct horse"})
		return err
	}
	flippy := w.Client("flippy", register, look)
	require.False(t, flippy.Session().Account.IsZero())
}

func TestWhatGoesWrong(t *testing.T) {
	registry, err := classes()
	require.NoError(t, err)
	w := otpdtest.New(t, registry)
	w.AI("game", build)
	flippy := w.Client("flippy", w.LetIn, look)
	w.Saw("flippy")

	w.Disconnect("flippy")
	require.ErrorIs(t, flippy.Err(), client.CodeLinkLost)
	w.Client("flippy", w.LetIn, look) // comes back

	w.Kill("game") // and its objects go with it
	require.Contains(t, w.Saw("flippy"), "Lamp is deleted\n")
}
