package tiledmap

import "math"

// This file finds the tiles under a shape. clients/typescript/src/tiled/shapes.ts does the same for pages: change both
// together. Both round their numbers so that sums and products are exact, and every machine finds the same walls.

// point is a position in pixels.
type point struct{ X, Y float64 }

// shape has the corners of a polygon, or the two ends of a line.
type shape []point

// round returns the nearest multiple of 1/steps.
func round(x, steps float64) float64 { return math.Floor(x*steps+0.5) / steps }

func sincos(degrees float64) (sin, cos float64) {
	sin, cos = math.Sincos(degrees * math.Pi / 180)
	return round(sin, 1<<20), round(cos, 1<<20)
}

func rectangle(x, y, width, height float64) shape {
	return shape{{x, y}, {x + width, y}, {x + width, y + height}, {x, y + height}}
}

const ellipseCorners = 36

func ellipse(width, height float64) (s shape) {
	for degrees := 0.0; degrees < 360; degrees += 360 / ellipseCorners {
		sin, cos := sincos(degrees)
		s = append(s, point{(1 + cos) * width / 2, (1 + sin) * height / 2})
	}
	return s
}

// moved returns a copy of shapes, with move applied to each corner.
func moved(shapes []shape, move func(point) point) []shape {
	result := make([]shape, len(shapes))
	for i, s := range shapes {
		for _, p := range s {
			result[i] = append(result[i], move(p))
		}
	}
	return result
}

// place applies an object's rotation and position to one of its points.
func (o object) place(p point) point {
	sin, cos := sincos(o.Rotation)
	x, y := round(p.X, 256), round(p.Y, 256)
	return point{o.X + (x*cos - y*sin), o.Y + (x*sin + y*cos)}
}

// shapes returns the outline of an object that is no tile. A point has none.
func (o object) shapes() (shapes []shape) {
	switch {
	case len(o.Polygon) > 0:
		shapes = []shape{o.Polygon}
	case len(o.Polyline) > 0:
		for i := range len(o.Polyline) - 1 {
			shapes = append(shapes, o.Polyline[i:i+2])
		}
	case o.Width == 0 && o.Height == 0:
		return nil
	case bool(o.Ellipse):
		shapes = []shape{ellipse(o.Width, o.Height)}
	default:
		shapes = []shape{rectangle(0, 0, o.Width, o.Height)}
	}
	return moved(shapes, o.place)
}

// corners returns how many corners the outline of an object has, at most.
func (o object) corners() int {
	if o.Ellipse {
		return max(ellipseCorners, len(o.Polygon), 2*len(o.Polyline))
	}
	return max(4, len(o.Polygon), 2*len(o.Polyline))
}

// block makes a wall of each tile that a shape reaches into.
func (r *reader) block(shapes []shape) {
	for _, s := range moved(shapes, func(p point) point { return point{round(p.X, 1), round(p.Y, 1)} }) {
		low, high := s.bounds()
		if low.X == high.X || low.Y == high.Y { // a line between two tiles would reach into neither
			s = rectangle(low.X, low.Y, max(high.X-low.X, 1), max(high.Y-low.Y, 1))
			low, high = s.bounds()
		}

		m := r.result
		left, right := max(math.Floor(low.X/r.side), 0), min(high.X/r.side, float64(m.Width))
		top, bottom := max(math.Floor(low.Y/r.side), 0), min(high.Y/r.side, float64(m.Height))

		var edges []edge
		for y := top; y < bottom && r.spend(len(s)); y++ {
			edges = s.appendEdges(edges[:0], y*r.side, (y+1)*r.side)

			for x := left; x < right && r.spend(len(edges)+1); x++ {
				if overlaps(edges, point{(x + 0.5) * r.side, (y + 0.5) * r.side}, r.side/2) {
					m.Walls[int(y)*m.Width+int(x)] = true
				}
			}
		}
	}
}

func (s shape) bounds() (low, high point) {
	low, high = s[0], s[0]
	for _, p := range s {
		low = point{min(low.X, p.X), min(low.Y, p.Y)}
		high = point{max(high.X, p.X), max(high.Y, p.Y)}
	}
	return low, high
}

type edge struct{ from, to point }

// appendEdges appends the edges that reach between two heights. No others matter to the squares of that row.
func (s shape) appendEdges(edges []edge, top, bottom float64) []edge {
	from := s[len(s)-1]
	for _, to := range s {
		if min(from.Y, to.Y) < bottom && max(from.Y, to.Y) > top {
			edges = append(edges, edge{from, to})
		}
		from = to
	}
	return edges
}

// overlaps reports whether an edge passes through a square, or the edges surround it. half is half of its side.
func overlaps(edges []edge, middle point, half float64) bool {
	inside := false
	for _, e := range edges {
		ax, ay := e.from.X-middle.X, e.from.Y-middle.Y
		bx, by := e.to.X-middle.X, e.to.Y-middle.Y
		cross := ax*by - ay*bx

		near := min(ax, bx) < half && max(ax, bx) > -half
		if near && math.Abs(cross) < half*(math.Abs(bx-ax)+math.Abs(by-ay)) {
			return true
		}
		if (ay > 0) != (by > 0) && (cross > 0) == (by > 0) { // the edge passes to the right of the middle
			inside = !inside
		}
	}
	return inside
}
