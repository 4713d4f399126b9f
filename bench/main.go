//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"
)

type options struct {
	rows, page, work, before string
	warm, time               time.Duration
	runs, players            int
	list, profile, console   bool
	equal, ratios            bool
	against                  string
}

func main() {
	var o options
	cache, _ := os.UserCacheDir()
	flag.StringVar(&o.rows, "rows", "", "regular expression for the names of the rows to measure; empty: all")
	flag.BoolVar(&o.list, "list", false, "print the names of these rows, and exit")
	flag.DurationVar(&o.warm, "warm", -1,
		"time under load that is not counted; negative: 15s beside Colyseus, 30s for idle sessions, else 2s")
	flag.DurationVar(&o.time, "for", 0, "measured time of each run; 0: 20s for idle sessions, else 10s")
	flag.IntVar(&o.runs, "runs", 5, "how often the leading rows are measured in turn; the others three times or once")
	flag.BoolVar(&o.equal, "equal", false, "measure all rows as often as the leading ones")
	flag.BoolVar(&o.ratios, "ratios", false, "only compare CPU times, -runs times: no row runs alone")
	flag.StringVar(&o.against, "against", "",
		"the row with which all others are compared; empty: with Colyseus and with -before, if -rows has those")
	flag.IntVar(&o.players, "players", 0, "number of players in the place of each row's own: a multiple of ten")
	flag.StringVar(&o.before, "before", "", "earlier commits, with commas: each of otpd's rows is there for them, too, as ROW@COMMIT")
	flag.StringVar(&o.page, "page", "", "Markdown file in which the tables are replaced whose rows were all measured")
	flag.StringVar(&o.work, "work", filepath.Join(cache, "otpd-bench"), "directory for programs, Colyseus, logs and profiles")
	flag.BoolVar(&o.profile, "profile", false, "write CPU and heap profiles of otpd's processes into the work directory")
	flag.BoolVar(&o.console, "console", false, "poll otpd's admin API meanwhile, as a console does that shows the map, the costs and a trace")
	flag.Parse()
	log.SetFlags(0)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.run(ctx)
	if stop(); err != nil {
		log.Fatal("bench: ", err)
	}
}

func (o *options) run(ctx context.Context) error {
	rows, compared, err := o.choose()
	if err != nil {
		return err
	}
	if o.list {
		for _, r := range rows {
			fmt.Println(r.name())
		}
		return nil
	}

	needed := slices.Clone(rows)
	for _, p := range compared {
		needed = append(needed, p.theirs)
	}
	lab, err := newLab(ctx, o, needed)
	if err != nil {
		return err
	}
	debug.SetGCPercent(800)

	if o.ratios {
		rows = nil
	}
	results, failed := lab.measureAll(ctx, rows, compared)
	results.print(rows, compared)
	if o.page != "" {
		err = results.writePage(o)
	}
	return errors.Join(failed, ctx.Err(), err)
}

// choose returns the rows and the pairs that the flags ask for.
func (o *options) choose() ([]row, []pair, error) {
	wanted, err := regexp.Compile(o.rows)
	if err != nil {
		return nil, nil, fmt.Errorf("-rows: %w", err)
	}
	if o.players < 0 || o.players%10 != 0 {
		return nil, nil, fmt.Errorf("-players %d: use a multiple of ten", o.players)
	}
	if o.page != "" && (o.console || o.players > 0 || o.against != "" || o.ratios) {
		return nil, nil, errors.New("-page is for the default settings: " +
			"leave out -console, -players, -against and -ratios")
	}

	var rows, peers []row
	for _, r := range allRows(strings.Fields(strings.ReplaceAll(o.before, ",", " "))...) {
		name := r.name()
		r.players = cmp.Or(o.players, r.players)
		if o.equal || o.ratios {
			r.runs = 0
		}

		if wanted.MatchString(name) && r.exists() {
			rows = append(rows, r)
		}
		if name == o.against {
			peers = append(peers, r)
		}
	}
	rows = slices.Compact(rows)

	switch {
	case len(rows) == 0:
		return nil, nil, fmt.Errorf("no row matches %q: see -list", o.rows)
	case o.against == "":
		return rows, pairs(rows), nil
	case len(peers) == 0:
		return nil, nil, fmt.Errorf("-against: no row is called %q: see -list", o.against)
	}
	return rows, pairsWith(rows, peers[0]), nil
}

// measureAll runs each row alone and each pair at once, round after round. What it has measured counts also after an
// error or an interrupt.
func (l *lab) measureAll(ctx context.Context, rows []row, compared []pair) (all results, failed error) {
	all = results{}
	succeeded := func(name string, err error) bool {
		if err != nil && ctx.Err() == nil {
			fmt.Println(name, "FAILED:", err)
			failed = errors.Join(failed, fmt.Errorf("%s: %w", name, err))
		}
		return err == nil && ctx.Err() == nil
	}

	fmt.Println(lineHeader)
	for round := range l.runs {
		isDue := func(r row) bool { return ctx.Err() == nil && (r.runs == 0 || round < r.runs) }

		for _, r := range rows {
			if !isDue(r) {
				continue
			}
			if x, err := l.measure(ctx, r, nil); succeeded(r.name(), err) {
				fmt.Println(line(r, x))
				all[r.name()] = append(all[r.name()], x)
			}
		}

		for _, p := range compared {
			if !isDue(p.ours) {
				continue
			}
			ours, theirs := p.names()
			if both, err := l.measurePair(ctx, p); succeeded(ours, err) {
				fmt.Printf("at once:\n%s\n%s\n", line(p.ours, both[0]), line(p.theirs, both[1]))
				all[ours] = append(all[ours], both[0])
				all[theirs] = append(all[theirs], both[1])
			}
		}
	}
	return all, failed
}

// print shows the medians of the rows, and the ratios of the pairs.
func (all results) print(rows []row, compared []pair) {
	if len(rows) > 0 {
		fmt.Println("\nmedians")
	}
	for _, r := range rows {
		if all.have(r) {
			fmt.Println(line(r, all.median(r)))
		}
	}

	if len(compared) > 0 {
		fmt.Println("\nCPU time, with 95 % confidence intervals")
	}
	for _, p := range compared {
		if all.ratio(p).rounds > 0 {
			fmt.Println(all.ratioLine(p))
		}
	}
}
