package main

import (
	"cmp"
	"context"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// OnQueue joins or leaves the queue for duels. The queue is a field of the heroes, so it survives a restart of this
// program, and a player who logs out leaves it.
func (h *HeroAI) OnQueue(join bool) (none, error) {
	h.Queued = join && h.Opponent.IsZero()
	h.Since = h.game.repo.Now()
	return none{}, nil
}

// matchDuels pairs heroes of similar experience. The longer they have waited, the more they may differ.
func (g *game) matchDuels(context.Context) error {
	var queue []*HeroAI
	for _, h := range ai.In[HeroAI](g.repo, landID()) {
		if h.Queued {
			queue = append(queue, h)
		}
	}
	slices.SortStableFunc(queue, func(a, b *HeroAI) int { return cmp.Compare(a.XP, b.XP) })

	now := g.repo.Now()
	for len(queue) >= 2 {
		a, b := queue[0], queue[1]
		waited := max(now.Sub(a.Since), now.Sub(b.Since))
		if float64(b.XP-a.XP) > 100+100*waited.Seconds() {
			queue = queue[1:]
			continue
		}

		if err := g.beginDuel(a, b); err != nil {
			return err
		}
		queue = queue[2:]
	}
	return nil
}

// beginDuel puts two heroes into an arena of their own.
func (g *game) beginDuel(a, b *HeroAI) error {
	arena, err := g.newRoom()
	if err != nil {
		return err
	}
	if err := a.face(b, arena, -6); err != nil {
		return err
	}
	return b.face(a, arena, 6)
}

// face takes the hero out of the queue, and to its side of the arena.
func (h *HeroAI) face(foe *HeroAI, arena do.Location, x float64) error {
	h.Queued = false
	h.Opponent = foe.ID()
	h.Sneaking = false
	h.HP = maxHP
	return h.teleport(arena, x, 0)
}

// loseDuel ends the hero's duel, if there is one: by falling, going home or logging out.
func (h *HeroAI) loseDuel() error {
	winner := ai.Find[HeroAI](h.game.repo, h.Opponent)
	h.Opponent = do.ID{}
	if winner == nil {
		return nil
	}

	winner.Opponent = do.ID{}
	winner.Wins++
	return winner.goHome()
}
