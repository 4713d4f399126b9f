package matchmaking

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

func BenchmarkFill(b *testing.B) {
	spread := func(r *rand.Rand, _ int) float64 { return 1500 + 300*r.NormFloat64() }
	equal := func(*rand.Rand, int) float64 { return 1500 }
	groupsOf99 := func(_ *rand.Rand, i int) float64 { return 10_000 * float64(i/99) }

	for _, c := range []struct {
		name        string
		teams, size int
		parties     []int
		skill       func(r *rand.Rand, i int) float64
	}{
		{"1v1", 2, 1, []int{1}, spread},
		{"1v1-equal", 2, 1, []int{1}, equal},
		{"5v5", 2, 5, []int{1, 1, 1, 2, 2, 3, 4, 5}, spread},
		{"5v5-equal", 2, 5, []int{1, 1, 1, 2, 2, 3, 4, 5}, equal},
		{"5v5-nobody", 2, 5, []int{2, 4}, spread},
		{"5v5-nobody-equal", 2, 5, []int{2, 4}, equal},
		{"50v50", 2, 50, []int{1, 1, 2, 3, 4}, spread},
		{"25x4", 25, 4, []int{1, 1, 2, 3, 4}, spread},
		{"20x5-few", 20, 5, []int{1, 2, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 3, 3, 3, 3}, spread},
		{"100x1", 100, 1, []int{1}, spread},
		{"100x1-nobody", 100, 1, []int{1}, groupsOf99},
	} {
		for _, n := range []int{10_000, 100_000} {
			b.Run(fmt.Sprint(c.name, "/", n), func(b *testing.B) {
				r := rand.New(rand.NewPCG(1, 2))
				tickets := make([]Ticket[int], n)
				for i := range tickets {
					since := now.Add(-time.Duration(r.Int64N(int64(time.Minute))))
					tickets[i] = Ticket[int]{i, c.parties[r.IntN(len(c.parties))], c.skill(r, i), since}
				}

				var result Result[int]
				for b.Loop() {
					result, _ = Fill(tickets, Rules{Teams: c.teams, Size: c.size, Window: 50, Widen: 5}, now)
				}
				b.ReportMetric(float64(len(result.Matches)), "matches")
			})
		}
	}
}
