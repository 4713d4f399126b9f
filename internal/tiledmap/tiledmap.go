// Package tiledmap reads the maps of Tiled: their walls and markers for package tiles/tiled, which has the rules, and
// their pictures for otpd dev.
package tiledmap

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/otpd/otpd/tiles"
)

// MaxSide is the most columns and rows of a map.
const MaxSide = 1024

// These limits keep a damaged file from using up time or memory.
const (
	maxFileSize = 256 << 20
	maxProblems = 100 // that an error lists

	// A step is the work of comparing one edge of a shape with one square.
	// clients/typescript/src/tiled/walls.ts has the same limit, and must never count more steps than this package.
	maxSteps    = 1 << 30
	tileSteps   = 4  // to read a tile of a layer
	cornerSteps = 16 // to put a corner of a tile's shape in its place
)

// Tile is a column and a row, counted from the top left corner.
type Tile = tiles.Tile

// Map has the members of a tiled.Map, which documents them.
type Map struct {
	Width, Height int
	Markers       map[string][]Tile
	Walls         []bool // row by row
}

// Wall reports whether a tile cannot be entered. Everything outside of the map is a wall.
func (m *Map) Wall(t Tile) bool {
	x, y := int(t.X), int(t.Y)
	return x < 0 || y < 0 || x >= m.Width || y >= m.Height || m.Walls[y*m.Width+x]
}

// HasWalls reports whether any tile of the map is a wall.
func (m *Map) HasWalls() bool { return slices.Contains(m.Walls, true) }

// Load implements tiled.Load.
func Load(files fs.FS, name string) (*Map, error) { return load(files, name, maxSteps) }

func load(files fs.FS, name string, steps int) (*Map, error) {
	r, err := read(files, name, steps)
	if err != nil {
		return nil, err
	}
	return r.result, nil
}

func read(files fs.FS, name string, steps int) (*reader, error) {
	r := &reader{
		files:    files,
		steps:    steps,
		external: map[string]*tileset{},
		images:   map[string]image.Point{},
		result:   &Map{Markers: map[string][]Tile{}},
	}
	name = path.Clean(name)
	where := &part{kind: "map", name: name}
	if err := decodeFile(files, name, &r.file); err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}
	if cmp.Or(r.file.Type, r.file.XMLName.Local) == "tileset" {
		return nil, fmt.Errorf("%s: it is a tileset: load a map that uses it", where)
	}

	r.readGrid(where)
	r.readTilesets(where)
	r.readLayers(r.file.Layers, inherited{where: where})

	if r.steps < 0 {
		r.refuse(where, "it has too many layers or shapes: merge layers, use fewer corners, or split the map")
	}
	if r.unlisted > 0 {
		r.problems = append(r.problems, fmt.Errorf("%s: it has %d more problems", where, r.unlisted))
	}
	if len(r.problems) > 0 {
		return nil, errors.Join(r.problems...)
	}
	return r, nil
}

type reader struct {
	files  fs.FS
	file   mapFile
	side   float64 // of a tile, in pixels
	steps  int     // that are left; negative once the reader has given up
	result *Map    // has no tiles if the map's size is refused

	// By their paths, so that a file is read once, however often it is named.
	external map[string]*tileset
	images   map[string]image.Point

	problems []error
	unlisted int // the problems beyond maxProblems
}

// part names a map, or something in it, in messages.
type part struct {
	outer      *part // nil for the map
	kind, name string
}

func (p *part) String() string {
	var names []string
	for ; p.outer != nil; p = p.outer {
		names = append(names, fmt.Sprintf("%s %q", p.kind, p.name))
	}
	names = append(names, p.kind+" "+p.name)

	slices.Reverse(names)
	return strings.Join(names, ": ")
}

// refuse notes a problem. Reading goes on, to find the others.
func (r *reader) refuse(where *part, format string, args ...any) {
	if len(r.problems) == maxProblems {
		r.unlisted++
		return
	}
	r.problems = append(r.problems, fmt.Errorf("%s: %w", where, fmt.Errorf(format, args...)))
}

// spend pays for work before it is done, and reports whether the budget allows it.
func (r *reader) spend(steps int) bool {
	r.steps = max(r.steps-steps, -1)
	return r.steps >= 0
}

func (r *reader) readGrid(where *part) {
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
		r.result.Walls = make([]bool, f.Width*f.Height)
	}
}
