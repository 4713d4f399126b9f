package otpdtest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// Main functions of a game connect by addresses, and run until their context ends.
func TestProgramsRunAsTheyAre(t *testing.T) {
	t.Parallel()
	w := New(t, nil)
	open := make(chan struct{})
	w.Start("game", func(ctx context.Context) error {
		connecting, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		r, err := ai.Connect(connecting, ai.Config{URL: "file:/no/such/file", Registry: registry(t), Name: "dogs"})
		if err != nil {
			return err
		}
		if err := r.Do(func(ctx context.Context) error {
			defer close(open)
			return kennel(ctx, r)
		}); err != nil {
			return err
		}
		return r.Run(ctx)
	})
	ended := ""
	w.Start("flippy", func(ctx context.Context) error {
		<-open // what programs wait for may be anything
		c, err := client.Dial(ctx, "play.example.com:7199", client.Config{Registry: registry(t)})
		if err != nil {
			return err
		}
		err = c.Do(func(ctx context.Context) error {
			defer c.Goodbye()
			return errors.Join(climb(ctx, c), look(ctx, c), c.Sleep(ctx, 10*time.Second))
		})
		err = errors.Join(err, c.Run(ctx))
		ended = "flippy went home"
		return err
	})
	w.Settle()
	require.Contains(t, w.Saw("flippy"), "Dog enters")
	require.Empty(t, ended)
	w.Advance(10 * time.Second)
	require.Equal(t, "flippy went home", ended)
}

// A game may run its repositories on goroutines of its own.
func TestRunOnItsOwnGoroutine(t *testing.T) {
	t.Parallel()
	w := New(t, registry(t))
	ctx, cancel := context.WithCancel(t.Context())
	r, err := ai.Connect(w.Context("game"), ai.Config{Registry: registry(t)})
	require.NoError(t, err)
	ended := make(chan error)
	go func() { ended <- r.Run(ctx) }()
	w.Do(r, func(ctx context.Context) error { return kennel(ctx, r) })
	flippy := w.Client("flippy", w.LetIn, look)
	require.Len(t, client.FindAll[Dog](flippy), 1)
	cancel()
	require.NoError(t, <-ended)
	w.Settle()
	require.Empty(t, client.FindAll[Dog](flippy), "what it ran went with it")
	flippy.Goodbye()
	require.NoError(t, flippy.Run(t.Context()), "it is over")
}

func TestLoginsWithAccounts(t *testing.T) {
	t.Parallel()
	r := registry(t)
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r)))
	w := New(t, r)
	w.AI("game", kennel, func(_ context.Context, r *ai.Repository) error {
		_, err := accounts.Serve(r, accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts")})
		return err
	})
	flippy := auth.Credentials{Name: "flippy", Password: "correct horse battery"}
	login := func(register bool) func(ctx context.Context, c *client.Repository) error {
		return func(ctx context.Context, c *client.Repository) error {
			a, err := client.UberDOG[auth.Auth](c, auth.ID())
			if err != nil {
				return err
			}
			if register {
				_, err = a.Register.Call(ctx, flippy)
				return err
			}
			_, err = a.Login.Call(ctx, flippy)
			return err
		}
	}
	first := w.Client("flippy", login(true), look)
	account := first.Session().Account
	require.False(t, account.IsZero())
	second := w.Client("flippy at home", login(false), look)
	require.Equal(t, account, second.Session().Account)
	var eject *client.EjectError
	require.ErrorAs(t, first.Err(), &eject, "one session for each account")
}

// life runs a short game and returns what everybody heard.
func life(t *testing.T, seed uint64) string {
	w := New(t, registry(t), Seed(seed))
	w.AI("game", kennel)
	var players []*client.Repository
	for _, name := range []string{"flippy", "dot", "gus", "remy"} {
		players = append(players, w.Client(name, climb, look))
	}
	w.AI("more", puppy, puppy)
	for i, p := range players {
		for _, d := range client.FindAll[Dog](p) {
			require.NoError(t, d.Bark.Send(strings.Repeat("!", i+1)))
		}
	}
	w.Settle()
	w.Kill("more")
	w.Advance(time.Minute)
	var ids strings.Builder
	for _, o := range players[0].View() {
		ids.WriteString(o.ID.String() + "\n")
	}
	return w.history() + ids.String()
}

func TestASeedIsARun(t *testing.T) {
	t.Parallel()
	plain := life(t, 0)
	require.Equal(t, plain, life(t, 0))
	runs := map[string]bool{plain: true}
	for seed := range uint64(5) {
		runs[life(t, seed+1)] = true
		require.True(t, runs[life(t, seed+1)])
	}
	require.Len(t, runs, 6, "other seeds are other runs")
}

// Functions that still wait at the end of a test return then. TestMain checks that no goroutine is left.
func TestEndsWhatWaits(t *testing.T) {
	t.Parallel()
	w := New(t, registry(t))
	game := w.AI("game", kennel)
	w.Start("dot", func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	})
	ended := false
	require.NoError(t, game.Do(func(ctx context.Context) error {
		defer func() { ended = true }()
		return game.Sleep(ctx, time.Hour)
	}))
	w.Settle()
	require.False(t, ended)
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(withPostgres{m}) }

type withPostgres struct{ m *testing.M }

func (p withPostgres) Run() int { return testpg.Main(p.m) }

func BenchmarkWorld(b *testing.B) {
	for b.Loop() {
		w := New(b, registry(b))
		w.AI("game", kennel)
		w.Client("flippy", climb, look)
		w.Client("dot", climb, look)
	}
}
