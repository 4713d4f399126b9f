package main

import (
	"context"
	"errors"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

var gateID = do.WellKnown(1)

var districts = []do.ID{do.WellKnown(10), do.WellKnown(11), do.WellKnown(12)}

// District is one copy of the town.
type District struct {
	do.Object `do:"private"`
	Capacity  map[string]uint32 `do:"required,limit"`
}

// Gate lets a player who has logged in into the town.
type Gate struct {
	do.Object
	Enter do.Call[none, none] `do:"clsend,rate=2"`
}

// GateUD serves the Gate.
type GateUD struct {
	Gate
	game *game
}

func (g *game) openDistricts(ctx context.Context, repo *ai.Repository) error {
	for _, id := range districts {
		if ai.Find[District](repo, id) != nil {
			continue
		}

		district := &District{Capacity: map[string]uint32{"Avatar": g.capacity}}
		if err := repo.CreateWait(ctx, district, ai.Place{ID: id}); err != nil {
			return err
		}
	}
	return nil
}

// square returns the zone of a district in which everybody stands.
func square(district do.ID) do.Location { return do.Location{Parent: district, Zone: 1} }

// tryDistricts calls enter for one district after the other, until one is not full.
func tryDistricts(enter func(do.Location) error) error {
	for _, id := range districts {
		err := enter(square(id))
		if !errors.Is(err, ai.CodeFull) {
			return err
		}
	}
	return errors.New("the town is full: try again later")
}

// OnEnter loads the caller's avatar into the first district that has room.
func (u *GateUD) OnEnter(ctx context.Context, _ none) (none, error) {
	rows, err := ai.Query[Avatar](ctx, u.game.repo, "Account", ai.CallerOf(ctx).Account, 1)
	if err != nil {
		return none{}, err
	}
	if len(rows) == 0 {
		return none{}, errors.New("you have no avatar")
	}

	return none{}, tryDistricts(func(at do.Location) error {
		return u.game.accounts.Play(ctx, ai.Place{ID: rows[0].ID, At: at})
	})
}

// OnGoOut moves the avatar to the first district that has room.
func (a *AvatarAI) OnGoOut(ctx context.Context, _ none) (none, error) {
	if a.Host.ID.IsZero() {
		return none{}, nil
	}

	return none{}, tryDistricts(func(at do.Location) error {
		a.arrive(at, Person{})
		if err := a.Move(at); err != nil {
			return err
		}
		return a.Commit(ctx) // waits, and so learns whether the move was refused
	})
}
