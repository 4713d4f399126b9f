package clientagent

import (
	"cmp"
	"slices"
	"testing"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// wideWedding has 1,000 walkers in 225 cells. Each client sees all of them.
func wideWedding(t testing.TB, cfg Config) *throng {
	g := newThrong(t, cfg, 1, 0)
	g.grid = do.Grid{Start: 1, Cols: 15, Rows: 15, Cell: 7.5, Radius: 14, Hysteresis: 1}
	g.land.Fields = fields.MapOf(fields.Pair{Value: fieldset.EncodeGrid(g.grid)})
	g.populate(1000, 0, 7)
	return g
}

// BenchmarkWideWedding is one spread tick of the agent's core for 100 viewers, whose budgets let most cells wait.
func BenchmarkWideWedding(b *testing.B) {
	const parts = 10
	g := wideWedding(b, Config{Budget: 32_000, Heartbeat: -1})
	written := func(o *Out) { o.Written = true }
	for range 100 {
		g.join(readsSmall, false)
		g.s.Flush(written)
	}

	slices.SortFunc(g.walkers, func(a, b *throngWalker) int { return cmp.Compare(a.Location.Zone, b.Location.Zone) })
	tick := func() {
		end := wire.TickEnd{Phase: wire.Phase{Parts: parts, Step: uint32(throngTick / parts)}}
		for walkers := range slices.Chunk(g.walkers, len(g.walkers)/parts) {
			g.now += throngTick / parts
			g.step(g.s.self, &wire.Tick{Unix: int64(g.now)})

			end.Locations = end.Locations[:0]
			for _, w := range walkers {
				g.walk(w)
				end.Locations = append(end.Locations, w.Location)
			}
			end.Locations = slices.Compact(end.Locations)

			g.step(g.s.self, &end)
			g.s.FlushPart(&wire.Flush{Ticked: true}, written)
			end.Phase.Part++
		}
	}
	for range 60 {
		tick()
	}

	before := g.s.Stats()
	for b.Loop() {
		tick()
	}
	after := g.s.Stats()
	b.ReportMetric(float64(after.Deliveries-before.Deliveries)/float64(b.N), "values/op")
	b.ReportMetric(float64(after.BytesOut-before.BytesOut)/float64(b.N), "bytes/op")
}
