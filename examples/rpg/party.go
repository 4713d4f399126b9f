package main

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Room is an instance: a dungeon or an arena. Only those whom the game moves there see it, and it is deleted when
// they have left.
type Room struct {
	do.Object `do:"private,autodelete=5s"`
}

const maxParty = 4

// newRoom creates a room, and returns the location inside it.
func (g *game) newRoom() (do.Location, error) {
	room := do.New[Room]()
	if err := g.repo.Create(room, do.Location{Parent: landID(), Zone: 1}); err != nil {
		return do.Location{}, err
	}
	return do.Location{Parent: room.ID(), Zone: 1}, nil
}

// party returns the hero and the other members.
func (h *HeroAI) party() []*HeroAI {
	members := []*HeroAI{h}
	for _, id := range h.Party {
		if other := ai.Find[HeroAI](h.game.repo, id); other != nil {
			members = append(members, other)
		}
	}
	return members
}

// OnInvite asks a player to join. Party has the keyword watch, so members see each other wherever they are.
func (h *HeroAI) OnInvite(ctx context.Context, id do.ID) (none, error) {
	guest, err := h.ask(ctx, id, h.Name+" invites you to a party.")
	if err != nil {
		return none{}, err
	}

	guest.leaveParty()
	if 1+len(h.Party) >= maxParty {
		return none{}, errors.New("the party is full")
	}
	for _, member := range h.party() {
		member.Party = append(member.Party, id)
		guest.Party = append(guest.Party, member.ID())
	}
	h.shareBand()
	return none{}, nil
}

func (h *HeroAI) leaveParty() {
	for _, other := range h.party()[1:] {
		other.Party = slices.DeleteFunc(other.Party, func(id do.ID) bool { return id == h.ID() })
	}
	h.Party = nil
	h.Band = 0
}

func (h *HeroAI) OnLeaveParty(none) (none, error) {
	h.leaveParty()
	return none{}, nil
}

// OnDescend enters the dungeon that a member of the party is in, or a new one.
func (h *HeroAI) OnDescend(none) (none, error) {
	if !h.safe() {
		return none{}, errors.New("the stairs are in the village")
	}
	for _, other := range h.party() {
		if other.Body.Inside && other.Opponent.IsZero() {
			return none{}, h.teleport(other.Location(), 0, 10)
		}
	}

	dungeon, err := h.game.newRoom()
	if err != nil {
		return none{}, err
	}
	for i, size := range []int32{1, 2, 2, bossSize, 2, 2, 1} {
		pos := Spot{X: float64(3*i - 9), Y: float64(-2 * size)}
		if err := h.game.spawn(dungeon, pos, size); err != nil {
			return none{}, err
		}
	}
	return none{}, h.teleport(dungeon, 0, 10)
}

func (h *HeroAI) OnGoHome(none) (none, error) { return none{}, h.goHome() }
