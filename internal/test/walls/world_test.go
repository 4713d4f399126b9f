package walls

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/tiles"
)

type Dungeon struct {
	do.Object `do:"paged=2s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

var (
	dungeonID = do.WellKnown(1)

	// A client keeps the cells next to its own awake. These two are further apart.
	cells      = do.Grid{Start: 1, Cols: 8, Rows: 4, Cell: 4, Radius: 1}
	west, east = tiles.Point{X: 1, Y: 1}, tiles.Point{X: 9, Y: 5}
)

type game struct {
	repo   *ai.Repository
	engine *Engine
	bodies map[do.ID]*RigidBody
}

type world struct {
	*otpdtest.World
	*game
	t       *testing.T
	classes *do.Registry
}

func newClasses(t *testing.T) *do.Registry {
	classes := do.NewRegistry()
	for _, class := range []any{Dungeon{}, Hero{}, Monster{}, Door{}, Crate{}} {
		require.NoError(t, classes.Class(class))
	}
	return classes
}

// newWorld starts the game, with a player who keeps the western cell awake.
func newWorld(t *testing.T) *world {
	classes := newClasses(t)
	w := &world{World: otpdtest.New(t, classes, otpdtest.Interests("any")), t: t, classes: classes}
	w.start("first")

	w.Do(w.repo, func(ctx context.Context) error {
		return w.repo.CreateWait(ctx, &Dungeon{Cells: cells}, ai.Place{ID: dungeonID})
	})
	w.watch("player", west)
	return w
}

// start runs a new process of the game, which takes over the objects of the last one.
func (w *world) start(name string) {
	repo, err := ai.Connect(w.Context(name), ai.Config{Registry: w.classes, Role: "game"})
	require.NoError(w.t, err)

	g := &game{repo: repo, engine: NewEngine(), bodies: map[do.ID]*RigidBody{}}
	ai.TickEach(repo, 50*time.Millisecond, g.chase)
	repo.Tick(50*time.Millisecond, g.simulate)
	w.game = g
}

// watch has a new client keep the cell of a point awake.
func (w *world) watch(name string, at tiles.Point) {
	w.Client(name, w.LetIn, func(_ context.Context, c *client.Repository) error {
		_, err := c.AddInterest(dungeonID, cellAt(at).Zone)
		return err
	})
	w.Advance(time.Second)
}

func (w *world) create(object any, at tiles.Point) {
	w.Do(w.repo, func(context.Context) error { return w.repo.Create(object, cellAt(at)) })
}

func cellAt(p tiles.Point) do.Location {
	zone, _ := cells.ZoneAt(p.X, p.Y)
	return do.Location{Parent: dungeonID, Zone: zone}
}

func textOf(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}
