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
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

//go:embed all:page
var files embed.FS

func main() { server.Main(new(game).server()) }

// game is what handlers share. The repository has all objects of this process.
type game struct{ repo *ai.Repository }

func (g *game) server() server.Game {
	page, _ := fs.Sub(files, "page") // fails only for a malformed name
	return server.Game{
		Name: "mygame", Page: page, Classes: g.classes, Start: g.start, Restore: g.restore,
		AI:          ai.Config{HangTimeout: 5 * time.Second}, // outside of dev mode, a handler that blocks for longer ends the program
		Restartable: true,                                    // in a cluster, start may run again in this process: set up all variables there
	}
}

func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		auth.Register(r), accounts.Register(r),
		r.Class(World{}), r.Class(Coin{}),
		r.Behave(func() *AvatarAI { return &AvatarAI{game: g} }),
		r.Class(Lantern{}),
	)
}

func (g *game) start(repo *ai.Repository) error {
	g.repo = repo
	repo.Every(time.Second, g.scatter)
	_, err := accounts.Serve(repo, accounts.Config{Guests: true, Objects: g.login})
	return err
}

// login says what a player has in the world: an avatar, which is stored at the first login.
func (g *game) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	place := ai.Place{At: cellAt(0, 0)}
	rows, err := ai.Query[Avatar](ctx, g.repo, "Account", who.Account, 1)
	if len(rows) > 0 {
		place.ID = rows[0].ID
	} else if err == nil {
		avatar := do.New[Avatar]()
		avatar.Account, avatar.Name = who.Account, who.Name
		place.ID, err = g.repo.CreateStored(ctx, avatar, place)
	}
	return []ai.Place{place}, err
}
