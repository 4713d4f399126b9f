// This is the server of mygame. Run it with otpd dev.
package main

import (
	"embed"
	"errors"
	"io/fs"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

//go:embed all:page
var files embed.FS

const (
	poolName    = "mygame-pool"
	hangTimeout = 5 * time.Second // outside of dev mode, a handler that blocks for longer ends the program
)

type none = struct{}

func main() { server.Main(program()) }

// program has two roles, which run in parallel and share no Go variables.
func program() server.Game {
	lobby := new(game).lobby()
	lobby.OtherRoles = []server.Game{new(game).pool()}
	return lobby
}

// game is what the handlers of one role share. The repository has all objects of that role's process.
type game struct{ repo *ai.Repository }

// lobby runs the logins, players and parties, in one process.
func (g *game) lobby() server.Game {
	page, _ := fs.Sub(files, "page") // fails only for a malformed name
	return server.Game{
		Name: "mygame", Page: page, Classes: g.classes, Start: g.startLobby, Restore: g.openFirstSeason,
		AI:          ai.Config{HangTimeout: hangTimeout},
		Restartable: true, // in a cluster, Start may run again in this process: set up all variables there
	}
}

// pool runs the matches, in any number of processes.
func (g *game) pool() server.Game {
	return server.Game{
		Name: poolName, Classes: g.classes, Start: g.startPool,
		AI: ai.Config{Pool: true, HangTimeout: hangTimeout},
	}
}

func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		auth.Register(r), accounts.Register(r), boards.Register(r),
		r.Class(Party{}), r.Class(Record{}),
		r.Behave(func() *PlayerAI { return &PlayerAI{game: g} }),
		r.Behave(func() *MatchAI { return &MatchAI{game: g} }),
		r.Behave(func() *SeasonAI { return &SeasonAI{game: g} }),
	)
}

func (g *game) startLobby(repo *ai.Repository) error {
	g.repo = repo
	repo.Every(time.Second, g.matchmake)
	_, err := accounts.Serve(repo, accounts.Config{Guests: true, Objects: g.login})
	return err
}

func (g *game) startPool(repo *ai.Repository) error {
	g.repo = repo
	return nil
}
