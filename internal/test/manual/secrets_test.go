package manual

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// secrets.md: fog, friends and chests in one game.

type Scout struct {
	do.Object `do:"aimove"`
	Pos       Tile                 `do:"required,broadcast,latest,position"`
	Team      uint32               `do:"required,broadcast,partyid"`
	Hidden    bool                 `do:"required,hidden"`
	Sight     []do.ID              `do:"required,ownrecv,watch,seehidden"`
	Friends   []do.ID              `do:"required,ownrecv,watch"`
	Opened    do.ID                `do:"required,ownrecv,watch,seewatched"`
	Open      do.Call[do.ID, bool] `do:"ownsend"`
	Shout     do.Event[string]     `do:"broadcast"`
}

type Coffer struct {
	do.Object `do:"persistent"`
	Pos       Tile             `do:"required,db,broadcast,position"`
	Items     map[string]int32 `do:"required,db,watched"`
	Buried    bool             `do:"required,db,hidden"`
}

type Tile struct{ X, Y float64 }

type Moor struct {
	do.Object `do:"paged=1s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

type ScoutAI struct {
	Scout
	repo *ai.Repository
}

func (s *ScoutAI) OnOpen(id do.ID) (bool, error) {
	for _, coffer := range ai.Near[Coffer](s.repo, &s.Object, 2) {
		if coffer.ID() == id && !coffer.Buried {
			s.Opened = id
			return true, nil
		}
	}
	return false, errors.New("there is no coffer within reach")
}

func startFog(repo *ai.Repository) {
	ai.TickEach(repo, 200*time.Millisecond, func(_ context.Context, s *ScoutAI, _ time.Duration) error {
		s.Sight = s.Sight[:0]
		for _, other := range ai.Near[ScoutAI](repo, &s.Object, 12) {
			if lineOfSight(s.Pos, other.Pos) {
				s.Sight = append(s.Sight, other.ID())
			}
		}
		slices.SortFunc(s.Sight, do.ID.Compare) // the list is sent only when somebody comes or goes
		return nil
	})
}

// lineOfSight knows one wall, along the Y axis.
func lineOfSight(a, b Tile) bool { return (a.X < 0) == (b.X < 0) }

// moorGame has two maps.
type moorGame struct {
	*otpdtest.World
	t    *testing.T
	repo *ai.Repository
}

var moorCells = do.Grid{Start: 1, Cols: 40, Rows: 40, Cell: 10, Radius: 2}

func onMoor(number uint64, at Tile) do.Location {
	zone, _ := moorCells.ZoneAt(at.X, at.Y)
	return do.Location{Parent: do.WellKnown(number), Zone: zone}
}

func playOnMoor(t *testing.T, test func(*testing.T, *moorGame)) {
	worlds := map[string][]otpdtest.Option{"one shard": nil, "three shards": {otpdtest.Shards(3), otpdtest.Seed(1)}}
	for name, options := range worlds {
		t.Run(name, func(t *testing.T) {
			g, classes := &moorGame{t: t}, do.NewRegistry()
			require.NoError(t, errors.Join(
				classes.Class(Moor{}), classes.Class(Coffer{}),
				classes.Behave(func() *ScoutAI { return &ScoutAI{repo: g.repo} }),
			))

			g.World = otpdtest.New(t, classes, options...)
			g.repo = g.AI("game", func(ctx context.Context, repo *ai.Repository) error {
				if err := repo.CreateWait(ctx, &Moor{Cells: moorCells}, ai.Place{ID: do.WellKnown(1)}); err != nil {
					return err
				}
				return repo.CreateWait(ctx, &Moor{Cells: moorCells}, ai.Place{ID: do.WellKnown(2)})
			})
			test(t, g)
		})
	}
}

// change runs a handler, and lets its effects reach everybody.
func (g *moorGame) change(f func()) {
	g.Do(g.repo, func(context.Context) error {
		ai.FindAll[ScoutAI](g.repo) // a handler changes only what it has looked up
		f()
		return nil
	})
	g.Advance(time.Second)
}

type moorPlayer struct {
	*ScoutAI
	client *client.Repository
}

func (g *moorGame) join(name string, at Tile) moorPlayer {
	p := moorPlayer{&ScoutAI{Scout: Scout{Pos: at, Hidden: true}, repo: g.repo}, g.Client(name, g.LetIn)}
	g.Do(g.repo, func(ctx context.Context) error {
		owner := do.Session(p.client.Session().ID)
		return g.repo.CreateWait(ctx, p.ScoutAI, ai.Place{At: onMoor(1, at), Owner: owner})
	})

	_, err := p.client.Follow(&p.sees(p).Object, 0)
	require.NoError(g.t, err)
	g.Advance(time.Second)
	return p
}

func (p moorPlayer) sees(other moorPlayer) *Scout { return client.Find[Scout](p.client, other.ID()) }

func TestFogFriendsAndChests(t *testing.T) {
	playOnMoor(t, func(t *testing.T, g *moorGame) {
		startFog(g.repo)
		ann, bob, cem := g.join("ann", Tile{1, 1}), g.join("bob", Tile{5, 1}), g.join("cem", Tile{-1, 1})
		coffer := &Coffer{Pos: Tile{2, 1}, Items: map[string]int32{"ruby": 3}}
		hoard := &Coffer{Pos: Tile{2, 2}, Buried: true}
		g.change(func() {
			require.NoError(t, g.repo.Create(coffer, onMoor(1, coffer.Pos)))
			require.NoError(t, g.repo.Create(hoard, onMoor(1, hoard.Pos)))
			cem.Friends = []do.ID{ann.ID(), coffer.ID(), hoard.ID()}
		})
		items := func(p moorPlayer) map[string]int32 { return client.Find[Coffer](p.client, coffer.ID()).Items }
		require.NotNil(t, bob.sees(ann))
		require.Nil(t, cem.sees(ann), "a friend behind the wall")

		g.Do(ann.client, func(ctx context.Context) error {
			_, err := ann.sees(ann).Open.Call(ctx, coffer.ID())
			require.Equal(t, coffer.Items, items(ann), "the reply follows the content")
			return err
		})

		g.change(func() {
			ann.Opened = do.ID{}
			bob.Pos.X = -5
		})
		require.Empty(t, items(ann))
		require.Nil(t, ann.sees(bob))
		require.NotNil(t, cem.sees(bob))

		g.change(func() { ann.Team, cem.Team = 1, 1 })
		require.NotNil(t, ann.sees(cem))

		// All go to the other map, and come back when the first one sleeps.
		for _, number := range []uint64{2, 1} {
			for _, p := range []moorPlayer{ann, bob, cem} {
				g.change(func() { require.NoError(t, p.Move(onMoor(number, p.Pos))) })
				require.Equal(t, ann.Location(), cem.sees(ann).Location())
				require.Nil(t, bob.sees(ann))
			}
			g.Advance(20 * time.Second)
			require.Equal(t, number == 1, ai.Find[Coffer](g.repo, coffer.ID()) != nil)
		}

		g.change(func() { ann.Opened = coffer.ID() })
		require.EqualValues(t, 3, items(ann)["ruby"])
		require.Nil(t, client.Find[Coffer](cem.client, hoard.ID()))
		require.Contains(t, g.Saw("ann"), "ruby")
		require.NotContains(t, g.Saw("bob")+g.Saw("cem"), "ruby")
	})
}

func TestVanishingShowsNothingOfTheLeap(t *testing.T) {
	playOnMoor(t, func(t *testing.T, g *moorGame) {
		rogue, guard := g.join("rogue", Tile{1, 1}), g.join("guard", Tile{5, 1})
		far := Tile{17.25, 1}
		vanish := func() error {
			rogue := ai.Find[ScoutAI](g.repo, rogue.ID())
			if err := rogue.Shout.Send("poof"); err != nil {
				return err
			}
			rogue.Pos = far
			err := g.repo.Walk(&rogue.Object)
			rogue.Hidden = true
			return err
		}

		inTick := false
		g.repo.Tick(100*time.Millisecond, func(context.Context, time.Duration) error {
			if !inTick || rogue.Hidden {
				return nil
			}
			inTick = false
			return vanish()
		})

		for _, way := range []func(){
			func() { g.Do(g.repo, func(context.Context) error { return vanish() }) },
			func() {
				g.Do(g.repo, func(context.Context) error { // over all shards
					for range 8 {
						require.NoError(t, g.repo.Create(&Coffer{}, onMoor(1, Tile{})))
					}
					return vanish()
				})
			},
			func() { inTick = true },
		} {
			g.change(func() {
				rogue.Pos = Tile{1, 1}
				rogue.Hidden = false
			})
			require.NotNil(t, guard.sees(rogue))

			way()
			g.Advance(time.Second)
			require.Nil(t, guard.sees(rogue))

			saw := g.Saw("guard")
			require.Contains(t, saw, "poof")
			require.NotContains(t, saw, "17.25")
		}

		g.change(func() {
			rogue.Hidden = false
			require.NoError(t, rogue.Shout.Send("boo"))
		})
		require.Contains(t, g.Saw("guard"), "boo")
	})
}

func TestHidingInsideTransact(t *testing.T) {
	playOnMoor(t, func(t *testing.T, g *moorGame) {
		near, far := g.join("near", Tile{1, 1}), g.join("far", Tile{90, 1})
		coffer := &Coffer{Pos: Tile{2, 1}, Buried: true}
		g.change(func() { require.NoError(t, g.repo.Create(coffer, onMoor(1, coffer.Pos))) })
		sees := func(p moorPlayer) bool { return client.Find[Coffer](p.client, coffer.ID()) != nil }
		transact := func(ctx context.Context, buried bool, x float64) error {
			c := ai.Find[Coffer](g.repo, coffer.ID())
			return g.repo.Transact(ctx, func() error {
				c.Pos.X = x
				c.Buried = buried
				return nil
			}, &c.Object)
		}

		g.Do(g.repo, func(ctx context.Context) error { return transact(ctx, false, 2) })
		require.True(t, sees(near))

		g.Do(g.repo, func(ctx context.Context) error { return transact(ctx, true, 17.25) })
		require.False(t, sees(near))
		require.NotContains(t, g.Saw("near"), "17.25")

		g.Do(g.repo, func(ctx context.Context) error {
			require.ErrorIs(t, transact(ctx, false, 91.25), ai.ErrTransaction)
			require.NoError(t, transact(ctx, true, 91.25))
			coffer.Buried = false
			return g.repo.Walk(&coffer.Object)
		})
		g.Advance(time.Second)
		require.True(t, sees(far))
		require.NotContains(t, g.Saw("near"), "91.25")
	})
}
