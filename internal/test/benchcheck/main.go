package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/tools/benchmark/parse"
)

// Limits of the comparison.
const (
	tooSlow = 1.5
	series  = 5 // at most, for a benchmark that is too slow in each
)

func main() {
	update := flag.Bool("update", false, "store the measured ratios")
	runs := flag.Int("runs", 10, "runs of each benchmark in a series")
	baseline := flag.String("baseline", filepath.Join("internal", "test", "benchcheck", "baseline.txt"), "file with the stored ratios")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := check(ctx, *baseline, *runs, *update, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "benchcheck:", err)
		stop()
		os.Exit(1)
	}
}

var errWorse = errors.New("slower, or more allocations, than what is stored")

// check runs the command.
func check(ctx context.Context, path string, runs int, update bool, out io.Writer) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	head, entries, err := readBaseline(strings.NewReader(string(text)))
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	dir, err := os.MkdirTemp("", "benchcheck-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	m := &measurer{dir: dir, binaries: map[string]string{}}
	if err := m.build(ctx, entries); err != nil {
		return err
	}
	results := make([]*result, len(entries))
	for i, e := range entries {
		results[i] = &result{entry: e}
	}
	if err := measure(ctx, results, runs, update, m.run); err != nil {
		return err
	}
	if update {
		for _, r := range results {
			r.ratio, r.allocs = r.lowest(), r.least
		}
		var b strings.Builder
		return errors.Join(writeBaseline(&b, head, entries), os.WriteFile(path, []byte(b.String()), 0o644))
	}
	return print(results, out)
}

// result has the measurements of a benchmark.
type result struct {
	*entry
	ratios [][]float64 // by series
	least  int         // allocations
}

// measure runs all benchmarks in turn, and then those that were too slow again, with more time. If all is true, every benchmark
// is measured in all series.
func measure(ctx context.Context, results []*result, runs int, all bool, run func(context.Context, *entry, time.Duration) (float64, int, error)) error {
	left := results
	for s := 0; s < series && len(left) > 0; s++ {
		for n := range runs {
			for _, r := range left {
				if n == 0 {
					r.ratios = append(r.ratios, nil)
				}
				ratio, allocs, err := run(ctx, r.entry, time.Duration(s+1)*runTime)
				if err != nil {
					return fmt.Errorf("%s: %w", r, err)
				}
				if s == 0 && n == 0 || allocs < r.least {
					r.least = allocs
				}
				r.ratios[s] = append(r.ratios[s], ratio)
			}
		}
		if !all {
			left = slices.DeleteFunc(slices.Clone(left), func(r *result) bool { return !r.slow() })
		}
	}
	return nil
}

// lowest returns the lowest median of all series. Other programs on the machine can only make it higher.
func (r *result) lowest() float64 {
	least := median(r.ratios[0])
	for _, s := range r.ratios[1:] {
		least = min(least, median(s))
	}
	return least
}

// best returns the lowest median relative to the stored ratio.
func (r *result) best() float64 { return r.lowest() / r.ratio }

func (r *result) slow() bool { return r.best() > tooSlow }

