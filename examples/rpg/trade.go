package main

import (
	"cmp"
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

// OnSell asks the buyer, and then swaps. All four changes happen, or none: also if a player logs out, or has spent the goods meanwhile.
func (h *HeroAI) OnSell(ctx context.Context, o Offer) (none, error) {
	buyer, err := h.ask(ctx, o.To, fmt.Sprintf("%s offers you a %s for %d gold.", h.Name, o.Item, o.Price))
	if err != nil {
		return none{}, err
	}
	item, price := Goods{Item: o.Item, Count: 1}, Goods{Gold: o.Price}
	err = cmp.Or(h.spend(item), buyer.spend(price))
	h.gain(price)
	buyer.gain(item)
	return none{}, err
}

// ask puts a question to another player, and returns that player's hero if the answer is yes. Other handlers run while it waits, so callers
// check their conditions afterwards.
func (h *HeroAI) ask(ctx context.Context, id do.ID, question string) (*HeroAI, error) {
	other := ai.Find[HeroAI](h.game.repo, id)
	if other == nil || other == h {
		return nil, errors.New("there is no such player")
	}
	if yes, err := other.Ask.Call(ctx, question); err != nil || !yes {
		return nil, fmt.Errorf("%s has not accepted", other.Name)
	}
	return other, nil
}
