package tavern

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// game is the street in a world of the test's own.
type game struct {
	*otpdtest.World
	t      *testing.T
	street *World
}

func newGame(t *testing.T, options ...otpdtest.Option) *game {
	registry, err := AIRegistry()
	require.NoError(t, err)
	g := &game{World: otpdtest.New(t, registry, append(options, otpdtest.FailOnAdviceOf("0.8.0"))...), t: t}
	g.AI("tavern", func(_ context.Context, r *ai.Repository) (err error) {
		g.street, err = NewAI(r, Options{Accounts: accounts.Config{Params: accounts.Cheap(), AddressBurst: -1, Log: g.Log("accounts")}})
		return err
	})
	require.NoError(t, g.street.Wait(t.Context()))
	return g
}

// avatars are those on the street.
func (g *game) avatars() []*AvatarAI {
	g.Settle()
	return ai.FindAll[AvatarAI](g.street.repo)
}

// stored is the avatar as the database has it.
func (g *game) stored(id do.ID) (a *Avatar) {
	g.Do(g.street.repo, func(ctx context.Context) error {
		row, err := ai.Load[Avatar](ctx, g.street.repo, id)
		a = row.Object
		return err
	})
	return a
}

// player is a client that a test steers.
type player struct {
	*client.Repository
	t *testing.T
}

func (g *game) player(name string) *player {
	registry, err := (&Bot{}).registry()
	require.NoError(g.t, err)
	r, err := client.Dial(g.Context(name), "", client.Config{Registry: registry})
	require.NoError(g.t, err)
	return &player{r, g.t}
}

// auth and realm are what a player calls first.
func (p *player) auth() *auth.Auth {
	a, err := client.UberDOG[auth.Auth](p.Repository, auth.ID())
	require.NoError(p.t, err)
	return a
}

func (p *player) realm() *Realm {
	r, err := client.UberDOG[Realm](p.Repository, RealmID())
	require.NoError(p.t, err)
	return r
}

func (p *player) register(name, password string) (auth.Identity, error) {
	return otpdtest.Call(p, &p.auth().Register, auth.Credentials{Name: name, Password: password})
}

func (p *player) login(name, password string) (auth.Identity, error) {
	return otpdtest.Call(p, &p.auth().Login, auth.Credentials{Name: name, Password: password})
}

func (p *player) enter(name string) (Arrival, error) {
	return otpdtest.Call(p, &p.realm().Enter, Entrance{Name: name})
}

func (p *player) leave() error {
	_, err := otpdtest.Call(p, &p.realm().Leave, Departure{})
	return err
}

// avatar waits until the player owns one.
func (p *player) avatar() (a *AvatarCL) {
	require.NoError(p.t, p.DoWait(p.t.Context(), func(ctx context.Context) (err error) {
		a, err = client.AwaitOwn[AvatarCL](ctx, p.Repository)
		return err
	}))
	return a
}

// join returns a new player on the street, and its avatar.
func (g *game) join(name string) (*player, *AvatarCL) {
	p := g.player(name)
	_, err := p.register(name, secret)
	require.NoError(g.t, err)
	_, err = p.enter(name)
	require.NoError(g.t, err)
	return p, p.avatar()
}

const secret = "correct horse battery"
