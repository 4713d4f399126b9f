// Command rpg is a small online role-playing game, with one file for each recipe of docs/games/recipes.md.
// Run it, and open http://127.0.0.1:7198. The server decides everything: clients send inputs and calls, and cannot
// move a hero.
package main

import (
	"context"
	"embed"
	"errors"
	"io/fs"
	"math/rand/v2"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/groups"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

//go:embed all:page
var files embed.FS

func main() {
	g := &game{slimes: 70}
	server.Main(g.program())
}

// game is what all handlers share. The state of the world is in its objects, so it survives a restart of this
// program.
type game struct {
	slimes int // how many live on the land

	// Set by start.
	repo     *ai.Repository
	accounts *accounts.AuthUD
	realm    *RealmUD
	rand     *rand.Rand
}

func (g *game) program() server.Game {
	page, _ := fs.Sub(files, "page") // the name is valid
	return server.Game{
		Name:        "rpg",
		Classes:     g.classes,
		Start:       g.start,
		Restore:     restore,
		Page:        page,
		AI:          ai.Config{HangTimeout: 5 * time.Second},
		Restartable: true,
	}
}

// classes registers the classes and behaviours, and reports all mistakes in them at once.
func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		auth.Register(r),
		accounts.Register(r),
		groups.Register(r),
		r.Class(Land{}),
		r.Class(Room{}),
		r.Class(Loot{}),
		r.Class(Letter{}),
		r.UberDOG(realmID(), Realm{}, false),
		r.Behave(func() *RealmUD { return &RealmUD{game: g} }),
		r.Behave(func() *HeroAI { return &HeroAI{game: g} }),
		r.Behave(func() *SlimeAI { return &SlimeAI{} }),
	)
}

// start serves the logins and the realm, and starts the game's loops and timers.
func (g *game) start(repo *ai.Repository) error {
	g.repo = repo
	g.rand = rand.New(rand.NewPCG(uint64(repo.Now().UnixNano()), 0))

	var err error
	g.accounts, err = accounts.Serve(repo, accounts.Config{Guests: true, Belongings: g.withLetters})
	if err != nil {
		return err
	}
	g.realm = do.New[RealmUD]()
	if err := uberdog.Serve(repo, realmID(), g.realm); err != nil {
		return err
	}

	ai.TickEach(repo, 100*time.Millisecond, g.think)
	ai.TickEach(repo, 100*time.Millisecond, rest)
	repo.Every(time.Second, g.spawnSlimes)
	repo.Every(time.Second, g.matchDuels)
	repo.Every(time.Hour, g.closeGuilds)
	return nil
}

// restore creates the land, at the first start and after it was lost with a daemon.
func restore(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Land](repo, landID()) != nil {
		return nil
	}

	land := do.New[Land]()
	land.Ground = ground
	return repo.CreateWait(ctx, land, ai.Place{ID: landID()})
}
