package commands

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/internal/daemon"
)

// acceptCmd is `otpd accept`.
type acceptCmd struct {
	Database acceptDatabaseCmd `cmd:"" help:"Use a database that is empty, another world's, or lacks the last commits."`
	Clock    acceptClockCmd    `cmd:"" help:"Confirm today's date after more than a week of downtime."`
}

// whileStopped calls f as the owner of the data directory, which no daemon can use meanwhile.
func (w *whichWorld) whileStopped(f func(cfg daemon.Config) error) (err error) {
	if err := becomeOwner(w.Data); err != nil {
		return err
	}

	unlock, err := daemon.Lock(w.Data)
	if errors.Is(err, daemon.ErrLocked) {
		return fmt.Errorf("%w: its daemon is running, so there is nothing to accept", err)
	}
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	defer func() { err = errors.Join(err, unlock()) }()

	return f(daemon.Config{Data: w.Data, DB: w.DB})
}

// acceptance is the answer of `otpd accept`.
type acceptance struct {
	Problem  string `json:"problem,omitempty"` // of the database
	Accepted bool   `json:"accepted"`
}

// acceptDatabaseCmd is `otpd accept database`.
type acceptDatabaseCmd struct {
	whichWorld
	Yes bool `help:"Really accept the loss. Without it, the command shows what is wrong, and fails."`
}

// Run accepts the database.
func (c *acceptDatabaseCmd) Run() error {
	return c.whileStopped(func(cfg daemon.Config) error { return c.accept(daemon.UntilSignal(), cfg) })
}

func (c *acceptDatabaseCmd) accept(ctx context.Context, cfg daemon.Config) error {
	if err := daemon.RefuseForgottenDB(ctx, cfg); err != nil {
		return err
	}

	err := daemon.RefuseWrongDatabase(ctx, cfg)
	if err == nil {
		return c.print(acceptance{}, func(p *Printer) { p.Linef("a start takes this database as it is") })
	}
	wrong, ok := errors.AsType[*daemon.WrongDatabase](err)
	if !ok {
		return err
	}

	if c.Yes {
		if err := daemon.AcceptDatabase(ctx, cfg); err != nil {
			return fmt.Errorf("the database was not accepted: %w", err)
		}
	}

	err = c.print(acceptance{wrong.Problem, c.Yes}, func(p *Printer) {
		if c.Yes {
			p.Linef("accepted: you can start the game")
		} else {
			p.Linef("%s", hint(wrong.Problem))
		}
	})
	if err != nil || c.Yes {
		return err
	}
	return errors.New("nothing was changed: add --yes to give up what this database lacks")
}

// acceptClockCmd is `otpd accept clock`.
type acceptClockCmd struct {
	whichWorld
	Date string `arg:"" help:"Today's date, as YYYY-MM-DD."`
}

// Run accepts the clock.
func (c *acceptClockCmd) Run() error {
	date, err := time.Parse(time.DateOnly, c.Date)
	if err != nil {
		return usageError("%q is no date of the form YYYY-MM-DD", c.Date)
	}

	err = c.whileStopped(func(cfg daemon.Config) error { return daemon.AcceptClock(cfg.Data, date, time.Now()) })
	if err != nil {
		return err
	}
	return c.print(acceptance{Accepted: true}, func(p *Printer) { p.Linef("accepted: you can start the game") })
}
