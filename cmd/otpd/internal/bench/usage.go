package bench

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"time"

	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/sys/cputime"
)

// usage is what a process has used since it began.
type usage struct {
	cpu    float64 // seconds in the program and in the kernel
	heap   uint64  // bytes of objects on Go's heap
	allocs uint64  // objects allocated
}

// ownUsage is the usage of this process.
func ownUsage() usage {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/allocs:objects"}}
	metrics.Read(samples)
	return usage{cpu: cputime.Used().Seconds(), heap: samples[0].Value.Uint64(), allocs: samples[1].Value.Uint64()}
}

// Machine describes where a report was measured.
type Machine struct {
	OS     string `json:"os"`
	Arch   string `json:"arch"`
	Kernel string `json:"kernel,omitempty"`
	CPU    string `json:"cpu,omitempty"`
	Cores  int    `json:"cores"`
	Go     string `json:"go"`
	Huge   string `json:"huge_pages,omitempty"` // Linux's transparent ones: always, madvise or never
}

// thisMachine describes this machine.
func thisMachine() Machine {
	m := Machine{OS: runtime.GOOS, Arch: runtime.GOARCH, Cores: runtime.NumCPU(), Go: runtime.Version()}
	if b, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		m.Kernel = strings.TrimSpace(string(b))
	}
	if b, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled"); err == nil {
		_, chosen, _ := strings.Cut(string(b), "[")
		m.Huge, _, _ = strings.Cut(chosen, "]")
	}
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(b)) {
			if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == "model name" {
				m.CPU = strings.TrimSpace(value)
				break
			}
		}
	}
	return m
}

// commit is the revision that this program was built from, with + behind it if the tree had changes; "unknown" when
// the build did not stamp it.
func commit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	stamped, changed := "unknown", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			stamped = s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			changed = "+"
		}
	}
	return stamped + changed
}

// cost is what a number of operations took.
type cost struct {
	n      int
	took   time.Duration
	allocs uint64
}

// repeat calls once, which returns how many operations it did, until a time is over.
func repeat(d time.Duration, once func() (int, error)) (c cost, err error) {
	before, begin := ownUsage().allocs, time.Now()
	for {
		n, err := once()
		if err != nil {
			return c, err
		}
		c.n += n
		if c.took = time.Since(begin); c.took >= d {
			c.allocs = ownUsage().allocs - before
			return c, nil
		}
	}
}

// sample names the operations' rate. Allocations are rounded down to a hundredth: the runtime's do not count.
func (c cost) sample(rate string) sample {
	return sample{values: map[string]float64{
		rate: float64(c.n) / c.took.Seconds(), "ns_per_operation": float64(c.took.Nanoseconds()) / float64(c.n),
		"allocs_per_operation": float64(c.allocs*100/uint64(max(c.n, 1))) / 100,
	}}
}

// histogram is that of the demo. It is safe for concurrent use.
type histogram = tavern.Histogram

// milliseconds is d for people and JSON, to the microsecond.
func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// quantiles adds what h has counted to the values of a row.
func quantiles(h *histogram, v map[string]float64) {
	for name, q := range map[string]float64{"p50_ms": 0.5, "p99_ms": 0.99, "p999_ms": 0.999, "max_ms": 1} {
		v[name] = milliseconds(h.Quantile(q))
	}
}
