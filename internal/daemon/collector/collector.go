// Package collector makes Go's garbage collector run less often while there is enough memory. While it marks, it takes half of a
// small machine for some ten milliseconds, and messages are late.
package collector

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync"
	"time"
)

const (
	// spare is the number of bytes of garbage that may accumulate before a collection. Heaps smaller than that are collected less
	// often than by Go's default, which collects when there is as much garbage as live memory.
	spare = 512 << 20
	// mostPercent is the largest GOGC. It limits the garbage of small heaps, so that an idle daemon stays small.
	mostPercent = 200
	// outagePercent takes its place after an outage, until the next collection. A client that comes back by TLS makes six times as much
	// garbage as its session keeps alive.
	outagePercent = 900
	// outageLeast is how many goroutines have to end for an outage. Each connection has at least one.
	outageLeast = 1000
	// leastPercent is Go's default.
	leastPercent = 100
	// adjustEvery is how often GOGC is adjusted to the size of the heap.
	adjustEvery = 100 * time.Millisecond
	// outageWithin is the time in which the connections of an outage end.
	outageWithin = 3 * time.Second
)

// Start adjusts GOGC to the size of the heap, and sets the memory limit to fit the container's, until stop is called. GOGC and
// GOMEMLIMIT in the environment each take the place of one of these.
func Start() (stop func()) {
	unlimit := limitMemory(os.DirFS("/"), os.Getenv)
	if os.Getenv("GOGC") != "" {
		return unlimit
	}
	set := leastPercent
	var w watch
	adjust := func() {
		if w.outage(runtime.NumGoroutine()) && read(liveBytes) < spare { // a larger heap is mostly the world, and takes long
			runtime.GC()
			w.collected = read(cycles)
		}
		if p := percent(read(liveBytes), w.most(read(cycles))); p != set {
			set = p
			debug.SetGCPercent(p)
		}
	}
	adjust()
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.Tick(adjustEvery)
		for {
			select {
			case <-tick:
				adjust()
			case <-done:
				return
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		wg.Wait()
		debug.SetGCPercent(leastPercent)
		unlimit()
	})
}

// watch notices outages, in which most connections are lost at once. That is the time for a collection: it frees much, it is short, and few
// players wait for it. It leaves all the room for the handshakes of those who come back.
type watch struct {
	goroutines [outageWithin / adjustEvery]int // at the last looks, the newest first
	collected  uint64                          // the collection after the last outage; 0: there was none
}

// outage takes in the number of goroutines. It reports whether half of them have just ended, and no more are ending.
func (w *watch) outage(now int) bool {
	last, before := w.goroutines[0], slices.Max(w.goroutines[:])
	copy(w.goroutines[1:], w.goroutines[:])
	w.goroutines[0] = now
	if before-now < max(before/2, outageLeast) || last-now > before/100 {
		return false
	}
	clear(w.goroutines[:])
	return true
}

// most returns the largest GOGC after so many collections.
func (w *watch) most(cycles uint64) int {
	if w.collected > 0 && cycles == w.collected {
		return outagePercent
	}
	return mostPercent
}

const (
	liveBytes = "/gc/heap/live:bytes" // after the last collection
	cycles    = "/gc/cycles/total:gc-cycles"
)

// read returns a metric of the runtime, or the largest number if there is no such metric.
func read(name string) uint64 {
	s := []metrics.Sample{{Name: name}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindUint64 {
		return math.MaxUint64
	}
	return s[0].Value.Uint64()
}

// percent returns GOGC for a heap with this much live memory. It changes in steps of 25, because each change stops the world for
// a moment.
func percent(live uint64, most int) int {
	return max(leastPercent, int(min(uint64(most), spare*100/max(live, 1))/25*25))
}
