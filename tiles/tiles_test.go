package tiles

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

var nan, inf = math.NaN(), math.Inf(1)

// drawn returns the walls of a picture that starts at the tile (0, 0). Everything around it is free.
func drawn(rows ...string) Walls {
	return func(t Tile) bool {
		return t.Y >= 0 && int(t.Y) < len(rows) && t.X >= 0 && int(t.X) < len(rows[t.Y]) && rows[t.Y][t.X] == '#'
	}
}

// scattered returns an unbounded world in which some percent of the tiles are walls.
func scattered(seed, percent int) Walls {
	return func(t Tile) bool {
		n := (int(t.X&255)*7919 + int(t.Y&255)*104729 + seed) % 32749
		return n*n%32749%100 < percent
	}
}

// trials runs a test on many worlds, always on the same ones.
func trials(t *testing.T, count int, test func(r *rand.Rand, w Walls)) {
	t.Helper()
	r := rand.New(rand.NewPCG(1, 2))
	for range count {
		test(r, scattered(r.IntN(30000), 10+r.IntN(30)))
	}
}

// freeTile picks a free tile within 8 of (offset, offset).
func freeTile(r *rand.Rand, w Walls, offset int32) Tile {
	for {
		if t := (Tile{offset + r.Int32N(16) - 8, offset + r.Int32N(16) - 8}); !w(t) {
			return t
		}
	}
}

// counted returns walls that count how often they are asked.
func counted(w Walls) (Walls, *int) {
	asked := new(int)
	return func(t Tile) bool {
		*asked++
		return w(t)
	}, asked
}

func requireNear(t *testing.T, want, got Point) {
	t.Helper()
	require.InDeltaSlice(t, []float64{want.X, want.Y}, []float64{got.X, got.Y}, 1e-9, "got %v", got)
}

func TestAPointLiesInOneTile(t *testing.T) {
	require.Equal(t, Tile{2, 3}, Point{2, 3.99}.Tile())
	require.Equal(t, Tile{-1, -2}, Point{-0.01, -2}.Tile())
	require.Equal(t, Tile{math.MaxInt32, math.MinInt32}, Point{1e30, -inf}.Tile())
	require.Equal(t, Tile{math.MinInt32, math.MaxInt32}, Point{nan, inf}.Tile())
	require.Equal(t, Point{-0.5, 3.5}, Tile{-1, 3}.Center())
}
