// Package collector makes Go's garbage collector run less often while there is enough memory. While it marks, it takes half of a
// small machine for some ten milliseconds, and messages are late.
package collector

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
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

// limitMemory sets Go's soft memory limit below that of the process's container or service, so that garbage is collected before the
// kernel kills the process. Go does not read that limit itself. root is the file system. undo restores the limit from before.
func limitMemory(root fs.FS, getenv func(string) string) (undo func()) {
	limit := cgroupLimit(root)
	if limit == 0 || getenv("GOMEMLIMIT") != "" {
		return func() {}
	}
	before := debug.SetMemoryLimit(limit / 10 * 9) // the rest is for what Go does not count: the program, SQLite, socket buffers
	return func() { debug.SetMemoryLimit(before) }
}

// unlimited is where limits stop being real. Version 1 of cgroups has a number near 2^63 for "none".
const unlimited = 1 << 60

// cgroupLimit returns the lowest memory limit of the process's control group and its ancestors in bytes, 0 if there is none. The
// files are described in cgroups(7).
func cgroupLimit(root fs.FS) (lowest int64) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup") // other systems than Linux have none
	for line := range strings.Lines(string(text)) {
		parts := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3) // hierarchy, controllers, path
		if len(parts) != 3 {
			continue
		}
		mount, file := "sys/fs/cgroup", "memory.max"
		if slices.Contains(strings.Split(parts[1], ","), "memory") {
			mount, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if parts[1] != "" {
			continue
		}
		// A container may see the host's path for its group, while that group is mounted as the root. Going up finds it, too.
		for group := path.Clean("/" + parts[2]); ; group = path.Dir(group) {
			value, _ := fs.ReadFile(root, path.Join(mount, group, file))
			n, err := strconv.ParseInt(strings.TrimSpace(string(value)), 10, 64) // version 2 has "max" for "none"
			if err == nil && n > 0 && n < unlimited && (lowest == 0 || n < lowest) {
				lowest = n
			}
			if group == "/" {
				break
			}
		}
	}
	return lowest
}
