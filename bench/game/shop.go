package main

import (
	"context"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/world"
)

type customerAI struct{ world.Customer }

func (c *customerAI) OnBuy(count int64) (int64, error) {
	c.Potions += count
	c.Gold -= 5 * count
	return c.Potions, nil
}

// enterShop gives a session a stored customer.
func (g *gateAI) enterShop(ctx context.Context, s ai.Session) error {
	id, err := g.repo.CreateStored(ctx, &world.Customer{Gold: opening}, ai.Place{})
	if err != nil {
		return err
	}

	_, err = g.repo.Activate(ctx, id, ai.Place{At: zone(1), Owner: s.Channel()})
	return err
}
