package main

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
)

// world runs the real program.
type world struct {
	*otpdtest.World
	t            *testing.T
	above, below *game
}

// play runs a test in a world of one shard, and in one of several where messages overtake each other.
func play(t *testing.T, test func(t *testing.T, w *world)) {
	for name, options := range map[string][]otpdtest.Option{"one shard": nil, "three shards": {otpdtest.Shards(3), otpdtest.Seed(1)}} {
		t.Run(name, func(t *testing.T) {
			w, classes := &world{t: t, above: &game{land: surface}, below: &game{land: cave}}, do.NewRegistry()
			require.NoError(t, w.above.classes(classes))
			w.World = otpdtest.New(t, classes, append(options, otpdtest.FailOnAdviceOf("0.8.0"))...)
			w.Start("game", func(ctx context.Context) error { return program(w.above, w.below).Run(ctx, ai.Config{}) })
			w.Advance(time.Second)
			test(t, w)
		})
	}
}

// player is a client with a round trip of 60 ms.
type player struct {
	*client.Repository
	w           *world
	name, token string
	me          *Player
	stick       *client.Predictor[Body, Stick]
}

// login connects a guest: a new one, or the one that has the token.
func (w *world) login(name, token string) *player {
	w.t.Helper()
	w.SetLink(name, otpdtest.Link{RoundTrip: 60 * time.Millisecond})
	p := &player{Repository: w.Client(name), w: w, name: name}
	door, err := client.UberDOG[auth.Auth](p.Repository, auth.ID())
	require.NoError(w.t, err)
	p.token = call(p, &door.Guest, auth.Resumption{Secret: token}).Token.Secret
	p.me = client.FindAll[Player](p.Repository)[0]
	_, err = p.Follow(&p.me.Object, 0)
	require.NoError(w.t, err)
	p.stick, err = client.Predict(p.Repository, &p.me.Stick, func(b Body, _ Stick) Body { return b })
	require.NoError(w.t, err)
	w.Advance(time.Second)
	return p
}

// afterCrash kills the daemon, and logs in again.
func (p *player) afterCrash() *player {
	p.w.Kill(p.name)
	p.w.Advance(time.Second)
	p.w.RestartDaemon()
	p.w.Advance(10 * time.Second)
	return p.w.login(p.name, p.token)
}

// try makes a call, and lets its effects reach everybody.
func try[Req, Res any](p *player, c *do.Call[Req, Res], req Req) (Res, error) {
	defer p.w.Advance(300 * time.Millisecond)
	return otpdtest.Call(p, c, req)
}

func call[Req, Res any](p *player, c *do.Call[Req, Res], req Req) Res {
	p.w.t.Helper()
	res, err := try(p, c, req)
	require.NoError(p.w.t, err)
	return res
}

func refused[Req any](p *player, c *do.Call[Req, none], req Req, text string) {
	p.w.t.Helper()
	_, err := try(p, c, req)
	require.ErrorContains(p.w.t, err, text)
}

func (p *player) walk(in Stick, steps int) {
	for range steps {
		require.NoError(p.w.t, p.stick.Input(in))
		p.w.Advance(time.Second / 30)
	}
	p.w.Advance(time.Second)
}

// change changes the player on the server.
func (p *player) change(f func(*PlayerAI) error) {
	repo := map[do.ID]*game{surface: p.w.above, cave: p.w.below}[p.me.Location().Parent].repo
	p.w.Do(repo, func(context.Context) error { return f(ai.Find[PlayerAI](repo, p.me.ID())) })
	p.w.Advance(time.Second)
}

func (p *player) put(at Spot) {
	p.change(func(me *PlayerAI) error { me.Body.X, me.Body.Y = at.X, at.Y; return nil })
}

func (p *player) give(goods Goods) {
	p.change(func(me *PlayerAI) error { return add(me.Bag, goods, 1) })
}

// nearest returns the nearest thing of a kind that the player sees, or nil.
func (p *player) nearest(kind string) (found *Thing) {
	for _, t := range client.FindAll[Thing](p.Repository) {
		if t.Kind == kind && (found == nil || t.Pos.to(p.me.spot()) < found.Pos.to(p.me.spot())) {
			found = t
		}
	}
	return found
}

