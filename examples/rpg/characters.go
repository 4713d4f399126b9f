package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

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

const maxHeroes = 3 // for each account

func realmID() do.ID { return do.WellKnown(2) }

type RealmUD struct {
	Realm
	game *game
}

func characters(rows []ai.Row[Hero]) []Character {
	var list []Character
	for _, row := range rows {
		list = append(list, Character{ID: row.ID, Name: row.Object.Name, XP: row.Object.XP})
	}
	return list
}

// OnHeroes lists the heroes of the caller's account.
func (u *RealmUD) OnHeroes(ctx context.Context, _ none) ([]Character, error) {
	rows, err := ai.Query[Hero](ctx, u.game.repo, "Account", ai.CallerOf(ctx).Account, 0)
	if err != nil {
		return nil, err
	}
	return characters(rows), nil
}

// OnCreate makes a hero. The database keeps names unique, regardless of case. Slot is unique, too, so two calls at
// once cannot pass the limit.
func (u *RealmUD) OnCreate(ctx context.Context, name string) (do.ID, error) {
	account := ai.CallerOf(ctx).Account
	mine, err := ai.Query[Hero](ctx, u.game.repo, "Account", account, 0)
	if err != nil {
		return do.ID{}, err
	}
	if len(mine) >= maxHeroes {
		return do.ID{}, errors.New("you have three heroes already")
	}

	hero := do.New[Hero]()
	hero.Account = account
	hero.Slot = freeSlot(account, mine)
	hero.Name = name
	hero.Bag["potion"] = 3

	id, err := u.game.repo.CreateStored(ctx, hero, ai.Place{})
	if errors.Is(err, ai.CodeUnique) {
		return do.ID{}, errors.New("that name is taken")
	}
	return id, err
}

// freeSlot returns the first slot that none of an account's heroes has. A deleted hero leaves a gap.
func freeSlot(account do.ID, heroes []ai.Row[Hero]) string {
	for i := 0; ; i++ {
		slot := fmt.Sprint(account, i)
		if !slices.ContainsFunc(heroes, func(row ai.Row[Hero]) bool { return row.Object.Slot == slot }) {
			return slot
		}
	}
}

// OnPlay brings a hero into the world until the session ends, and shows the player its surroundings.
func (u *RealmUD) OnPlay(ctx context.Context, id do.ID) (none, error) {
	caller := ai.CallerOf(ctx)
	if _, err := ai.Load[Hero](ctx, u.game.repo, id); err != nil { // the id may be that of a chest
		return none{}, err
	}

	if err := u.game.accounts.Play(ctx, ai.Place{ID: id, At: onLand(Spot{})}); err != nil {
		return none{}, err
	}

	// Body is not stored, so a hero that has just entered the world stands at 0, 0.
	hero := ai.Find[HeroAI](u.game.repo, id)
	if hero != nil && hero.Body.X == 0 && hero.Body.Y == 0 {
		if err := hero.goHome(); err != nil {
			return none{}, err
		}
	}

	return none{}, u.game.repo.Session(caller.Channel).Follow(ctx, 1, id, 0)
}
