// Command sandbox is a survival game on an endless map, where everything stays as the players leave it. Run it, and
// open http://127.0.0.1:7198. It has no code that loads or saves the map: docs/games/storage.md explains why.
package main

import (
	"context"
	"embed"
	"errors"
	"io/fs"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

//go:embed all:page
var files embed.FS

func main() { server.Main(program(&game{land: surface}, &game{land: cave})) }

// game is what the handlers of one map share. Each map is a role with a loop of its own, and runs the players who
// are on it.
type game struct {
	land do.ID
	repo *ai.Repository
}

func program(above, below *game) server.Game {
	p := above.role("surface")
	p.Page, _ = fs.Sub(files, "page") // the name is valid
	p.OtherRoles = []server.Game{below.role("cave")}
	return p
}

func (g *game) role(name string) server.Game {
	return server.Game{Name: name, Classes: g.classes, Start: g.start, Restore: g.restore, Restartable: true}
}

// classes registers the classes and behaviours, and reports all mistakes in them at once.
func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		auth.Register(r),
		accounts.Register(r),
		r.Class(Thing{}),
		r.Class(Boat{}),
		r.Class(Wolf{}),
		r.Behave(func() *LandAI { return &LandAI{game: g} }),
		r.Behave(func() *PlayerAI { return &PlayerAI{game: g} }),
	)
}

// start starts the ticks of one map. The surface also serves the logins of both.
func (g *game) start(repo *ai.Repository) error {
	g.repo = repo
	if g.land == surface {
		if _, err := accounts.Serve(repo, accounts.Config{Guests: true, Objects: g.login}); err != nil {
			return err
		}
	}

	ai.TickEach(repo, 100*time.Millisecond, g.hunt)
	ai.TickEach(repo, 200*time.Millisecond, peek)
	return nil
}

// restore creates the map. What is on it comes back by itself.
func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if saved := ai.Find[Land](repo, g.land); saved != nil {
		saved.Cells = cells // refused if this release has changed the grid without a migration
		return nil
	}

	land := &LandAI{Land: Land{Cells: cells}, game: g}
	return repo.CreateWait(ctx, land, ai.Place{ID: g.land})
}

// login finds or creates the player of an account. A player continues where it was, so At counts only the first time.
func (g *game) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	place := ai.Place{At: cellAt(surface, Spot{}), NoAI: true}

	rows, err := ai.Query[Player](ctx, g.repo, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}
	if len(rows) > 0 {
		place.ID = rows[0].ID
		return []ai.Place{place}, nil
	}

	start := g.freeSpot()
	place.At = cellAt(surface, start)
	place.ID, err = g.repo.CreateStored(ctx, &Player{Account: who.Account, Body: Body{X: start.X, Y: start.Y}}, place)
	if err != nil {
		return nil, err
	}
	return []ai.Place{place}, nil
}

// freeSpot returns where a new player starts: in the middle of the map, or beside those who stand there.
func (g *game) freeSpot() Spot {
	players := ai.FindAll[Player](g.repo)

	for n := 0.0; n < 20; n++ { // the spots form a spiral
		spot := Spot{2 * math.Sqrt(n) * math.Cos(2.4*n), 2 * math.Sqrt(n) * math.Sin(2.4*n)}
		isThere := func(p *Player) bool { return p.spot().to(spot) < 1.5 }
		if !spot.wet() && !slices.ContainsFunc(players, isThere) {
			return spot
		}
	}
	return Spot{}
}
