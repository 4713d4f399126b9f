package tiles

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSlide(t *testing.T) {
	room := drawn("#####", "#...#", "#...#", "#####")
	door := drawn("..#..", "..#..", "..#..")
	thick := drawn("..##.", "..##.", "..##.")

	for name, c := range map[string]struct {
		walls          Walls
		from, by, want Point
		radius         float64
	}{
		"moves freely":               {room, Point{1.5, 1.5}, Point{1, 0.5}, Point{2.5, 2}, 0.3},
		"stops before a wall":        {room, Point{1.5, 1.5}, Point{100, 0}, Point{3.69, 1.5}, 0.3},
		"keeps the gap":              {room, Point{3.5, 1.5}, Point{0.195, -0.195}, Point{3.69, 1.31}, 0.3},
		"slides along a wall":        {room, Point{1.5, 1.5}, Point{2, -2}, Point{3.5, 1.31}, 0.3},
		"slides flush with a wall":   {door, Point{3.3, 0.5}, Point{-1, 2}, Point{3.3, 2.5}, 0.3},
		"is not pushed back":         {room, Point{3.695, 1.305}, Point{1, -1}, Point{3.695, 1.305}, 0.3},
		"comes from below zero":      {room, Point{-3, 1.5}, Point{9, 0}, Point{-0.31, 1.5}, 0.3},
		"follows a long diagonal":    {drawn("...#"), Point{0.5, 0.5}, Point{5, 5}, Point{5.5, 5.5}, 0.3},
		"passes no diagonal seam":    {drawn(".#", "#."), Point{0.5, 0.5}, Point{1, 1}, Point{0.98, 0.98}, 0},
		"fits through a gap":         {drawn("#.#"), Point{1.49, -1}, Point{0.02, 3}, Point{1.51, 2}, 0.48},
		"is too large for a gap":     {drawn("#.#"), Point{1.5, -2}, Point{0, 5}, Point{1.5, -0.61}, 0.6},
		"is stopped at its middle":   {drawn("#"), Point{0.5, -4}, Point{0, 5}, Point{0.5, -2.01}, 2},
		"backs out of a door":        {door, Point{1.9, 1.5}, Point{-1, 0}, Point{0.9, 1.5}, 0.3},
		"goes no deeper into a door": {door, Point{1.9, 1.5}, Point{3, 0}, Point{1.9, 1.5}, 0.3},
		"slides along what it is in": {door, Point{1.9, 0.5}, Point{1, 2}, Point{1.9, 2.5}, 0.3},
		"passes seams that it is in": {room, Point{1.5, 1.299}, Point{5, 0}, Point{3.69, 1.299}, 0.3},
		"stays out of a corner":      {drawn("..", ".#"), Point{0.9, 0.9}, Point{1, 1}, Point{0.9, 0.9}, 0.3},
		"leaves a door forward":      {door, Point{2.1, 1.5}, Point{2, 0}, Point{4.1, 1.5}, 0.3},
		"enters no second wall":      {thick, Point{2.1, 1.5}, Point{3, 3}, Point{2.69, 1.69}, 0.3},
		"shortens a huge move":       {drawn(), Point{}, Point{-1e308, 5e307}, Point{-256, 128}, 0.3},
		"limits the radius":          {drawn("#"), Point{-20, 0}, Point{30, 0}, Point{-8.01, 0}, 1e300},
		"raises a negative radius":   {drawn("#"), Point{-2, 0.5}, Point{30, 0}, Point{-0.02, 0.5}, -5},
		"ignores NaN":                {room, Point{2, 2}, Point{1, nan}, Point{2, 2}, 0.3},
		"ignores infinity":           {room, Point{2, 2}, Point{inf, 1}, Point{2, 2}, 0.3},
		"ignores a radius of NaN":    {room, Point{2, 2}, Point{1, 0}, Point{2, 2}, nan},
		"stays outside of the world": {room, Point{2, 2e9}, Point{1, 0}, Point{2, 2e9}, 0.3},
	} {
		t.Run(name, func(t *testing.T) { requireNear(t, c.want, c.walls.Slide(c.from, c.by, c.radius)) })
	}
}

// 2.3 - 0.3 is slightly less than 2, and 2.7 + 0.3 is exactly 3, which belongs to the next tile.
func TestABodyThatTouchesAWallSlidesAlongIt(t *testing.T) {
	w := Walls(func(t Tile) bool { return t.X != 2 })

	for _, x := range []float64{2.3, 2.7} {
		requireNear(t, Point{x, 3}, w.Slide(Point{x, 0}, Point{0, 3}, 0.3))
	}
}

