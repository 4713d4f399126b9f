package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const (
	speed = 6  // metres per second, as in the page
	edge  = 20 // metres from the centre, as in the page
	coins = 40
)

var (
	worldID = do.WellKnown(1)

	// Players see the cells around their own. A grid cannot grow once things are stored on it, so it starts far larger
	// than the island. Empty cells cost nothing.
	ground = do.Grid{Start: 1, Cols: 1001, Rows: 1001, Cell: 16, Radius: 1, Hysteresis: 1}
)

// World is the parent of everything else.
type World struct {
	do.Object `do:"private"`
	Ground    do.Grid `do:"required,broadcast,grid"`
}

// Coin lies around until an avatar walks over it.
type Coin struct {
	do.Object
	Pos struct{ X, Y float32 } `do:"required,broadcast,position"`
}

// Lantern is what players build. It is persistent, so it comes back with the world after a restart.
type Lantern struct {
	do.Object `do:"persistent"`
	Pos       struct{ X, Y float32 } `do:"required,db,broadcast,position"`
}

// Avatar is a player. Fields with db are stored, and those with broadcast are sent to all who see it.
type Avatar struct {
	do.Object `do:"aimove"`
	Account   do.ID                    `do:"required,db,unique"`
	Name      string                   `do:"required,db,broadcast,max=100"`
	Score     int32                    `do:"required,db,broadcast"`
	Body      Body                     `do:"required,broadcast,position,predicted,timed"`
	Stick     do.Input[Stick]          `do:"rate=30"`
	Place     do.Call[struct{}, do.ID] `do:"ownsend,rate=5"`
}

// Stick is what the player presses. Clients send inputs, never positions, so they cannot teleport or speed.
type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
}

// Body is what inputs change.
type Body struct {
	X, Y  float32   `do:"as=int32,scale=100"`
	At    time.Time // set by otpd, because the field is timed
	Input uint32    // set by otpd
}

// AvatarAI has the server's handlers for an Avatar. What a handler changes is sent when it returns, all or nothing.
type AvatarAI struct {
	Avatar
	game *game
}

// step applies one input. The client predicts the same step, and a test compares the two.
func step(b Body, in Stick) Body {
	b.X = max(-edge, min(edge, b.X+float32(in.X)*speed/30))
	b.Y = max(-edge, min(edge, b.Y+float32(in.Y)*speed/30))
	return b
}

// OnGenerate runs at a login, and after an update of the game. A player who has just arrived in the middle of the
// island steps aside if somebody stands there.
func (a *AvatarAI) OnGenerate() {
	if a.Body.X != 0 || a.Body.Y != 0 || a.Body.Input != 0 {
		return
	}

	others := ai.Near[Avatar](a.game.repo, &a.Object, 16)
	for n := 0.0; n < 20; n++ { // the spots form a spiral
		x, y := 3*math.Sqrt(n)*math.Cos(2.4*n), 3*math.Sqrt(n)*math.Sin(2.4*n)
		isThere := func(o *Avatar) bool { return math.Hypot(float64(o.Body.X)-x, float64(o.Body.Y)-y) < 2.5 }
		if !slices.ContainsFunc(others, isThere) {
			a.Body.X, a.Body.Y = float32(x), float32(y)
			return
		}
	}
}

// OnStick runs for each input, 30 times a second.
func (a *AvatarAI) OnStick(in Stick) error {
	a.Body = step(a.Body, in)
	if near := ai.Near[Coin](a.game.repo, &a.Object, 1); len(near) > 0 {
		a.Score++
		return near[0].Delete()
	}
	return nil
}

// OnPlace buys a lantern where the avatar stands. The price and the lantern are stored in one transaction.
func (a *AvatarAI) OnPlace(struct{}) (do.ID, error) {
	if a.Score < 1 {
		return do.ID{}, errors.New("a lantern costs a coin: collect one first")
	}
	if len(ai.Near[Lantern](a.game.repo, &a.Object, 2)) > 0 {
		return do.ID{}, errors.New("there is a lantern here already")
	}

	a.Score--
	lantern := do.New[Lantern]()
	lantern.Pos.X, lantern.Pos.Y = a.Body.X, a.Body.Y
	err := a.game.repo.Create(lantern, cellAt(a.Body.X, a.Body.Y))
	return lantern.ID(), err
}

// OnAccountRenamed runs when a guest has signed up, or an operator has renamed the account.
func (a *AvatarAI) OnAccountRenamed(name string) { a.Name = name }

// restore creates the world, unless it is there: objects outlive this process.
func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if world := ai.Find[World](repo, worldID); world != nil {
		world.Ground = ground // an update may have changed its Radius
		return nil
	}
	world := do.New[World]() // unlike &World{}, it applies the default= of tags
	world.Ground = ground
	return repo.CreateWait(ctx, world, ai.Place{ID: worldID})
}

// scatter replaces the coins that were collected.
func (g *game) scatter(context.Context) error {
	dice := rand.New(rand.NewPCG(uint64(g.repo.Now().UnixNano()), 0)) // by the game's clock, so a test can be replayed
	for n := len(ai.FindAll[Coin](g.repo)); n < coins && g.repo.Runs(worldID); n++ {
		if err := g.dropCoin((2*dice.Float32()-1)*edge, (2*dice.Float32()-1)*edge); err != nil {
			return err
		}
	}
	return nil
}

func (g *game) dropCoin(x, y float32) error {
	coin := do.New[Coin]()
	coin.Pos.X, coin.Pos.Y = x, y
	return g.repo.Create(coin, cellAt(x, y))
}

// cellAt returns the location for a position. One beside the grid is a mistake in the game: nobody would see what is
// put there. The panic undoes the handler, and otpd dev shows it on the page.
func cellAt(x, y float32) do.Location {
	zone, ok := ground.ZoneAt(float64(x), float64(y))
	if !ok {
		panic(fmt.Sprintf("%g, %g is outside of the grid, whose middle is 0, 0", x, y))
	}
	return do.Location{Parent: worldID, Zone: zone}
}
