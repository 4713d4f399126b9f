// Command crowd is the game for the rows that count bytes, and for those with a budget or a slow link. Unlike
// bench/game it need not compile at earlier commits. It prints READY when the world is there.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

// In metres and seconds.
const (
	guestSpeed = 3
	jumpSpeed  = 4
	gravity    = 10
)

// Body is a position in centimetres. Z is the height.
type Body struct {
	X, Y, Z float32 `do:"as=int32,scale=100"`
	Input   uint32
}

// Stick is a velocity, and the key for jumping.
type Stick struct {
	X, Y float32
	Jump bool
}

// Walker is a player or a guest. Others see as much of it as of a world.Hero.
type Walker struct {
	do.Object
	Stick do.Input[Stick] `do:"rate=10"`
	Body  Body            `do:"required,broadcast,position,predicted"`

	Name, Guild                                           string `do:"required,broadcast"`
	Level, Race, Hair, Armor, Weapon, Mount, Health, Pose int32  `do:"required,broadcast"`
}

// Gate lets players in.
type Gate struct {
	do.Object
	Enter do.Call[uint32, bool] `do:"clsend"`
	Echo  do.Call[int64, int64] `do:"clsend"`
}

type walkerAI struct {
	Walker
	stick   Stick
	climb   float32 // the vertical speed
	guest   bool
	heading float64 // of a guest
}

type gateAI struct {
	Gate
	wedding bool
	players int

	repo    *ai.Repository
	walkers int
	playing bool // nothing moves before the first input, so that all can come in
}

func main() {
	g, flags := &gateAI{}, flag.NewFlagSet("crowd", flag.ContinueOnError)
	flags.BoolVar(&g.wedding, "wedding", false, "add guests, and let everybody see everybody")
	flags.IntVar(&g.players, "players", 0, "how many of a wedding's movers are players")
	server.Main(server.Game{Name: "crowd", Classes: classes, Start: g.start, Restore: g.restore, Flags: flags})
}

func classes(r *do.Registry) error {
	return errors.Join(r.Class(world.Land{}), r.Class(Walker{}),
		r.UberDOG(do.WellKnown(world.GateNumber), Gate{}, true),
		r.Behave(func() *walkerAI { return &walkerAI{} }), r.Behave(func() *gateAI { return &gateAI{} }))
}

func (g *gateAI) start(repo *ai.Repository) error {
	g.repo = repo
	ai.TickEach(repo, time.Second/world.TickRate, g.tick)
	return uberdog.Serve(repo, do.WellKnown(world.GateNumber), g)
}

func (g *gateAI) ground() do.Grid {
	ground := world.Ground()
	if g.wedding {
		const cells = world.WeddingCells + 2 // circles lead beyond the square
		ground.Cols, ground.Rows, ground.Radius = cells, cells, cells-1
	}
	return ground
}

func (g *gateAI) restore(ctx context.Context, repo *ai.Repository) error {
	if err := repo.CreateWait(ctx, &world.Land{Ground: g.ground()}, ai.Place{ID: world.ID()}); err != nil {
		return err
	}

	for g.wedding && g.walkers < world.Movers-g.players {
		w, at := g.nextWalker()
		w.guest, w.heading = true, float64(g.walkers)
		if err := repo.CreateWait(ctx, w, ai.Place{At: at}); err != nil {
			return err
		}
	}

	fmt.Println("READY")
	return nil
}

// nextWalker returns a new walker, and the cell in which it starts.
func (g *gateAI) nextWalker() (*walkerAI, do.Location) {
	x, y := world.Spot(g.walkers, world.GridArea)
	if g.wedding {
		// Steps by the plastic number fill a square evenly. The last player stands in the middle.
		const plastic = 1.324717957244746
		n, width := float64(world.Movers-1-g.walkers), world.WeddingCells*float64(g.ground().Cell)
		x, y = width*math.Remainder(n/plastic, 1), width*math.Remainder(n/plastic/plastic, 1)
	}

	w := do.New[walkerAI]()
	w.Name, w.Guild = fmt.Sprint("hero", g.walkers), "walkers"
	w.Body.X, w.Body.Y = float32(x), float32(y)
	g.walkers++

	cell, _ := g.ground().ZoneAt(x, y)
	return w, do.Location{Parent: world.ID(), Zone: cell}
}

func (g *gateAI) OnEnter(ctx context.Context, _ uint32) (bool, error) {
	s := g.repo.Session(ai.CallerOf(ctx).Channel)
	if err := s.Establish(ctx); err != nil {
		return false, err
	}

	w, at := g.nextWalker()
	if err := g.repo.CreateWait(ctx, w, ai.Place{At: at, Owner: s.Channel()}); err != nil {
		return false, err
	}
	return true, s.AddObject(ctx, w.ID())
}

func (g *gateAI) OnEcho(n int64) (int64, error) { return n, nil }

func (g *gateAI) tick(_ context.Context, w *walkerAI, dt time.Duration) error {
	for in := range w.Stick.Take() {
		w.stick, g.playing = in, true
		if in.Jump && w.Body.Z == 0 {
			w.climb = jumpSpeed
		}
	}
	if !g.playing {
		return nil
	}

	if w.guest {
		w.heading += dt.Seconds()
		sin, cos := math.Sincos(w.heading)
		w.stick = Stick{X: float32(guestSpeed * cos), Y: float32(guestSpeed * sin)}
	}

	seconds := float32(dt.Seconds())
	w.Body.X += w.stick.X * seconds
	w.Body.Y += w.stick.Y * seconds
	w.Body.Z = max(0, w.Body.Z+w.climb*seconds)
	w.climb -= gravity * seconds
	return g.repo.Walk(&w.Object)
}
