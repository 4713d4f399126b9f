//go:build linux

package main

import (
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
	"syscall"
	"time"
)

type options struct {
	rows, page, work     string
	warm, time           time.Duration
	runs                 int
	list, built, profile bool
	console              bool
	history              time.Duration
}

func main() {
	var o options
	cache, _ := os.UserCacheDir()
	flag.StringVar(&o.rows, "rows", "", "regular expression for the names of the rows to measure; empty: all")
	flag.BoolVar(&o.list, "list", false, "print the names of these rows, and exit")
	flag.DurationVar(&o.warm, "warm", 2*time.Second, "time under load that is not counted")
	flag.DurationVar(&o.time, "for", 20*time.Second, "measured time of each run")
	flag.IntVar(&o.runs, "runs", 3, "how often the rows are measured in turn; those about growth only once")
	flag.StringVar(&o.page, "page", "", "Markdown file in which the tables are replaced whose rows were all measured")
	flag.StringVar(&o.work, "work", filepath.Join(cache, "otpd-bench"), "directory for programs, Colyseus, logs and profiles")
	flag.BoolVar(&o.built, "built", false, "use the programs that are in the work directory, such as those of another commit")
	flag.BoolVar(&o.profile, "profile", false, "write CPU and heap profiles of otpd's processes into the work directory")
	flag.BoolVar(&o.console, "console", false, "poll otpd's admin API meanwhile, as a console does that shows the map, the costs and a trace")
	flag.DurationVar(&o.history, "history", 0, "otpd's setting history")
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
	rows := slices.DeleteFunc(allRows(), func(r row) bool { return !wanted.MatchString(r.name()) })
	if len(rows) == 0 {
		return fmt.Errorf("no row matches %q: see -list", o.rows)
	}
	if o.page != "" && (o.console || o.history > 0) {
		return errors.New("-page is for the default settings: leave out -console and -history")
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
			if n > 0 && r.once {
				continue
			}
			result, err := lab.measure(ctx, r)
			if ctx.Err() != nil {
				return ctx.Err()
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
	if o.page == "" {
		return failed
	}
	return errors.Join(failed, results.writePage(o))
}
