package main

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

var shopID = do.WellKnown(2)

// Shop sells hats. An operator changes its prices with otpd object set.
type Shop struct {
	do.Object `do:"persistent"`
	Prices    map[string]int32 `do:"required,db,broadcast"`
	Takings   int32            `do:"required,db"`
}

// Shopkeeper stands in the first district, and is not stored.
type Shopkeeper struct{ do.Object }

// Order names the price that the player was shown.
type Order struct {
	Hat   string `do:"max=32"`
	Price int32
}

func openShop(ctx context.Context, repo *ai.Repository) error {
	if len(ai.FindAll[Shopkeeper](repo)) == 0 {
		if err := repo.Create(&Shopkeeper{}, square(districts[0])); err != nil {
			return err
		}
	}

	if ai.Find[Shop](repo, shopID) != nil {
		return nil
	}
	shop := &Shop{Prices: map[string]int32{"cap": 5, "beret": 10, "crown": 100}}
	return repo.CreateWait(ctx, shop, ai.Place{ID: shopID})
}

// OnBuy sells a hat.
func (a *AvatarAI) OnBuy(ctx context.Context, order Order) (none, error) {
	shop, err := ai.Open[Shop](ctx, a.game.repo, shopID)
	if err != nil {
		return none{}, err
	}

	switch price, sold := shop.Prices[order.Hat]; {
	case !sold || price != order.Price:
		return none{}, errors.New("that is not for sale at that price")
	case slices.Contains(a.Hats, order.Hat):
		return none{}, errors.New("you have that hat already")
	case a.Coins < price:
		return none{}, errors.New("you cannot afford that")
	}

	a.Coins -= order.Price
	shop.Takings += order.Price
	a.Hats = append(a.Hats, order.Hat)
	return none{}, nil
}
