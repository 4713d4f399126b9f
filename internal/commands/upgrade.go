package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// upgradeCmd is `otpd upgrade`.
type upgradeCmd struct {
	Finish finishCmd `cmd:"" help:"Raise the world to this release's level. The last release cannot run it afterwards."`
}

// finishCmd is `otpd upgrade finish`.
type finishCmd struct{ whichWorld }

// finished is the result of the command. The levels are equal if there was nothing to do.
type finished struct {
	Database string     `json:"database"` // without its password
	Before   wire.Level `json:"before"`
	Level    wire.Level `json:"level"`
	Rebuild  []string   `json:"rebuild,omitempty"` // the running AI programs of the level before
}

const (
	finishTime = time.Minute     // for all that the command asks of the database
	followTime = 3 * time.Second // in which the daemons notice the new level
)

// Run raises the level. It changes the database itself, since a daemon may not be allowed to create tables.
func (c *finishCmd) Run() error {
	ctx, cancel := context.WithTimeout(daemon.UntilSignal(), finishTime)
	defer cancel()

	done, err := c.finish(ctx)
	switch {
	case errors.Is(err, sqldb.ErrNoWorld):
		return noWorld(c.config())
	case errors.Is(err, database.ErrDenied) && !errors.Is(err, database.ErrReadOnly):
		return fmt.Errorf("the upgrade is not finished: name the owner of the tables in --db: %w", err)
	case err != nil:
		return fmt.Errorf("the upgrade is not finished: %w", err)
	}

	return c.print(done, func(p *Printer) {
		if done.Before == done.Level {
			p.Linef("nothing to finish: %s is at level %d, the newest of this release", done.Database, done.Level)
		} else {
			p.Linef("the upgrade is finished: %s is now at level %d", done.Database, done.Level)
		}
		if len(done.Rebuild) > 0 {
			p.Linef("%s", rebuildNotice(done.Rebuild))
		}
	})
}

func (c *finishCmd) config() daemon.Config { return daemon.Config{Data: c.Data, DB: c.DB} }

func (c *finishCmd) finish(ctx context.Context) (done finished, err error) {
	b, err := c.open(ctx)
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()

	done.Database, done.Level = migrate.Shown(new(c.config()).Database()), wire.NewestLevel
	if done.Before, err = b.Level(ctx); err != nil {
		return done, err
	}

	status := c.localStatus(ctx)
	if newest := status.NewestLevel(); newest > done.Level {
		return done, fmt.Errorf("a daemon speaks level %d, but this program is of an older release: use the new one",
			newest)
	}

	done.Rebuild = status.ProgramsBehind(done.Level)
	if done.Before == done.Level {
		return done, nil
	}

	if err := c.checkDaemons(&status); err != nil {
		return done, err
	}
	if err := b.RaiseLevel(ctx, deadIn(&status)); err != nil {
		return done, err
	}

	c.awaitLevel(ctx, done.Level)
	return done, nil
}

// open opens the database of a world, and creates none.
func (c *finishCmd) open(ctx context.Context) (*sqldb.Backend, error) {
	cfg := c.config()
	if err := daemon.RefuseForgottenDB(ctx, cfg); err != nil {
		return nil, err
	}
	if _, err := sqldb.Identify(ctx, cfg.Database()); err != nil {
		return nil, err
	}
	return sqldb.OpenAsIs(ctx, cfg.Database())
}

// localStatus asks the daemon that uses the data directory. The result is empty if none answers.
func (c *finishCmd) localStatus(ctx context.Context) (s daemon.Status) {
	r, err := findDaemon(c.Data)
	if err != nil {
		return s
	}
	if _, err := r.request(ctx, http.MethodGet, "/status", &s); err != nil {
		return daemon.Status{}
	}
	return s
}

// checkDaemons looks for older daemons of which the database knows nothing: one on SQLite, or one that has lost it.
func (c *finishCmd) checkDaemons(status *daemon.Status) error {
	behind := status.Behind(wire.NewestLevel)
	inUse := (&daemon.WorldKeeper{Data: c.Data}).Running()
	if len(status.Daemons) == 0 && inUse && !daemon.Speaks(c.Data, wire.NewestLevel) {
		behind = []string{"the daemon that uses " + c.Data}
	}

	if len(behind) > 0 {
		return fmt.Errorf("%w: waiting for %s", sqldb.ErrLowerLevel, strings.Join(behind, ", "))
	}
	return nil
}

func deadIn(s *daemon.Status) (dead []do.ID) {
	for _, d := range s.Daemons {
		if d.State == daemon.StateDead {
			dead = append(dead, d.ID)
		}
	}
	return dead
}

// awaitLevel gives the daemons a moment, so that the next status does not ask for this command again.
func (c *finishCmd) awaitLevel(ctx context.Context, level wire.Level) {
	ctx, cancel := context.WithTimeout(ctx, followTime)
	defer cancel()

	for {
		s := c.localStatus(ctx)
		if ctx.Err() == nil && (len(s.Daemons) == 0 || s.Level() >= level) {
			return
		}
		if !sleep.For(ctx, followTime/30) {
			Notef("warning: the daemon that uses %s has not noticed the new level: does it use this database?", c.Data)
			return
		}
	}
}

func rebuildNotice(programs []string) string {
	return "before the next upgrade, rebuild these AI programs with this release: " + strings.Join(programs, ", ")
}

// printUpgrade says what is left to do if a daemon speaks a higher level than the world, or an AI program a lower one.
func printUpgrade(out io.Writer, s *daemon.Status) {
	level, newest := s.Level(), s.NewestLevel()
	if programs := s.ProgramsBehind(level); len(programs) > 0 {
		_, _ = fmt.Fprintln(out, printable.Line("upgrade: "+rebuildNotice(programs)))
	}
	if level == 0 || newest <= level {
		return
	}

	next := fmt.Sprintf("all running daemons speak level %d: ", newest)
	switch behind := s.Behind(newest); {
	case len(behind) > 0:
		next = fmt.Sprintf("level %d is waiting for %s", newest, strings.Join(behind, ", "))
	case newest > wire.NewestLevel:
		next += "run upgrade finish with the new program, once you will not go back"
	default:
		next += hint("run otpd upgrade finish once you will not go back")
	}
	_, _ = fmt.Fprintln(out, printable.Line(fmt.Sprintf("upgrade: the world is at level %d; %s", level, next)))
}
