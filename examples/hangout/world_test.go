package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
)

type world struct {
	*otpdtest.World
	t    *testing.T
	game *game
}

// play runs a test in a world of one shard, and in one of three where messages overtake each other. A district has room
// for two.
func play(t *testing.T, test func(t *testing.T, w *world)) {
	for name, options := range map[string][]otpdtest.Option{
		"one shard": {otpdtest.FailOnAdviceOf("0.8.0")},
		"three shards": {
			otpdtest.FailOnAdviceOf("0.8.0"), otpdtest.Shards(3), otpdtest.Seed(1), otpdtest.DeliverInMemory(),
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := &world{World: otpdtest.New(t, nil, options...), t: t, game: &game{capacity: 2}}
			w.Start("game", func(ctx context.Context) error { return w.game.program().Run(ctx, ai.Config{}) })
			w.SetLink("game", otpdtest.Link{RoundTrip: 10 * time.Millisecond})
			w.SetDatabaseLink(otpdtest.Link{RoundTrip: 20 * time.Millisecond})
			w.Advance(time.Second)
			test(t, w)
		})
	}
}

// crash kills the daemon, so that only rows survive.
func (w *world) crash() {
	w.RestartDaemon()
	w.Advance(10 * time.Second)
}

type player struct {
	*client.Repository
	w           *world
	name, token string
	gate        *Gate
	profile     *Profile
	avatar      *Avatar // nil before enter
}

// login connects a guest: a new one, or the one that has the token.
func (w *world) login(name, token string) *player {
	w.t.Helper()
	registry := do.NewRegistry()
	require.NoError(w.t, new(game).classes(registry))
	w.SetLink(name, otpdtest.Link{RoundTrip: 100 * time.Millisecond, Loss: 0.05})
	c, err := client.Dial(w.Context(name), "", client.Config{Registry: registry})
	require.NoError(w.t, err)

	p := &player{Repository: c, w: w, name: name}
	a, err := client.UberDOG[auth.Auth](c, auth.ID())
	require.NoError(w.t, err)
	p.token = call(p, &a.Guest, auth.Resumption{Secret: token}).Token.Secret

	p.gate, err = client.UberDOG[Gate](c, gateID)
	require.NoError(w.t, err)
	w.Do(p, func(ctx context.Context) (err error) {
		p.profile, err = client.AwaitOwn[Profile](ctx, c)
		return err
	})
	return p
}

// enter brings the avatar into the town, and follows it.
func (p *player) enter() *player {
	p.w.t.Helper()
	call(p, &p.gate.Enter, none{})
	p.w.Do(p, func(ctx context.Context) (err error) {
		p.avatar, err = client.AwaitOwn[Avatar](ctx, p.Repository)
		if err != nil {
			return err
		}
		_, err = p.Follow(&p.avatar.Object, 0)
		return err
	})
	p.w.Advance(time.Second)
	return p
}

func (w *world) join(name string) *player { return w.login(name, "").enter() }

// friends returns two new players who are friends.
func (w *world) friends() (anna, bert *player) {
	anna = w.join("anna")
	bert = w.join("bert")
	call(anna, &anna.profile.Befriend, bert.id())
	call(bert, &bert.profile.Befriend, anna.id())
	return anna, bert
}

func (p *player) id() do.ID { return p.profile.ID() }

func (p *player) logout() {
	p.w.Kill(p.name)
	p.w.Advance(time.Second)
}

func (p *player) back() *player { return p.w.login(p.name, p.token).enter() }

// statusOf returns what the player's friends list shows of another player.
func (p *player) statusOf(other *player) string {
	if profile := client.Find[Profile](p.Repository, other.id()); profile != nil {
		return profile.Status
	}
	return "offline"
}

func (p *player) furniture() []*Furniture { return client.FindAll[Furniture](p.Repository) }

// call makes a call that must succeed, and lets its effects reach everybody.
func call[Req, Res any](p *player, c *do.Call[Req, Res], req Req) Res {
	p.w.t.Helper()
	res, err := otpdtest.Call(p, c, req)
	require.NoError(p.w.t, err)
	p.w.Advance(time.Second)
	return res
}

// begin starts a call that must succeed, and does not wait for it.
func begin[Req, Res any](p *player, c *do.Call[Req, Res], req Req) {
	require.NoError(p.w.t, p.Do(func(ctx context.Context) error {
		_, err := c.Call(ctx, req)
		assert.NoError(p.w.t, err)
		return nil
	}))
}

func refused[Req, Res any](p *player, c *do.Call[Req, Res], req Req, text string) {
	p.w.t.Helper()
	_, err := otpdtest.Call(p, c, req)
	require.ErrorContains(p.w.t, err, text)
	p.w.Advance(time.Second)
}
