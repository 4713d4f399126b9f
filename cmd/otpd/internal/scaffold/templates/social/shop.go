package main

import (
	_ "embed"
	"errors"
	"slices"

	"github.com/otpd/otpd/tables"
)

const maxBag = 60

// hats are the looks that players wear. All others are furniture.
var hats = []string{"cap", "beret", "sunhat", "crown"}

// Ware is a row of the shop's table. Its Look names a picture in page/items.js.
type Ware struct {
	ID    string `do:"clrecv,max=24"`
	Name  string `do:"clrecv,min=1,max=40"`
	Look  string `do:"clrecv,oneof=cap|beret|sunhat|crown|chair|armchair|table|lamp|plant|rug|shelf|bed"`
	Color string `do:"clrecv,pattern=#[0-9a-fA-F]{6}"`
	Price int32  `do:"clrecv,min=1,max=1000000"`
}

//go:embed wares.csv
var waresFile []byte

var wares = tables.Of[string, Ware]("wares", waresFile)

// Item is a ware that a player has bought. It copies its row, which a designer may change or remove later.
type Item struct {
	Number            uint32 // from 1, among the items of one player
	Name, Look, Color string
	Paid              int32
}

// Order names the price that the player was shown.
type Order struct {
	Ware  string `do:"max=24"`
	Price int32
}

// OnBuy puts a ware into the player's bag.
func (a *AvatarAI) OnBuy(order Order) (none, error) {
	ware, ok := wares.Get(a.game.repo, order.Ware)
	switch {
	case !ok:
		return none{}, errors.New("that is no longer for sale")
	case ware.Price != order.Price:
		return none{}, errors.New("the price has changed, so nothing was bought")
	case a.Coins < ware.Price:
		return none{}, errors.New("you cannot afford that")
	case len(a.Bag) >= maxBag:
		return none{}, errors.New("your bag is full")
	}

	a.Coins -= ware.Price
	a.Bought++
	a.Bag = append(a.Bag, Item{a.Bought, ware.Name, ware.Look, ware.Color, ware.Price})
	return none{}, nil
}

// OnSell refunds what the player has paid. Refunding today's price would make coins out of each sale that ends.
func (a *AvatarAI) OnSell(number uint32) (none, error) {
	item, err := a.take(number)
	if err != nil {
		return none{}, err
	}

	a.Coins += item.Paid
	if a.Hat == item {
		a.Hat = Item{}
	}
	return none{}, nil
}

// OnWear puts on a hat, which stays in the bag. The number 0 takes the hat off.
func (a *AvatarAI) OnWear(number uint32) (none, error) {
	switch i := a.slot(number); {
	case number == 0:
		a.Hat = Item{}
	case i >= 0 && slices.Contains(hats, a.Bag[i].Look):
		a.Hat = a.Bag[i]
	default:
		return none{}, errors.New("you have no such hat")
	}
	return none{}, nil
}

// slot returns the index of an item in the bag, or -1.
func (a *Avatar) slot(number uint32) int {
	return slices.IndexFunc(a.Bag, func(item Item) bool { return item.Number == number })
}

// take removes an item from the bag.
func (a *Avatar) take(number uint32) (Item, error) {
	i := a.slot(number)
	if i < 0 {
		return Item{}, errors.New("that is not in your bag")
	}

	item := a.Bag[i]
	a.Bag = slices.Delete(a.Bag, i, i+1)
	return item, nil
}
