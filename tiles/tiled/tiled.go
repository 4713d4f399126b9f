// Package tiled reads the walls and markers of a map that was made with Tiled (https://www.mapeditor.org).
//
// A page reads the same files with @otpd/client/tiled, and finds the same walls. These are walls:
//
//   - a tile that has the bool property collides, or a collision shape
//   - an object that has the class collision, or is such a tile
//   - all tiles and objects, except for text, of a layer or group that has collides or is named Collision or Collisions
//
// An object's own collides, true or false, overrides its tile, its class and its layer. Case does not matter in these
// names. Walls are whole squares of the map's grid: a shape blocks each square that it reaches into by over half a
// pixel.
//
// The map must be finite and orthogonal, with square tiles. [Load] refuses what either reader does not support, and
// says what to change in Tiled. docs/games/tiled.md has the list.
package tiled

import (
	"io/fs"
	"slices"

	"github.com/otpd/otpd/internal/tiledmap"
	"github.com/otpd/otpd/tiles"
)

// MaxSide is the most columns and rows of a map: 1,024.
const MaxSide = tiledmap.MaxSide

// Tile is a column and a row, counted from the top left corner.
type Tile = tiles.Tile

// Map is what a game's rules need to know about a map. Several goroutines may read it at once.
type Map struct {
	Width, Height int // in tiles

	// Markers has the tiles under the middles of the objects, by the objects' names and classes in lower case. A tile
	// object without a class has the class of its tile. A marker may be in a wall, or outside of the map.
	Markers map[string][]Tile

	walls []bool
}

// Wall reports whether a tile cannot be entered. Everything outside of the map is a wall.
// Use tiles.Walls(m.Wall) to slide, cast rays and find paths on the map.
func (m *Map) Wall(t Tile) bool {
	x, y := int(t.X), int(t.Y)
	return x < 0 || y < 0 || x >= m.Width || y >= m.Height || m.walls[y*m.Width+x]
}

// HasWalls reports whether any tile of the map is a wall.
func (m *Map) HasWalls() bool { return slices.Contains(m.walls, true) }

// Load reads a map in XML or JSON. Its tilesets and images must be in files, too. The error has a line for each thing
// to change.
//
// Time and memory are limited: Load refuses a file of more than 256 MiB, and a map whose layers and shapes are more
// work than 256 layers of the largest size.
func Load(files fs.FS, name string) (*Map, error) {
	m, err := tiledmap.Load(files, name)
	if err != nil {
		return nil, err
	}
	return &Map{Width: m.Width, Height: m.Height, Markers: m.Markers, walls: m.Walls}, nil
}
