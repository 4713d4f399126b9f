package matchmaking

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	now      = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
	anySkill = math.Inf(1)
)

func ticket(name string, size int, skill float64, seconds int) Ticket[string] {
	return Ticket[string]{name, size, skill, now.Add(-time.Duration(seconds) * time.Second)}
}

// fill describes each match as in "a+b v c+d", with names and teams in alphabetical order.
func fill(t *testing.T, rules Rules, tickets ...Ticket[string]) (matches []string) {
	t.Helper()
	result, err := Fill(tickets, rules, now)
	require.NoError(t, err)

	for _, m := range result.Matches {
		var teams []string
		for _, team := range m.Teams {
			var names []string
			for _, ticket := range team {
				names = append(names, ticket.Party)
			}
			slices.Sort(names)
			teams = append(teams, strings.Join(names, "+"))
		}
		slices.Sort(teams)
		matches = append(matches, strings.Join(teams, " v "))
	}
	return matches
}

func TestMixedPartiesAddUp(t *testing.T) {
	// Seating them in the order of their age would begin with 3+1, and leave no room for the 2.
	require.Equal(t, []string{"four+one v three+two"}, fill(t, Rules{Teams: 2, Size: 5},
		ticket("three", 3, 0, 4), ticket("one", 1, 0, 3), ticket("four", 4, 0, 2), ticket("two", 2, 0, 1)))
}

func TestWindowWidensWithTheWait(t *testing.T) {
	rules := Rules{Teams: 2, Size: 1, Window: 100, Widen: 10}
	require.Empty(t, fill(t, rules, ticket("a", 1, 1000, 4), ticket("b", 1, 1150, 0)))
	require.Len(t, fill(t, rules, ticket("a", 1, 1000, 5), ticket("b", 1, 1150, 0)), 1)
	require.Len(t, fill(t, rules, ticket("a", 1, 1000, -60), ticket("b", 1, 1100, -60)), 1, "it never narrows")

	rules.Widen = math.Inf(1)
	require.Empty(t, fill(t, rules, ticket("a", 1, 1000, 0), ticket("b", 1, 1150, 0)))
}

func TestOldestGetsTheNearest(t *testing.T) {
	duel := Rules{Teams: 2, Size: 1, Window: anySkill}
	require.Equal(t, []string{"near v oldest"}, fill(t, duel,
		ticket("near", 1, 20, 0), ticket("far", 1, 21, 5), ticket("oldest", 1, 0, 9)))

	for _, skill := range []float64{-5, 0, 5} {
		require.Equal(t, []string{"older v oldest"}, fill(t, duel, ticket("new", 1, skill, 0),
			ticket("older", 1, skill, 5), ticket("newer", 1, -skill, 1), ticket("oldest", 1, 0, 9))[:1])
	}
}

func TestEmptySeatsComeAfterTheWait(t *testing.T) {
	rules := Rules{Teams: 2, Size: 2, Window: 100, FillAfter: 10 * time.Second}
	require.Empty(t, fill(t, rules, ticket("a", 1, 0, 9)))
	require.Equal(t, []string{" v a"}, fill(t, rules, ticket("a", 1, 0, 10), ticket("far", 1, 101, 0)))
	require.Equal(t, []string{"a v b"}, fill(t, rules, ticket("a", 1, 0, 10), ticket("b", 1, 0, 0)))
	require.Equal(t, []string{"a v strong+weak"}, fill(t, rules,
		ticket("a", 1, 1000, 10), ticket("strong", 1, 1050, 0), ticket("weak", 1, 900, 0)), "a bot is average")
}

func TestPairChangesPlacesWithTwoLonePlayers(t *testing.T) {
	require.Equal(t, []string{"pair+x+x v pair+x+x"}, fill(t, Rules{Teams: 2, Size: 4, Window: anySkill},
		ticket("pair", 2, 10, 1), ticket("pair", 2, 10, 1),
		ticket("x", 1, 0, 0), ticket("x", 1, 0, 0), ticket("x", 1, 0, 0), ticket("x", 1, 0, 0)))
}

