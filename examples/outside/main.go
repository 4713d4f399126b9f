// Outside is a game server that deals with the world outside: a payment provider, a paid service, and visitors of a
// leaderboard. docs/games/outside.md explains it.
//
//	STRIPE_WEBHOOK_SECRET=... PAYMENT_SECRET=... ORACLE_URL=... go run ./examples/outside
package main

import (
	"context"
	"errors"
	"net/http"
	"os"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

func main() {
	g := &game{secret: []byte(os.Getenv("PAYMENT_SECRET")), oracleURL: os.Getenv("ORACLE_URL")}
	server.Main(g.server())
}

// Town is the parent of all heroes.
type Town struct{ do.Object }

var townID = do.WellKnown(1)

// Hero is a player.
type Hero struct {
	do.Object
	Account do.ID  `do:"required,db,unique"`
	Name    string `do:"required,db,broadcast,max=100"`
	Score   int64  `do:"required,db,index,broadcast"`
	Gems    int64  `do:"required,db,ledger,ownrecv"`

	Ask      do.Call[string, struct{}] `do:"ownsend,max=200,rate=5"`
	Prophecy string                    `do:"required,db,ownrecv,max=1000"`
	Settle   do.Message[Verdict]

	WalkTo do.Call[Tile, bool] `do:"ownsend,rate=5"`
	At     Tile                `do:"required,broadcast,ownrecv"`
	Path   []Tile              `do:"required,broadcast,ownrecv"`
}

// HeroAI has the server's handlers for a Hero.
type HeroAI struct {
	Hero
	game     *game
	searches int // for a path, so far
}

// game is what handlers and routes share.
type game struct {
	// Set before the loop runs, then read-only.
	secret    []byte // shared with the shop that calls /hooks/payment
	oracleURL string
	repo      *ai.Repository

	board board
}

func (g *game) server() server.Game {
	return server.Game{Name: "outside", Classes: g.classes, Start: g.start, Restore: g.restore}
}

func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		auth.Register(r), accounts.Register(r), jobs.Register(r), boards.Register(r),
		r.Class(Town{}), r.Class(Receipt{}),
		r.Behave(func() *HeroAI { return &HeroAI{game: g} }),
	)
}

func (g *game) start(repo *ai.Repository) error {
	if len(g.secret) == 0 && os.Getenv("STRIPE_WEBHOOK_SECRET") == "" {
		return errors.New("set PAYMENT_SECRET or STRIPE_WEBHOOK_SECRET, with which payments are signed")
	}

	g.repo = repo
	ai.TickEach(repo, stepTime, step)
	if _, err := accounts.Serve(repo, accounts.Config{Guests: true, Objects: g.login}); err != nil {
		return err
	}
	if err := g.startOracle(); err != nil {
		return err
	}

	if err := repo.HandleHTTP("POST /hooks/stripe", g.stripeWebhook(os.Getenv("STRIPE_WEBHOOK_SECRET"))); err != nil {
		return err
	}
	if err := repo.HandleHTTP("POST /hooks/payment", http.HandlerFunc(g.servePayment)); err != nil {
		return err
	}
	if err := repo.HandleHTTP("GET /leaderboard", http.HandlerFunc(g.serveLeaderboard)); err != nil {
		return err
	}
	return repo.HandleHTTP("GET /me", http.HandlerFunc(g.serveMe))
}

func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Town](repo, townID) != nil {
		return nil
	}
	return repo.CreateWait(ctx, do.New[Town](), ai.Place{ID: townID})
}

// login finds the hero of an account, or stores a new one.
func (g *game) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	rows, err := ai.Query[Hero](ctx, g.repo, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}

	place := ai.Place{At: do.Location{Parent: townID}, NoAI: true}
	if len(rows) > 0 {
		place.ID = rows[0].ID
		return []ai.Place{place}, nil
	}

	hero := do.New[Hero]()
	hero.Account, hero.Name = who.Account, who.Name
	place.ID, err = g.repo.CreateStored(ctx, hero, place)
	return []ai.Place{place}, err
}
