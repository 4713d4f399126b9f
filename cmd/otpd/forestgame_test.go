package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	whole "github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// The game of TestWoodSurvivesKills: a strip of forest whose cells sleep. Each log has a name, so that a lost one and a doubled one cannot
// cancel out. Logs are kept as words of a string, which SQL reads in the same way from both databases.

const (
	// forestProgram is the name by which the test binary is this game.
	forestProgram = "forest"

	treesOfCell, logsOfTree = 4, 3
	forestEdge              = 195
)

var (
	forestID    = do.WellKnown(90)
	forestCells = do.Grid{Cols: 40, Rows: 1, Cell: 10}
)

type Forest struct {
	do.Object `do:"paged=1s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

// Timber is a tree, a wall, a chest or a cart. Carts carry the others.
type Timber struct {
	do.Object `do:"persistent"`
	Kind      string                 `do:"required,db,broadcast"`
	Logs      string                 `do:"required,db,broadcast"`
	Pos       struct{ X, Y float64 } `do:"required,db,latest,save=10s,broadcast,position"`
}

type Woodcutter struct {
	do.Object `do:"persistent,aimove"`
	Account   do.ID                     `do:"required,db,unique"`
	Logs      string                    `do:"required,db,ownrecv"`
	Body      WoodcutterBody            `do:"required,db,save=10s,broadcast,position,predicted"`
	Stride    do.Input[Stride]          `do:"rate=50"`
	Work      do.Call[uint32, struct{}] `do:"ownsend"` // the number chooses what it does
}

type WoodcutterBody struct {
	X, Y  float64
	Input uint32
}

type Stride struct{ X int8 }

type forest struct{ repo *ai.Repository }

type ForestAI struct {
	Forest
	*forest
}

type WoodcutterAI struct {
	Woodcutter
	*forest
}

func (f *forest) game() whole.Game {
	return whole.Game{Name: forestProgram, Classes: f.classes, Restore: f.restore, Start: func(repo *ai.Repository) error {
		f.repo = repo
		_, err := accounts.Serve(repo, accounts.Config{Guests: true, AddressBurst: -1, Objects: f.login})
		return err
	}}
}

func (f *forest) classes(r *do.Registry) error {
	return errors.Join(auth.Register(r), accounts.Register(r), r.Class(Timber{}),
		r.Behave(func() *ForestAI { return &ForestAI{forest: f} }), r.Behave(func() *WoodcutterAI { return &WoodcutterAI{forest: f} }))
}

func (f *forest) restore(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Forest](repo, forestID) != nil {
		return nil
	}
	return repo.CreateWait(ctx, &ForestAI{Forest{Cells: forestCells}, f}, ai.Place{ID: forestID})
}

func (f *forest) login(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	place := ai.Place{At: forestCell(0)}
	rows, err := ai.Query[Woodcutter](ctx, f.repo, "Account", who.Account, 1)
	if len(rows) > 0 {
		place.ID = rows[0].ID
	} else if err == nil {
		place.ID, err = f.repo.CreateStored(ctx, &Woodcutter{Account: who.Account}, place)
	}
	return []ai.Place{place}, err
}

func forestCell(x float64) do.Location {
	zone, _ := forestCells.ZoneAt(x, 0)
	return do.Location{Parent: forestID, Zone: zone}
}

// logsOfCell returns the names of the logs with which a cell is generated.
func logsOfCell(z do.Zone) (logs []string) {
	for n := range treesOfCell * logsOfTree {
		logs = append(logs, fmt.Sprintf("%d.%d", z, n))
	}
	return logs
}

// create spreads the things over the partitions, and so over the shards.
func (f *forest) create(kind, logs string, x float64, spread int) error {
	t := &Timber{Kind: kind, Logs: logs}
	t.Pos.X = x
	return f.repo.CreateAs(t, ai.Place{At: forestCell(x), Partition: do.Partition(1 + spread%16)})
}

func (f *ForestAI) OnZoneGenerate(z do.Zone) (err error) {
	x, _ := forestCells.Centre(z)
	for i, logs := range slices.Collect(slices.Chunk(logsOfCell(z), logsOfTree)) {
		err = errors.Join(err, f.create("tree", strings.Join(logs, " ")+" ", x, int(z)+i))
	}
	return err
}

func (f *ForestAI) OnZoneSleep(z do.Zone) { fmt.Println("cell", z, "sleeps") }

func (w *WoodcutterAI) OnStride(in Stride) {
	w.Body.X = max(-forestEdge, min(w.Body.X+float64(in.X), forestEdge))
}

// OnWork changes something in the woodcutter's cell, and keeps every log.
func (w *WoodcutterAI) OnWork(choice uint32) (_ struct{}, err error) {
	things, pick := ai.In[Timber](w.repo, forestID, w.Location().Zone), int(choice>>8)
	if len(things) == 0 {
		return
	}
	first := func(kind string) *Timber {
		if i := slices.IndexFunc(things, func(t *Timber) bool { return t.Kind == kind }); i >= 0 {
			return things[i]
		}
		return nil
	}
	build := func(kind string) error {
		log, rest, _ := strings.Cut(w.Logs, " ")
		w.Logs = rest
		return w.create(kind, log+" ", w.Body.X, pick)
	}
	thing, chest, cart := things[pick%len(things)], first("chest"), first("cart")
	switch deed := choice % 8; {
	case deed < 2 || w.Logs == "":
		for _, part := range append(ai.In[Timber](w.repo, thing.ID()), thing) {
			w.Logs += part.Logs
		}
		err = thing.Delete()
	case deed == 2:
		err = build("wall")
	case deed < 5 && chest == nil:
		err = build("chest")
	case deed < 5:
		w.Logs, chest.Logs = chest.Logs, w.Logs
	case cart == nil:
		err = build("cart")
	case deed < 7 && thing.Kind != "cart":
		err = thing.Move(do.Location{Parent: cart.ID()})
	default: // as far as into a cell that sleeps
		cart.Pos.X = max(-forestEdge, min(cart.Pos.X+float64(pick%61-30), forestEdge))
	}
	return struct{}{}, err
}