func TestLargeTeamsAreBalanced(t *testing.T) {
	for _, c := range []struct{ teams, size, players int }{{2, 50, 100}, {2, 50, 40}, {25, 4, 100}, {3, 10, 30}} {
		var tickets []Ticket[string]
		for i := range c.players {
			tickets = append(tickets, ticket("", 1, float64(10*i), 1))
		}
		result, err := Fill(tickets, Rules{Teams: c.teams, Size: c.size, Window: anySkill, FillAfter: 1}, now)
		require.NoError(t, err)

		for _, team := range result.Matches[0].Teams {
			require.Len(t, team, c.players/c.teams)
			require.InDelta(t, 5*(c.players-1), strength(team)/float64(len(team)), 5, "%+v", c)
		}
	}
}

// Each second brings lone players of equal skill, who could all play with each other.
func TestNobodyStarvesInABusyQueue(t *testing.T) {
	rules := Rules{Teams: 2, Size: 5, Window: 50, Widen: 100}
	for _, odd := range []Ticket[string]{ticket("odd", 1, 3000, 0), ticket("odd", 4, 1000, 0), ticket("odd", 5, 0, 0)} {
		queue, served := []Ticket[string]{odd}, false

		for second := 0; second <= 20 && !served; second++ {
			for range 10 {
				queue = append(queue, ticket("", 1, 1000, -second))
			}
			result, err := Fill(queue, rules, now.Add(time.Duration(second)*time.Second))
			require.NoError(t, err)

			for _, m := range result.Matches {
				for _, seated := range slices.Concat(m.Teams...) {
					at := slices.Index(queue, seated)
					queue = slices.Delete(queue, at, at+1)
				}
			}
			served = !slices.Contains(queue, odd)
		}
		require.True(t, served, "%+v", odd)
	}
}

func TestInvalidTicketsHoldUpNobody(t *testing.T) {
	tickets := []Ticket[string]{
		ticket("nobody", 0, 0, 9), ticket("negative", -1, 0, 9), ticket("crowd", 3, 0, 9),
		ticket("NaN", 1, math.NaN(), 9), ticket("infinite", 1, math.Inf(-1), 9),
		{Party: "no time", Size: 1},
		ticket("a", 2, math.MaxFloat64, 0), ticket("b", 2, -math.MaxFloat64, 0),
	}
	rules := Rules{Teams: 2, Size: 2, Window: anySkill, FillAfter: time.Second}
	require.Equal(t, []string{"a v b"}, fill(t, rules, tickets...))

	result, err := Fill(tickets, rules, now)
	require.NoError(t, err)
	require.Len(t, result.Invalid, 6)
}

func TestInvalidRulesAreRefused(t *testing.T) {
	for why, rules := range map[string]Rules{
		"Teams is 0":       {Size: 1},
		"Size is 0":        {Teams: 1},
		"2 teams of 501":   {Teams: 2, Size: 501},
		"than 1000 seats":  {Teams: math.MaxInt, Size: math.MaxInt},
		"Window is -1":     {Teams: 1, Size: 1, Window: -1},
		"Window is NaN":    {Teams: 1, Size: 1, Window: math.NaN()},
		"Widen is -1":      {Teams: 1, Size: 1, Widen: -1},
		"Widen is NaN":     {Teams: 1, Size: 1, Widen: math.NaN()},
		"FillAfter is -1s": {Teams: 1, Size: 1, FillAfter: -time.Second},
	} {
		_, err := Fill[string](nil, rules, now)
		require.ErrorContains(t, err, why)
	}
	require.Empty(t, fill(t, Rules{Teams: 2, Size: 500}))
}

// Parties of even sizes never fill a team of 499, and there are too many ways to try.
func TestHopelessSearchEnds(t *testing.T) {
	var tickets []Ticket[string]
	for i := range 400 {
		tickets = append(tickets, ticket("", 2+2*(i%40), 0, 0))
	}
	require.Empty(t, fill(t, Rules{Teams: 2, Size: 499}, tickets...))
}
