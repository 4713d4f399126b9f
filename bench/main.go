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

	"github.com/otpd/otpd/bench/load"
	"github.com/otpd/otpd/bench/world"
)

type options struct {
	rows, page, work, before string
	warm, time               time.Duration
	runs, players            int
	list, profile, console   bool
}

func main() {
	var o options
	cache, _ := os.UserCacheDir()
	flag.StringVar(&o.rows, "rows", "", "regular expression for the names of the rows to measure; empty: all")
	flag.BoolVar(&o.list, "list", false, "print the names of these rows, and exit")
	flag.DurationVar(&o.warm, "warm", 2*time.Second, "time under load that is not counted")
	flag.DurationVar(&o.time, "for", 10*time.Second, "measured time of each run")
	flag.IntVar(&o.runs, "runs", 5, "how often the leading rows are measured in turn; the others three times or once")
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
	for i := range rows {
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
		}
	}
	if o.page != "" {
		err = results.writePage(o)
	}
	return errors.Join(failed, ctx.Err(), err)
}

// system is a server and the way to reach it.
type system struct {
	name, title string
	protocol    load.Protocol
	apart       bool // the game has a process of its own
	standby     bool // a second daemon has the standby
	bare        bool // bench/floor
}

var (
	colyseus  = system{name: "colyseus", title: "Colyseus", protocol: load.Colyseus}
	otpd      = system{name: "otpd", title: "otpd"}
	otpdTick  = system{name: "tick", title: "otpd, events and one `Tick`"}
	otpdApart = system{name: "apart", title: "otpd, game apart", apart: true}
	otpdPair  = system{name: "standby", title: "otpd with a standby", standby: true}
	otpdQUIC  = system{name: "otpd", title: "otpd by QUIC", protocol: load.QUIC}
	floor     = system{name: "floor", title: "the floor", bare: true}
	floorQUIC = system{name: "floor", title: "the floor by QUIC", protocol: load.QUIC, bare: true}
)

// row is one line of a table.
type row struct {
	table                     string
	workload                  world.Workload
	system                    system
	players, group, creatures int
	hot                       bool
	runs                      int    // at most; 0: no limit
	commit                    string // of its programs; empty: this checkout
}

func (r row) name() string {
	name := fmt.Sprintf("%s-%s-%d", r.table, r.system.name, r.players)
	if r.hot {
		name += "-hot"
	}
	if r.commit != "" {
		name += "@" + r.commit
	}
	return name
}

// program returns the name of what players connect to, unless the game is apart.
func (r row) program() string {
	switch {
	case r.system == colyseus:
		return "colyseus"
	case r.system.bare:
		return "floor"
	case r.workload == world.Template:
		return "template"
	}
	return "game"
}

// classes returns the name of the program that has the schema. The floor has none, and stands beside otpd.
func (r row) classes() string { return r.on(otpd, 0, 0).program() }

// on returns the row for a system and so many players, with a limit for its runs.
func (r row) on(s system, players, runs int) row {
	r.system, r.players, r.runs = s, players, runs
	return r
}

// allRows returns the rows of all tables. Each of otpd's is followed by itself at the earlier commits.
func allRows(commits ...string) (rows []row) {
	grid := row{table: "grid", workload: world.Grid}
	groups := row{table: "groups", workload: world.Groups, group: 10, creatures: 5}
	crowd := row{table: "crowd", workload: world.Groups, group: 300}
	template := row{table: "template", workload: world.Template}
	transfers := row{table: "transfers", workload: world.Transfers}
	tick, quic, hot := groups, groups, transfers
	tick.workload, quic.table, hot.hot = world.Tick, "quic", true
	for _, r := range []row{
		grid.on(colyseus, 300, 0), grid.on(otpd, 300, 0), grid.on(colyseus, 500, 1), grid.on(otpd, 500, 1), grid.on(floor, 300, 1),
		groups.on(colyseus, 500, 0), groups.on(otpd, 500, 0), tick.on(otpdTick, 500, 3), groups.on(otpdApart, 500, 1), groups.on(otpdPair, 500, 3), groups.on(floor, 500, 1),
		groups.on(colyseus, 1000, 1), groups.on(otpd, 1000, 1), quic.on(otpdQUIC, 300, 1), quic.on(floorQUIC, 300, 1),
		template.on(otpd, 100, 1), template.on(otpd, 200, 1), template.on(otpd, 400, 1), template.on(floor, 400, 1),
		crowd.on(colyseus, 300, 1), crowd.on(otpd, 300, 1), crowd.on(floor, 300, 1),
		transfers.on(otpd, 64, 3), hot.on(otpd, 64, 1), transfers.on(otpdApart, 64, 1), transfers.on(otpdPair, 64, 1),
	} {
		rows = append(rows, r)
		for _, r.commit = range commits {
			if r.system != colyseus && !r.system.bare {
				rows = append(rows, r)
			}
		}
	}
	return rows
}
