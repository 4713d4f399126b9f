// This is the server of mygame. Run it with otpd dev.
package main

import (
	"context"
	"embed"
	"errors"
	"io/fs"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

const startingCoins = 100

//go:embed all:page
var files embed.FS

type none = struct{}

// game is what the handlers share.
type game struct {
	capacity uint32 // avatars in one district
	repo     *ai.Repository
	accounts *accounts.AuthUD
}

func main() {
	g := &game{capacity: 50}
	server.Main(g.program())
}

func (g *game) program() server.Game {
	page, _ := fs.Sub(files, "page") // fails only for a malformed name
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
		auth.Register(r), accounts.Register(r), boards.Register(r), wares.Register(r),
		r.Class(District{}), r.Class(House{}), r.Class(Furniture{}), r.Class(Bonfire{}),
		r.UberDOG(gateID, Gate{}, false),
		r.Behave(func() *GateUD { return &GateUD{game: g} }),
		r.Behave(func() *AvatarAI { return &AvatarAI{game: g} }),
		r.Behave(func() *ProfileAI { return &ProfileAI{game: g} }),
		r.Behave(func() *ClanAI { return &ClanAI{} }),
		r.Behave(func() *ReportAI { return &ReportAI{} }),
		r.Behave(func() *TownAI { return &TownAI{repo: g.repo} }),
	)
}

func (g *game) start(repo *ai.Repository) (err error) {
	g.repo = repo
	g.accounts, err = accounts.Serve(repo, accounts.Config{Guests: true, Objects: g.login})
	if err != nil {
		return err
	}
	return uberdog.Serve(repo, gateID, &GateUD{game: g})
}

func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if err := g.openDistricts(ctx, repo); err != nil {
		return err
	}
	return openTown(ctx, repo)
}

// login loads the player's profile. The avatar follows when the player calls Gate.Enter.
func (g *game) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	rows, err := ai.Query[Profile](ctx, g.repo, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}
	if len(rows) > 0 {
		return []ai.Place{{ID: rows[0].ID}}, nil
	}

	// A new player gets three rows, in one transaction.
	house, err := ai.Insert(g.repo, &House{Account: who.Account})
	if err != nil {
		return nil, err
	}
	profile, err := ai.Insert(g.repo, &Profile{Account: who.Account, Name: who.Name, House: house})
	if err != nil {
		return nil, err
	}
	_, err = ai.Insert(g.repo, &Avatar{Account: who.Account, Profile: profile, Name: who.Name, Coins: startingCoins})
	return []ai.Place{{ID: profile}}, err
}
