package places

import (
	"cmp"
	"context"
	"flag"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// Each benchmark is one scenario of a fixed size, so run them with -benchtime=1x.

var (
	walkPlayers = flag.Int("players", 10, "who walk in BenchmarkWalk and BenchmarkSave")
	walkFor     = flag.Duration("for", 20*time.Second, "how long they are measured; for BenchmarkSave, a multiple of 10 s")
)

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1e3 }

func medianOf(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}

// BenchmarkStart reports the time from the start of the server's process until a player sees nine cells, and has made a step.
func BenchmarkStart(b *testing.B) {
	withLargeWorld(b, func(b *testing.B, s stored) {
		var times, cpu []time.Duration
		for n := range 5 {
			began := time.Now()
			h := s.start(b)
			g := h.enter(Spot{X: float32((n - 2) * (s.side / 6) * cellEdge)})
			g.walk(math.Pi/2, cellEdge)
			g.handle(func(ctx context.Context) (err error) {
				for g.me.Body.Y == 0 && err == nil {
					err = g.Sleep(ctx, time.Millisecond)
				}
				assert.Len(b, client.FindAll[Tree](g.Repository), 90)
				return err
			})
			times, cpu = append(times, time.Since(began)), append(cpu, g.count().CPU)
			h.stop()
		}
		b.ReportMetric(milliseconds(medianOf(times)), "median-ms")
		b.ReportMetric(milliseconds(slices.Max(times)), "max-ms")
		b.ReportMetric(milliseconds(medianOf(cpu)), "cpu-ms")
	})
}

// BenchmarkWalk reports the server's memory while players walk through the large world, and how many cells are awake when they come into
// view. The heap grows until the first cells sleep, which is after some 20 s.
func BenchmarkWalk(b *testing.B) {
	withLargeWorld(b, func(b *testing.B, s stored) {
		h := s.start(b)
		h.crowd(*walkPlayers, s.side)
		g, pace := h.dial(), time.NewTicker(*walkFor/10)
		defer pace.Stop()
		before, began := g.count(), time.Now()
		var heap, resident, zones []uint64
		for range 10 {
			<-pace.C
			w := ask(g, &g.door.Weigh, nothing{})
			heap, resident, zones = append(heap, w.Heap>>20), append(resident, w.Resident>>20), append(zones, w.Zones)
		}
		after, seconds := g.count(), time.Since(began).Seconds()
		b.Logf("every %s: heap in MiB %d, resident %d, cells awake %d", *walkFor/10, heap, resident, zones)
		require.Greater(b, after.Seen, before.Seen, "nobody has reached another cell")
		b.ReportMetric(100*float64(after.Ready-before.Ready)/float64(after.Seen-before.Seen), "%awake")
		b.ReportMetric(float64(heap[1]), "early-heap-MiB")
		b.ReportMetric(float64(heap[9]), "last-heap-MiB")
		b.ReportMetric(float64(after.Wakes-before.Wakes)/seconds, "wakes/s")
		b.ReportMetric(float64(after.Steps-before.Steps)/seconds/float64(*walkPlayers), "steps/player/s") // below 20, they were held up
		b.ReportMetric((after.CPU-before.CPU).Seconds()/seconds, "cores")
	})
}

