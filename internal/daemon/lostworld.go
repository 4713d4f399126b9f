package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/sys/disk"
)

// A daemon makes a new world of an empty database. Where players have played before, that is a slip, and anybody could
// take their names. So the data directory remembers production apart from the database.

// productionFile has a productionMark.
const productionFile = "production"

// RestoringFolder exists in the data directory while a restore exchanges its files.
const RestoringFolder = "restoring"

const onPostgres = "postgres"

// productionMark describes the database that last ran here outside of dev mode.
type productionMark struct {
	engine, world string
	epoch         uint32 // after the last start; only for PostgreSQL
}

// lastProduction reads productionFile. The result is zero without it.
func lastProduction(data string) (m productionMark) {
	text, _ := os.ReadFile(filepath.Join(data, productionFile))
	_, _ = fmt.Sscan(string(text), &m.engine, &m.world, &m.epoch) // what is missing stays zero
	return m
}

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
	if err == nil && file.ID.String() == last.world && file.Epoch >= last.epoch {
		return nil
	}
	return fmt.Errorf("the world of %s is in PostgreSQL, but db is not set: set it, "+
		"or use an empty data directory for another world", cfg.Data)
}

// refuseWrongWorld guards a start. Whoever has asked for dev mode may use SQLite beside production's PostgreSQL.
func refuseWrongWorld(ctx context.Context, cfg Config, impliedDev bool) error {
	if !cfg.Dev || impliedDev {
		if err := RefuseForgottenDB(ctx, cfg); err != nil {
			return err
		}
	}
	return RefuseLostWorld(ctx, cfg)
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

	var state string
	switch _, err := sqldb.Identify(ctx, cfg.Database()); {
	case errors.Is(err, database.ErrAddress), errors.Is(err, database.ErrFailed):
		state = fmt.Sprintf("damaged (%v)", err)
	case !errors.Is(err, sqldb.ErrNoWorld): // whoever opens it next reports other errors, or waits
		return nil
	case has(DatabaseFile):
		state = "empty"
	default:
		state = "missing"
	}

	if err := RefuseForgottenDB(ctx, cfg); err != nil {
		return err
	}
	return fmt.Errorf("%s has had a world, but its %s is %s: bring the world back with otpd restore BACKUP, "+
		"or begin anew on purpose with an empty data directory", cfg.Data, DatabaseFile, state)
}

// markProduction writes productionFile, and warns if that named another world.
func (d *Daemon) markProduction(ctx context.Context) {
	if d.cfg.Dev {
		return
	}

	mark, last := productionMark{engine: "sqlite", world: d.worldID.String()}, lastProduction(d.cfg.Data)
	if d.cfg.DB != "" {
		ctx, cancel := context.WithTimeout(ctx, usageTime)
		defer cancel()
		mark.engine = onPostgres
		mark.epoch, _ = d.backend.LastEpoch(ctx) // 0 lets any copy of this world pass
	}
	if mark == last {
		return
	}

	if last.world != "" && last.world != mark.world {
		d.log.Warn("this is not the world that last ran here: check the settings db and data",
			"world", mark.world, "last", last.world)
	}
	if err := d.writeFile(productionFile, fmt.Sprintf("%s %s %d", mark.engine, mark.world, mark.epoch)); err != nil {
		d.log.Warn("cannot record that this data directory has run in production", "err", err)
	}
}

// errFileGone says that commits go to a file without a name, which ends with the process.
var errFileGone = errors.New(DatabaseFile + " was deleted, moved or replaced under the running daemon: " +
	"put it back, or stop the daemon and restore a backup")

// watchDatabaseFile returns a function that sets fileGone. Ready does not look itself, because a disk may hang.
func (d *Daemon) watchDatabaseFile() (look func()) {
	path := filepath.Join(d.cfg.Data, DatabaseFile)
	opened, err := os.Stat(path)
	if err != nil || d.cfg.DB != "" {
		return func() {}
	}

	return func() {
		found, err := os.Stat(path)
		d.fileGone.Store(errors.Is(err, fs.ErrNotExist) || (err == nil && !os.SameFile(opened, found)))
	}
}
