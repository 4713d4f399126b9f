package manual

import (
	"context"
	_ "embed"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/tables"
)

// tables.md

type Ware struct {
	ID    string  `do:"clrecv,max=24"`
	Name  string  `do:"clrecv,min=1,max=40"`
	Price int64   `do:"clrecv,min=1,max=1000000"`
	Luck  float64 `do:"default=0,max=1"`
}

//go:embed wares.csv
var waresFile []byte

var wares = tables.Of[string, Ware]("wares", waresFile)

func (w Ware) Validate(all map[string]Ware) error {
	if w.Luck > 0 && w.Price <= all["cap"].Price {
		return errors.New("a lucky ware has to cost more than the cap")
	}
	return nil
}

type WareOrder struct {
	Ware  string
	Price int64
}

type Customer struct {
	do.Object
	Coins int64                    `do:"required,ownrecv"`
	Bag   []string                 `do:"required,ownrecv"`
	Buy   do.Call[WareOrder, bool] `do:"ownsend"`
}

type CustomerAI struct {
	Customer
	repo *ai.Repository
}

func (c *CustomerAI) OnBuy(order WareOrder) (bool, error) {
	ware, ok := wares.Get(c.repo, order.Ware)
	if !ok || ware.Price != order.Price {
		return false, errors.New("The price has changed.")
	}
	if c.Coins < ware.Price {
		return false, errors.New("You cannot afford that.")
	}

	c.Coins -= ware.Price
	c.Bag = append(c.Bag, ware.ID)
	return true, nil
}

func TestShopOfTheManual(t *testing.T) {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(wares.Register(r), r.Behave(func() *CustomerAI { return new(CustomerAI) })))
	w := otpdtest.New(t, r)
	game := w.AI("game")

	c := &CustomerAI{Customer: Customer{Coins: 20}, repo: game}
	w.Do(game, func(ctx context.Context) error { return game.CreateWait(ctx, c, ai.Place{}) })
	_, err := otpdtest.Call(game, &c.Buy, WareOrder{"cap", 5})
	require.NoError(t, err)

	w.Do(game, func(ctx context.Context) error {
		err := wares.Push(ctx, game, []byte("ID,Name,Price,Luck\ncap,Cap,7,\ncharm,Charm,7,1"), time.Time{})
		require.ErrorContains(t, err, "row 3: a lucky ware has to cost more than the cap")
		return wares.Push(ctx, game, []byte("ID,Name,Price\ncap,Cap,7"), time.Time{})
	})
	_, err = otpdtest.Call(game, &c.Buy, WareOrder{"cap", 5})
	require.ErrorContains(t, err, "The price has changed.")
	require.EqualValues(t, 15, c.Coins)
}
