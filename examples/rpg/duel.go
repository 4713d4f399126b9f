package main

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// OnQueue joins or leaves the queue for duels. The queue is a field of the heroes, so it survives a restart of this program, and a player who
// logs out leaves it.
func (h *HeroAI) OnQueue(join bool) (none, error) {
	h.Queued, h.Since = join && h.Opponent.IsZero(), h.game.repo.Now()
	return none{}, nil
}

// matchDuels pairs heroes of similar experience. The longer they have waited, the more they may differ.
func (g *game) matchDuels(context.Context) (err error) {
	queue := slices.DeleteFunc(ai.In[HeroAI](g.repo, landID()), func(h *HeroAI) bool { return !h.Queued })
	slices.SortStableFunc(queue, func(a, b *HeroAI) int { return cmp.Compare(a.XP, b.XP) })
	for i := 1; i < len(queue); i++ {
		a, b := queue[i-1], queue[i]
		waited := max(g.repo.Now().Sub(a.Since), g.repo.Now().Sub(b.Since))
		if a.Queued && float64(b.XP-a.XP) <= 100+100*waited.Seconds() {
			arena, failed := g.newRoom()
			err = errors.Join(err, failed, a.beginDuel(b, arena, -6), b.beginDuel(a, arena, 6))
		}
	}
	return err
}

func (h *HeroAI) beginDuel(foe *HeroAI, arena do.Location, x float64) error {
	h.Queued, h.Opponent, h.HP = false, foe.ID(), maxHP
	return h.teleport(arena, x, 0)
}

// loseDuel ends the hero's duel, if there is one: by falling, going home or logging out.
func (h *HeroAI) loseDuel() error {
	winner := ai.Find[HeroAI](h.game.repo, h.Opponent)
	if h.Opponent = (do.ID{}); winner == nil {
		return nil
	}
	winner.Opponent, winner.Wins = do.ID{}, winner.Wins+1
	return winner.goHome()
}
