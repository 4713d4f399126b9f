// Package offgrid has the rules for a position outside of its grid, where a game may put an object. AIs, clients and agents share them.
package offgrid

import (
	"math"

	"github.com/otpd/otpd/do"
)

// Returns reports whether a step counts that ends outside of the grid: it begins there, beyond the hysteresis of the object's cell z, and
// leads no further out.
func Returns(g do.Grid, z do.Zone, fromX, fromY, x, y float64) bool {
	_, inside := g.Next(z, fromX, fromY)
	d := distance(g, x, y)
	return !inside && d <= distance(g, fromX, fromY) && !math.IsInf(d, 0)
}

// Nearest is g.Next for the point of the grid that is nearest to a finite position.
func Nearest(g do.Grid, now do.Zone, x, y float64) do.Zone {
	if z, ok := g.Next(now, x, y); ok {
		return z
	}
	w, h := float64(g.Cols-1)*g.Cell/2, float64(g.Rows-1)*g.Cell/2 // of the outermost centres
	z, _ := g.Next(now, max(-w, min(x, w)), max(-h, min(y, h)))
	return z
}

// distance returns how far a position is from the grid.
func distance(g do.Grid, x, y float64) float64 {
	return math.Hypot(max(0, math.Abs(x)-float64(g.Cols)*g.Cell/2), max(0, math.Abs(y)-float64(g.Rows)*g.Cell/2))
}
