package tiles

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRay(t *testing.T) {
	for name, c := range map[string]struct {
		walls         Walls
		from, to, end Point
		clear         bool
	}{
		"is clear":                  {drawn("#"), Point{-2, 3}, Point{4, 1}, Point{4, 1}, true},
		"has no length":             {drawn("#"), Point{2, 2}, Point{2, 2}, Point{2, 2}, true},
		"meets a side":              {drawn("#"), Point{-2, 0}, Point{2, 1}, Point{-0.01, 0.5}, false},
		"meets a bottom":            {drawn("#"), Point{0, 3}, Point{1, -1}, Point{0.5, 1.01}, false},
		"passes no diagonal seam":   {drawn(".#", "#."), Point{0.5, 0.5}, Point{1.5, 1.5}, Point{0.99, 0.99}, false},
		"cuts no corner":            {drawn("#"), Point{0.5, 1.5}, Point{1.5, 0.5}, Point{0.99, 1.01}, false},
		"runs along a wall's end":   {drawn("#"), Point{-1, 1}, Point{3, 1}, Point{3, 1}, true},
		"runs into a wall's start":  {drawn("#"), Point{-1, 0}, Point{3, 0}, Point{-0.01, 0.01}, false},
		"passes no seam on an edge": {drawn("#.", ".#"), Point{-1, 1}, Point{3, 1}, Point{0.99, 1.01}, false},
		"starts in a wall":          {drawn("#"), Point{0.5, 0.5}, Point{3, 3}, Point{0.5, 0.5}, false},
		"is as long as it may be":   {drawn(), Point{0.5, 0.5}, Point{4096.5, 0.5}, Point{4096.5, 0.5}, true},
		"is too long":               {drawn(), Point{0.5, 0.5}, Point{1e9, 0.5}, Point{4096.99, 0.5}, false},
		"aims at NaN":               {drawn(), Point{1, 2}, Point{nan, 0}, Point{1, 2}, false},
		"aims out of the world":     {drawn(), Point{1, 2}, Point{0, -2e9}, Point{1, 2}, false},
		"starts out of the world":   {drawn(), Point{2e9, 2}, Point{}, Point{2e9, 2}, false},
	} {
		t.Run(name, func(t *testing.T) {
			end, clear := c.walls.Ray(c.from, c.to)
			require.Equal(t, c.clear, clear)
			requireNear(t, c.end, end)
		})
	}
}

// firstHit is the model of a ray. It intersects the line with every wall around it, grown by a margin, and returns
// the share of the line before the first one, or infinity.
func firstHit(w Walls, from, to Point, margin float64) float64 {
	within := func(center, from, to float64) (enter, leave float64) {
		a, b := (center-0.5-margin-from)/(to-from), (center+0.5+margin-from)/(to-from)
		return min(a, b), max(a, b)
	}

	first := inf
	for y := floor(min(from.Y, to.Y)) - 1; y <= floor(max(from.Y, to.Y))+1; y++ {
		for x := floor(min(from.X, to.X)) - 1; x <= floor(max(from.X, to.X))+1; x++ {
			enterX, leaveX := within(float64(x)+0.5, from.X, to.X)
			enterY, leaveY := within(float64(y)+0.5, from.Y, to.Y)
			if enter := max(enterX, enterY, 0); w(Tile{x, y}) && enter <= min(leaveX, leaveY, 1) {
				first = min(first, enter)
			}
		}
	}
	return first
}

func TestARayEndsAtTheFirstWallThatItTouches(t *testing.T) {
	trials(t, 10000, func(r *rand.Rand, w Walls) {
		// Lines between centers often pass exactly through corners.
		from, to := freeTile(r, w, 0).Center(), freeTile(r, w, 0).Center()
		if r.IntN(2) == 0 {
			from.X += r.Float64() - 0.5
			to.Y += r.Float64() - 0.5
		}

		end, clear := w.Ray(from, to)
		hit := firstHit(w, from, to, 1e-9)
		require.Equal(t, hit > 1, clear, "%v to %v", from, to)

		share := min(hit, 1)
		off := math.Hypot(from.X+(to.X-from.X)*share-end.X, from.Y+(to.Y-from.Y)*share-end.Y)
		require.Less(t, off, 0.015, "%v to %v", from, to)
		if !clear {
			require.False(t, w(storages["float32,scale=100"].point(end).Tile()), "%v to %v", from, to)
		}
	})
}

func TestSightIsMutual(t *testing.T) {
	trials(t, 100000, func(r *rand.Rand, w Walls) {
		// Tenths are inexact, so lines between them pass corners by a rounding error.
		tenths := func() float64 { return float64(r.IntN(40)-20) / 10 }
		a, b := Point{tenths(), tenths()}, Point{tenths(), tenths()}

		_, there := w.Ray(a, b)
		_, back := w.Ray(b, a)
		if there != back || (there && !reachable(w, a.Tile(), b.Tile())) {
			t.Fatalf("%v to %v is clear: %v, and back: %v", a, b, there, back)
		}
	})
}