func median(v []float64) float64 {
	v = slices.Sorted(slices.Values(v))
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

// print prints all results and returns an error if one is worse than stored.
func print(results []*result, out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "package\tbenchmark\treference\tratio\tstored\tchange\tallocations\tstored\t")
	var worse error
	for _, r := range results {
		verdict := ""
		if r.slow() {
			verdict, worse = fmt.Sprintf("TOO SLOW in %d series: %s", len(r.ratios), medians(r.ratios)), errWorse
		} else if len(r.ratios) > 1 {
			verdict = "measured again: " + medians(r.ratios)
		}
		if r.least > r.allocs {
			verdict, worse = "MORE ALLOCATIONS "+verdict, errWorse
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%.3g\t%.3g\t%.2fx\t%d\t%d\t%s\n", r.pkg, r.name, r.reference, r.best()*r.ratio, r.ratio, r.best(), r.least, r.allocs, verdict)
	}
	return errors.Join(w.Flush(), worse)
}

func medians(series [][]float64) string {
	var b strings.Builder
	for _, s := range series {
		fmt.Fprintf(&b, " %.3g", median(s))
	}
	return strings.TrimSpace(b.String())
}

// runTime is the length of a run in the first series.
const runTime = 10 * time.Millisecond

// measurer runs the benchmarks of compiled test binaries.
type measurer struct {
	dir      string
	binaries map[string]string // by package
}

func (m *measurer) build(ctx context.Context, entries []*entry) error {
	for _, e := range entries {
		if m.binaries[e.pkg] != "" {
			continue
		}
		path := filepath.Join(m.dir, strings.ReplaceAll(strings.TrimPrefix(e.pkg, "./"), "/", "_")+".test")
		if out, err := exec.CommandContext(ctx, "go", "test", "-c", "-o", path, e.pkg).CombinedOutput(); err != nil {
			return fmt.Errorf("build the benchmarks of %s: %w\n%s", e.pkg, err, out)
		}
		m.binaries[e.pkg] = path
	}
	return nil
}

// run runs a benchmark once, with the reference before and after it. Each process runs the benchmark twice, and the second run
// counts: the first one touches new memory, which is ten times slower on some virtual machines than on others.
func (m *measurer) run(ctx context.Context, e *entry, d time.Duration) (ratio float64, allocs int, err error) {
	var pattern []string
	for part := range strings.SplitSeq(e.name, "/") {
		pattern = append(pattern, "^"+part+"$")
	}
	pattern[0] = "^Benchmark" + strings.TrimPrefix(pattern[0], "^")
	reference := references[e.reference]
	before := reference(d / 4)
	cmd := exec.CommandContext(ctx, m.binaries[e.pkg], "-test.run=^$", "-test.bench="+strings.Join(pattern, "/"), "-test.benchmem",
		"-test.benchtime="+d.String(), "-test.cpu=1", "-test.count=2")
	cmd.Dir = e.pkg
	out, err := cmd.CombinedOutput()
	if err != nil {
		return 0, 0, fmt.Errorf("%w\n%s", err, out)
	}
	after := reference(d / 4)
	ns, allocs, err := parseBenchmark(string(out))
	return ns / ((before + after) / 2), allocs, err
}

// entry is a line of the baseline.
type entry struct {
	pkg, name string // ./stateserver, SetField; a sub-benchmark is Route/to=10
	reference string // loop or copy
	ratio     float64
	allocs    int
}

func (e *entry) String() string { return e.pkg + " " + e.name }

// readBaseline parses lines with package, benchmark, reference, ratio and allocations. Comments begin with #.
func readBaseline(r io.Reader) (head []string, entries []*entry, err error) {
	in := bufio.NewScanner(r)
	for n := 1; in.Scan(); n++ {
		line := strings.TrimSpace(in.Text())
		if strings.HasPrefix(line, "#") && len(entries) == 0 {
			head = append(head, line)
		}
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		f := strings.Fields(line)
		if len(f) != 5 {
			return nil, nil, fmt.Errorf("line %d: want package, benchmark, reference, ratio, allocations: %q", n, line)
		}
		e := &entry{pkg: f[0], name: f[1], reference: f[2]}
		if references[e.reference] == nil {
			return nil, nil, fmt.Errorf("line %d: no reference %q", n, e.reference)
		}
		if e.ratio, err = strconv.ParseFloat(f[3], 64); err != nil || e.ratio < 0 {
			return nil, nil, fmt.Errorf("line %d: the ratio is %q", n, f[3])
		}
		if e.allocs, err = strconv.Atoi(f[4]); err != nil || e.allocs < 0 {
			return nil, nil, fmt.Errorf("line %d: the allocations are %q", n, f[4])
		}
		entries = append(entries, e)
	}
	return head, entries, in.Err()
}

// writeBaseline writes what readBaseline parses.
func writeBaseline(w io.Writer, head []string, entries []*entry) error {
	for _, line := range head {
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	for _, e := range entries {
		if _, err := fmt.Fprintf(w, "%-26s %-28s %-5s %10.4g %6d\n", e.pkg, e.name, e.reference, e.ratio, e.allocs); err != nil {
			return err
		}
	}
	return nil
}

// parseBenchmark returns the time and the allocations of the last run in the output of a benchmark.
func parseBenchmark(out string) (ns float64, allocs int, err error) {
	ran, err := parse.ParseSet(strings.NewReader(out))
	if err != nil || len(ran) != 1 {
		return 0, 0, errors.Join(err, fmt.Errorf("%d benchmarks ran, not one:\n%s", len(ran), out))
	}
	for _, runs := range ran {
		last := runs[len(runs)-1]
		if last.Measured&parse.NsPerOp == 0 || last.Measured&parse.AllocsPerOp == 0 {
			return 0, 0, fmt.Errorf("the time or the allocations are missing:\n%s", out)
		}
		ns, allocs = last.NsPerOp, int(last.AllocsPerOp)
	}
	return ns, allocs, nil
}

// references are the functions that benchmarks are compared with. Each returns the nanoseconds of one round, measured over at
// least the given time.
var references = map[string]func(time.Duration) float64{"loop": loopTime, "copy": copyTime}

// repeated returns the mean time of f in nanoseconds.
func repeated(d time.Duration, f func()) float64 {
	n, begin := 0, time.Now()
	for {
		for range 16 {
			f()
		}
		n += 16
		if took := time.Since(begin); took >= d {
			return float64(took.Nanoseconds()) / float64(n)
		}
	}
}

// looped has the state of the loop. As a variable of the package it keeps the compiler from removing the loop.
var looped = newLoop()

type loop struct {
	keys  map[uint64]int
	buf   []byte
	state uint64
	sum   uint64
}

const loopKeys = 4096

func newLoop() *loop {
	l := &loop{keys: map[uint64]int{}, buf: make([]byte, 0, 256), state: 1}
	for i := range uint64(loopKeys) {
		l.keys[mix(i)] = int(i)
	}
	return l
}

// mix is the finaliser of splitmix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// round does similar work to the hot path: it looks something up, branches on it, appends it and reads it back.
func (l *loop) round() {
	l.buf = l.buf[:0]
	for range 8 {
		l.state = l.state*6364136223846793005 + 1442695040888963407
		n := l.keys[mix(l.state>>52)]
		switch {
		case n < 128:
			l.buf = append(l.buf, byte(n))
		case n < 1024:
			l.buf = append(l.buf, 0xcd, byte(n>>8), byte(n))
		default:
			l.buf = binary.BigEndian.AppendUint64(append(l.buf, 0xcf), uint64(n))
		}
	}
	for _, b := range l.buf {
		l.sum = l.sum*31 + uint64(b)
	}
}

func loopTime(d time.Duration) float64 { return repeated(d, looped.round) }

// The buffers are larger than the caches of a core.
var copyFrom, copyTo = make([]byte, 4<<20), make([]byte, 4<<20)

func copyTime(d time.Duration) float64 { return repeated(d, func() { copy(copyTo, copyFrom) }) }
