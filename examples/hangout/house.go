package main

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// price is what any piece of furniture costs, in coins.
const price = 10

// House is in memory only while somebody is in it. It has no parent.
type House struct {
	do.Object `do:"persistent,onmap,private,autodelete=10s"`
	Account   do.ID `do:"required,db,index"`
}

// Furniture is loaded with its house.
type Furniture struct {
	do.Object `do:"persistent"`
	Piece     Piece `do:"required,db,broadcast"`
}

// Piece says what stands on which tile of the floor.
type Piece struct {
	Kind string `do:"oneof=chair|table|lamp"`
	X, Y uint8  `do:"max=9"`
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

	house := row.Object.House
	if _, err := ai.Open[House](ctx, a.game.repo, house); err != nil {
		return none{}, err
	}

	a.setStatus("indoors")
	return none{}, a.Move(do.Location{Parent: house, Zone: 1})
}

func (a *AvatarAI) atHome() bool {
	house := ai.Find[House](a.game.repo, a.Location().Parent)
	return house != nil && house.Account == a.Account
}

// OnFurnish buys a piece, and puts it into the player's house.
func (a *AvatarAI) OnFurnish(piece Piece) (do.ID, error) {
	if !a.atHome() {
		return do.ID{}, errors.New("you are not at home")
	}
	if a.Coins < price {
		return do.ID{}, errors.New("you cannot afford that")
	}

	a.Coins -= price
	furniture := &Furniture{Piece: piece}
	err := a.game.repo.Create(furniture, a.Location())
	return furniture.ID(), err
}

// OnSell takes a piece out of the player's house, and refunds it.
func (a *AvatarAI) OnSell(id do.ID) (none, error) {
	furniture := ai.Find[Furniture](a.game.repo, id)
	if furniture == nil || furniture.Location() != a.Location() || !a.atHome() {
		return none{}, errors.New("that is not your furniture")
	}

	a.Coins += price
	return none{}, furniture.Delete()
}
