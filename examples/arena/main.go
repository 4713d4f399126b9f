// Command arena is a small shooter in which a shot hits what the player sees. It has a rifle, a bow whose arrows knock
// back, a teleport, a ferry and a golem, and keeps no history of its own: docs/games/prediction.md explains why.
//
//	go run ./examples/arena   # then open http://127.0.0.1:7198
package main

import (
	"context"
	"embed"
	"errors"
	"io/fs"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

//go:embed all:page
var files embed.FS

func main() { server.Main(new(game).program()) }

// game is what the handlers share.
type game struct{ repo *ai.Repository }

// rate is the number of steps and ticks in a second.
const rate = 30

func (g *game) program() server.Game {
	page, _ := fs.Sub(files, "page") // the name is valid
	return server.Game{
		Name: "arena", Page: page, Classes: g.classes, Start: g.start, Restore: g.restore, Restartable: true,
	}
}

// classes registers the classes and behaviours, and reports all mistakes in them at once.
func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		auth.Register(r),
		accounts.Register(r),
		r.Class(Arena{}),
		r.Class(Ferry{}),
		r.Class(Arrow{}),
		r.Class(Golem{}),
		r.Behave(func() *FighterAI { return &FighterAI{game: g} }),
	)
}

func (g *game) start(repo *ai.Repository) error {
	g.repo = repo
	ai.TickEach(repo, time.Second/rate, sail)
	ai.TickEach(repo, time.Second/rate, g.fly)

	_, err := accounts.Serve(repo, accounts.Config{Guests: true, Objects: g.login})
	return err
}

// restore creates the arena, its golem and its ferry, unless an earlier process has left them.
func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Arena](repo, ground.Parent) == nil {
		if err := repo.CreateWait(ctx, &Arena{Cells: cells}, ai.Place{ID: ground.Parent}); err != nil {
			return err
		}
	}
	if ai.Find[Golem](repo, golemID) == nil {
		if err := repo.CreateWait(ctx, &Golem{Pos: golemStart}, ai.Place{ID: golemID, At: ground}); err != nil {
			return err
		}
	}
	if ai.Find[Ferry](repo, deck.Parent) != nil {
		return nil
	}

	ferry := &Ferry{Pos: Pos{Y: ferryLane}, Speed: ferrySpeed, Decks: []do.Zone{deck.Zone}}
	return repo.CreateWait(ctx, ferry, ai.Place{ID: deck.Parent, At: ground})
}

// login finds or creates the fighter of an account, which starts in the middle.
func (g *game) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	rows, err := ai.Query[Fighter](ctx, g.repo, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}
	if len(rows) > 0 {
		return []ai.Place{{ID: rows[0].ID, At: ground}}, nil
	}

	id, err := g.repo.CreateStored(ctx, &Fighter{Account: who.Account}, ai.Place{At: ground})
	return []ai.Place{{ID: id, At: ground}}, err
}
