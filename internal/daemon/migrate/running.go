package migrate

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/migration"
)

// ErrRunning refuses a conversion or a restore. The daemon would lose the objects in its memory, and the writes that it has acknowledged.
var ErrRunning = errors.New("migrate: a daemon is running, so nothing was changed: stop it first; migrate plan and restore --dry-run work while it runs")

// stopped returns ErrRunning if a daemon uses the data directory or the database.
func (c *Command) stopped(ctx context.Context) error {
	if c.dataInUse() {
		return ErrRunning
	}
	if !strings.HasPrefix(c.DB, "postgres") {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := sqldb.CheckStopped(ctx, c.DB); err != nil {
		return explained(err)
	}
	return nil
}

// dataDir returns the data directory, "" if it is not known. A daemon's SQLite file is always in it.
func (c *Command) dataDir() string {
	if path, ok := strings.CutPrefix(c.DB, "sqlite:"); ok && filepath.Base(path) == daemon.DatabaseFile {
		return filepath.Dir(strings.TrimPrefix(path, "//"))
	}
	return c.Data
}

func (c *Command) dataInUse() bool {
	return !c.hasLock && (&daemon.WorldKeeper{Data: c.dataDir()}).Running()
}

// guardedKeeper looks for a daemon once more, within the transaction. One that starts later waits for its end.
type guardedKeeper struct {
	migration.Keeper
	command *Command
}

// Load implements migration.Keeper.
func (k guardedKeeper) Load(s migration.Stopped) (*migration.World, error) {
	if k.command.dataInUse() {
		return nil, fmt.Errorf("%w: %s %w", sqldb.ErrInUse, k.command.dataDir(), daemon.ErrLocked)
	}
	return k.Keeper.Load(s)
}
