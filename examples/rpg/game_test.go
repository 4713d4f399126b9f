package main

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
)

// world runs the real program. Its players have a round trip of 100 ms and lose 5 % of their packets, and the game is 10 ms from the daemon.
type world struct {
	*otpdtest.World
	t    *testing.T
	game *game
}

// play runs a test in a world of one shard, and in one of several where messages overtake each other.
func play(t *testing.T, test func(t *testing.T, w *world)) {
	for name, options := range map[string][]otpdtest.Option{"one shard": nil, "three shards": {otpdtest.Shards(3), otpdtest.Seed(1)}} {
		t.Run(name, func(t *testing.T) {
			w := &world{World: otpdtest.New(t, nil, append(options, otpdtest.FailOnAdviceOf("0.8.0"))...), t: t}
			w.start("game")
			test(t, w)
		})
	}
}

func (w *world) start(name string) {
	g := &game{}
	w.game = g
	w.Start(name, func(ctx context.Context) error { return g.program().Run(ctx, ai.Config{}) })
	w.SetLink(name, otpdtest.Link{RoundTrip: 10 * time.Millisecond})
	w.Advance(time.Second)
}

// player is a client.
type player struct {
	*client.Repository
	w           *world
	name, token string
	realm       *RealmView
	me          *HeroView
	predictor   *client.Predictor[Body, Stick]

	lines  []Line
	answer func(ctx context.Context, question string) bool
}

type HeroView struct {
	Hero
	p *player
}

func (h *HeroView) OnAsk(ctx context.Context, q string) (bool, error) { return h.p.answer(ctx, q), nil }

func (h *HeroView) OnHear(l Line) { h.p.lines = append(h.p.lines, l) }

type RealmView struct {
	Realm
	p *player
}

func (r *RealmView) OnHear(l Line) { r.p.lines = append(r.p.lines, l) }

// login connects a guest: a new one, or the one that has the token.
func (w *world) login(name, token string) *player {
	w.t.Helper()
	p := &player{w: w, name: name, answer: func(context.Context, string) bool { return true }}
	registry := do.NewRegistry()
	require.NoError(w.t, errors.Join(
		(&game{}).classes(registry),
		registry.Behave(func() *HeroView { return &HeroView{p: p} }), registry.Behave(func() *RealmView { return &RealmView{p: p} }),
	))
	w.SetLink(name, otpdtest.Link{RoundTrip: 100 * time.Millisecond, Jitter: 10 * time.Millisecond, Loss: 0.05})
	var err error
	p.Repository, err = client.Dial(w.Context(name), "", client.Config{Registry: registry})
	require.NoError(w.t, err)
	a, err := client.UberDOG[auth.Auth](p.Repository, auth.ID())
	require.NoError(w.t, err)
	p.token = call(p, &a.Guest, auth.Resumption{Secret: token}).Token.Secret
	p.realm, err = client.UberDOG[RealmView](p.Repository, realmID())
	require.NoError(w.t, err)
	return p
}

// join is a new player with a new hero.
func (w *world) join(name string) *player {
	w.t.Helper()
	p := w.login(name, "")
	return p.enter(call(p, &p.realm.Create, name))
}

func (p *player) enter(id do.ID) *player {
	p.w.t.Helper()
	call(p, &p.realm.Play, id)
	p.me = client.Find[HeroView](p.Repository, id)
	var err error
	p.predictor, err = client.Predict(p.Repository, &p.me.Stick, Step)
	require.NoError(p.w.t, err)
	return p
}

func (p *player) logout() {
	p.w.Kill(p.name)
	p.w.Advance(time.Second)
}

// back logs in again, with the same hero.
func (p *player) back() *player { return p.w.login(p.name, p.token).enter(p.me.ID()) }

// try makes a call, and lets its effects reach everybody.
func try[Req, Res any](p *player, c *do.Call[Req, Res], req Req) (Res, error) {
	defer p.w.Advance(600 * time.Millisecond)
	return otpdtest.Call(p, c, req)
}

func call[Req, Res any](p *player, c *do.Call[Req, Res], req Req) Res {
	p.w.t.Helper()
	res, err := try(p, c, req)
	require.NoError(p.w.t, err)
	return res
}

func refused[Req, Res any](p *player, c *do.Call[Req, Res], req Req, text string) {
	p.w.t.Helper()
	_, err := try(p, c, req)
	require.ErrorContains(p.w.t, err, text)
}

// twice makes two calls at once, as a modified client could, and returns how many have succeeded.
func twice[Req, Res any](p *player, c *do.Call[Req, Res], a, b Req) (done int) {
	for _, req := range []Req{a, b} {
		require.NoError(p.w.t, p.Do(func(ctx context.Context) error {
			if _, err := c.Call(ctx, req); err == nil {
				done++
			}
			return nil
		}))
	}
	p.w.Advance(3 * time.Second)
	return done
}

// hold plays frames with one input, and lets the last one reach everybody.
func (p *player) hold(in Stick, d time.Duration) {
	const frame = time.Second / 60
	for range d / frame {
		for range p.predictor.Due() {
			in.Seen = p.w.Now().Add(-200 * time.Millisecond)
			require.NoError(p.w.t, p.predictor.Input(in))
		}
		p.w.Advance(frame)
	}
	p.w.Advance(time.Second)
}

// sees returns a hero as the player's client has it, or nil.
func (p *player) sees(other *player) *HeroView {
	return client.Find[HeroView](p.Repository, other.me.ID())
}

// change changes a player's hero on the server.
func (p *player) change(f func(h *HeroAI) error) {
	p.w.Do(p.w.game.repo, func(context.Context) error { return f(ai.Find[HeroAI](p.w.game.repo, p.me.ID())) })
	p.w.Advance(600 * time.Millisecond)
}

func (p *player) put(x, y float64) {
	p.change(func(h *HeroAI) error { return h.teleport(onLand(Spot{X: x, Y: y}), x, y) })
}
