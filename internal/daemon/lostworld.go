package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/sys/disk"
)

// A daemon makes a new world of an empty database. Where players have played before, that is a slip, and anybody could
// take their names. So every program that would create an SQLite file first looks whether there has been one.

// RestoringFolder exists in the data directory while a restore exchanges its files.
const RestoringFolder = "restoring"

// Database returns the address of the database, for package sqldb.
func (c *Config) Database() string {
	if c.DB != "" {
		return c.DB
	}
	return "sqlite:" + filepath.Join(c.Data, DatabaseFile)
}

// RefuseForgottenDB returns an error if the setting db is empty, although production last ran on PostgreSQL. The epoch
// tells a world that was copied back to SQLite from the file that the move to PostgreSQL has left behind.
func RefuseForgottenDB(ctx context.Context, cfg Config) error {
	last := lastProduction(cfg.Data)
	if last.engine != onPostgres || cfg.DB != "" {
		return nil
	}

	file, err := sqldb.Identify(ctx, cfg.Database())
	if err == nil && file.ID == last.World && file.Epoch >= last.Epoch {
		return nil
	}
	return fmt.Errorf("the world of %s is in PostgreSQL, but db is not set: set it, "+
		"or use an empty data directory for another world", cfg.Data)
}

// RefuseLostWorld returns an error if a data directory has run in production, and its SQLite file has no world now.
// It changes nothing.
func RefuseLostWorld(ctx context.Context, cfg Config) error {
	has := func(name string) bool { return disk.Exists(filepath.Join(cfg.Data, name)) }
	if cfg.Data == "" {
		return nil
	}
	if has(RestoringFolder) {
		return fmt.Errorf("a restore of %s was interrupted: run otpd restore again", cfg.Data)
	}

	// A directory that was written by 0.6.0 or earlier has no productionFile, only the traces of any daemon.
	// Developers delete their database, but do not empty it.
	used := has(worldFile) || has(runningFile)
	info, err := os.Stat(filepath.Join(cfg.Data, DatabaseFile))
	emptied := err == nil && info.Size() == 0
	production := has(productionFile) || (used && (emptied || !cfg.Dev))
	besidePostgres := cfg.Dev && lastProduction(cfg.Data).engine == onPostgres
	if !production || besidePostgres || cfg.DB != "" {
		return nil
	}

	_, err = sqldb.Identify(ctx, cfg.Database())
	damaged := errors.Is(err, database.ErrAddress) || errors.Is(err, database.ErrFailed)
	if !damaged && !errors.Is(err, sqldb.ErrNoWorld) { // whoever opens it next reports other errors, or waits
		return nil
	}
	if err := RefuseForgottenDB(ctx, cfg); err != nil {
		return err
	}

	const lost = "%s has had a world, but its " + DatabaseFile + " is %s: bring the world back with otpd restore %s"
	backup := cmp.Or(rescuedCopy(ctx, cfg.Data), "BACKUP")
	if damaged {
		return fmt.Errorf(lost, cfg.Data, fmt.Sprintf("damaged (%v)", err), backup)
	}

	state := "missing"
	if has(DatabaseFile) {
		state = "empty"
	}
	return &WrongDatabase{cfg, fmt.Sprintf(lost, cfg.Data, state, backup), toBeginAnew}
}
