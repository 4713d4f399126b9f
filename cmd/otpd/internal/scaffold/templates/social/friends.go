package main

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const (
	maxFriends  = 50
	maxRequests = 50
)

// OnBefriend asks another player for friendship, or accepts that player's request.
func (p *ProfileAI) OnBefriend(ctx context.Context, id do.ID) (none, error) {
	other, err := p.loadOther(ctx, id)
	if err != nil {
		return none{}, err
	}

	return none{}, p.game.repo.Transact(ctx, func() error {
		switch {
		case p.blocks(id):
			return errors.New("you have blocked that player")
		case other.blocks(p.ID()):
			return errors.New("that player takes no requests from you")
		case slices.Contains(p.Friends, id), slices.Contains(other.Requests, p.ID()):
			return errors.New("you have asked already")
		case len(p.Friends) >= maxFriends, len(other.Friends) >= maxFriends:
			return errors.New("one of you has too many friends")
		case slices.Contains(p.Requests, id): // the other player has asked first
			p.Requests = without(p.Requests, id)
			other.Requests = without(other.Requests, p.ID())
			p.Friends = append(p.Friends, id)
			other.Friends = append(other.Friends, p.ID())
		case len(other.Requests) >= maxRequests:
			return errors.New("that player has too many requests")
		default:
			other.Requests = append(other.Requests, p.ID())
		}
		return nil
	}, &p.Object, &other.Object)
}

// OnUnfriend ends a friendship, declines a request, or withdraws one.
func (p *ProfileAI) OnUnfriend(ctx context.Context, id do.ID) (none, error) {
	other, err := p.loadOther(ctx, id)
	if errors.Is(err, ai.CodeNoObject) { // the other account was deleted
		p.forget(id)
		return none{}, nil
	}
	if err != nil {
		return none{}, err
	}

	err = p.game.repo.Transact(ctx, func() error {
		p.forget(id)
		other.forget(p.ID())
		return nil
	}, &p.Object, &other.Object)
	if errors.Is(err, ai.ErrUnchanged) {
		return none{}, nil
	}
	return none{}, err
}

// OnNames returns the names for the ids in the player's lists, also those of players who are offline.
func (p *ProfileAI) OnNames(ctx context.Context, _ none) (people []Person, err error) {
	rows, err := ai.LoadAll[Profile](ctx, p.game.repo, slices.Concat(p.Friends, p.Requests, p.Blocked)...)
	for _, row := range rows {
		people = append(people, Person{row.ID, row.Object.Name})
	}
	return people, err
}

// loadOther returns the profile of another player, who need not be online.
func (p *ProfileAI) loadOther(ctx context.Context, id do.ID) (*Profile, error) {
	if id == p.ID() {
		return nil, errors.New("that is you")
	}

	row, err := ai.Load[Profile](ctx, p.game.repo, id)
	return row.Object, err
}

func (p *Profile) forget(id do.ID) {
	p.Friends = without(p.Friends, id)
	p.Requests = without(p.Requests, id)
}

func without(ids []do.ID, id do.ID) []do.ID {
	return slices.DeleteFunc(ids, func(other do.ID) bool { return other == id })
}
