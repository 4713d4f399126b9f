package matchmaking

import (
	"cmp"
	"math"
	"slices"
)

// pairsUpTo is the number of parties in a team up to which two of them can change teams together. A larger team has
// too many pairs, and enough choice without them.
const pairsUpTo = 5

const extraRounds = 2 // beyond one for each seat of a team

// group is none, one or two parties of a team, or the whole team.
type group struct {
	members  [2]*entry
	players  int
	strength float64 // the sum of its players' skills above the match's average
}

// side is a team that is being balanced.
type side struct {
	parties []*entry
	whole   group
	groups  []group // those that it can give away
}

// balance exchanges parties between teams while that makes two of them more even. No team gets more than size players.
func balance(teams [][]*entry, size int) {
	if len(teams) == 1 || size == 1 {
		return
	}

	average := averageSkill(teams)
	sides := make([]side, len(teams))
	for i, team := range teams {
		sides[i].groups = make([]group, 0, 4*len(team))
		sides[i].set(team, average)
	}

	// The rounds are limited, because late ones gain little. A team may have to give away one player in each.
	for range size + extraRounds {
		if !exchangeRound(sides, average) {
			break
		}
	}

	for i := range teams {
		teams[i] = sides[i].parties
	}
}

// exchangeRound lets each team take part in one exchange, the strongest with the weakest that it can help. It reports
// whether there was any.
func exchangeRound(sides []side, average float64) (changed bool) {
	slices.SortStableFunc(sides, func(a, b side) int {
		return cmp.Or(b.whole.players-a.whole.players, cmp.Compare(b.whole.strength, a.whole.strength))
	})

	done := make([]bool, len(sides))
	for strong := range sides {
		for weak := len(sides) - 1; weak > strong && !done[strong]; weak-- {
			if done[weak] {
				continue
			}
			if exchange(&sides[strong], &sides[weak], average) {
				done[strong], done[weak], changed = true, true, true
			}
		}
	}
	return changed
}

func averageSkill(teams [][]*entry) float64 {
	var sum, players float64
	for _, e := range slices.Concat(teams...) {
		sum += float64(e.skill * float64(e.size))
		players += float64(e.size)
	}
	return sum / players
}

func (s *side) set(parties []*entry, average float64) {
	s.parties, s.whole = parties, group{}
	s.groups = append(s.groups[:0], group{})

	for _, e := range parties {
		one := group{[2]*entry{e}, e.size, float64((e.skill - average) * float64(e.size))}
		s.groups = append(s.groups, one)
		s.whole.players += one.players
		s.whole.strength += one.strength
	}

	if len(parties) > pairsUpTo {
		return
	}
	singles := s.groups[1:]
	for i, a := range singles {
		for _, b := range singles[:i] {
			pair := group{[2]*entry{a.members[0], b.members[0]}, a.players + b.players, a.strength + b.strength}
			s.groups = append(s.groups, pair)
		}
	}
}

// exchange makes the best exchange between two teams, and reports whether there was one that helps. The difference in
// players never grows, so neither team becomes larger than the larger one was.
func exchange(a, b *side, average float64) bool {
	players, strength := a.whole.players-b.whole.players, a.whole.strength-b.whole.strength
	bestPlayers, bestStrength := abs(players), math.Abs(strength)

	var fromA, fromB *group
	for i := range a.groups {
		for j := range b.groups {
			x, y := &a.groups[i], &b.groups[j]
			newPlayers := abs(players - 2*(x.players-y.players))
			if newPlayers > bestPlayers {
				continue
			}

			newStrength := math.Abs(strength - 2*(x.strength-y.strength))
			if newPlayers < bestPlayers || newStrength < bestStrength {
				fromA, fromB = x, y
				bestPlayers, bestStrength = newPlayers, newStrength
			}
		}
	}
	if fromA == nil {
		return false
	}

	newA, newB := replace(a.parties, fromA, fromB), replace(b.parties, fromB, fromA)
	a.set(newA, average)
	b.set(newB, average)
	return true
}

func replace(parties []*entry, out, in *group) []*entry {
	parties = append(parties, in.members[:]...)
	return slices.DeleteFunc(parties, func(e *entry) bool { return e == nil || slices.Contains(out.members[:], e) })
}

func abs(n int) int { return max(n, -n) }
