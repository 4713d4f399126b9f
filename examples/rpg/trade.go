package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

type Offer struct {
	To    do.ID
	Item  string `do:"oneof=jelly|potion|gem|crown"`
	Price int32  `do:"min=0,max=1000000"`
}

// OnSell asks the buyer, and then swaps. All four changes happen or none does, even if a player logs out, or has spent
// the goods meanwhile.
func (h *HeroAI) OnSell(ctx context.Context, o Offer) (none, error) {
	question := fmt.Sprintf("%s offers you a %s for %d gold.", h.Name, o.Item, o.Price)
	buyer, err := h.ask(ctx, o.To, question)
	if err != nil {
		return none{}, err
	}

	item := Goods{Item: o.Item, Count: 1}
	price := Goods{Gold: o.Price}
	if err := h.spend(item); err != nil {
		return none{}, err
	}
	if err := buyer.spend(price); err != nil {
		return none{}, err // this also gives the seller the item back
	}
	h.gain(price)
	buyer.gain(item)
	return none{}, nil
}

// ask puts a question to another player, and returns that player's hero if the answer is yes. Other handlers run
// while it waits, so callers check their conditions afterwards.
func (h *HeroAI) ask(ctx context.Context, id do.ID, question string) (*HeroAI, error) {
	other := ai.Find[HeroAI](h.game.repo, id)
	if other == nil || other == h {
		return nil, errors.New("there is no such player")
	}

	yes, err := other.Ask.Call(ctx, question)
	if err != nil || !yes { // a player who logs out or does not answer has declined
		return nil, fmt.Errorf("%s has not accepted", other.Name)
	}
	return other, nil
}
