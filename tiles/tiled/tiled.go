// Package tiled reads the walls and markers of a map that was made with Tiled (https://www.mapeditor.org).
//
// The page reads the same files with web/tiled.ts, and must find the same walls. Load refuses a map that the page
// cannot show, and says what to change.
package tiled

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// MaxSide is the most columns and rows of a map. Phaser keeps an object in memory for each tile of each layer.
const MaxSide = 1024

// Tile is a column and a row, counted from the top left corner.
type Tile struct{ X, Y int32 }

// Map is what the rules need to know about a map.
type Map struct {
	Width, Height int

	// Markers has the tiles on which objects stand, by the objects' names and classes in lower case.
	Markers map[string][]Tile

	walls []bool
}

// Wall reports whether a tile cannot be entered. Everything outside of the map is a wall.
func (m *Map) Wall(t Tile) bool {
	x, y := int(t.X), int(t.Y)
	return x < 0 || y < 0 || x >= m.Width || y >= m.Height || m.walls[y*m.Width+x]
}

// HasWalls reports whether any tile of the map is a wall.
func (m *Map) HasWalls() bool { return slices.Contains(m.walls, true) }

// Load reads a map, whose tilesets and images must be in files too. Its error has a line for each thing to change.
func Load(files fs.FS, name string) (*Map, error) {
	r := reader{files: files, result: &Map{Markers: map[string][]Tile{}}}
	where := "map " + name
	if err := decodeFile(files, name, &r.file); err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}

	r.readGrid(where)
	for i := range r.file.Tilesets {
		set := &r.file.Tilesets[i]
		inSet := fmt.Sprintf("%s: tileset %q", where, cmp.Or(set.Source, set.Name))
		if err := r.readTileset(set, name); err != nil {
			r.refuse(inSet, "%w", err)
			set.TileCount = anyCount
		}
		r.checkDrawing(set, inSet)
	}
	slices.SortStableFunc(r.file.Tilesets, func(a, b tileset) int { return cmp.Compare(a.FirstGID, b.FirstGID) })
	r.readLayers(r.file.Layers, inherited{where: where})

	if len(r.problems) > 0 {
		return nil, errors.Join(r.problems...)
	}
	return r.result, nil
}

type reader struct {
	files    fs.FS
	file     mapFile
	side     float64 // of a tile, in pixels
	result   *Map    // has no tiles if the map's size is refused
	problems []error
}

// refuse notes a problem. Reading goes on, to find the others.
func (r *reader) refuse(where, format string, args ...any) {
	r.problems = append(r.problems, fmt.Errorf("%s: %w", where, fmt.Errorf(format, args...)))
}

func (r *reader) readGrid(where string) {
	f := &r.file
	if f.Orientation != "orthogonal" {
		r.refuse(where, "its orientation is %q: in Map > Map Properties, choose Orthogonal", f.Orientation)
	}
	if f.TileWidth < 1 || f.TileWidth != f.TileHeight {
		r.refuse(where, "its tiles have %d by %d pixels: use square ones", f.TileWidth, f.TileHeight)
	}
	r.side = float64(max(f.TileWidth, 1))

	switch {
	case f.Infinite:
		r.refuse(where, "it is infinite: in Map > Map Properties, turn off Infinite")
	case min(f.Width, f.Height) < 1 || max(f.Width, f.Height) > MaxSide:
		r.refuse(where, "it has %d by %d tiles: in Map > Resize Map, choose 1 to %d", f.Width, f.Height, MaxSide)
	default:
		r.result.Width = f.Width
		r.result.Height = f.Height
		r.result.walls = make([]bool, f.Width*f.Height)
	}
}
