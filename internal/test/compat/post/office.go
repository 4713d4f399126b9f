package main

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

func officeID() do.ID { return do.WellKnown(4000) }
func depotID() do.ID  { return do.WellKnown(4001) }

// Office has all that the operator can do.
type Office struct {
	do.Object
	Send    do.Call[none, none]  `do:"clsend"`
	Build   do.Call[none, none]  `do:"clsend"`
	Explore do.Call[none, do.ID] `do:"clsend"`
}

// OfficeUD serves the office.
type OfficeUD struct {
	Office
	game *game
}

// OnSend makes a hero, and sends him a message of each fate. Each has its own digit of his gold.
func (o *OfficeUD) OnSend(none) (none, error) {
	repo := o.game.repo
	id, err := ai.Insert(repo, &Hero{})
	if err != nil {
		return none{}, err
	}

	hero, depot := ai.To[Hero](repo, id), ai.To[Depot](repo, depotID())
	if _, err := hero.Pay.SendAt(repo.Now().AddDate(100, 0, 0), 10_000); err != nil {
		return none{}, err
	}

	return none{}, errors.Join(
		hero.Pay.Send(1),
		hero.Refund.Send(10),
		depot.Store.Send(parcelFor(id, 100)),
		depot.Smuggle.Send(parcelFor(id, 1000)),
	)
}

// OnBuild creates the depot, whose messages have waited for that.
func (o *OfficeUD) OnBuild(ctx context.Context, _ none) (none, error) {
	return none{}, o.game.repo.CreateWait(ctx, &DepotAI{game: o.game}, ai.Place{ID: depotID()})
}

// OnExplore creates a cave in a process of the pool.
func (o *OfficeUD) OnExplore(ctx context.Context, _ none) (do.ID, error) {
	place, err := o.game.repo.PlaceIn(ctx, "caves")
	if err != nil {
		return do.ID{}, err
	}

	cave := &CaveAI{}
	err = o.game.repo.CreateWait(ctx, cave, place)
	return cave.ID(), err
}

func parcelFor(hero do.ID, gold int32) Parcel {
	return Parcel{
		To: hero, Gold: gold, Label: `für "ihn" <3`, Serial: 1<<63 + 1, Seal: []byte{0, 255},
		Items: map[string][]float32{"tea": {0.1}}, Keeps: 90 * time.Second,
		Packed: time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC),
	}
}
