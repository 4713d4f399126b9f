package accounts_test

import (
	"context"
	"errors"
	"log/slog"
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
	"github.com/otpd/otpd/wire"
)

type Rider struct {
	do.Object
	Account do.ID `do:"required,db,index"`
}

// Groom has its Account only in its row.
type Groom struct {
	do.Object
	Account do.ID `do:"db,rowonly,index"`
	Gold    int32 `do:"required,db"`
}

type Stable struct {
	do.Object
	Choose do.Call[do.ID, struct{}] `do:"clsend"`
}

type StableUD struct {
	Stable
	accounts *accounts.AuthUD
}

func (s *StableUD) OnChoose(ctx context.Context, id do.ID) (struct{}, error) {
	return struct{}{}, s.accounts.Play(ctx, ai.Place{ID: id, At: paddock})
}

var (
	paddock  = do.Location{Parent: do.WellKnown(1), Zone: 1}
	stableID = do.WellKnown(7)
)

// ranch is a game that passes whatever id a player names to Play.
type ranch struct {
	*otpdtest.World
	t       *testing.T
	game    *ai.Repository
	objects []ai.Place // what Config.Objects returns
	entered []do.ID    // the riders that have come into the world
}

type RiderAI struct {
	Rider
	ranch *ranch
}

func (r *RiderAI) OnGenerate() { r.ranch.entered = append(r.ranch.entered, r.ID()) }

func newRanch(t *testing.T) *ranch {
	w, r := &ranch{t: t}, do.NewRegistry()
	require.NoError(t, errors.Join(
		auth.Register(r), accounts.Register(r), r.Class(Meadow{}), r.Class(Groom{}), r.Class(Camper{}),
		r.Behave(func() *RiderAI { return &RiderAI{ranch: w} }),
		r.UberDOG(stableID, Stable{}, false), r.Behave(func() *StableUD { return new(StableUD) })))

	objects := func(context.Context, auth.Identity) ([]ai.Place, error) { return w.objects, nil }
	w.World = otpdtest.New(t, r)
	w.game = w.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		cfg := accounts.Config{Guests: true, Objects: objects, Log: slog.New(slog.DiscardHandler)}
		service, err := accounts.Serve(repo, cfg)
		require.NoError(t, err)
		require.NoError(t, uberdog.Serve(repo, stableID, &StableUD{accounts: service}))
		return repo.CreateWait(ctx, new(Meadow), ai.Place{ID: paddock.Parent})
	})
	return w
}

func (w *ranch) guest(name string) (*client.Repository, do.ID, error) {
	c := w.Client(name)
	door, err := client.UberDOG[auth.Auth](c, auth.ID())
	require.NoError(w.t, err)

	login, err := otpdtest.Call(c, &door.Guest, auth.Resumption{})
	return c, login.Identity.Account, err
}

func (w *ranch) store(o any) (id do.ID) {
	w.Do(w.game, func(ctx context.Context) (err error) {
		id, err = w.game.CreateStored(ctx, o, ai.Place{})
		return err
	})
	return id
}

func (w *ranch) choose(c *client.Repository, id do.ID) error {
	stable, err := client.UberDOG[Stable](c, stableID)
	require.NoError(w.t, err)

	_, err = otpdtest.Call(c, &stable.Choose, id)
	w.Settle()
	return err
}

func TestPlayRefusesTheObjectOfAnotherAccount(t *testing.T) {
	w := newRanch(t)
	annsClient, ann, _ := w.guest("ann")
	c, bob, _ := w.guest("bob")
	hers, his := w.store(&Rider{Account: ann}), w.store(&Rider{Account: bob})
	require.NoError(t, w.choose(c, his))

	require.ErrorIs(t, w.choose(c, hers), wire.CodeDenied)
	require.ErrorIs(t, w.choose(c, w.store(&Groom{Account: ann})), wire.CodeDenied)
	require.Equal(t, []do.ID{his}, w.entered)

	require.NoError(t, w.choose(annsClient, hers))
	require.ErrorIs(t, w.choose(c, hers), wire.CodeDenied, "while she plays it")
	require.NotNil(t, client.Find[Rider](c, his), "a refusal leaves him his character")

	for _, free := range []any{&Rider{}, &Groom{}, &Groom{Account: bob}, &Camper{}} {
		require.NoError(t, w.choose(c, w.store(free)), "%T", free)
	}
}

// An account's row has no field Account, and the login of its owner would wait for it.
func TestPlayRefusesAnAccount(t *testing.T) {
	w := newRanch(t)
	_, ann, _ := w.guest("ann")
	c, _, _ := w.guest("bob")

	require.ErrorIs(t, w.choose(c, ann), wire.CodeDenied)
}

func TestPlayRefusesAnObjectThatIsSoldWhileItWaits(t *testing.T) {
	w := newRanch(t)
	annsClient, ann, _ := w.guest("ann")
	c, _, _ := w.guest("bob")
	rider := w.store(&Rider{})
	require.NoError(t, w.choose(annsClient, rider))

	var refusal error
	require.NoError(t, c.Do(func(ctx context.Context) error {
		stable, err := client.UberDOG[Stable](c, stableID)
		require.NoError(t, err)
		_, refusal = stable.Choose.Call(ctx, rider)
		return nil
	}))
	w.Advance(100 * time.Millisecond)

	w.Do(w.game, func(context.Context) error {
		ai.Find[RiderAI](w.game, rider).Account = ann
		return nil
	})
	w.Disconnect("ann")
	w.Advance(time.Second)

	require.ErrorIs(t, refusal, wire.CodeDenied)
	require.Nil(t, ai.Find[RiderAI](w.game, rider))
}

func TestALoginGetsNoObjectOfAnotherAccount(t *testing.T) {
	w := newRanch(t)
	_, ann, _ := w.guest("ann")
	w.objects = []ai.Place{{ID: w.store(&Rider{}), At: paddock}, {ID: w.store(&Rider{Account: ann}), At: paddock}}

	_, _, err := w.guest("bob")
	require.ErrorContains(t, err, "the game has a bug")
	require.Empty(t, w.entered)
}
