package statecost

import (
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func BenchmarkFortyMaps(b *testing.B) {
	for _, row := range []struct {
		name    string
		players int
		report  time.Duration
	}{
		{"10000-no-bypass", 10_000, 0},
		{"20000-100ms", 20_000, 100 * time.Millisecond},
		{"20000-1s", 20_000, time.Second},
		{"60000-1s", 60_000, time.Second},
	} {
		b.Run(row.name, func(b *testing.B) {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()

			w := newWorld(b, 40, row.players, row.report)
			for b.Loop() {
				w.run(tradeEvery)
			}

			seconds := float64(b.N) * tradeEvery.Seconds()
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(w.working.Seconds()/seconds, "cores")
			b.ReportMetric(w.encoding.Seconds()/seconds, "encoding-cores")
			b.ReportMetric(float64(w.bytes/row.players)/seconds, "B/player/s")
			b.ReportMetric(float64(w.rows)/seconds, "rows/s")
		})
	}
}

func TestStateAcceptsTheLoad(t *testing.T) {
	const players = 40
	for _, report := range []time.Duration{0, time.Second} {
		w := newWorld(t, 2, players, report)
		w.run(tradeEvery)

		require.Equal(t, players, w.trades)
		require.Greater(t, w.rows, 2*w.trades, "positions are saved, too")
	}
}
