package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// OnBefriend asks a player. Friends has the keyword watch, so a friend's hero enters the client at login and leaves it at logout.
func (h *HeroAI) OnBefriend(ctx context.Context, id do.ID) (none, error) {
	other, err := h.ask(ctx, id, h.Name+" wants to be your friend.")
	if err != nil || slices.Contains(h.Friends, id) {
		return none{}, err
	}
	if max(len(h.Friends), len(other.Friends)) >= 50 {
		return none{}, errors.New("a list of friends is full")
	}
	h.Friends, h.FriendNames = append(h.Friends, id), append(h.FriendNames, other.Name)
	other.Friends, other.FriendNames = append(other.Friends, h.ID()), append(other.FriendNames, h.Name)
	return none{}, nil
}

// OnUnfriend ends a friendship on both sides. Transact changes the other hero whether that is in the world or only in the database.
func (h *HeroAI) OnUnfriend(ctx context.Context, id do.ID) (none, error) {
	row, err := ai.Load[Hero](ctx, h.game.repo, id)
	if !slices.Contains(h.Friends, id) || errors.Is(err, ai.CodeNoObject) { // no friend, or one whose account was deleted
		h.forget(id)
		return none{}, nil
	} else if err != nil {
		return none{}, err
	}
	return none{}, h.game.repo.Transact(ctx, func() error {
		h.forget(id)
		row.Object.forget(h.ID())
		return nil
	}, &h.Object, &row.Object.Object)
}

func (h *Hero) forget(id do.ID) {
	if i := slices.Index(h.Friends, id); i >= 0 {
		h.Friends, h.FriendNames = slices.Delete(h.Friends, i, i+1), slices.Delete(h.FriendNames, i, i+1)
	}
}

// named finds a hero in the database, regardless of case.
func (g *game) named(ctx context.Context, name string) (row ai.Row[Hero], err error) {
	rows, err := ai.Select[Hero](ctx, g.repo, ai.Order{}, nil, 1, ai.Where("Name", "=", name))
	if len(rows) == 0 {
		return row, cmp.Or(err, fmt.Errorf("there is no hero called %s", name))
	}
	return rows[0], nil
}

// OnWhisper sends a line to one hero, whichever process runs it.
func (h *HeroAI) OnWhisper(ctx context.Context, l Line) (none, error) {
	row, err := h.game.named(ctx, l.Name)
	if err != nil {
		return none{}, err
	}
	other, err := ai.Remote[Hero](ctx, h.game.repo, row.ID)
	if errors.Is(err, ai.CodeNoObject) {
		return none{}, fmt.Errorf("%s is not online", row.Object.Name)
	} else if err != nil {
		return none{}, err
	}
	return none{}, other.Hear.Send(Line{"whisper", h.Name, l.Text})
}
