package tiles

import "math"

// The twins of Slide and Ray repeat their arithmetic operation by operation, and testdata/vectors.txt holds all four
// to the same results. No product may be added to anything, because some processors fuse the two and round only once.

const (
	// maxCoordinate keeps every tile that is looked at within an int32.
	maxCoordinate = 1e9

	// gap is how far from a wall a body or a ray stops, so that rounding cannot put it inside.
	gap = 0.01
)

// Point is a position or a movement, in tiles.
type Point struct{ X, Y float64 }

// Tile returns the tile that contains p. A coordinate beyond an int32 gives the nearest one, and NaN the lowest.
func (p Point) Tile() Tile { return Tile{floor(p.X), floor(p.Y)} }

// valid is false for NaN, too.
func (p Point) valid() bool { return math.Abs(p.X) <= maxCoordinate && math.Abs(p.Y) <= maxCoordinate }

func floor(v float64) int32 {
	if v >= math.MinInt32 {
		return int32(math.Floor(min(v, math.MaxInt32)))
	}
	return math.MinInt32
}

// Tile is a square with a side of 1, named by its corner with the lowest coordinates.
type Tile struct{ X, Y int32 }

// Center returns the middle of t.
func (t Tile) Center() Point { return Point{float64(t.X) + 0.5, float64(t.Y) + 0.5} }

// Walls reports whether a tile blocks. It is also asked about tiles outside of the game's map.
type Walls func(t Tile) bool
