package main

import (
	"context"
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

// lootItems has the item that a slime of each size may drop, from size 1.
var lootItems = []string{"jelly", "potion", "gem", "crown"}

// drop leaves loot where a slime has died. The loot disappears after a minute.
func (g *game) drop(s *SlimeAI) error {
	loot := do.New[Loot]()
	loot.Pos = s.Pos
	loot.Goods.Gold = s.Size * (1 + g.rand.Int32N(5))
	loot.Goods.Item = lootItems[s.Size-1]
	if lucky := g.rand.Int32N(2) == 1; lucky || s.Size == bossSize {
		loot.Goods.Count = 1
	}
	if err := g.repo.Create(loot, s.Location()); err != nil {
		return err
	}

	// For stops the timer if a hero picks the loot up first.
	timer := g.repo.After(time.Minute, func(context.Context) error { return loot.Delete() })
	timer.For(&loot.Object)
	return nil
}

// pickUp takes the loot within reach. Near does not return deleted objects, so of two heroes only one gets it.
func (h *HeroAI) pickUp() error {
	for _, loot := range ai.Near[Loot](h.game.repo, &h.Object, 1.5) {
		h.gain(loot.Goods)
		if err := loot.Delete(); err != nil {
			return err
		}
	}
	return nil
}

func (h *HeroAI) gain(g Goods) {
	h.Gold += g.Gold
	if g.Count > 0 {
		h.Bag[g.Item] += g.Count
	}
}

// spend takes goods away. A handler that returns its error undoes all that it has changed.
func (h *HeroAI) spend(g Goods) error {
	if h.Gold < g.Gold || h.Bag[g.Item] < g.Count {
		return fmt.Errorf("%s does not have that much", h.Name)
	}

	h.Gold -= g.Gold
	h.Bag[g.Item] -= g.Count
	if h.Bag[g.Item] == 0 {
		delete(h.Bag, g.Item)
	}
	return nil
}

func (h *HeroAI) OnDrink(none) (none, error) {
	if err := h.spend(Goods{Item: "potion", Count: 1}); err != nil {
		return none{}, err
	}
	h.HP = min(h.HP+50, maxHP)
	return none{}, nil
}
