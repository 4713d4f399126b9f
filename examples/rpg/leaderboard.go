package main

import (
	"cmp"
	"context"

	"github.com/otpd/otpd/ai"
)

type Board struct {
	Best     []Character
	Rank, Of int32
}

// OnRanking returns the ten best heroes, online or not, and this one's place among all. Equal heroes share a place.
func (h *HeroAI) OnRanking(ctx context.Context, _ none) (Board, error) {
	best, err1 := ai.Select[Hero](ctx, h.game.repo, ai.Order{By: "XP", Desc: true}, nil, 10)
	better, err2 := ai.Count[Hero](ctx, h.game.repo, ai.Where("XP", ">", h.XP))
	all, err3 := ai.Count[Hero](ctx, h.game.repo)
	return Board{characters(best), int32(better + 1), int32(all)}, cmp.Or(err1, err2, err3)
}
