package main

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// House is in memory only while somebody is in it. It has no parent.
type House struct {
	do.Object `do:"persistent,onmap,private,autodelete=10s"`
	Account   do.ID `do:"required,db,index"`
}

// Furniture is loaded with its house.
type Furniture struct {
	do.Object `do:"persistent"`
	Item      Item `do:"required,db,broadcast"`
	Tile      Tile `do:"required,db,broadcast"`
}

// Tile is a square of a room's floor.
type Tile struct {
	X uint8 `do:"max=9"`
	Y uint8 `do:"max=5"`
}

// Placement says where an item from the bag is to stand.
type Placement struct {
	Number uint32
	Tile   Tile
}

// OnVisit moves the avatar into the house of a profile: the player's own, or a friend's.
func (a *AvatarAI) OnVisit(ctx context.Context, host do.ID) (none, error) {
	row, err := ai.Load[Profile](ctx, a.game.repo, host)
	if err != nil {
		return none{}, err
	}
	if host != a.Profile && !slices.Contains(row.Object.Friends, a.Profile) {
		return none{}, errors.New("only friends may visit")
	}

	room := do.Location{Parent: row.Object.House, Zone: 1}
	if _, err := ai.Open[House](ctx, a.game.repo, room.Parent); err != nil {
		return none{}, err
	}
	if a.Location() == room {
		return none{}, nil
	}

	a.arrive(room, Person{host, row.Object.Name})
	return none{}, a.Move(room)
}

func (a *AvatarAI) atHome() bool {
	house := ai.Find[House](a.game.repo, a.Location().Parent)
	return house != nil && house.Account == a.Account
}

// OnFurnish moves an item from the bag into the player's house.
func (a *AvatarAI) OnFurnish(to Placement) (do.ID, error) {
	if !a.atHome() {
		return do.ID{}, errors.New("you are not at home")
	}
	item, err := a.take(to.Number)
	if err != nil {
		return do.ID{}, err
	}

	// An error undoes the handler, which puts the item back.
	if slices.Contains(hats, item.Look) {
		return do.ID{}, errors.New("a hat belongs on your head")
	}
	for _, other := range ai.In[Furniture](a.game.repo, a.Location().Parent) {
		if other.Tile == to.Tile {
			return do.ID{}, errors.New("something stands there already")
		}
	}

	furniture := &Furniture{Item: item, Tile: to.Tile}
	err = a.game.repo.Create(furniture, a.Location())
	return furniture.ID(), err
}

// OnPickUp moves a piece of furniture from the player's house into the bag.
func (a *AvatarAI) OnPickUp(id do.ID) (none, error) {
	furniture := ai.Find[Furniture](a.game.repo, id)
	if furniture == nil || furniture.Location() != a.Location() || !a.atHome() {
		return none{}, errors.New("that is not your furniture")
	}

	a.Bag = append(a.Bag, furniture.Item)
	return none{}, furniture.Delete()
}
