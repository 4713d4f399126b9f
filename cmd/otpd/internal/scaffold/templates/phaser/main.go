// This is the server of mygame. Run it with otpd dev.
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
	"github.com/otpd/otpd/tiles/tiled"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

//go:embed all:page all:web/public/maps
var files embed.FS

func main() { server.Main(newGame().server()) }

// game is what handlers share. The repository has all objects of this process.
type game struct {
	maps    fs.FS
	terrain *tiled.Map
	repo    *ai.Repository
}

func newGame() *game {
	maps, _ := fs.Sub(files, "web/public/maps") // fails only for a malformed name
	return &game{maps: maps}
}

func (g *game) server() server.Game {
	page, _ := fs.Sub(files, "page")
	return server.Game{
		Name: "mygame", Page: page, Classes: g.classes, Start: g.start, Restore: g.restore,

		// Outside of dev mode, a handler that blocks for longer ends the program.
		AI: ai.Config{HangTimeout: 5 * time.Second},

		// In a cluster, start may run again in this process: set up all variables there.
		Restartable: true,
	}
}

func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		auth.Register(r), accounts.Register(r),
		r.Class(World{}), r.Class(Log{}), r.Class(Fence{}), r.Class(Slime{}),
		r.Behave(func() *AvatarAI { return &AvatarAI{game: g} }),
	)
}

func (g *game) start(repo *ai.Repository) error {
	terrain, err := loadMap(g.maps)
	if err != nil {
		return err
	}
	g.terrain = terrain
	g.repo = repo

	repo.Every(15*time.Second, g.populate)
	ai.TickEach(repo, hopTime, g.hunt)

	_, err = accounts.Serve(repo, accounts.Config{Guests: true, Objects: g.login})
	return err
}

// login says what a player has in the world: an avatar, which is stored at the first login.
func (g *game) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	at, err := cellAt(g.startTile().Center())
	if err != nil {
		return nil, err
	}

	rows, err := ai.Query[Avatar](ctx, g.repo, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}
	if len(rows) > 0 {
		return []ai.Place{{ID: rows[0].ID, At: at}}, nil
	}

	avatar := do.New[Avatar]()
	avatar.Account = who.Account
	avatar.Name = who.Name
	id, err := g.repo.CreateStored(ctx, avatar, ai.Place{At: at})
	return []ai.Place{{ID: id, At: at}}, err
}
