// Command lobby is the game for the rows about logins and idle sessions. As in the game of otpd new, each player has a
// guest account and a stored avatar, and sees nine cells. It prints READY when the world is there.
package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/rush"
	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// cell is the width of a cell in metres. There is about one avatar in each.
const cell = 16

var ground = do.Grid{Start: 1, Cols: 1001, Rows: 1001, Cell: cell, Radius: 1, Hysteresis: 1}

type lobby struct {
	repo     *ai.Repository
	visitors int
}

type visitorAI struct{ rush.Visitor }

func (*visitorAI) OnEcho(n int64) (int64, error) { return n, nil }

func main() {
	server.Main(server.Game{Name: "lobby", Classes: classes, Start: new(lobby).start, Restore: restore})
}

func classes(r *do.Registry) error {
	return errors.Join(rush.Classes(r), accounts.Register(r), r.Behave(func() *visitorAI { return &visitorAI{} }))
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
	rows, err := ai.Query[rush.Visitor](ctx, l.repo, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}
	if len(rows) > 0 {
		return placeOf(rows[0].ID, rows[0].Object), nil
	}

	x, y := world.Spot(l.visitors, cell*cell)
	l.visitors++

	v := &rush.Visitor{Account: who.Account, Name: who.Name}
	v.Pos.X, v.Pos.Y = float32(x), float32(y)
	id, err := l.repo.CreateStored(ctx, v, ai.Place{})
	return placeOf(id, v), err
}

func placeOf(id do.ID, v *rush.Visitor) []ai.Place {
	zone, _ := ground.ZoneAt(float64(v.Pos.X), float64(v.Pos.Y)) // the grid has room for 750,000
	return []ai.Place{{ID: id, At: do.Location{Parent: world.ID(), Zone: zone}}}
}
