package main

import (
	"context"

	"github.com/otpd/otpd/ai"
)

type Board struct {
	Best     []Character
	Rank, Of int32
}

// OnRanking returns the ten best heroes, online or not, and this one's place among all. Equal heroes share a place.
// It counts all heroes at each call, which suits a small world. Package ai/boards ranks a large one.
func (h *HeroAI) OnRanking(ctx context.Context, _ none) (Board, error) {
	repo := h.game.repo
	best, err := ai.Select[Hero](ctx, repo, ai.Order{By: "XP", Desc: true}, nil, 10)
	if err != nil {
		return Board{}, err
	}
	better, err := ai.Count[Hero](ctx, repo, ai.Where("XP", ">", h.XP))
	if err != nil {
		return Board{}, err
	}
	all, err := ai.Count[Hero](ctx, repo)
	if err != nil {
		return Board{}, err
	}

	return Board{Best: characters(best), Rank: int32(better + 1), Of: int32(all)}, nil
}