func (p *player) build(kind string, at Spot) *Thing {
	p.w.t.Helper()
	call(p, &p.me.Build, Plan{kind, at})
	return p.nearest(kind)
}

func (p *player) demolish(t *Thing) {
	p.w.t.Helper()
	for range 3 {
		call(p, &p.me.Hit, t.ID())
	}
}

// view describes all things that the player sees.
func (p *player) view() map[do.ID][2]any {
	things := map[do.ID][2]any{}
	for _, t := range client.FindAll[Thing](p.Repository) {
		things[t.ID()] = [2]any{t.Kind, t.Pos}
	}
	return things
}

// lake is a spot of open water, far from home, where no wolf can follow.
var lake = func() Spot {
	s := Spot{X: 5000}
	for !s.wet() || !(Spot{s.X - 3, 0}).wet() || !(Spot{s.X + 3, 0}).wet() {
		s.X++
	}
	return s
}()

// shore is the last dry tile east of home.
var shore = func() (s Spot) {
	for !(Spot{s.X + 1, 0}).wet() {
		s.X++
	}
	return s
}()

func TestAllStaysAsItWasLeft(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		ann := w.login("ann", "")
		tree := ann.nearest("tree")
		ann.put(Spot{tree.Pos.X + 1, tree.Pos.Y})
		ann.demolish(tree)
		require.Equal(t, Goods{"wood": 4}, ann.me.Bag)
		refused(ann, &ann.me.Hit, tree.ID(), "out of reach")

		ann.put(Spot{})
		ann.give(Goods{"wood": 3, "seeds": 1})
		ann.build("wall", Spot{1, 0})
		crop, chest := ann.build("crop", Spot{0, 1}).ID(), ann.build("chest", Spot{-1, 0}).ID()
		call(ann, &ann.me.Use, chest)
		require.Empty(t, ann.me.Bag)
		before := ann.view()

		ann.put(lake)
		w.Advance(ripeAfter)
		require.Nil(t, ai.Find[Thing](w.above.repo, chest), "home sleeps")
		ann = ann.afterCrash()
		require.Equal(t, lake, ann.me.spot())
		ann.put(Spot{})
		require.Equal(t, before, ann.view())
		call(ann, &ann.me.Use, chest)
		call(ann, &ann.me.Hit, crop)
		require.Equal(t, Goods{"wood": 2, "seeds": 3}, ann.me.Bag, "the crop has ripened")
	})
}

func TestBuildingNeedsGoodsAndRoom(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		ann := w.login("ann", "")
		refused(ann, &ann.me.Build, Plan{"wall", Spot{1, 0}}, "you need more wood")
		ann.give(Goods{"wood": 11})
		ann.build("wall", Spot{1, 0})
		refused(ann, &ann.me.Build, Plan{"chest", Spot{1.2, 0}}, "no room")
		refused(ann, &ann.me.Build, Plan{"boat", Spot{0, 1}}, "no room")
		refused(ann, &ann.me.Build, Plan{"wall", Spot{9, 0}}, "out of reach")
		require.Equal(t, Goods{"wood": 10}, ann.me.Bag)
		ann.walk(Stick{X: 1}, 30)
		require.InDelta(t, 0.18, ann.me.Body.X, 0.01, "the wall is in the way")
	})
}

func TestOfTwoWhoFellATreeOneGetsItsWood(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		both := []*player{w.login("ann", ""), w.login("bob", "")}
		tree := both[0].nearest("tree")
		for _, p := range both {
			p.put(Spot{tree.Pos.X + 1, tree.Pos.Y})
			call(p, &p.me.Hit, tree.ID())
		}
		for _, p := range both {
			require.NoError(t, p.Do(func(ctx context.Context) error { _, _ = p.me.Hit.Call(ctx, tree.ID()); return nil }))
		}
		w.Advance(time.Second)
		require.EqualValues(t, 4, both[0].me.Bag["wood"]+both[1].me.Bag["wood"])
	})
}