// BenchmarkWake reports how long a client waits for a sleeping zone of 1,000 things, and the longest call of another player meanwhile.
// PostgreSQL has a round trip of 2 ms, and the log says what the relay really takes. SQLite is in the server's process.
func BenchmarkWake(b *testing.B) {
	const side, wakes, things = 5, 20, 1000
	fill := []zones{{0, side * side, 0}, {side * side, wakes, things}}
	withEachDatabase(b, "", side, fill, func(b *testing.B, s stored) {
		requests := func() int64 { return 0 }
		if s.postgres != "" {
			requests = s.far(b, 2*time.Millisecond).Load
			b.Logf("a round trip to PostgreSQL takes %s", s.roundTrip(b))
		}
		h := s.start(b)
		g, other := h.enter(Spot{}), h.enter(Spot{})
		var waits, pauses []time.Duration
		before, asked := g.count(), requests()
		for z := range do.Zone(wakes) {
			var pause time.Duration
			var pinging sync.WaitGroup
			waking, awake := context.WithCancel(b.Context())
			pinging.Go(func() {
				assert.NoError(b, other.DoWait(b.Context(), func(ctx context.Context) (err error) {
					for ; err == nil && waking.Err() == nil; err = cmp.Or(err, other.Sleep(ctx, 2*time.Millisecond)) {
						began := time.Now()
						_, err = other.door.Ping.Call(ctx, nothing{})
						pause = max(pause, time.Since(began))
					}
					return err
				}))
			})
			g.handle(func(ctx context.Context) error {
				defer awake()
				began := time.Now()
				view, err := g.AddInterest(landID, side*side+z)
				if err == nil {
					err = view.Wait(ctx)
				}
				waits = append(waits, time.Since(began))
				assert.Len(b, client.FindAll[Crop](g.Repository), int(z+1)*things/4)
				return err
			})
			pinging.Wait()
			pauses = append(pauses, pause)
		}
		b.ReportMetric(milliseconds(medianOf(waits)), "median-ms")
		b.ReportMetric(milliseconds(slices.Max(waits)), "max-ms")
		b.ReportMetric(milliseconds(medianOf(pauses)), "median-pause-ms")
		b.ReportMetric(milliseconds(slices.Max(pauses)), "max-pause-ms")
		b.ReportMetric(milliseconds(g.count().CPU-before.CPU)/wakes, "cpu-ms")
		b.ReportMetric(float64(requests()-asked)/wakes, "db-requests")
	})
}

// BenchmarkBuild reports the server's CPU time for building a wall, and for setting two db fields: of one row, and of two as a wall does.
// That includes SQLite, but not PostgreSQL's own processes. The handlers are called by clients, or started within the server, which
// leaves out the cost of a call.
func BenchmarkBuild(b *testing.B) {
	const side, players, rounds = 32, 100, 25
	withEachDatabase(b, "", side, []zones{{0, side * side, 0}}, func(b *testing.B, s stored) {
		h := s.start(b)
		var all []*guest
		for n := range players { // none sees another
			all = append(all, h.enter(Spot{float32(n%10-5) * 3 * cellEdge, float32(n/10-5) * 3 * cellEdge}))
		}
		g := all[0]
		ask(g, &g.door.ActAll, "wall")
		called := func(deed string) {
			var acting sync.WaitGroup
			for _, p := range all {
				acting.Go(func() {
					assert.NoError(b, p.DoWait(b.Context(), func(ctx context.Context) error { _, err := p.me.Act.Call(ctx, deed); return err }))
				})
			}
			acting.Wait()
		}
		within := func(deed string) { ask(g, &g.door.ActAll, deed) }
		for way, round := range map[string]func(string){"called": called, "within": within} {
			cpu := map[string][]time.Duration{}
			for range 5 { // in turns, so that all have the same world and the same machine
				for _, deed := range []string{"one-row", "two-rows", "wall"} {
					before := g.count().CPU
					for range rounds {
						round(deed)
						time.Sleep(30 * time.Millisecond) // the rows are written, so that no set shares its write with the next one
					}
					cpu[deed] = append(cpu[deed], g.count().CPU-before)
				}
			}
			for deed, times := range cpu {
				b.ReportMetric(1e3*milliseconds(medianOf(times))/(players*rounds), way+"-"+deed+"-µs")
			}
			b.ReportMetric(float64(medianOf(cpu["wall"]))/float64(medianOf(cpu["one-row"])), way+"-wall/one-row")
		}
	})
}

// BenchmarkSave reports how often the rows of walkers are written, whose position has save=10s. They walk on an empty map, with 36 cells for each.
func BenchmarkSave(b *testing.B) {
	side := 6 * int(math.Ceil(math.Sqrt(float64(*walkPlayers))))
	withEachDatabase(b, "", side, []zones{{0, side * side, 0}}, func(b *testing.B, s stored) {
		h := s.start(b)
		h.crowd(*walkPlayers, side)
		g := h.dial()
		time.Sleep(15 * time.Second) // until each has been saved once, and cells sleep
		writes, before, began := ask(g, &g.door.Writes, nothing{}), g.count(), time.Now()
		time.Sleep(*walkFor) // the measurement
		writes = ask(g, &g.door.Writes, nothing{}) - writes
		after, seconds := g.count(), time.Since(began).Seconds()
		b.ReportMetric(float64(writes)/seconds, "rows/s")
		b.ReportMetric(float64(after.Steps-before.Steps)/seconds, "steps/s")
		b.ReportMetric((after.CPU-before.CPU).Seconds()/seconds, "cores")
	})
}
