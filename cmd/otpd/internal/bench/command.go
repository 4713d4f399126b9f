package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/daemon"
)

// Commands are the commands below `otpd bench`. The fields of each are its flags.
type Commands struct {
	Zone    zoneCmd    `cmd:"" help:"Clients that all see each other, against a server of its own."`
	Players playersCmd `cmd:"" help:"How many players one core serves, in zones of a few."`
	State   stateCmd   `cmd:"" help:"The state server: sets, creates, memory, openings, deletion."`
	Route   routeCmd   `cmd:"" help:"The message director: within a process and over the bus."`
	DB      dbCmd      `cmd:"" name:"db" help:"The database: durable updates, activation, lists."`
	Login   loginCmd   `cmd:"" help:"A storm of logins: without accounts, by password, by token."`
	Idle    idleCmd    `cmd:"" help:"Sessions that do nothing: their memory and CPU."`
	Return  returnCmd  `cmd:"" help:"Sessions that lose their connection and come back."`
	Mixed   mixedCmd   `cmd:"" help:"Clients that walk over a grid of zones, chat, and call an AI."`
	Floor   floorCmd   `cmd:"" help:"What this machine can do at all: copy, TCP, QUIC, an echo."`
	Show    showCmd    `cmd:"" help:"Show, compare or draw what a command has saved."`
	Server  serverCmd  `cmd:"" help:"Serve clients of other processes: print where as one line of JSON, then serve."`
	Clients clientsCmd `cmd:"" help:"The clients of bench zone against a bench server."`
}

// Run runs one of the Commands until it is done or ctx ends.
func Run(ctx context.Context, command any, log *slog.Logger) error {
	switch c := command.(type) {
	case *zoneCmd:
		return c.measure(ctx, "zone", zoneMethod, c.launcher(), c.jobs)
	case *playersCmd:
		return c.measure(ctx, "players", playersMethod, c.launcher(), c.jobs)
	case *stateCmd:
		return c.measure(ctx, "state", stateMethod, c.launcher(), c.jobs)
	case *routeCmd:
		return c.measure(ctx, "route", routeMethod, new(launcher), c.jobs)
	case *dbCmd:
		c.log = log
		return c.measure(ctx, "db", dbMethod, new(launcher), c.jobs)
	case *loginCmd:
		return c.measure(ctx, "login", loginMethod, c.launcher(), c.jobs)
	case *idleCmd:
		return c.measure(ctx, "idle", idleMethod, c.launcher(), c.jobs)
	case *returnCmd:
		return c.measure(ctx, "return", returnMethod, c.launcher(), c.jobs)
	case *mixedCmd:
		return c.measure(ctx, "mixed", mixedMethod, c.launcher(), c.jobs)
	case *floorCmd:
		return c.measure(ctx, "floor", floorMethod, c.launcher(), c.jobs)
	case *clientsCmd:
		zone := zoneCmd{zoneFlags: c.zoneFlags, serverFlags: serverFlags{Agents: []int{1}}}
		return c.measure(ctx, "clients", zoneMethod, &launcher{running: c.Server}, zone.jobs)
	case *showCmd:
		return c.run()
	}
	return command.(*serverCmd).run(ctx, log)
}

// reportFlags say what becomes of a report.
type reportFlags struct {
	JSON    bool   `help:"One JSON object on standard output."`
	Save    string `type:"path" placeholder:"FILE" help:"Write the JSON to a file, too."`
	SVG     string `name:"svg" type:"path" placeholder:"FILE" help:"Draw how the values grow with what varies between the rows."`
	Compare string `type:"path" placeholder:"FILE" help:"Show the change against JSON that was saved before."`
}

// check refuses, before the work, what would fail after it.
func (o reportFlags) check() error {
	if err := placeFor(o.Save, o.SVG); err != nil || o.Compare == "" {
		return err
	}
	_, err := ReadReport(o.Compare)
	return err
}

// placeFor refuses files whose directory does not exist. Empty names are skipped.
func placeFor(files ...string) error {
	for _, f := range files {
		if f == "" {
			continue
		}
		if info, err := os.Stat(filepath.Dir(f)); err != nil || !info.IsDir() {
			return fmt.Errorf("%s: there is no such directory: %w", f, ErrConfig)
		}
	}
	return nil
}

// print writes a report in all the ways that were asked for, even if one of them fails: the figures may have taken an hour.
func (o reportFlags) print(r *Report) error {
	var errs []error
	comparison := os.Stdout
	if o.JSON {
		comparison = os.Stderr
		errs = append(errs, json.NewEncoder(os.Stdout).Encode(r))
	} else {
		fmt.Print(r.Text())
	}
	if o.Save != "" {
		errs = append(errs, r.Write(o.Save))
	}
	if o.SVG != "" {
		if svg := r.SVG(); svg != "" {
			errs = append(errs, os.WriteFile(o.SVG, []byte(svg), 0o644))
		} else {
			errs = append(errs, fmt.Errorf("--svg: nothing varies between the rows: %w", ErrConfig))
		}
	}
	if o.Compare != "" {
		before, err := ReadReport(o.Compare)
		if err == nil {
			fmt.Fprint(comparison, "\n", r.Compare(before))
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// runFlags say how often rows are measured, and what becomes of the report.
type runFlags struct {
	reportFlags
	Runs int `default:"3" help:"Runs of each row, all rows in turn; the median is shown, with the spread."`
}

// measure runs the jobs of a command and prints the report.
func (o runFlags) measure(ctx context.Context, name, method string, start *launcher, jobs func(*launcher) ([]job, error)) error {
	if err := errors.Join(o.check(), start.prepare()); err != nil {
		return err
	}
	list, err := jobs(start)
	if err != nil {
		return err
	}
	r, err := measure(ctx, start, o.Runs, list, func(what string) { fmt.Fprintln(os.Stderr, what) })
	if err != nil {
		return err
	}
	r.Bench, r.Method, r.Command = name, method, strings.Join(append([]string{"otpd"}, os.Args[1:]...), " ")
	return o.print(r)
}

// placeFlags say where server and clients run.
type placeFlags struct {
	Split bool `default:"true" negatable:"" help:"The server is a process of its own, so that its CPU can be told apart."`
	Pin   bool `help:"Bind server and clients to a core each."`

	Server string `type:"path" placeholder:"FILE" help:"The executable of the server, to measure another build."`
}

func (p placeFlags) launcher() *launcher {
	return &launcher{split: p.Split, pin: p.Pin, executable: p.Server}
}

type showCmd struct {
	File     string `arg:"" type:"path" help:"JSON that a command has saved."`
	Markdown bool   `help:"A table for a page."`
	reportFlags
}

func (c *showCmd) run() error {
	r, err := ReadReport(c.File)
	if err != nil {
		return err
	}
	if c.Markdown {
		fmt.Print(r.Markdown())
		return nil
	}
	return c.print(r)
}

// ErrConfig is wrapped by every error about what a command is asked to do.
var ErrConfig = daemon.ErrConfig

// checkTimes refuses a measured time of zero, and a run of hours.
func checkTimes(measured, warmup time.Duration) error {
	if measured <= 0 || warmup < 0 || measured+warmup > time.Hour {
		return fmt.Errorf("%v measured after %v of warm-up: want more than 0s, and at most an hour together: %w", measured, warmup, ErrConfig)
	}
	return nil
}

// checkCount refuses the first number that is not from 1 to most.
func checkCount(what string, most int, numbers ...int) error {
	for _, n := range numbers {
		if n < 1 || n > most {
			return fmt.Errorf("%d %s: want 1 to %d: %w", n, what, most, ErrConfig)
		}
	}
	return nil
}
