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
	equal                    bool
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
	wanted, err := regexp.Compile(o.rows)
	if err != nil {
		return fmt.Errorf("-rows: %w", err)
	}
	rows := slices.DeleteFunc(allRows(strings.Fields(strings.ReplaceAll(o.before, ",", " "))...), func(r row) bool { return !wanted.MatchString(r.name()) })
	rows = slices.DeleteFunc(rows, func(r row) bool { return !r.exists() })
	for i := range rows {
		if o.equal {
			rows[i].runs = 0
		}
		rows[i].players = cmp.Or(o.players, rows[i].players)
	}
	rows = slices.Compact(rows)
	if len(rows) == 0 {
		return fmt.Errorf("no row matches %q: see -list", o.rows)
	}
	if o.players < 0 || o.players%10 != 0 {
		return fmt.Errorf("-players %d: use a multiple of ten", o.players)
	}
	if o.page != "" && (o.console || o.players > 0) {
		return errors.New("-page is for the default settings: leave out -console and -players")
	}
	if o.list {
		for _, r := range rows {
			fmt.Println(r.name())
		}
		return nil
	}
	lab, err := newLab(ctx, o, rows)
	if err != nil {
		return err
	}
	debug.SetGCPercent(800)
	results := results{}
	var failed error
	fmt.Println(lineHeader)
	for n := range o.runs {
		for _, r := range rows {
			if r.runs > 0 && n >= r.runs || ctx.Err() != nil {
				continue
			}
			result, err := lab.measure(ctx, r)
			if ctx.Err() != nil {
				break // what was measured still counts
			}
			if err != nil {
				fmt.Println(r.name(), "FAILED:", err)
				failed = errors.Join(failed, fmt.Errorf("%s: %w", r.name(), err))
				continue
			}
			fmt.Println(line(r, result))
			results[r.name()] = append(results[r.name()], result)
		}
	}
	fmt.Println("\nmedians")
	for _, r := range rows {
		if results.have(r) {
			fmt.Println(line(r, results.median(r)))
			fmt.Print(results.ratioLines(r, rows))
		}
	}
	if o.page != "" {
		err = results.writePage(o)
	}
	return errors.Join(failed, ctx.Err(), err)
}
