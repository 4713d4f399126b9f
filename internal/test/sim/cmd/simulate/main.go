// Command simulate runs simulated clusters from seeds, and tells what they met.
//
//	go run ./internal/test/sim/cmd/simulate -seeds 1000
//	go run ./internal/test/sim/cmd/simulate -seeds 1000 -towns 300 -forests 100
//	go run ./internal/test/sim/cmd/simulate -seed 42 -only avatar7,client3
//
// It exits with status 1 when an invariant does not hold, after the tail of the trace of that run.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/otpd/otpd/internal/test/sim"
)

// main runs as the only test of a test program, because towns need the clock of package synctest, which needs a
// testing.T.
func main() {
	debug.SetGCPercent(800) // a run needs little memory, and not for long

	args := os.Args[1:]
	os.Args = os.Args[:1] // the flags are not for package testing
	testing.Main(nil, []testing.InternalTest{{Name: "simulate", F: func(t *testing.T) {
		err := run(t, args, os.Stdout)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}}}, nil, nil)
}

// kind is one kind of simulated world.
type kind struct {
	name     string // in the plural, which is also its flag
	count    uint64 // of seeds to run
	simulate func(t *testing.T, seed uint64, opts sim.Options) (r sim.Report, met map[string]int, err error)
}

// campaign is what the command line asks for.
type campaign struct {
	kinds []*kind
	first uint64 // seed
	all   bool   // go on after a failure
	hash  bool   // print the hash of each run
	opts  sim.Options
	out   io.Writer
}

func run(t *testing.T, args []string, out io.Writer) error {
	c, err := parse(args)
	if err != nil {
		return err
	}
	c.out = out

	failed := 0
	for _, k := range c.kinds {
		n, err := c.runKind(t, k)
		if err != nil {
			return err
		}
		failed += n
	}

	if failed > 0 {
		return fmt.Errorf("%d seeds failed", failed)
	}
	return nil
}

func parse(args []string) (*campaign, error) {
	worlds := &kind{name: "seeds", simulate: world}
	towns := &kind{name: "towns", simulate: town}
	forests := &kind{name: "forests", simulate: sim.RunForest}
	mines := &kind{name: "mines", simulate: sim.RunMines}
	c := &campaign{kinds: []*kind{worlds, towns, forests, mines}}

	flags := flag.NewFlagSet("simulate", flag.ExitOnError)
	flags.Uint64Var(&c.first, "seed", rand.Uint64N(1e12)+1, "the first `seed` of each kind")
	flags.Uint64Var(&worlds.count, "seeds", 0, "how many plain worlds; without another kind at least one")
	flags.Uint64Var(&towns.count, "towns", 0, "how many towns, which check that players play on")
	flags.Uint64Var(&forests.count, "forests", 0, "how many towns with persistent objects in zones that sleep")
	flags.Uint64Var(&mines.count, "mines", 0, "how many towns with a pool, in which work changes hands")
	flags.BoolVar(&c.all, "all", false, "go on after a failure, and only print what did not hold")
	flags.BoolVar(&c.hash, "hashes", false, "print the hash of each run, to show that a change keeps all behavior")
	c.opts.Flags(flags)
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q: see -help", flags.Arg(0))
	}

	if towns.count == 0 && forests.count == 0 && mines.count == 0 {
		worlds.count = max(worlds.count, 1)
	}
	ofTowns := sim.Options{Tail: c.opts.Tail, Only: c.opts.Only, Rough: 1}
	if worlds.count == 0 && !reflect.DeepEqual(c.opts, ofTowns) {
		return nil, errors.New("all kinds of towns take -seed, -all, -tail and -only: the other flags are for -seeds")
	}

	c.kinds = slices.DeleteFunc(c.kinds, func(k *kind) bool { return k.count == 0 })
	return c, nil
}

// runKind runs the seeds of one kind, and prints the sum of their counters. Without -all a failure is its error.
func (c *campaign) runKind(t *testing.T, k *kind) (failed int, err error) {
	start := time.Now()
	sum := map[string]int{}
	steps := 0
	for seed := c.first; seed < c.first+k.count; seed++ {
		r, met, err := k.simulate(t, seed, c.opts)
		if err != nil {
			err = fmt.Errorf("-%s 1 -seed %d: %w", k.name, seed, err)
			if !c.all {
				c.printf("%s\n", strings.Join(r.Trace, "\n"))
				return 0, err
			}

			failed++
			c.printf("%v\n", err)
			continue
		}

		if c.hash {
			c.printf("hash of -%s 1 -seed %d: %x\n", k.name, seed, r.Hash)
		}

		steps += r.Steps
		for name, n := range met {
			sum[name] += n
		}
	}

	for _, name := range slices.Sorted(maps.Keys(sum)) {
		c.printf("%9d %s\n", sum[name], name)
	}
	took := time.Since(start).Round(time.Millisecond)
	c.printf("%d %s from %d, %d steps, in %v\n", k.count, k.name, c.first, steps, took)
	return failed, nil
}

func (c *campaign) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(c.out, format, args...) // the exit status tells the result in any case
}

func world(_ *testing.T, seed uint64, opts sim.Options) (sim.Report, map[string]int, error) {
	r, err := sim.Run(seed, opts)
	met := map[string]int{}
	for _, c := range r.Counters.Table() {
		met[c.Name] = c.N
	}
	return r, met, err
}

func town(t *testing.T, seed uint64, opts sim.Options) (sim.Report, map[string]int, error) {
	r, counters, err := sim.RunTown(t, seed, opts)
	met := map[string]int{}
	for field, n := range reflect.ValueOf(counters).Fields() {
		met[field.Name] = int(n.Int())
	}
	return r, met, err
}
