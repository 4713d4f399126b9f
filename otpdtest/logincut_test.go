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
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

type Lodger struct {
	do.Object
	Nights int64 `do:"required,db"`
}

type Reception struct {
	do.Object
	Choose do.Call[do.ID, struct{}] `do:"clsend"`
}

type ReceptionUD struct {
	Reception
	accounts *accounts.AuthUD
}

func (u *ReceptionUD) OnChoose(ctx context.Context, id do.ID) (struct{}, error) {
	return struct{}{}, u.accounts.Play(ctx, ai.Place{ID: id})
}

// hostel is a game with a role and one account. That has the first lodger at each login, and chooses one of the others.
type hostel struct {
	*otpdtest.World
	t        *testing.T
	registry *do.Registry
	policy   accounts.Sessions
	game     *ai.Repository
	games    int // how many were started
	lodgers  [3]do.ID
}

const hostelTrip = 10 * time.Millisecond

func newHostel(t *testing.T, policy accounts.Sessions) *hostel {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(
		auth.Register(r), accounts.Register(r), r.Class(Lodger{}), r.UberDOG(do.WellKnown(13), Reception{}, false),
		r.Behave(func() *ReceptionUD { return &ReceptionUD{} }),
	))
	h := &hostel{World: otpdtest.New(t, r, otpdtest.Shards(2)), t: t, registry: r, policy: policy}
	h.open()
	h.Do(h.game, func(ctx context.Context) (err error) {
		for i := 0; i < len(h.lodgers) && err == nil; i++ {
			h.lodgers[i], err = h.game.CreateStored(ctx, &Lodger{}, ai.Place{})
		}
		return err
	})
	c := h.Client("new")
	h.Do(c, func(ctx context.Context) error {
		a, err := client.UberDOG[auth.Auth](c, auth.ID())
		if err == nil {
			_, err = a.SignUp.Call(ctx, auth.Login{Name: "ann", Password: "correct horse"})
		}
		return err
	})
	h.Kill("new")
	h.Advance(time.Second)
	return h
}

func (h *hostel) name() string { return fmt.Sprint("game ", h.games) }

func (h *hostel) open() {
	h.games++
	game, err := ai.Connect(h.Context(h.name()), ai.Config{Registry: h.registry, Role: "hostel"})
	require.NoError(h.t, err)
	h.game = game
	h.Do(game, func(context.Context) error {
		u, err := accounts.Serve(game, accounts.Config{
			Params: accounts.Cheap(), Sessions: h.policy, Log: h.Log("accounts"),
			Objects: func(context.Context, auth.Identity) ([]ai.Place, error) { return []ai.Place{{ID: h.lodgers[0]}}, nil },
		})
		if err != nil {
			return err
		}
		return uberdog.Serve(game, do.WellKnown(13), &ReceptionUD{accounts: u})
	})
}

func (h *hostel) signIn(ctx context.Context, c *client.Repository) error {
	a, err := client.UberDOG[auth.Auth](c, auth.ID())
	if err == nil {
		_, err = a.SignIn.Call(ctx, auth.Login{Name: "ann", Password: "correct horse"})
	}
	return err
}

func (h *hostel) choose(n int) func(context.Context, *client.Repository) error {
	return func(ctx context.Context, c *client.Repository) error {
		desk, err := client.UberDOG[Reception](c, do.WellKnown(13))
		if err == nil {
			_, err = desk.Choose.Call(ctx, h.lodgers[n])
		}
		return err
	}
}

// cut replaces the game some round trips after step has begun, and reports whether step was done by then.
func (h *hostel) cut(trips int, c *client.Repository, step func(context.Context, *client.Repository) error) (done bool) {
	h.SetLink(h.name(), otpdtest.Link{RoundTrip: hostelTrip})
	require.NoError(h.t, c.Do(func(ctx context.Context) error {
		done = step(ctx, c) == nil
		return nil
	}))
	h.Advance(time.Duration(trips)*hostelTrip + time.Millisecond)
	before := done
	h.Kill(h.name())
	h.open()
	h.Advance(time.Second)
	return before
}

// owners returns the owner of each lodger, zero for one that is not in the world.
func (h *hostel) owners() (all [3]do.Channel) {
	h.Do(h.game, func(ctx context.Context) error {
		for i, id := range h.lodgers {
			if active, err := h.game.IsActive(ctx, id); err != nil {
				return err
			} else if active {
				all[i], err = h.game.OwnerOf(ctx, id)
				require.NoError(h.t, err)
			}
		}
		return nil
	})
	return all
}

