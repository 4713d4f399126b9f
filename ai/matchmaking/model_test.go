package matchmaking

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func players[P any](team []Ticket[P]) (n int) {
	for _, t := range team {
		n += t.Size
	}
	return n
}

func strength[P any](team []Ticket[P]) (sum float64) {
	for _, t := range team {
		sum += t.Skill * float64(t.Size)
	}
	return sum
}

// canFill tries each ticket in each team, and in none. room has the empty seats of the teams.
func canFill(room []int, tickets []Ticket[int]) bool {
	if slices.Max(room) == 0 {
		return true
	}
	if len(tickets) == 0 {
		return false
	}

	for team := range room {
		if room[team] >= tickets[0].Size {
			rest := slices.Clone(room)
			rest[team] -= tickets[0].Size
			if canFill(rest, tickets[1:]) {
				return true
			}
		}
	}
	return canFill(room, tickets[1:])
}

// within returns the tickets other than first whose skills differ from its own by at most a distance.
func within(tickets []Ticket[int], first Ticket[int], distance float64) []Ticket[int] {
	return slices.DeleteFunc(slices.Clone(tickets), func(t Ticket[int]) bool {
		return t == first || math.Abs(t.Skill-first.Skill) > distance
	})
}

// bestSplit returns the least difference in strength that two equally large teams of these tickets can have.
func bestSplit(tickets []Ticket[int]) float64 {
	best := math.Inf(1)
	for choice := range 1 << len(tickets) {
		var teams [2][]Ticket[int]
		for i, t := range tickets {
			teams[choice>>i&1] = append(teams[choice>>i&1], t)
		}
		if players(teams[0]) == players(teams[1]) {
			best = min(best, math.Abs(strength(teams[0])-strength(teams[1])))
		}
	}
	return best
}

func drawQueue(t *rapid.T) (Rules, []Ticket[int]) {
	rules := Rules{
		Teams:     rapid.IntRange(1, 4).Draw(t, "teams"),
		Size:      rapid.IntRange(1, 7).Draw(t, "size"),
		Window:    rapid.SampledFrom([]float64{0, 3, 10, anySkill}).Draw(t, "window"),
		Widen:     rapid.SampledFrom([]float64{0, 1}).Draw(t, "widen"),
		FillAfter: rapid.SampledFrom([]time.Duration{0, 8 * time.Second}).Draw(t, "fill after"),
	}

	tickets := make([]Ticket[int], 12-rapid.IntRange(0, 12).Draw(t, "missing"))
	for i := range tickets {
		tickets[i] = Ticket[int]{
			Party: i,
			Size:  rapid.IntRange(1, rules.Size).Draw(t, "players"),
			Skill: float64(rapid.IntRange(-10, 10).Draw(t, "skill")),
			Since: now.Add(-time.Duration(rapid.IntRange(0, 10).Draw(t, "wait")) * time.Second),
		}
	}
	return rules, tickets
}

// The model serves the tickets by age, and finds out by brute force which of them must get a match, and how good.
func TestFillAgreesWithBruteForce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rules, tickets := drawQueue(t)
		free := slices.Clone(tickets)

		result, err := Fill(tickets, rules, now)
		require.NoError(t, err)
		require.Equal(t, free, tickets, "the input stays as it is")
		again, _ := Fill(tickets, rules, now)
		require.Equal(t, result, again)

		matches := result.Matches
		slices.SortStableFunc(free, func(a, b Ticket[int]) int { return a.Since.Compare(b.Since) })
		for _, first := range slices.Clone(free) {
			if !slices.Contains(free, first) {
				continue
			}

			wait := now.Sub(first.Since)
			near := within(free, first, rules.Window+rules.Widen*wait.Seconds())
			room := slices.Repeat([]int{rules.Size}, rules.Teams)
			room[0] -= first.Size
			full := canFill(room, near)
			if !full && (rules.FillAfter == 0 || wait < rules.FillAfter) {
				continue
			}

			require.NotEmpty(t, matches, "ticket %d is not served", first.Party)
			checkMatch(t, rules, matches[0], first, near)
			if full {
				checkFullMatch(t, rules, matches[0], first, near, room)
			}

			seated := slices.Concat(matches[0].Teams...)
			free = slices.DeleteFunc(free, func(t Ticket[int]) bool { return slices.Contains(seated, t) })
			matches = matches[1:]
		}
		require.Empty(t, matches)
	})
}

func checkMatch(t *rapid.T, rules Rules, m Match[int], first Ticket[int], near []Ticket[int]) {
	require.Len(t, m.Teams, rules.Teams)
	for _, team := range m.Teams {
		require.LessOrEqual(t, players(team), rules.Size)
	}

	seated := slices.Concat(m.Teams...)
	require.Contains(t, seated, first)
	left := append(slices.Clone(near), first)
	for _, ticket := range seated {
		at := slices.Index(left, ticket)
		require.NotEqual(t, -1, at, "ticket %d is taken, or outside of the window", ticket.Party)
		left = slices.Delete(left, at, at+1)
	}

	for _, out := range left {
		for _, in := range within(seated, first, anySkill) {
			if in.Size == out.Size && math.Abs(in.Skill-first.Skill) == math.Abs(out.Skill-first.Skill) {
				require.False(t, out.Since.Before(in.Since), "ticket %d has overtaken %d", in.Party, out.Party)
			}
		}
	}
}

func checkFullMatch(t *rapid.T, rules Rules, m Match[int], first Ticket[int], near []Ticket[int], room []int) {
	seated := slices.Concat(m.Teams...)
	require.Equal(t, rules.Teams*rules.Size, players(seated))

	var furthest float64
	for _, ticket := range seated {
		furthest = max(furthest, math.Abs(ticket.Skill-first.Skill))
	}
	if furthest > 0 {
		require.False(t, canFill(room, within(near, first, furthest-1)), "nearer tickets were enough")
	}

	if rules.Teams == 2 && rules.Size <= 5 {
		require.InDelta(t, bestSplit(seated), math.Abs(strength(m.Teams[0])-strength(m.Teams[1])), 1e-6)
	}
}
