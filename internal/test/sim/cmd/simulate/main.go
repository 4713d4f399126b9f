// Command simulate runs simulated clusters from seeds, and tells what they met.
//
//	go run ./internal/test/sim/cmd/simulate -seeds 1000
//	go run ./internal/test/sim/cmd/simulate -seed 42 -only avatar7,client3
//
// It exits with status 1 when an invariant does not hold, after the tail of the trace of that run.
package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/test/sim"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	first := flag.Uint64("seed", rand.Uint64N(1e12)+1, "the first `seed`")
	seeds := flag.Uint64("seeds", 1, "how many seeds")
	all := flag.Bool("all", false, "go on after a failure, and only print what did not hold")
	var opts sim.Options
	opts.Flags(flag.CommandLine)
	flag.Parse()
	debug.SetGCPercent(800) // a run needs little memory, and not for long
	start := time.Now()
	var sum sim.Counters
	total, failed := 0, 0
	for s := *first; s < *first+*seeds; s++ {
		r, err := sim.Run(s, opts)
		if err != nil && *all {
			failed++
			fmt.Println(err)
			continue
		}
		if err != nil {
			fmt.Println(strings.Join(r.Trace, "\n"))
			return err
		}
		sum.Add(r.Counters)
		total += r.Steps
	}
	for _, c := range sum.Table() {
		fmt.Printf("%9d %s\n", c.N, c.Name)
	}
	fmt.Printf("%d seeds from %d, %d steps, in %v\n", *seeds, *first, total, time.Since(start).Round(time.Millisecond))
	if failed > 0 {
		return fmt.Errorf("%d seeds failed", failed)
	}
	return nil
}
