package tiles

// maxRay is how many tiles a ray enters at most.
const maxRay = 4096

// Ray follows the straight line between two points. If no wall is in the way, it returns to and true. Otherwise it
// returns where the line meets the first wall, moved 0.01 into the last free tile, so that rounding cannot put an arrow
// that stops there into the wall.
//
// A line exactly through a corner is blocked by any of the four tiles there. A line exactly along an edge belongs to
// the tiles that contain its points. Whether a line is clear does not depend on its direction.
//
// A ray that has entered 4,096 tiles ends as if the next one were a wall. Ray returns from and false if from is in a
// wall, or if either point is not valid.
func (w Walls) Ray(from, to Point) (end Point, clear bool) {
	if !from.valid() || !to.valid() || w(from.Tile()) {
		return from, false
	}

	// Both directions measure from the same end, so that they round alike next to a corner.
	origin := from
	if to.X < from.X {
		origin = to
	}

	dx, dy := to.X-from.X, to.Y-from.Y
	tile, last := from.Tile(), to.Tile()
	for entered := 0; tile != last; entered++ {
		next := Tile{toward(tile.X, last.X), toward(tile.Y, last.Y)}
		edgeX, edgeY := float64(max(tile.X, next.X)), float64(max(tile.Y, next.Y))

		if next.X != tile.X && next.Y != tile.Y {
			timeX, timeY := (edgeX-origin.X)/dx, (edgeY-origin.Y)/dy
			if timeX < timeY {
				next.Y = tile.Y
			} else if timeY < timeX {
				next.X = tile.X
			}
		}

		if entered < maxRay && w.canStep(tile, next) {
			tile = next
			continue
		}

		if next.X != tile.X {
			return inside(tile, edgeX, from.Y+(edgeX-from.X)*dy/dx), false
		}
		return inside(tile, from.X+(edgeY-from.Y)*dx/dy, edgeY), false
	}
	return to, true
}

// toward returns the neighbor of at in the direction of goal, or at if they are equal.
func toward(at, goal int32) int32 { return min(max(goal, at-1), at+1) }

// canStep reports whether a neighbor of from is free, and can be reached without cutting a corner.
func (w Walls) canStep(from, to Tile) bool {
	if from.X == to.X || from.Y == to.Y {
		return !w(to)
	}
	return !w(to) && !w(Tile{to.X, from.Y}) && !w(Tile{from.X, to.Y})
}

// inside returns the point nearest to (x, y) that is in t, and keeps the gap from its edges.
func inside(t Tile, x, y float64) Point {
	return Point{
		min(max(x, float64(t.X)+gap), float64(t.X+1)-gap),
		min(max(y, float64(t.Y)+gap), float64(t.Y+1)-gap),
	}
}
