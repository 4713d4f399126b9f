package main

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/otpdtest/steptest"
	"github.com/otpd/otpd/uberdog/auth"
)

// TestDeployment says what it takes to ship this code (go test -v), and fails if the server would have to stop for a
// migration.
func TestDeployment(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))
	otpdtest.CheckDeployment(t, "deployed.dc", classes, otpdtest.NeedsMigration)
}

// TestPagePredictsTheSameStep fails if you change step on one side only. It is skipped if Node.js is missing.
func TestPagePredictsTheSameStep(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))

	steptest.Compare(t, steptest.Rule[Body, Stick]{
		Classes: classes,
		Class:   "Avatar",
		Step:    step,
		Starts: []Body{ // at the fountain and the gardens, and in the corners
			{X: 2, Y: 1},
			{X: -2, Y: -1},
			{X: 5, Y: 2},
			{X: -9.5, Y: -0.5},
			{X: -11, Y: -3},
			{X: 11, Y: 4.5},
			{X: 0.5, Y: 0.5, Indoors: true},
			{X: 9.5, Y: 5.75, Indoors: true},
		},
		Input: func(r *rand.Rand) Stick { return Stick{X: int8(r.IntN(3) - 1), Y: int8(r.IntN(3) - 1)} },
	}, "page/rules.js")
}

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
	heard       []string
}

// avatarView records what a player hears.
type avatarView struct {
	Avatar
	player *player
}

func (v *avatarView) OnHear(speech Speech) { v.player.heard = append(v.player.heard, speech.Text) }

// login connects a guest: a new one, or the one that has the token.
func (w *world) login(name, token string) *player {
	w.t.Helper()
	p := &player{w: w, name: name}
	registry := do.NewRegistry()
	require.NoError(w.t, new(game).classes(registry))
	require.NoError(w.t, registry.Behave(func() *avatarView { return &avatarView{player: p} }))
	w.SetLink(name, otpdtest.Link{RoundTrip: 100 * time.Millisecond, Loss: 0.05})
	c, err := client.Dial(w.Context(name), "", client.Config{Registry: registry})
	require.NoError(w.t, err)

	p.Repository = c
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

// buy buys a ware at today's price, and returns the number of the item.
func (p *player) buy(id string) uint32 {
	p.w.t.Helper()
	var ware Ware
	p.w.Do(p.w.game.repo, func(context.Context) error {
		ware, _ = wares.Get(p.w.game.repo, id)
		return nil
	})

	call(p, &p.avatar.Buy, Order{id, ware.Price})
	return p.avatar.Bag[len(p.avatar.Bag)-1].Number
}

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
