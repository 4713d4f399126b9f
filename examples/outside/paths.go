package main

import (
	"context"
	"time"
)

const stepTime = 200 * time.Millisecond

// Tile is a place on the map.
type Tile struct{ X, Y int16 }

// terrain never changes, so any goroutine may read it. A # is a wall.
var terrain = []string{
	"..#.....",
	"..#.###.",
	"..#.#.#.",
	"....###.",
}

func walkable(t Tile) bool {
	return t.Y >= 0 && int(t.Y) < len(terrain) && t.X >= 0 && int(t.X) < len(terrain[t.Y]) && terrain[t.Y][t.X] != '#'
}

// OnWalkTo sends the hero on the shortest way to a tile. It reports whether the hero sets out.
func (h *HeroAI) OnWalkTo(ctx context.Context, goal Tile) (bool, error) {
	h.Path = nil
	h.searches++
	from, search := h.At, h.searches

	var path []Tile
	err := h.game.repo.Compute(ctx, "find a path", func() error {
		path = findPath(from, goal)
		return nil
	})
	if err != nil {
		return false, err
	}

	if h.At != from || h.searches != search {
		return false, nil // the hero was moved meanwhile, or has a newer goal
	}
	h.Path = path
	return len(path) > 0, nil
}

// step moves a hero along its path.
func step(_ context.Context, h *HeroAI, _ time.Duration) error {
	if len(h.Path) > 0 {
		h.At, h.Path = h.Path[0], h.Path[1:]
	}
	return nil
}

// findPath searches breadth-first from the goal. It returns the tiles after from, or nil if there is no way.
func findPath(from, goal Tile) (path []Tile) {
	if !walkable(goal) {
		return nil
	}

	next := map[Tile]Tile{goal: goal}
	for queue := []Tile{goal}; len(queue) > 0; queue = queue[1:] {
		t := queue[0]
		for _, near := range []Tile{{t.X + 1, t.Y}, {t.X - 1, t.Y}, {t.X, t.Y + 1}, {t.X, t.Y - 1}} {
			if _, seen := next[near]; !seen && walkable(near) {
				next[near] = t
				queue = append(queue, near)
			}
		}
	}

	if _, reached := next[from]; !reached {
		return nil
	}
	for t := from; t != goal; t = next[t] {
		path = append(path, next[t])
	}
	return path
}
