package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Realm is what a player talks to before there is a hero.
type Realm struct {
	do.Object
	Heroes do.Call[none, []Character] `do:"clsend,rate=5"`
	Create do.Call[string, do.ID]     `do:"clsend,rate=2,pattern='[A-Za-z][A-Za-z0-9]{1,15}'"`
	Play   do.Call[do.ID, none]       `do:"clsend,rate=2,timeout=30s"`
	Hear   do.Event[Line]             `do:"broadcast"` // sent to accounts
}

type Character struct {
	ID   do.ID
	Name string
	XP   int32
}

func realmID() do.ID { return do.WellKnown(2) }

type RealmUD struct {
	Realm
	game *game
}

func characters(rows []ai.Row[Hero]) (list []Character) {
	for _, row := range rows {
		list = append(list, Character{row.ID, row.Object.Name, row.Object.XP})
	}
	return list
}

func (u *RealmUD) OnHeroes(ctx context.Context, _ none) ([]Character, error) {
	rows, err := ai.Query[Hero](ctx, u.game.repo, "Account", ai.CallerOf(ctx).Account, 0)
	return characters(rows), err
}

// OnCreate makes a hero. The database keeps names unique, regardless of case. Slot is unique, too, so two calls at once cannot pass the limit.
func (u *RealmUD) OnCreate(ctx context.Context, name string) (do.ID, error) {
	mine, err := u.OnHeroes(ctx, none{})
	if err != nil || len(mine) >= 3 {
		return do.ID{}, cmp.Or(err, errors.New("you have three heroes already"))
	}
	hero, account := do.New[Hero](), ai.CallerOf(ctx).Account
	hero.Account, hero.Slot, hero.Name, hero.Bag["potion"] = account, fmt.Sprint(account, len(mine)), name, 3
	id, err := u.game.repo.CreateStored(ctx, hero, ai.Place{})
	if errors.Is(err, ai.CodeUnique) {
		return id, errors.New("that name is taken")
	}
	return id, err
}

// OnPlay brings a hero into the world until the session ends, and shows the player its surroundings.
func (u *RealmUD) OnPlay(ctx context.Context, id do.ID) (none, error) {
	row, err := ai.Load[Hero](ctx, u.game.repo, id)
	if err != nil || row.Object.Account != ai.CallerOf(ctx).Account {
		return none{}, cmp.Or(err, errors.New("that is not your hero"))
	}
	if err := u.game.accounts.Play(ctx, ai.Place{ID: id, At: onLand(Spot{})}); err != nil {
		return none{}, err
	}
	if h := ai.Find[HeroAI](u.game.repo, id); h != nil && h.Body.X == 0 && h.Body.Y == 0 { // it is new here
		err = h.goHome()
	}
	return none{}, cmp.Or(err, u.game.repo.Session(ai.CallerOf(ctx).Channel).Follow(ctx, 1, id, 0))
}
