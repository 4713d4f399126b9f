package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/tiles"
	"github.com/otpd/otpd/tiles/tiled"
)

// mapName is a file in web/public/maps. web/main.tsx names the same one.
const mapName = "village.tmx"

var (
	worldID = do.WellKnown(1)

	// Players see the cells around their own. The map's top left corner, 0, 0, is the middle of the grid. A grid cannot
	// grow once things are stored on it, so it is far larger than the map. Empty cells cost nothing.
	ground = do.Grid{Start: 1, Cols: 1001, Rows: 1001, Cell: 16, Radius: 1, Hysteresis: 1}
)

// World is the parent of everything else.
type World struct {
	do.Object `do:"private"`
	Ground    do.Grid `do:"required,broadcast,grid"`
}

// Log lies on a marker named wood, until an avatar walks over it.
type Log struct {
	do.Object
	Pos tiles.Point `do:"required,broadcast,position"`
}

// Fence is a wall that a player has built. It is persistent, so it comes back with the world after a restart.
type Fence struct {
	do.Object `do:"persistent"`
	Pos       tiles.Point `do:"required,db,broadcast,position"`
}

// distance counts the tiles between a and b, along the axis on which they are further apart.
func distance(a, b tiles.Tile) float64 {
	return max(math.Abs(float64(a.X)-float64(b.X)), math.Abs(float64(a.Y)-float64(b.Y)))
}

func cellAt(p tiles.Point) (do.Location, error) {
	zone, ok := ground.ZoneAt(p.X, p.Y)
	if !ok {
		return do.Location{}, fmt.Errorf("%g, %g is outside of the grid, whose middle is 0, 0", p.X, p.Y)
	}
	return do.Location{Parent: worldID, Zone: zone}, nil
}

// loadMap reads the map, and checks the markers that the game uses.
func loadMap(maps fs.FS) (*tiled.Map, error) {
	m, err := tiled.Load(maps, mapName)
	if err != nil {
		return nil, err
	}
	if !m.HasWalls() {
		slog.Warn("the map has no walls: set the property collides on tiles or a layer, not on a class", "map", mapName)
	}

	var problems []error
	if len(m.Markers["start"]) == 0 {
		problems = append(problems,
			fmt.Errorf("map %s: add a point named start to an object layer, where players begin", mapName))
	}
	for _, name := range []string{"start", "slime", "wood"} {
		for _, t := range m.Markers[name] {
			if m.Wall(t) {
				problems = append(problems,
					fmt.Errorf("map %s: the %s at %d, %d is in a wall or off the map", mapName, name, t.X, t.Y))
			}
		}
	}
	return m, errors.Join(problems...)
}

func (g *game) startTile() tiles.Tile { return g.terrain.Markers["start"][0] }

// obstacles returns the walls of the map, and the fences within a radius of an object.
func (g *game) obstacles(around *do.Object, radius float64) tiles.Walls {
	fenced := map[tiles.Tile]bool{}
	for _, fence := range ai.Near[Fence](g.repo, around, radius) {
		fenced[fence.Pos.Tile()] = true
	}
	return func(t tiles.Tile) bool { return g.terrain.Wall(t) || fenced[t] }
}

// create puts a new object into the cell of its position.
func (g *game) create(object any, pos tiles.Point) error {
	at, err := cellAt(pos)
	if err != nil {
		return err
	}
	return g.repo.Create(object, at)
}

// restore creates what is missing. Objects outlive this process, so it may find everything in place.
func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if world := ai.Find[World](repo, worldID); world != nil {
		world.Ground = ground // an update may have changed its Radius
		return g.populate(ctx)
	}

	world := do.New[World]()
	world.Ground = ground
	if err := repo.CreateWait(ctx, world, ai.Place{ID: worldID}); err != nil {
		return err
	}
	return g.populate(ctx)
}

// populate gives each marker its log or slime.
func (g *game) populate(context.Context) error {
	if !g.repo.Runs(worldID) {
		return nil
	}

	if err := g.dropLogs(); err != nil {
		return err
	}
	return g.spawnSlimes()
}

// dropLogs gives each marker a log, and removes the logs whose marker is gone.
func (g *game) dropLogs() error {
	taken := map[tiles.Tile]bool{}
	for _, log := range ai.FindAll[Log](g.repo) {
		if slices.Contains(g.terrain.Markers["wood"], log.Pos.Tile()) {
			taken[log.Pos.Tile()] = true
		} else if err := log.Delete(); err != nil {
			return err
		}
	}

	for _, t := range g.terrain.Markers["wood"] {
		if taken[t] {
			continue
		}

		log := do.New[Log]()
		log.Pos = t.Center()
		if err := g.create(log, log.Pos); err != nil {
			return err
		}
	}
	return nil
}
