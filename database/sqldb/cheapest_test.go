package sqldb

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
)

// conditionSets returns the conditions that are tried on a league of n rows.
func conditionSets(n int) []string {
	sets := []string{
		"",
		"Season = 1", "Season = 2", "Season = 3", "Rating >= 990", "Rating >= 0", "Club = 7",
		"Key ^ 000000", "Key ^ 0000012", "Key >= 00000100, Key < MANY", "Name = 00000077", "Name ^ 0000007",

		// A rare value and a common one.
		"Player = 77, Season = 1", "Club = 7, Season = 1", "Name = 00000077, Season = 1", "Season = 2, Region = 1",
		"Player < 20, Season = 1", "Key ^ 0000012, Region = 1", "Season = 2, Rating >= 0", "Rating = 500, Level = 1",
		"Player >= 70, Player < 80, Season = 1, Region = 1, Rating >= 0",

		// Common values, which many rows have together, or few, or none.
		"Season = 1, Region = 1", "Rating >= 0, Season = 1", "Rating >= 900, Region = 2",
		"Level = 0, Player >= HALF", "Player >= MANY, Key < MANY",

		// The index over two fields.
		"Level = 1", "Level = 1, XP = 0", "Level = 1, XP >= 48", "Level >= 1, XP = 7", "Level = 3, Season = 2",

		// Conditions on one field, of which one says nothing, or which contradict each other.
		"Rating >= 0, Rating >= 998", "Rating < 2, Rating < 1000", "Season = 1, Season > 1", "Season = 1, Season = 2",
		"Key ^ 0, Key ^ 0000012", "Season >= 1, Season <= 1",
	}

	fill := strings.NewReplacer("MANY", fmt.Sprintf("%08d", n/3), "HALF", fmt.Sprint(n/2))
	for i := range sets {
		sets[i] = fill.Replace(sets[i])
	}
	return sets
}

var leagueOrders = []string{"", "Rating", "-Rating", "-Season", "Key", "-Name", "-XP", "-Level XP", "Region -Rating"}

// shapes returns all kinds of query, for each set of conditions and each order.
func (l *league) shapes() (all []question) {
	for _, set := range conditionSets(l.size) {
		where := parseTests(set)
		all = append(all, question{kind: database.OpCount, where: where})
		if len(where) == 1 && where[0].is == "=" {
			all = append(all, question{kind: database.OpFind, where: where})
		}

		for _, order := range leagueOrders {
			first := question{kind: database.OpSelect, where: where, order: strings.Fields(order)}
			last := first
			last.backward = true
			all = append(all, first, last)

			// The row in the middle need not meet the conditions.
			first.from, last.from = l.size/2+1, l.size/2+1
			all = append(all, first, last)
			if order != "" {
				first.kind = database.OpRank
				all = append(all, first)
			}
		}
	}
	return all
}

// checkShapes checks the answer to every nth query, and that it reads not much more than the cheapest plan would.
func (l *league) checkShapes(t *testing.T, nth int) {
	// A query tries several indexes in rounds, and a page may have three parts. Most take far less.
	const factor, slack = 50, 1200

	worst := 0.0
	for i, q := range l.shapes() {
		if i%nth != 0 {
			continue
		}
		if i/nth%2 == 1 {
			q.where = slices.Clone(q.where)
			slices.Reverse(q.where)
		}

		got, took := effortOf(t, l.backend, l.schema, l.op(t, q))
		want, cheapest := l.answer(q)
		if got.Err != nil {
			require.ErrorIs(t, got.Err, database.ErrNotFound, "%v", q)
		}
		require.Equal(t, want, numbersOf(q, got), "%v", q)

		assert.LessOrEqual(t, took.rows, factor*cheapest+slack, "%v: the cheapest plan reads %d rows", q, cheapest)
		worst = max(worst, float64(took.rows)/float64(cheapest+slack/factor))
	}
	t.Logf("the worst query read %.1f times as much as its cheapest plan", worst)
}

func TestQueryReadsLittleMoreThanItsCheapestPlan(t *testing.T) {
	tier.Integration(t)
	const size = 6000

	t.Run("no statistics", func(t *testing.T) {
		both(t, func(t *testing.T, address string) {
			l := newLeague(t, address, size, false)
			l.insert(t, 1, size)
			l.checkShapes(t, 7)
		})
	})

	// The statistics know neither the second season nor most players, and connections have kept their plans.
	t.Run("statistics of a small table", func(t *testing.T) {
		both(t, func(t *testing.T, address string) {
			if !strings.HasPrefix(address, "sqlite:") {
				address += "&pool_max_conns=1"
			}
			l := newLeague(t, address, size, true)
			l.insert(t, 1, 5)
			raw(t, l.address, `ANALYZE "Standing"`)
			l.warmUp(t, 17)

			l.insert(t, 6, size)
			l.checkShapes(t, 17)
		})
	})

	t.Run("fresh statistics", func(t *testing.T) {
		both(t, func(t *testing.T, address string) {
			l := newLeague(t, address, size, true)
			l.insert(t, 1, size)
			raw(t, l.address, `ANALYZE "Standing"`)
			l.checkShapes(t, 11)
		})
	})
}

func TestQueryReadsLittleMoreThanItsCheapestPlanAmongMany(t *testing.T) {
	tier.Long(t)
	both(t, func(t *testing.T, address string) {
		l := newLeague(t, address, 200_000, false)
		l.insert(t, 1, l.size)
		l.checkShapes(t, 1)
	})
}

// An index of a large table is built, or built again, while queries already use its field.
func TestQueriesDoWithoutAMissingIndex(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		l := newLeague(t, address, 400, false)
		l.insert(t, 1, l.size)
		check := func() {
			for i, q := range l.shapes() {
				if i%37 == 0 {
					got, _ := effortOf(t, l.backend, l.schema, l.op(t, q))
					want, _ := l.answer(q)
					require.Equal(t, want, numbersOf(q, got), "%v: %v", q, got.Err)
				}
			}
		}

		check() // so that statements are prepared
		raw(t, address, `DROP INDEX "otpd_index_Standing_Season"`, `DROP INDEX "otpd_pair_Standing_Level_XP"`)
		check()
	})
}

// warmUp repeats every nth query until PostgreSQL may keep one plan for all values.
func (l *league) warmUp(t *testing.T, nth int) {
	for i, q := range l.shapes() {
		if i%nth == 0 {
			_, err := l.backend.Do(t.Context(), l.schema, slices.Repeat([]database.Op{l.op(t, q)}, 6))
			require.NoError(t, err)
		}
	}
}

// numbersOf returns the count or rank of a result, or the numbers of its rows.
func numbersOf(q question, r database.Result) (numbers []int) {
	if q.kind == database.OpCount || q.kind == database.OpRank {
		return []int{int(r.Count)}
	}

	for _, row := range r.Rows {
		numbers = append(numbers, heroNumber(row.ID))
	}
	return numbers
}

func heroNumber(id do.ID) int { return int(id[13])<<16 | int(id[14])<<8 | int(id[15]) }
