package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Goods is what can be dropped, sold and mailed. The limits keep players from giving negative amounts.
type Goods struct {
	Gold  int32  `do:"min=0,max=1000000"`
	Item  string `do:"max=16"`
	Count int32  `do:"min=0,max=1000"`
}

type Loot struct {
	do.Object
	Pos   Spot  `do:"required,broadcast,position"`
	Goods Goods `do:"required,broadcast"`
}

// drop leaves loot where a slime has died. Its timer ends with it.
func (g *game) drop(s *SlimeAI) error {
	loot, item := do.New[Loot](), []string{"jelly", "potion", "gem", "crown"}[s.Size-1]
	loot.Pos, loot.Goods = s.Pos, Goods{Gold: s.Size * (1 + g.rand.Int32N(5)), Item: item, Count: min(g.rand.Int32N(2)+s.Size/4, 1)}
	err := g.repo.Create(loot, s.Location())
	g.repo.After(time.Minute, func(context.Context) error { return loot.Delete() }).For(&loot.Object)
	return err
}

// pickUp takes what is within reach. Find and Near do not return deleted objects, so of two heroes only one gets it.
func (h *HeroAI) pickUp() (err error) {
	for _, loot := range ai.Near[Loot](h.game.repo, &h.Object, 1.5) {
		h.gain(loot.Goods)
		err = errors.Join(err, loot.Delete())
	}
	return err
}

func (h *HeroAI) gain(g Goods) {
	if h.Gold += g.Gold; g.Count > 0 {
		h.Bag[g.Item] += g.Count
	}
}

// spend takes goods away. A handler that returns its error undoes all that it has changed.
func (h *HeroAI) spend(g Goods) error {
	if h.Gold < g.Gold || h.Bag[g.Item] < g.Count {
		return fmt.Errorf("%s does not have that much", h.Name)
	}
	h.Gold -= g.Gold
	if h.Bag[g.Item] -= g.Count; h.Bag[g.Item] == 0 {
		delete(h.Bag, g.Item)
	}
	return nil
}

func (h *HeroAI) OnDrink(none) (none, error) {
	h.HP = min(h.HP+50, maxHP)
	return none{}, h.spend(Goods{Item: "potion", Count: 1})
}
