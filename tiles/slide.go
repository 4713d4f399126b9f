package tiles

import "math"

const (
	// maxMove and maxRadius limit the work of one call, whatever a player sends.
	maxMove   = 256
	maxRadius = 8

	// maxPart is the longest move along one axis before the other has its turn.
	maxPart = 0.25

	// rounding is the most that a field may change a coordinate when it stores it. It is less than gap.
	rounding = 0.0075

	// flush is an overlap that counts as touching: 2.3 - 0.3 is slightly less than 2.
	flush = 1e-6
)

// Slide returns where a body ends up that is at from, and tries to move by the given amount. The body is a square that
// extends radius to each side. It stops 0.01 before a wall, and keeps the part of its movement that runs along the
// wall. It passes no wall at any speed. With a radius of up to 0.48 it fits through a gap of one tile.
//
// You may store the result in a float32, in a field with scale=100 or more, or both: within 30,000 tiles of the origin,
// the rounding never puts the body into a wall. For that, from must be the stored value, so add up the movements of a
// step and call Slide once.
//
// A body that overlaps a wall, such as a door that has closed on it, can move away from it or along it, but no further
// in. If its center is inside, it can leave to any side that is free.
//
// A move of more than 256 along an axis is shortened to that, and the radius is brought between 0.01 and 8. Slide
// returns from if that is no valid point, or if by or radius is NaN or infinite.
func (w Walls) Slide(from, by Point, radius float64) Point {
	if !from.valid() || !finite(by.X) || !finite(by.Y) || !finite(radius) {
		return from
	}
	radius = min(max(radius, gap), maxRadius)

	longest := max(math.Abs(by.X), math.Abs(by.Y))
	if longest > maxMove {
		by = Point{by.X / longest * maxMove, by.Y / longest * maxMove}
		longest = maxMove
	}

	at := from
	mirrored := Walls(func(t Tile) bool { return w(Tile{t.Y, t.X}) })
	parts := math.Ceil(longest / maxPart)
	for range int(parts) {
		top, bottom := covered(from.Y, at.Y, radius)
		center := at.Tile()
		at.X = advance(at.X, by.X/parts, radius, func(x int32) bool { return w.stops(x, top, bottom, center) })

		left, right := covered(from.X, at.X, radius)
		center = Point{at.Y, at.X}.Tile()
		at.Y = advance(at.Y, by.Y/parts, radius, func(y int32) bool { return mirrored.stops(y, left, right, center) })
	}
	return at
}

func finite(v float64) bool { return math.Abs(v) <= math.MaxFloat64 }

// covered returns the first and last tile along one axis that a body may cover once its position is rounded. The start
// was rounded already, so rounding cannot take the body back beyond it.
func covered(start, at, radius float64) (first, last int32) {
	low, high := at-rounding, at+rounding
	if at >= start {
		low = max(low, start)
	}
	if at <= start {
		high = min(high, start)
	}

	return floor(low - radius + flush), floor(high + radius - flush)
}

// advance moves a body along one axis, up to the first blocked row or column ahead of its center. A body that is
// already too close to that stays where it is: pushing it back would make it jitter.
func advance(at, by, radius float64, blocked func(int32) bool) float64 {
	to, reach := at+by, radius+gap

	switch {
	case by > 0:
		for i := floor(at) + 1; i <= floor(to+reach); i++ {
			if blocked(i) {
				return max(at, min(to, float64(i)-reach))
			}
		}
	case by < 0:
		for i := floor(at) - 1; i >= floor(to-reach); i-- {
			if blocked(i) {
				return min(at, max(to, float64(i+1)+reach))
			}
		}
	}
	return to
}

// stops reports whether a column blocks a body that covers some rows. A row does not count if the body's side already
// reaches into a wall there, or the body would catch on each seam of that wall.
func (w Walls) stops(x, top, bottom int32, center Tile) bool {
	for y := top; y <= bottom; y++ {
		if w(Tile{x, y}) && (y == center.Y || !w(Tile{center.X, y})) {
			return true
		}
	}
	return false
}
