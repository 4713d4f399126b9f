//go:build linux

package load

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// quantile returns a quantile of so many latencies in milliseconds. Those that are not among the sorted ones never came.
func quantile(sorted []time.Duration, q float64, of int) float64 {
	if n := max(int(math.Ceil(q*float64(of))), 1); n <= len(sorted) {
		return sorted[n-1].Seconds() * 1e3
	}
	return math.Inf(1)
}

// usage is what has been used and counted up to a moment.
type usage struct {
	at                       time.Duration
	server, own, machine     float64 // seconds of CPU time
	memory                   float64
	deliveries, ticks, bytes int
}

func (r *run) usage() usage {
	u := usage{at: r.now(), own: cpuTime(os.Getpid()), deliveries: r.deliveries, ticks: r.ticks, bytes: r.bytes}
	if r.Beside != 0 {
		u.own += cpuTime(r.Beside)
	}
	for _, pid := range r.Processes {
		u.server += cpuTime(pid)
		u.memory += sumOf(fmt.Sprintf("/proc/%d/statm", pid), 1) * float64(os.Getpagesize()) / 1e6
	}
	u.machine = sumOf("/proc/stat", 1, 2, 3, 8) / 100 // user, nice, system and steal
	return u
}

// cpuTime reads the CPU clock of a whole process, as clock_getcpuclockid names it.
func cpuTime(pid int) float64 {
	var ts unix.Timespec
	_ = unix.ClockGettime(int32(^pid<<3|2), &ts) // a server that has ended fails the run anyway
	return float64(ts.Nano()) / 1e9
}

// sumOf adds the numbers at some positions in a file.
func sumOf(path string, positions ...int) (sum float64) {
	b, _ := os.ReadFile(path)
	words := strings.Fields(string(b))
	for _, i := range positions {
		if i < len(words) {
			n, _ := strconv.ParseFloat(words[i], 64)
			sum += n
		}
	}
	return sum
}

// result is what happened between two moments, in which so many latencies should have been measured.
func (r *run) result(a, b usage, expected int) Result {
	wall, deliveries := (b.at - a.at).Seconds(), float64(b.deliveries-a.deliveries)
	slices.Sort(r.latency)
	x := Result{
		Rate: deliveries / wall, Cores: (b.server - a.server) / wall, Memory: b.memory, Bytes: float64(b.bytes-a.bytes) / deliveries,
		P50: quantile(r.latency, 0.5, expected), P99: quantile(r.latency, 0.99, expected), P999: quantile(r.latency, 0.999, expected),
		Generator: (b.own - a.own) / wall,
	}
	x.Others = (b.machine-a.machine)/wall - x.Cores - x.Generator
	return x
}
