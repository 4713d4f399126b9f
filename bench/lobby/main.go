// Command lobby is the game for the rows about logins and idle sessions. As in the game of otpd new, each player has a
// guest account and a stored avatar, and sees nine cells. It prints READY when the world is there.
//
// "lobby players" runs its players instead. Unlike those of bench/load they use the Go client, because how it repeats
// a login, and what it sends while idle, are part of what is measured. So that an earlier commit gets its own client,
// this package has to compile there, too.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// cell is the width of a cell in metres. There is about one avatar in each.
const cell = 16

var ground = do.Grid{Start: 1, Cols: 1001, Rows: 1001, Cell: cell, Radius: 1, Hysteresis: 1}

// Visitor is the stored avatar of a guest.
type Visitor struct {
	do.Object
	Account do.ID                  `do:"required,db,unique"`
	Name    string                 `do:"required,db,broadcast,max=100"`
	Pos     struct{ X, Y float32 } `do:"required,db,broadcast,position"`
	Echo    do.Call[int64, int64]  `do:"ownsend"`
}

type lobby struct {
	repo     *ai.Repository
	visitors int
}

type visitorAI struct{ Visitor }

func (*visitorAI) OnEcho(n int64) (int64, error) { return n, nil }

func main() {
	if len(os.Args) > 1 && os.Args[1] == "players" {
		log.SetFlags(0)
		log.Fatal(runPlayers(os.Args[2:]))
	}

	server.Main(server.Game{Name: "lobby", Classes: classes, Start: new(lobby).start, Restore: restore})
}

// sharedClasses registers what the game and its players share.
func sharedClasses(r *do.Registry) error {
	return errors.Join(auth.Register(r), r.Class(world.Land{}), r.Class(Visitor{}))
}

func classes(r *do.Registry) error {
	return errors.Join(sharedClasses(r), accounts.Register(r), r.Behave(func() *visitorAI { return &visitorAI{} }))
}

func (l *lobby) start(repo *ai.Repository) error {
	l.repo = repo
	_, err := accounts.Serve(repo, accounts.Config{Guests: true, AddressBurst: -1, Objects: l.login})
	return err
}

func restore(ctx context.Context, repo *ai.Repository) error {
	if err := repo.CreateWait(ctx, &world.Land{Ground: ground}, ai.Place{ID: world.ID()}); err != nil {
		return err
	}

	fmt.Println("READY")
	return nil
}

func (l *lobby) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	rows, err := ai.Query[Visitor](ctx, l.repo, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}
	if len(rows) > 0 {
		return placeOf(rows[0].ID, rows[0].Object), nil
	}

	x, y := world.Spot(l.visitors, cell*cell)
	l.visitors++

	v := &Visitor{Account: who.Account, Name: who.Name}
	v.Pos.X, v.Pos.Y = float32(x), float32(y)
	id, err := l.repo.CreateStored(ctx, v, ai.Place{})
	return placeOf(id, v), err
}

func placeOf(id do.ID, v *Visitor) []ai.Place {
	zone, _ := ground.ZoneAt(float64(v.Pos.X), float64(v.Pos.Y)) // the grid has room for 750,000
	return []ai.Place{{ID: id, At: do.Location{Parent: world.ID(), Zone: zone}}}
}
