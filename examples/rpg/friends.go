package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const maxFriends = 50

// OnBefriend asks a player. Friends has the keyword watch, so a friend's hero enters the client at login and leaves
// it at logout.
func (h *HeroAI) OnBefriend(ctx context.Context, id do.ID) (none, error) {
	other, err := h.ask(ctx, id, h.Name+" wants to be your friend.")
	if err != nil {
		return none{}, err
	}
	if slices.Contains(h.Friends, id) {
		return none{}, nil
	}
	if len(h.Friends) >= maxFriends || len(other.Friends) >= maxFriends {
		return none{}, errors.New("a list of friends is full")
	}

	h.remember(id, other.Name)
	other.remember(h.ID(), h.Name)
	return none{}, nil
}

// OnUnfriend ends a friendship on both sides. Transact changes the other hero whether that is in the world or only in
// the database.
func (h *HeroAI) OnUnfriend(ctx context.Context, id do.ID) (none, error) {
	row, err := ai.Load[Hero](ctx, h.game.repo, id)
	switch {
	case !slices.Contains(h.Friends, id):
		return none{}, nil
	case errors.Is(err, ai.CodeNoObject): // the friend's account was deleted
		h.forget(id)
		return none{}, nil
	case err != nil:
		return none{}, err
	}

	friend := row.Object
	return none{}, h.game.repo.Transact(ctx, func() error {
		h.forget(id)
		friend.forget(h.ID())
		return nil
	}, &h.Object, &friend.Object)
}

func (h *Hero) remember(id do.ID, name string) {
	h.Friends = append(h.Friends, id)
	h.FriendNames = append(h.FriendNames, name)
}

func (h *Hero) forget(id do.ID) {
	if i := slices.Index(h.Friends, id); i >= 0 {
		h.Friends = slices.Delete(h.Friends, i, i+1)
		h.FriendNames = slices.Delete(h.FriendNames, i, i+1)
	}
}

// named finds a hero in the database, regardless of case.
func (g *game) named(ctx context.Context, name string) (ai.Row[Hero], error) {
	rows, err := ai.Select[Hero](ctx, g.repo, ai.Order{}, nil, 1, ai.Where("Name", "=", name))
	if err != nil {
		return ai.Row[Hero]{}, err
	}
	if len(rows) == 0 {
		return ai.Row[Hero]{}, fmt.Errorf("there is no hero called %s", name)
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
	}
	if err != nil {
		return none{}, err
	}

	return none{}, other.Hear.Send(Line{Kind: "whisper", Name: h.Name, Text: l.Text})
}
