package main

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const maxBlocked = 200

func (p *Profile) blocks(id do.ID) bool { return slices.Contains(p.Blocked, id) }

// OnBlock shuts another player out. It also ends their friendship, which whispers and visits need.
func (p *ProfileAI) OnBlock(ctx context.Context, id do.ID) (none, error) {
	other, err := p.loadOther(ctx, id)
	if err != nil {
		return none{}, err
	}

	err = p.game.repo.Transact(ctx, func() error {
		p.Blocked = append(without(p.Blocked, id), id)
		if len(p.Blocked) > maxBlocked {
			return errors.New("you have blocked too many players")
		}

		p.Inbox = slices.DeleteFunc(p.Inbox, func(line Line) bool { return line.From.ID == id })
		p.forget(id)
		other.forget(p.ID())
		return nil
	}, &p.Object, &other.Object)
	if errors.Is(err, ai.ErrUnchanged) {
		return none{}, nil
	}
	return none{}, err
}

// OnUnblock lets a player be heard again. The friendship does not come back.
func (p *ProfileAI) OnUnblock(id do.ID) (none, error) {
	p.Blocked = without(p.Blocked, id)
	return none{}, nil
}
