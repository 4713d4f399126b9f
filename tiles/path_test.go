package tiles

import (
	"math"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPath(t *testing.T) {
	w := drawn("####", "#.#.", "#...", "####")
	from, to := Point{1.2, 1.2}, Point{3.9, 1.1}
	around := []Point{{1.5, 2.5}, {2.5, 2.5}, {3.5, 2.5}, {3.5, 1.5}, to}

	require.Equal(t, around, w.Path(from, to, 4))
	require.Nil(t, w.Path(from, to, 3), "the limit is too low")
	require.Nil(t, w.Path(from, to, -1))
	require.Equal(t, []Point{{1.9, 1.9}}, w.Path(from, Point{1.9, 1.9}, 0), "within a tile")
	require.Equal(t, []Point{{3.5, 1.5}, to}, w.Path(Point{2.5, 1.5}, to, 9), "out of a wall")
	require.Nil(t, w.Path(Point{2.5, 1.5}, Point{2.6, 1.5}, 9), "into a wall")
	require.Nil(t, drawn(".#.", "#.#", ".#.").Path(Point{1.5, 1.5}, Point{}, 99), "through a diagonal seam")
	require.Nil(t, drawn().Path(Point{nan, 0}, Point{nan, 0}, 99))
	require.Nil(t, drawn().Path(Point{1e9, 0}, Point{1e9 + 1, 0}, 99))
}

func TestASearchOverOpenGroundGoesStraight(t *testing.T) {
	require.Len(t, drawn().Path(Point{}, Point{-100, 40}, 100), 101)
}

func TestTheLimitBoundsTimeAndMemoryInAnUnboundedWorld(t *testing.T) {
	for _, limit := range []int{100, 10000} {
		w, asked := counted(drawn(".#.", "#.#", ".#."))

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		require.Nil(t, w.Path(Point{-5, -5}, Point{1.5, 1.5}, limit))
		require.Nil(t, w.Path(Point{-1e9, -1e9}, Point{1e9, 1e9}, limit))
		runtime.ReadMemStats(&after)

		require.LessOrEqual(t, *asked, 2*(16*limit+1))
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(2000*limit))
	}
}

// fenced closes a world 9 tiles from the origin.
func fenced(w Walls) Walls {
	return func(t Tile) bool { return max(t.X, -t.X, t.Y, -t.Y) > 8 || w(t) }
}

// lengths is the model of a search. It tries every step from every tile, until no way gets shorter.
func lengths(w Walls, start Tile) map[Tile]float64 {
	best := map[Tile]float64{start: 0}
	for changed := true; changed; {
		changed = false
		for t, length := range best {
			for i := range int32(9) {
				next := Tile{t.X + i%3 - 1, t.Y + i/3 - 1}
				longer := length + apart(t.Center(), next.Center())
				known, ok := best[next]
				if (!ok || longer < known) && !w(next) && !w(Tile{t.X, next.Y}) && !w(Tile{next.X, t.Y}) {
					best[next] = longer
					changed = true
				}
			}
		}
	}
	return best
}

func apart(a, b Point) float64 { return math.Hypot(a.X-b.X, a.Y-b.Y) }

func TestAPathIsAsShortAsAnyAndTouchesNoWall(t *testing.T) {
	trials(t, 100, func(r *rand.Rand, w Walls) {
		w = fenced(w)
		start := freeTile(r, w, 0)
		model := lengths(w, start)

		for range 20 {
			goal := freeTile(r, w, 0)
			want, exists := model[goal]

			// A search needs to go on only from the tiles that could lie on a shortest path, and only once from each.
			limit := 0
			for tile, length := range model {
				if !exists || length+float64(distance(tile, goal))/straightCost < want+0.01 {
					limit++
				}
			}

			path := w.Path(start.Center(), goal.Center(), limit)
			require.Equal(t, exists, path != nil, "%v to %v", start, goal)

			at, length := start.Center(), 0.0
			for _, next := range path {
				require.Equal(t, inf, firstHit(w, at, next, 0.1))
				length += apart(at, next)
				at = next
			}
			require.InDelta(t, want, length, 1e-6)
		}
	})
}

func TestSearchesOnSeveralGoroutinesFindTheSamePath(t *testing.T) {
	search := func() []Point { return drawn("#", "#", "#").Path(Point{-9, 1}, Point{20, 1}, 999) }
	want := search()
	require.NotNil(t, want)

	var all sync.WaitGroup
	for range 8 {
		all.Go(func() { assert.Equal(t, want, search()) })
	}
	all.Wait()
}

func TestAMonsterThatFollowsThePathArrives(t *testing.T) {
	for name, store := range storages {
		t.Run(name, func(t *testing.T) {
			trials(t, 200, func(r *rand.Rand, w Walls) {
				// Rounding swallows the last small steps to the side that a large, slow body needs at a corner.
				radius, stride := min(r.Float64()*0.6, 0.4), max(r.Float64()-0.2, 0.1)
				if name == "float64" {
					radius = min(r.Float64()*0.7, 0.48)
				}

				w = fenced(w)
				at := store.point(w.Slide(freeTile(r, w, 0).Center(), Point{r.NormFloat64(), r.NormFloat64()}, radius))
				goal := freeTile(r, w, 0).Center()
				path := w.Path(at, goal, 999)
				searchesAgain := r.IntN(2) == 0

				for steps := 0; path != nil && apart(at, goal) > 0.01; steps++ {
					require.Less(t, steps, 2000, "stuck at %v with radius %v and stride %v", at, radius, stride)
					if searchesAgain {
						path = w.Path(at, goal, 999)
					} else if apart(at, path[0]) < 0.01 {
						path = path[1:]
					}

					share := min(1, stride/apart(at, path[0]))
					at = store.point(w.Slide(at, Point{(path[0].X - at.X) * share, (path[0].Y - at.Y) * share}, radius))
				}
			})
		})
	}
}

func BenchmarkPath(b *testing.B) {
	w := drawn("#", "#", "#", "#", "#", "#", "#", "#", "#")

	b.Run("around a wall", func(b *testing.B) {
		for b.Loop() {
			w.Path(Point{-5, 4}, Point{5, 4}, 500)
		}
	})
	b.Run("500 tiles in vain", func(b *testing.B) {
		w := drawn(".#.", "#.#", ".#.")
		for b.Loop() {
			w.Path(Point{-5, -5}, Point{1.5, 1.5}, 500)
		}
	})
}
