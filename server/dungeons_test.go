package server_test

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// The game of docs/games/instances.md: a town, and a pool that runs dungeons with two trolls each.

var town = do.WellKnown(20)

type Town struct{ do.Object }

type Dungeon struct {
	do.Object `do:"private,autodelete=10m"`
	Filled    bool  `do:"required"`
	Age       int32 `do:"required"` // in seconds
}

type Troll struct{ do.Object }

type Raider struct {
	do.Object
	Gold  int32                    `do:"required,db"`
	Enter do.Call[struct{}, do.ID] `do:"ownsend"`
	Loot  do.Call[struct{}, int32] `do:"ownsend"`
	Rest  do.Call[struct{}, bool]  `do:"ownsend"`
	Find  do.Event[int32]          `do:"ownsend,airecv"`
}

// keeper is what the handlers of one game share.
type keeper struct{ repo *ai.Repository }

func (k *keeper) dungeons() server.Game {
	return server.Game{Name: "dungeons", Classes: k.classes, Start: k.start, AI: ai.Config{Pool: true}}
}

func (k *keeper) start(repo *ai.Repository) error {
	k.repo = repo
	return nil
}

func (k *keeper) town() server.Game {
	login := func(ctx context.Context, _ auth.Identity) ([]ai.Place, error) {
		id, err := k.repo.CreateStored(ctx, &Raider{}, ai.Place{})
		return []ai.Place{{ID: id, At: do.Location{Parent: town}, NoAI: true}}, err
	}

	return server.Game{
		Name: "town", Classes: k.classes,
		Start: func(repo *ai.Repository) error {
			k.repo = repo
			_, err := accounts.Serve(repo, accounts.Config{Guests: true, Objects: login})
			return err
		},
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			if ai.Find[Town](repo, town) != nil {
				return nil
			}
			return repo.CreateWait(ctx, &Town{}, ai.Place{ID: town})
		},
	}
}

func (k *keeper) classes(r *do.Registry) error {
	return errors.Join(auth.Register(r), accounts.Register(r), r.Class(Town{}), r.Class(Troll{}),
		r.Behave(func() *DungeonAI { return &DungeonAI{keeper: k} }),
		r.Behave(func() *RaiderAI { return &RaiderAI{keeper: k} }))
}

func (k *keeper) newDungeon(ctx context.Context) (do.ID, error) {
	place, err := k.repo.PlaceIn(ctx, "dungeons")
	if err != nil {
		return do.ID{}, err
	}

	d := &DungeonAI{keeper: k}
	err = k.repo.CreateWait(ctx, d, place)
	return d.ID(), err
}

type DungeonAI struct {
	Dungeon
	keeper *keeper
	trolls []*Troll
}

func (d *DungeonAI) OnGenerate() error {
	repo := d.keeper.repo
	if !repo.Runs(d.ID()) {
		return nil // this process has only created it
	}

	repo.Every(time.Second, d.grow).For(&d.Object)
	if d.Filled { // it comes from another process
		d.trolls = ai.In[Troll](repo, d.ID())
		return nil
	}

	d.Filled = true
	d.trolls = []*Troll{{}, {}}
	hall := do.Location{Parent: d.ID(), Zone: 1}
	return errors.Join(repo.Create(d.trolls[0], hall), repo.Create(d.trolls[1], hall))
}

func (d *DungeonAI) grow(context.Context) error {
	d.Age++
	return nil
}

type RaiderAI struct {
	Raider
	keeper *keeper
}

func (r *RaiderAI) OnEnter(ctx context.Context, _ struct{}) (do.ID, error) {
	id, err := r.keeper.newDungeon(ctx)
	if err != nil {
		return do.ID{}, err
	}
	return id, r.Move(do.Location{Parent: id, Zone: 1})
}

// OnLoot takes a coin from each troll.
func (r *RaiderAI) OnLoot(struct{}) (int32, error) {
	r.Gold += int32(len(ai.In[Troll](r.keeper.repo, r.Location().Parent)))
	return r.Gold, nil
}

func (r *RaiderAI) OnRest(ctx context.Context, _ struct{}) (bool, error) {
	r.Gold += 1000
	return true, r.keeper.repo.Sleep(ctx, 200*time.Millisecond)
}

func (r *RaiderAI) OnFind(gold int32) error {
	r.Gold += gold
	return nil
}
