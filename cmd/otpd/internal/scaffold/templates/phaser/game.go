package main

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/tiles"
)

// web/rules.ts has the same numbers. Lengths are in tiles.
const (
	stride         = 0.15 // for each input
	diagonalStride = 0.11
	halfWidth      = 0.3 // of an avatar
	fullHealth     = 5
)

// reach is how many tiles away an avatar can build. It allows for a client that is some steps ahead of the server.
const reach = 3

// Avatar is a player. Fields with db are stored, those with broadcast are sent to all who see the avatar, and those
// with ownrecv only to its player.
type Avatar struct {
	do.Object `do:"aimove"`
	Account   do.ID                     `do:"required,db,unique"`
	Name      string                    `do:"required,db,broadcast,max=100"`
	Wood      int32                     `do:"required,db,ownrecv,default=5"`
	Health    int32                     `do:"required,broadcast"`
	Body      Body                      `do:"required,broadcast,position,predicted,timed"`
	Stick     do.Input[Stick]           `do:"rate=30"`
	Build     do.Call[tiles.Tile, bool] `do:"ownsend,rate=10"`
}

// Stick is what the player presses. Clients send inputs, never positions, so they cannot walk through walls.
type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
}

// Body is what inputs change.
type Body struct {
	X, Y float64 `do:"as=int32,scale=100"`

	// Set by otpd.
	At        time.Time
	Input     uint32
	Teleports uint8
}

func (b Body) pos() tiles.Point { return tiles.Point{X: b.X, Y: b.Y} }

// step applies one input. web/rules.ts predicts the same step, and a test compares the two.
func step(b Body, in Stick, walls tiles.Walls) Body {
	length := stride
	if in.X != 0 && in.Y != 0 {
		length = diagonalStride
	}

	by := tiles.Point{X: float64(in.X) * length, Y: float64(in.Y) * length}
	to := walls.Slide(b.pos(), by, halfWidth)
	b.X, b.Y = to.X, to.Y
	return b
}

// AvatarAI has the server's handlers for an Avatar. What a handler changes is sent when it returns, all or nothing.
type AvatarAI struct {
	Avatar
	game *game
}

// OnGenerate runs at a login, and after an update of the game, whose new map may have a wall where the avatar stands.
func (a *AvatarAI) OnGenerate() error {
	if a.Health == 0 || a.game.terrain.Wall(a.Body.pos().Tile()) {
		return a.respawn()
	}
	return nil
}

// respawn puts the avatar at the start. With Teleport, clients draw a jump instead of a slide across the map.
func (a *AvatarAI) respawn() error {
	start := a.freeSpot()
	a.Body.X, a.Body.Y = start.X, start.Y
	a.Health = fullHealth
	return a.game.repo.Teleport(&a.Object)
}

// freeSpot returns the start, or if somebody stands there, a spot beside it. No wall is between the two.
func (a *AvatarAI) freeSpot() tiles.Point {
	start := a.game.startTile().Center()
	avatars := ai.FindAll[Avatar](a.game.repo)

	for n := 0.0; n < 20; n++ { // the spots form a spiral
		by := tiles.Point{X: 2 * math.Sqrt(n) * math.Cos(2.4*n), Y: 2 * math.Sqrt(n) * math.Sin(2.4*n)}
		spot := tiles.Walls(a.game.terrain.Wall).Slide(start, by, halfWidth)
		isThere := func(o *Avatar) bool {
			return o.ID() != a.ID() && math.Hypot(o.Body.X-spot.X, o.Body.Y-spot.Y) < 1.5
		}
		if !slices.ContainsFunc(avatars, isThere) {
			return spot
		}
	}
	return start
}

// OnStick runs for each input, 30 times a second.
func (a *AvatarAI) OnStick(in Stick) error {
	a.Body = step(a.Body, in, a.game.obstacles(&a.Object, 2))

	if near := ai.Near[Log](a.game.repo, &a.Object, 0.8); len(near) > 0 {
		a.Wood++
		return near[0].Delete()
	}
	return nil
}

// OnBuild builds a fence, or takes down the one that is there. Anybody may do that, so nobody can be fenced in. The
// wood and the fence are stored in one transaction. The result is whether the tile has a fence now.
func (a *AvatarAI) OnBuild(at tiles.Tile) (bool, error) {
	if distance(at, a.Body.pos().Tile()) > reach {
		return false, errors.New("that is too far away")
	}

	for _, fence := range ai.Near[Fence](a.game.repo, &a.Object, 2*reach) {
		if fence.Pos.Tile() == at {
			a.Wood++
			return false, fence.Delete()
		}
	}

	if a.game.terrain.Wall(at) || at == a.game.startTile() {
		return false, errors.New("you cannot build there")
	}
	if a.Wood < 1 {
		return false, errors.New("you need wood: look for logs")
	}

	a.Wood--
	fence := do.New[Fence]()
	fence.Pos = at.Center()
	return true, a.game.create(fence, fence.Pos)
}

// OnAccountRenamed runs when a guest has signed up, or an operator has renamed the account.
func (a *AvatarAI) OnAccountRenamed(name string) { a.Name = name }