// overlaps is the model of a body in a wall. It looks at every tile nearby.
func overlaps(w Walls, at Point, radius float64) bool {
	around := int32(radius) + 2
	for y := at.Tile().Y - around; y <= at.Tile().Y+around; y++ {
		for x := at.Tile().X - around; x <= at.Tile().X+around; x++ {
			center := Tile{x, y}.Center()
			if w(Tile{x, y}) && max(math.Abs(center.X-at.X), math.Abs(center.Y-at.Y)) < 0.5+radius-2e-6 {
				return true
			}
		}
	}
	return false
}

func scaled(v, scale float64) float64 { return math.Round(v*scale) / scale }
func single(v float64) float64        { return float64(float32(v)) }

// storage is how a field rounds a coordinate.
type storage func(float64) float64

func (s storage) point(p Point) Point { return Point{s(p.X), s(p.Y)} }

var storages = map[string]storage{
	"float64":           func(v float64) float64 { return v },
	"float32":           single,
	"scale=100":         func(v float64) float64 { return scaled(v, 100) },
	"scale=128":         func(v float64) float64 { return scaled(v, 128) },
	"scale=1000":        func(v float64) float64 { return scaled(v, 1000) },
	"float32,scale=100": func(v float64) float64 { return single(scaled(single(v), 100)) },
}

func TestARoundedBodyIsNeverInAWallAndNeverJitters(t *testing.T) {
	for name, store := range storages {
		t.Run(name, func(t *testing.T) {
			trials(t, 300, func(r *rand.Rand, w Walls) {
				radius := []float64{0.01, 0.3, 0.305, 0.5, r.Float64() + 0.01}[r.IntN(5)]
				at := freeTile(r, w, []int32{0, -29900}[r.IntN(2)]).Center()
				if overlaps(w, at, radius) {
					return
				}

				for range 60 {
					speed := []float64{0.02, 0.2, 2}[r.IntN(3)]
					by := Point{float64(r.IntN(3)-1) * speed * r.Float64(), float64(r.IntN(3)-1) * speed * r.Float64()}

					for range 5 {
						to := store.point(w.Slide(at, by, radius))
						if overlaps(w, to, radius) || (to.X-at.X)*by.X < 0 || (to.Y-at.Y)*by.Y < 0 {
							t.Fatalf("%v by %v with radius %v ends at %v", at, by, radius, to)
						}
						at = to
					}
				}
			})
		})
	}
}

func TestARoundedBodyNeverSticksToAWall(t *testing.T) {
	w := Walls(func(t Tile) bool { return t.X == 0 && t.Y >= 0 })
	r := rand.New(rand.NewPCG(3, 4))

	for name, store := range storages {
		for range 500 {
			// The body aims just past the start of the wall, or at its corner, and then keeps pushing against it.
			// It goes down one side or the other.
			radius, side := 0.1+r.Float64(), float64(2*r.IntN(2)-1)
			by := Point{-side * (0.02 + r.Float64()/10), 0.1}
			at := store.point(Point{0.5 + side*(0.5+radius+r.Float64()/50) - by.X, -radius - r.Float64()/10})

			for range 250 {
				at = store.point(w.Slide(at, by, radius))
			}
			require.Greater(t, at.Y, 3.0, "%s: by %v with radius %v", name, by, radius)
		}
	}
}

// reachable is the model of not tunneling: whether free tiles that share edges lead from one tile to the other,
// without ever turning back.
func reachable(w Walls, from, to Tile) bool {
	seen := map[Tile]bool{}
	var visit func(t Tile) bool
	visit = func(t Tile) bool {
		if seen[t] || (t != from && w(t)) {
			return false
		}
		seen[t] = true
		return t == to || visit(Tile{toward(t.X, to.X), t.Y}) || visit(Tile{t.X, toward(t.Y, to.Y)})
	}
	return visit(from)
}

func TestNoBodyTunnelsEvenFromInsideAWall(t *testing.T) {
	trials(t, 20000, func(r *rand.Rand, w Walls) {
		from := Point{float64(r.IntN(80)-40) / 4, float64(r.IntN(80)-40) / 4}
		by := Point{float64(r.IntN(9) - 4), float64(r.IntN(9) - 4)}
		radius := float64(r.IntN(5)) / 8

		to := w.Slide(from, by, radius)
		require.True(t, reachable(w, from.Tile(), to.Tile()), "%v by %v with radius %v", from, by, radius)
	})
}

func TestABodyThatMeetsNoWallMovesAllTheWay(t *testing.T) {
	free := 0
	trials(t, 3000, func(r *rand.Rand, w Walls) {
		from, by := freeTile(r, w, 0).Center(), Point{r.NormFloat64(), r.NormFloat64()}
		for i := range 101 {
			share := float64(i) / 100
			if overlaps(w, Point{from.X + by.X*share, from.Y + by.Y*share}, 0.2+maxPart+2*gap) {
				return
			}
		}

		free++
		requireNear(t, Point{from.X + by.X, from.Y + by.Y}, w.Slide(from, by, 0.2))
	})
	require.Greater(t, free, 500)
}
