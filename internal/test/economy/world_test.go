package economy

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

const (
	craftTime  = 20 * time.Second
	rentPeriod = 30 * time.Second
)

// world has a process for each map, and one without any objects from which a test looks at the database.
type world struct {
	*otpdtest.World
	t          *testing.T
	more       func(g *Game, r *do.Registry) error // registers a test's own classes
	games      map[do.ID]*Game
	holds      map[do.ID]ai.Interest // by hero
	east, west *ai.Repository
	tool       *ai.Repository
}

func newWorld(t *testing.T, more func(*Game, *do.Registry) error, options ...otpdtest.Option) *world {
	t.Helper()
	w := &world{t: t, more: more, games: make(map[do.ID]*Game), holds: make(map[do.ID]ai.Interest)}
	w.World = otpdtest.New(t, nil, append(options, otpdtest.FailOnAdviceOf("0.8.0"))...)
	w.start(East)
	w.start(West)

	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Hero{}), classes.Class(House{}), classes.Class(Town{})))
	tool, err := ai.Connect(w.Context("tool"), ai.Config{Registry: classes, Name: "tool"})
	require.NoError(t, err)
	w.tool = tool
	w.Advance(time.Second)
	return w
}

// everyWay runs a test with both ways of delivery, with one shard and with several.
func everyWay(t *testing.T, more func(*Game, *do.Registry) error, test func(t *testing.T, w *world)) {
	t.Helper()
	t.Run("rows", func(t *testing.T) { test(t, newWorld(t, more)) })
	t.Run("memory", func(t *testing.T) { test(t, newWorld(t, more, otpdtest.DeliverInMemory())) })
	t.Run("shards", func(t *testing.T) {
		test(t, newWorld(t, more, otpdtest.DeliverInMemory(), otpdtest.Shards(3), otpdtest.Seed(7)))
	})
}

func roleOf(land do.ID) string {
	if land == East {
		return "east"
	}
	return "west"
}

// start starts the process of a map.
func (w *world) start(land do.ID) {
	w.t.Helper()
	g, classes := &Game{CraftTime: craftTime, RentPeriod: rentPeriod}, do.NewRegistry()
	require.NoError(w.t, g.Classes(classes))
	if w.more != nil {
		require.NoError(w.t, w.more(g, classes))
	}

	repo, err := ai.Connect(w.Context(roleOf(land)), ai.Config{
		Registry: classes, Name: roleOf(land), Role: roleOf(land), RestoreAtStart: true,
		Restore: func(ctx context.Context, repo *ai.Repository) error { return Restore(ctx, repo, land) },
	})
	require.NoError(w.t, err)
	require.NoError(w.t, g.Start(repo))
	w.games[land] = g
	if land == East {
		w.east = repo
	} else {
		w.west = repo
	}
	w.Settle()
}

// newHero returns a hero who is offline, with 1,000 gold and 100 ore.
func (w *world) newHero() (id do.ID) {
	w.t.Helper()
	w.Do(w.tool, func(ctx context.Context) (err error) {
		id, err = w.tool.CreateStored(ctx, &Hero{Gold: 1000, Bag: Goods{"ore": 100, "herb": 1}}, ai.Place{})
		return err
	})
	return id
}

// online returns a new hero on a map.
func (w *world) online(land do.ID) *HeroAI { return w.logIn(w.newHero(), land) }

func (w *world) logIn(id, land do.ID) *HeroAI {
	w.t.Helper()
	repo := w.games[land].repo
	w.Do(w.tool, func(context.Context) (err error) {
		w.holds[id], err = w.tool.AddInterest(land, 1) // as a player's client would
		return err
	})
	w.Do(repo, func(ctx context.Context) error {
		_, err := repo.Activate(ctx, id, ai.Place{At: do.Location{Parent: land, Zone: 1}, NoAI: true})
		return err
	})
	w.Advance(10 * time.Millisecond)
	hero := ai.Find[HeroAI](repo, id)
	require.NotNil(w.t, hero)
	return hero
}

func (w *world) logOut(id do.ID) {
	w.t.Helper()
	w.Do(w.tool, func(ctx context.Context) error {
		return errors.Join(w.tool.Unload(ctx, id), w.holds[id].Remove())
	})
}

// stored returns a row as it is in the database.
func stored[T any](w *world, repo *ai.Repository, id do.ID) *T {
	w.t.Helper()
	var row ai.Row[T]
	w.Do(repo, func(ctx context.Context) (err error) {
		row, err = ai.Load[T](ctx, repo, id)
		return err
	})
	return row.Object
}

func (w *world) hero(id do.ID) *Hero { return stored[Hero](w, w.tool, id) }

// messages returns the messages in the database.
func (w *world) messages() (all []messagerow.Row) {
	w.t.Helper()
	w.Do(w.tool, func(ctx context.Context) error {
		b, err := w.tool.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
			return &wire.DBSelect{Context: c, Class: messagerow.ClassIn(w.tool.Schema()).Number(), Limit: 1000}
		})
		if err != nil {
			return err
		}
		for _, o := range b.(*wire.DBFound).Objects {
			all = append(all, messagerow.Read(&o))
		}
		return nil
	})
	return all
}

// metric returns the sum of a metric of both maps.
func (w *world) metric(name string) (sum float64) {
	for _, m := range append(w.east.Metrics(), w.west.Metrics()...) {
		if m.Name == "otpd_ai_messages_"+name {
			sum += m.Value
		}
	}
	return sum
}

// call calls a hero in its own process.
func call[Req, Res any](w *world, h *HeroAI, c *do.Call[Req, Res], req Req) Res {
	w.t.Helper()
	res, err := otpdtest.Call(h.repo, c, req)
	require.NoError(w.t, err)
	return res
}
