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
	State stateCmd `cmd:"" help:"The state server: sets, creates and deletion."`
	Route routeCmd `cmd:"" help:"The message director: within a process and over the bus."`
	DB    dbCmd    `cmd:"" name:"db" help:"The database: durable updates, activation, lists."`
	Show  showCmd  `cmd:"" help:"Show or compare what a command has saved."`
}

// Run runs one of the Commands until it is done or ctx ends.
func Run(ctx context.Context, command any, log *slog.Logger) error {
	switch c := command.(type) {
	case *stateCmd:
		return c.measure(ctx, "state", stateMethod, c.jobs)
	case *routeCmd:
		return c.measure(ctx, "route", routeMethod, c.jobs)
	case *dbCmd:
		c.log = log
		return c.measure(ctx, "db", dbMethod, c.jobs)
	}
	return command.(*showCmd).run()
}

// reportFlags say what becomes of a report.
type reportFlags struct {
	JSON    bool   `help:"One JSON object on standard output."`
	Save    string `type:"path" placeholder:"FILE" help:"Write the JSON to a file, too."`
	Compare string `type:"path" placeholder:"FILE" help:"Show the change against JSON that was saved before."`
}

// check refuses, before the work, what would fail after it.
func (o reportFlags) check() error {
	if err := placeFor(o.Save); err != nil || o.Compare == "" {
		return err
	}
	_, err := ReadReport(o.Compare)
	return err
}

// placeFor refuses a file whose directory does not exist. An empty name is accepted.
func placeFor(file string) error {
	if info, err := os.Stat(filepath.Dir(file)); err != nil || !info.IsDir() {
		return fmt.Errorf("%s: there is no such directory: %w", file, ErrConfig)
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
func (o runFlags) measure(ctx context.Context, name, method string, jobs func() ([]job, error)) error {
	if err := o.check(); err != nil {
		return err
	}
	list, err := jobs()
	if err != nil {
		return err
	}
	r, err := measure(ctx, o.Runs, list, func(what string) { fmt.Fprintln(os.Stderr, what) })
	if err != nil {
		return err
	}
	r.Bench, r.Method, r.Command = name, method, strings.Join(append([]string{"otpd"}, os.Args[1:]...), " ")
	return o.print(r)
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
