package main

import (
	"context"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/tiles/tiled"
)

const (
	hopTime   = 500 * time.Millisecond // as in web/rules.ts
	territory = 7                      // how many tiles a slime goes from its home
)

// Slime is a monster. It hops from tile to tile, and hunts the players in its territory.
type Slime struct {
	do.Object
	Pos  Point      `do:"required,broadcast,position"`
	Home tiled.Tile `do:"required"`
}

// spawnSlimes gives each marker a slime, and removes the slimes that no longer fit the map.
func (g *game) spawnSlimes() error {
	vacant := map[tiled.Tile]bool{}
	for _, home := range g.tiles.Markers["slime"] {
		vacant[home] = true
	}

	for _, slime := range ai.FindAll[Slime](g.repo) {
		if vacant[slime.Home] && !g.tiles.Wall(slime.Pos.tile()) {
			delete(vacant, slime.Home)
		} else if err := slime.Delete(); err != nil {
			return err
		}
	}

	for home := range vacant {
		slime := do.New[Slime]()
		slime.Home = home
		slime.Pos = middle(home)
		if err := g.create(slime, slime.Pos); err != nil {
			return err
		}
	}
	return nil
}

// hunt is one turn of a slime. It bites the nearest player that it can reach, or hops toward them, or else hops home.
func (g *game) hunt(ctx context.Context, s *Slime, _ time.Duration) error {
	const sight = 3 * territory // from one corner of the territory to the other

	here := s.Pos.tile()
	players := ai.Near[AvatarAI](g.repo, &s.Object, sight)
	if len(players) == 0 && here == s.Home {
		return nil
	}

	blocked := g.obstacles(&s.Object, sight)
	toward := firstHops(here, func(t tiled.Tile) bool { return distance(t, s.Home) > territory || blocked(t) })

	goal := s.Home
	for _, player := range players {
		at := player.Body.tile()
		next, reachable := toward[at]
		if !reachable {
			continue
		}
		if next == at {
			return bite(ctx, player)
		}

		goal = at
		break
	}

	next, reachable := toward[goal]
	if !reachable {
		return nil
	}
	s.Pos = middle(next)
	return g.repo.Walk(&s.Object)
}

// bite hurts a player. A tick is no transaction, so Atomic keeps the health and the way back to the start together.
func bite(ctx context.Context, player *AvatarAI) error {
	return ai.Atomic(ctx, func(context.Context) error {
		player.Health--
		if player.Health <= 0 {
			return player.respawn()
		}
		return nil
	})
}

// firstHops searches breadth first. For each tile that can be reached, it returns the first hop of a shortest path.
//
// A territory is small, so this runs on the game's loop. Give a search over a whole map to repo.Compute.
func firstHops(from tiled.Tile, blocked func(tiled.Tile) bool) map[tiled.Tile]tiled.Tile {
	first := map[tiled.Tile]tiled.Tile{from: from}

	for queue := []tiled.Tile{from}; len(queue) > 0; queue = queue[1:] {
		t := queue[0]
		for _, way := range []tiled.Tile{{X: 1}, {X: -1}, {Y: 1}, {Y: -1}} {
			next := tiled.Tile{X: t.X + way.X, Y: t.Y + way.Y}
			if _, seen := first[next]; seen || blocked(next) {
				continue
			}

			first[next] = first[t]
			if t == from {
				first[next] = next
			}
			queue = append(queue, next)
		}
	}
	return first
}
