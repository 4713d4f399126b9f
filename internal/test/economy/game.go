// Package economy is the game of docs/games/messages.md: goods that travel between players, maps and times. Its tests
// play it in otpdtest, and those of cmd/otpd on real daemons that are killed.
package economy

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

type none = struct{}

// The roots of the world.
var (
	East      = do.WellKnown(1)
	West      = do.WellKnown(2)
	TownID    = do.WellKnown(3)
	LotteryID = do.WellKnown(4)
)

// Land is a map. Only the zones with players are in memory.
type Land struct {
	do.Object `do:"paged=1s"`
}

// Goods counts items by their kind.
type Goods map[string]int32

// Amount is some items of one kind.
type Amount struct {
	Item  string `do:"max=16"`
	Count int32  `do:"min=0"`
}

// Hero is a player's avatar.
type Hero struct {
	do.Object `do:"persistent"`
	Account   do.ID `do:"required,db"`
	Gold      int64 `do:"required,db,ownrecv"`
	Bag       Goods `do:"required,db,ownrecv"`
	Points    int32 `do:"required,db,index,ownrecv"`

	Craft do.Call[none, none] `do:"ownsend"`
	Gain  do.Message[Amount]

	Give    do.Call[Parcel, none] `do:"ownsend"`
	Told    do.Event[string]      `do:"ownrecv"`
	Receive do.Message[Parcel]

	Build do.Call[int32, do.ID] `do:"ownsend,min=0"`
	Rent  do.Message[Lease]

	CashIn do.Message[none]

	Answers []string                `do:"required,db,ownrecv"`
	Ask     do.Call[string, string] `do:"ownsend,max=200"`
	Pay     do.Message[int64]

	Brewing do.ID               `do:"required,db"`
	Brew    do.Call[none, none] `do:"ownsend"`
	Abort   do.Call[none, none] `do:"ownsend"`
	Brewed  do.Message[none]
}

// HeroAI is a Hero in an AI process.
type HeroAI struct {
	Hero
	*Game
}

// Game is what the handlers of one process share.
type Game struct {
	CraftTime  time.Duration
	RentPeriod time.Duration
	Oracle     func(question string) (answer string, err error)

	repo *ai.Repository
}

// Classes registers the game.
func (g *Game) Classes(r *do.Registry) error {
	return errors.Join(
		r.Class(Land{}),
		r.Behave(func() *HeroAI { return &HeroAI{Game: g} }),
		r.Behave(func() *HouseAI { return &HouseAI{Game: g} }),
		r.Behave(func() *TownAI { return &TownAI{Game: g} }),
		r.Behave(func() *GuildAI { return &GuildAI{Game: g} }),
		r.Behave(func() *LotteryAI { return &LotteryAI{Game: g} }),
		r.Class(Ticket{}),
	)
}

// Start gives the handlers their repository.
func (g *Game) Start(repo *ai.Repository) error {
	g.repo = repo
	return nil
}

var errPoor = errors.New("you do not have that much")

// pay takes gold from the purse.
func (h *Hero) pay(gold int64) error {
	if h.Gold < gold {
		return errPoor
	}
	h.Gold -= gold
	return nil
}

// add puts items into the bag, or takes them out.
func (h *Hero) add(item string, count int32) error {
	if h.Bag[item]+count < 0 {
		return errPoor
	}
	h.Bag[item] += count
	return nil
}

// Restore creates the roots that the process of a map runs.
func Restore(ctx context.Context, repo *ai.Repository, land do.ID) error {
	if ai.Find[Land](repo, land) == nil {
		if err := repo.CreateWait(ctx, &Land{}, ai.Place{ID: land}); err != nil {
			return err
		}
	}
	if land == East && ai.Find[Town](repo, TownID) == nil {
		return repo.CreateWait(ctx, &TownAI{}, ai.Place{ID: TownID})
	}
	return nil
}
