package otpdtest_test

import (
	"context"
	"errors"
	"fmt"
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

// foyer is a game that has nothing but accounts. Its processes are some way from the daemon, so that a login has steps.
type foyer struct {
	*otpdtest.World
	t        *testing.T
	registry *do.Registry
	role     string
	policy   accounts.Sessions
}

const foyerTrip = 10 * time.Millisecond

func newFoyer(t *testing.T, role string, policy accounts.Sessions) *foyer {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r)))
	return &foyer{World: otpdtest.New(t, r), t: t, registry: r, role: role, policy: policy}
}

func (f *foyer) open(name string) *ai.Repository {
	game, err := ai.Connect(f.Context(name), ai.Config{Registry: f.registry, Role: f.role})
	require.NoError(f.t, err)

	cfg := accounts.Config{Params: accounts.Cheap(), Guests: true, Sessions: f.policy, Log: f.Log("accounts")}
	f.Do(game, func(context.Context) error {
		_, err := accounts.Serve(game, cfg)
		return err
	})
	f.SetLink(name, otpdtest.Link{RoundTrip: foyerTrip})
	return game
}

// newcomer is a client with a Login.
type newcomer struct {
	*client.Repository
	runs int
	in   bool
}

func (f *foyer) dial(name string, login func(context.Context, *auth.Auth) error) *newcomer {
	n := &newcomer{}
	cfg := client.Config{Registry: f.registry, Login: func(ctx context.Context, c *client.Repository) error {
		n.runs++
		a, err := client.UberDOG[auth.Auth](c, auth.ID())
		if err != nil {
			return err
		}

		err = login(ctx, a)
		n.in = err == nil
		return err
	}}

	var err error
	n.Repository, err = client.Dial(f.Context(name), "", cfg)
	require.NoError(f.t, err)
	return n
}

// hasOneAccount checks that the client is logged in to the only account.
func (f *foyer) hasOneAccount(game *ai.Repository, n *newcomer) {
	require.NoError(f.t, n.Err())
	require.True(f.t, n.in)

	var all []do.ID
	f.Do(game, func(ctx context.Context) error {
		for row, err := range ai.List[auth.Account](ctx, game) {
			if err != nil {
				return err
			}
			all = append(all, row.ID)
		}
		return nil
	})
	require.Equal(f.t, []do.ID{n.Session().Account}, all)
}

func signsUp(password string) func(context.Context, *auth.Auth) error {
	return func(ctx context.Context, a *auth.Auth) error {
		_, err := a.SignUp.Call(ctx, auth.Login{Name: "Ann", Password: password})
		return err
	}
}

func entersAsGuest(ctx context.Context, a *auth.Auth) error {
	_, err := a.Guest.Call(ctx, auth.Resumption{})
	return err
}

// eachStep runs try with ever longer times, until that reports that the login was over by then.
func eachStep(t *testing.T, name string, try func(t *testing.T, after time.Duration) (over bool)) {
	steps := 0
	for over := false; !over && !t.Failed(); steps++ {
		require.Less(t, steps, 100)
		t.Run(fmt.Sprint(name, "/", steps), func(t *testing.T) {
			over = try(t, time.Duration(steps)*foyerTrip/2+time.Millisecond)
		})
	}
	require.Greater(t, steps, 5)
}

func TestTheGameDiesAtEachStepOfAFirstLogin(t *testing.T) {
	t.Parallel()
	logins := map[string]func(context.Context, *auth.Auth) error{
		"sign-up": signsUp("correct horse"),
		"guest":   entersAsGuest,
	}
	for name, login := range logins {
		for role, policy := range map[string]accounts.Sessions{"foyer": accounts.RefuseNew, "": accounts.AllowMany} {
			eachStep(t, fmt.Sprint(name, "/", policy), func(t *testing.T, after time.Duration) bool {
				f := newFoyer(t, role, policy)
				f.open("old")
				ann := f.dial("ann", login)
				f.Advance(after)
				over := ann.in

				f.Kill("old")
				f.Advance(time.Second)
				game := f.open("new")
				f.Advance(2 * time.Second)
				f.hasOneAccount(game, ann)
				return over
			})
		}
	}
}

// The session ends, too, so only the password tells that the second sign-up is the same player's.
func TestTheDaemonDiesAtEachStepOfASignUp(t *testing.T) {
	t.Parallel()
	eachStep(t, "step", func(t *testing.T, after time.Duration) bool {
		f := newFoyer(t, "", accounts.KickOld)
		f.open("old")
		first := f.dial("first", signsUp("correct horse"))
		f.Advance(after)
		if first.in {
			return true
		}

		f.Kill("first")
		f.Kill("old")
		f.RestartDaemon()
		game := f.open("new")
		again := f.dial("again", signsUp("correct horse"))
		f.Advance(2 * time.Second)
		f.hasOneAccount(game, again)
		return false
	})
}

func TestAnInterruptedSignUpKeepsItsNameFromOthers(t *testing.T) {
	t.Parallel()
	eachStep(t, "step", func(t *testing.T, after time.Duration) bool {
		f := newFoyer(t, "", accounts.KickOld)
		f.open("old")
		ann := f.dial("ann", signsUp("correct horse"))
		f.Advance(after)
		over := ann.in
		f.Kill("ann")
		f.Kill("old")

		game, made := f.open("new"), 0
		f.Do(game, func(ctx context.Context) (err error) {
			made, err = ai.Count[auth.Account](ctx, game)
			return err
		})
		other := f.dial("other", signsUp("battery staple"))
		f.Advance(time.Second)
		require.Equal(t, made == 1, errors.Is(other.Err(), client.CodeUnique), "%v", other.Err())
		require.Equal(t, 1, other.runs)
		return over
	})
}

func TestAFinishedSignUpIsNotRepeatedByAnotherSession(t *testing.T) {
	t.Parallel()
	f := newFoyer(t, "", accounts.KickOld)
	f.open("game")
	first, twin := f.dial("first", signsUp("correct horse")), f.dial("twin", signsUp("correct horse"))
	f.Advance(5 * time.Second)
	require.NotEqual(t, first.in, twin.in)
	require.ErrorIs(t, errors.Join(first.Err(), twin.Err()), client.CodeUnique)

	f.Kill("first")
	f.Kill("twin")
	later := f.dial("later", signsUp("correct horse"))
	f.Advance(5 * time.Second)
	require.ErrorIs(t, later.Err(), client.CodeUnique)
}

// The calls of the process that dies fail at once, and those of the other one are not disturbed.
func TestOneOfTwoProcessesDiesDuringLogins(t *testing.T) {
	t.Parallel()
	f := newFoyer(t, "", accounts.KickOld)
	f.open("left")
	f.open("right")
	var all []*newcomer
	for i := range 12 {
		all = append(all, f.dial(fmt.Sprint("guest ", i), entersAsGuest))
	}

	f.Advance(3 * foyerTrip)
	f.Kill("left")
	f.Advance(time.Second)

	runs := map[int]bool{}
	for _, n := range all {
		require.True(t, n.in)
		runs[n.runs] = true
	}
	require.Equal(t, map[int]bool{1: true, 2: true}, runs)
}
