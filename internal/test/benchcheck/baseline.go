package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"golang.org/x/tools/benchmark/parse"
)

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