// plays checks that a client gets in within a few seconds, and that nothing of it stays when it has left.
func (h *hostel) plays(name string, c *client.Repository, n int) {
	begun := h.Now()
	h.Do(c, func(ctx context.Context) error { return h.signIn(ctx, c) })
	h.Do(c, func(ctx context.Context) error { return h.choose(n)(ctx, c) })
	require.Less(h.t, h.Now().Sub(begun), 7*time.Second)
	h.Advance(2 * time.Second)
	var want [3]do.Channel
	want[0], want[n] = c.Session().Channel(), c.Session().Channel()
	require.Equal(h.t, want, h.owners())
	h.Kill(name)
	h.Advance(time.Second)
	require.Zero(h.t, h.owners())
}

func TestTheGameDiesAtEachStepOfALogin(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]func(h *hostel, c *client.Repository, done bool){
		"the same session tries again": func(h *hostel, c *client.Repository, _ bool) { h.plays("ann", c, 1) },
		"the player leaves, and comes back": func(h *hostel, _ *client.Repository, _ bool) {
			h.Kill("ann")
			h.Advance(time.Second)
			require.Zero(h.t, h.owners())
			h.plays("again", h.Client("again"), 1)
		},
		"the session stays, and another one logs in": func(h *hostel, c *client.Repository, _ bool) {
			if h.policy == accounts.KickOld || c.Session().Account.IsZero() {
				h.plays("again", h.Client("again"), 1)
			}
		},
	} {
		for _, policy := range []accounts.Sessions{accounts.KickOld, accounts.RefuseNew} {
			for trips, done := 0, false; !done && trips < 50; trips++ {
				t.Run(fmt.Sprint(name, "/", policy, "/", trips), func(t *testing.T) {
					h := newHostel(t, policy)
					c := h.Client("ann")
					done = h.cut(trips, c, h.signIn)
					next(h, c, done)
				})
			}
		}
	}
}

// The first session owns the lodger without having the account, and the second one replaces it as the holder.
func TestTheGameDiesDuringTwoLogins(t *testing.T) {
	t.Parallel()
	for trips := range 6 {
		h := newHostel(t, accounts.KickOld)
		c := h.Client("ann")
		h.cut(7, c, h.signIn)
		require.Equal(t, c.Session().Channel(), h.owners()[0])
		require.Zero(t, c.Session().Account)
		h.cut(trips, h.Client("again"), h.signIn)
		h.plays("third", h.Client("third"), 1)
	}
}

func TestTheGameDiesAtEachStepOfPlay(t *testing.T) {
	t.Parallel()
	for next := range 3 { // the lodger that the player chooses then; 0: the player leaves
		for trips, done := 0, false; !done && trips < 50; trips++ {
			t.Run(fmt.Sprint(next, "/", trips), func(t *testing.T) {
				h := newHostel(t, accounts.KickOld)
				c := h.Client("ann", h.signIn, h.choose(1))
				if done = h.cut(trips, c, h.choose(2)); next > 0 {
					h.plays("ann", c, next)
					return
				}
				h.Kill("ann")
				h.Advance(time.Second)
				require.Zero(t, h.owners())
			})
		}
	}
}

func TestTheGameDiesDuringALogout(t *testing.T) {
	t.Parallel()
	for trips := range 3 {
		h := newHostel(t, accounts.KickOld)
		h.cut(trips, h.Client("ann", h.signIn, h.choose(1)), func(_ context.Context, c *client.Repository) error {
			c.Goodbye()
			return nil
		})
		h.plays("again", h.Client("again"), 1)
	}
}

// give activates lodgers for a session, and does not make them end with it.
func (h *hostel) give(session do.Channel, ids ...do.ID) {
	for _, id := range ids {
		h.Do(h.game, func(ctx context.Context) error {
			_, err := h.game.Activate(ctx, id, ai.Place{Owner: session})
			return err
		})
	}
}

func TestALoginTakesWhatAnEndedSessionHasLeft(t *testing.T) {
	t.Parallel()
	h := newHostel(t, accounts.KickOld)
	h.give(h.Client("before").Session().Channel(), h.lodgers[:2]...)
	h.Kill("before")
	h.plays("ann", h.Client("ann"), 1)
}

func TestALoginLeavesAloneWhatALiveSessionHas(t *testing.T) {
	t.Parallel()
	h := newHostel(t, accounts.KickOld)
	other := h.Client("other", h.LetIn).Session().Channel()
	h.give(other, h.lodgers[0])
	h.Expect("still in the world, owned by " + other.String())
	c := h.Client("ann")
	require.ErrorIs(t, c.DoWait(t.Context(), func(ctx context.Context) error { return h.signIn(ctx, c) }), client.CodeExists)
	h.Kill("ann")
	h.Advance(time.Second)
	require.Equal(t, other, h.owners()[0])
}
