package main

import "errors"

// OnSneak hides the hero, or shows it again. Sneaking has the keyword hidden, so from now on only the clients of its
// party are sent anything of the hero. To its friends it looks offline.
func (h *HeroAI) OnSneak(on bool) (none, error) {
	if on && !h.Opponent.IsZero() {
		return none{}, errors.New("nobody sneaks in a duel")
	}

	h.Sneaking = on
	return none{}, nil
}

// unnoticed reports whether slimes leave the hero alone. The server still finds hidden objects, and a slime that chased
// a rogue would give it away.
func (h *HeroAI) unnoticed() bool { return h.Sneaking }

// shareBand gives all members of the hero's party the same number, which is never 0.
func (h *HeroAI) shareBand() {
	band := h.game.rand.Uint32() | 1
	if h.Band != 0 {
		band = h.Band
	}

	for _, member := range h.party() {
		member.Band = band
	}
}