func TestABoatKeepsItsCargo(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		ann := w.login("ann", "")
		ann.put(shore)
		ann.give(Goods{"wood": 20})
		boat, chest := ann.build("boat", Spot{shore.X + 2, 0}).ID(), ann.build("chest", shore).ID()
		call(ann, &ann.me.Use, chest)
		for _, parent := range []do.ID{boat, surface, boat} {
			call(ann, &ann.me.Use, boat)
			require.Equal(t, parent, client.Find[Thing](ann.Repository, chest).Location().Parent)
		}
		ann.walk(Stick{X: 1}, 60)
		require.True(t, ann.me.Body.Sailing)
		require.Greater(t, ann.me.Body.X, shore.X+12, "in the next cell")
		refused(ann, &ann.me.Use, boat, "no room")

		w.Advance(10 * time.Second) // save=
		ann = ann.afterCrash()
		require.Equal(t, ann.me.spot(), ann.nearest("boat").Pos)
		require.Equal(t, boat, ann.nearest("chest").Location().Parent)
		ann.demolish(ann.nearest("boat"))
		require.Equal(t, Goods{"wood": 20}, ann.me.Bag)
		require.Nil(t, ann.afterCrash().nearest("chest"))
	})
}

func TestWolvesExistOnlyNearPlayersAndLeaveTheBag(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		require.Empty(t, ai.FindAll[Wolf](w.above.repo))
		ann := w.login("ann", "")
		ann.give(Goods{"gems": 3})
		wolves := ai.FindAll[Wolf](w.above.repo)
		ann.put(wolves[0].Pos)
		for range 4 {
			call(ann, &ann.me.Hit, wolves[0].ID())
		}
		require.Nil(t, ai.Find[Wolf](w.above.repo, wolves[0].ID()))
		require.Less(t, ann.me.HP, int32(maxHP))

		// The order of the wolves is random, and one of them lives on a shore.
		wolves = slices.DeleteFunc(wolves[1:], func(wolf *Wolf) bool { return Spot{wolf.Pos.X, wolf.Pos.Y - 3}.wet() })
		den := wolves[0].Pos
		ann.put(Spot{den.X, den.Y - 3})
		w.Advance(9 * time.Second)
		require.Equal(t, Spot{}, ann.me.spot())
		require.Empty(t, ann.me.Bag)
		ann.put(Spot{den.X, den.Y - 3})
		ann.demolish(ann.nearest("sack"))
		require.Equal(t, Goods{"gems": 3}, ann.me.Bag)

		w.Kill("ann")
		w.Advance(2 * time.Minute)
		require.Empty(t, ai.FindAll[Wolf](w.above.repo))
		require.Empty(t, ai.FindAll[Thing](w.above.repo))
	})
}

func TestALoginGoesOnInTheCave(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		ann := w.login("ann", "")
		ann.give(Goods{"wood": 1})
		ann.put(Spot{-3, -3})
		call(ann, &ann.me.Use, ann.nearest("ladder").ID())
		w.Advance(time.Second)
		require.Nil(t, ann.nearest("tree"))
		require.NotNil(t, ann.nearest("crystal"))
		ann.build("wall", Spot{-3, -2})

		ann = ann.afterCrash()
		require.Equal(t, cave, ann.me.Location().Parent)
		require.True(t, w.below.repo.Runs(ann.me.ID()))
		ann.demolish(ann.nearest("wall"))
		call(ann, &ann.me.Use, ann.nearest("ladder").ID())
		w.Advance(time.Second)
		require.NotNil(t, ann.nearest("tree"))
		require.Equal(t, Goods{"wood": 1}, ann.me.Bag)

		call(ann, &ann.me.Use, ann.nearest("ladder").ID())
		ann.put(ai.FindAll[Wolf](w.below.repo)[0].Pos)
		w.Advance(6 * time.Second)
		require.Equal(t, cellAt(surface, Spot{}), ann.me.Location(), "a wolf has sent her home")
		ann.walk(Stick{X: 1}, 5)
		require.InDelta(t, 0.9, ann.me.Body.X, 0.01)
	})
}

func TestNewPlayersStartApart(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		ann, bob := w.login("ann", ""), w.login("bob", "")
		require.Greater(t, ann.me.spot().to(bob.me.spot()), 1.0)
	})
}
