package tiles

import (
	"container/heap"
	"slices"
)

// The costs of a step. They are whole numbers, so that equal paths compare as equal; 99/70 is close to the root of 2.
const (
	straightCost = 70
	diagonalCost = 99
)

var directions = [...]Tile{{1, 0}, {0, 1}, {-1, 0}, {0, -1}, {1, 1}, {-1, 1}, {-1, -1}, {1, -1}}

// Path returns a shortest way between two points: the center of each tile to enter, and then to itself. It goes in
// eight directions, and cuts no corner. To follow it, [Walls.Slide] a body that fits through a gap of one tile toward
// the first point. The same walls and points always give the same path.
//
// The search (A*) goes on from at most limit tiles, so its time and memory depend on limit and not on the size of the
// world. Path returns nil if it finds no way within the limit, if to is in a wall, or if either point is not valid.
// The start may be in a wall.
func (w Walls) Path(from, to Point, limit int) []Point {
	if !from.valid() || !to.valid() || w(to.Tile()) {
		return nil
	}

	start, goal := from.Tile(), to.Tile()
	best := map[Tile]arrival{start: {}}
	open := frontier{{tile: start}}
	for len(open) > 0 {
		c := open.take()
		if c.cost > best[c.tile].cost {
			continue // a shorter way to this tile was found after this one
		}
		if c.tile == goal {
			return append(centers(best, start, goal), to)
		}
		if limit <= 0 {
			return nil
		}
		limit--

		for _, d := range directions {
			next := Tile{c.tile.X + d.X, c.tile.Y + d.Y}
			cost := c.cost + distance(c.tile, next)
			if known, ok := best[next]; ok && known.cost <= cost {
				continue
			}

			if w.canStep(c.tile, next) {
				best[next] = arrival{from: c.tile, cost: cost}
				open.add(candidate{tile: next, cost: cost, estimate: cost + distance(next, goal)})
			}
		}
	}
	return nil
}

// distance returns the cost of the shortest way between two tiles if there are no walls.
func distance(a, b Tile) int64 {
	dx, dy := int64(a.X)-int64(b.X), int64(a.Y)-int64(b.Y)
	dx, dy = max(dx, -dx), max(dy, -dy)
	return straightCost*max(dx, dy) + (diagonalCost-straightCost)*min(dx, dy)
}

// arrival is the last step of the shortest known way to a tile, and the cost of that way.
type arrival struct {
	from Tile
	cost int64
}

// centers returns the centers of the tiles on the way to goal, without that of start.
func centers(best map[Tile]arrival, start, goal Tile) []Point {
	var path []Point
	for t := goal; t != start; t = best[t].from {
		path = append(path, t.Center())
	}

	slices.Reverse(path)
	return path
}

// candidate is a tile from which the search can go on.
type candidate struct {
	tile     Tile
	cost     int64 // from the start to the tile
	estimate int64 // from the start over the tile to the goal; never too high
}

// frontier is a heap with the most promising candidate on top.
type frontier []candidate

func (f *frontier) add(c candidate) {
	*f = append(*f, c)
	heap.Fix(f, len(*f)-1) // heap.Push would allocate for each candidate
}

func (f *frontier) take() candidate {
	top := (*f)[0]
	heap.Pop(f)
	return top
}

// Less prefers the candidate that has come further, so that a search over open ground stays on one of its equal paths.
func (f frontier) Less(i, j int) bool {
	if f[i].estimate != f[j].estimate {
		return f[i].estimate < f[j].estimate
	}
	return f[i].cost > f[j].cost
}

func (f frontier) Len() int      { return len(f) }
func (f frontier) Swap(i, j int) { f[i], f[j] = f[j], f[i] }
func (f *frontier) Push(c any)   { *f = append(*f, c.(candidate)) }

// Pop returns nothing, since take has read the candidate already.
func (f *frontier) Pop() any {
	*f = (*f)[:len(*f)-1]
	return nil
}
