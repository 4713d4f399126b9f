package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/sys/disk"
)

// In production, a start compares the database with the record of its data directory, before it changes either.

// WrongDatabase is the error for a database that is empty, another world's, or behind. AcceptDatabase ends it.
type WrongDatabase struct {
	cfg Config
	// Problem says what is wrong, and how the world can be brought back.
	Problem string
	purpose string // of accepting the database
}

const toBeginAnew = "To begin a new world on purpose"

func (e *WrongDatabase) Error() string {
	return fmt.Sprintf("%s\n%s, %s", e.Problem, e.purpose, e.cfg.advise("accept database --yes"))
}

// advise returns the end of a sentence that names a command for the world of these settings.
func (c *Config) advise(command string) string {
	data := c.Data
	if strings.ContainsAny(data, " \t'&;()<>|*?#") {
		data = strconv.Quote(data)
	}

	if c.DB != "" { // the URL may have a password
		return fmt.Sprintf("run this with the same setting db: otpd %s --data %s", command, data)
	}
	return fmt.Sprintf("run: otpd %s --data %s", command, data)
}

// shownDatabase names the database for people.
func (c *Config) shownDatabase() string {
	if c.DB != "" {
		return WithoutPassword(c.DB)
	}
	return filepath.Join(c.Data, DatabaseFile)
}

// compareWorld returns a WrongDatabase unless a database has, or supersedes, all that the data directory has seen.
// The caller has read seen before found, since a running daemon advances both.
func compareWorld(ctx context.Context, cfg Config, seen sqldb.Sighting, found *sqldb.Lineage) error {
	if seen.World.IsZero() || found.Has(seen) || found.Supersedes(seen) {
		return nil
	}

	wrong := func(purpose, format string, args ...any) error {
		return &WrongDatabase{cfg, "the database " + cfg.shownDatabase() + " " + fmt.Sprintf(format, args...), purpose}
	}
	switch {
	case found.World.IsZero():
		return wrong(toBeginAnew, "is empty, but %s has had a world: "+
			"check the setting db, or bring the world back with otpd restore BACKUP", cfg.Data)
	case found.World != seen.World:
		return wrong("To run that world here from now on", "has the world %s, but %s has had the world %s: "+
			"check the settings db and data", found.World, cfg.Data, seen.World)
	}

	advice := "set db to the server that has them, or wait until this one has caught up"
	if cfg.DB == "" {
		advice = "put the latest " + DatabaseFile + " back, together with its " + DatabaseFile + "-wal"
	}
	if rescued := rescuedCopy(ctx, cfg.Data); rescued != "" {
		advice += ", or run otpd restore " + rescued
	}
	return wrong("To go on without those commits", "lacks commits that %s has seen, the last of them at %s: %s",
		cfg.Data, shownTime(time.Unix(0, seen.Commit)), advice)
}

func shownTime(t time.Time) string { return t.UTC().Format(time.DateTime + " MST") }

// admission is what examineStart has found.
type admission struct {
	found sqldb.Lineage
	// overruled is the refusal that does not count, because the daemon joins a cluster that runs. It is usually nil.
	overruled error
}

// examineStart returns why a start must not open its database. It changes nothing. Whoever has asked for dev mode may
// use any database, such as SQLite beside production's PostgreSQL.
func examineStart(ctx context.Context, cfg Config, impliedDev bool, now time.Time) (a admission, err error) {
	if !cfg.Dev || impliedDev {
		if err := RefuseForgottenDB(ctx, cfg); err != nil {
			return a, err
		}
	}
	if err := RefuseLostWorld(ctx, cfg); err != nil || !isProduction(cfg, impliedDev) {
		return a, err
	}

	ctx, cancel := context.WithTimeout(ctx, sqldb.ConnectTime(cfg.Database())+openTime)
	defer cancel()
	seen := lastProduction(cfg.Data).Sighting
	a.found, err = sqldb.ReadLineage(ctx, cfg.Database())
	if err != nil {
		return a, fmt.Errorf("db: %w", err)
	}

	refusal := compareWorld(ctx, cfg, seen, &a.found)
	if refusal == nil {
		refusal = compareClock(cfg, &a.found, now)
	}
	switch {
	case refusal == nil:
		return a, nil
	case a.found.Standby: // it may catch up before it is promoted
		return a, namedError{errors.Join(refusal, database.ErrReadOnly), refusal.Error()}
	case cfg.Cluster && errors.Is(sqldb.CheckStopped(ctx, cfg.DB), sqldb.ErrInUse):
		a.overruled = refusal
		return a, nil
	}
	return a, refusal
}

// admit is examineStart for this daemon, which then makes its data directory fit the database.
func (d *Daemon) admit(ctx context.Context) error {
	a, err := examineStart(ctx, d.cfg, d.game.ImpliedDev, d.now())
	if err != nil || !d.isProduction() {
		return err
	}

	if wrong, ok := errors.AsType[*WrongDatabase](a.overruled); ok {
		d.log.Error("the running cluster does not have the world that this data directory has seen: "+
			"check its database", "reason", wrong.Problem)
		return nil
	}

	seen := lastProduction(d.cfg.Data).Sighting
	if seen.World.IsZero() || a.found.Has(seen) {
		return nil
	}
	d.log.Info("the database was restored, accepted or used elsewhere since this data directory last ran")
	return adoptDatabase(d.cfg, a.found.Sighting)
}

// adoptDatabase makes a data directory forget what it knows beyond a database. The objects that a daemon has saved
// there would be newer than their rows.
func adoptDatabase(cfg Config, found sqldb.Sighting) error {
	for _, name := range []string{nextWorldFile, newWorldFile, worldFile} {
		if err := setAside(filepath.Join(cfg.Data, name)); err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
	}
	disk.SyncDir(cfg.Data)

	if !found.World.IsZero() {
		f, err := openProduction(cfg.Data, cfg.markOf(found))
		if err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
		return f.Close()
	}

	for _, name := range []string{runningFile, productionFile} {
		if err := os.Remove(filepath.Join(cfg.Data, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("data directory: %w", err)
		}
	}
	return nil
}

// RefuseWrongDatabase returns the error, if any, with which a start in production would refuse its database.
func RefuseWrongDatabase(ctx context.Context, cfg Config) error {
	if err := RefuseLostWorld(ctx, cfg); err != nil {
		return err
	}

	seen := lastProduction(cfg.Data).Sighting
	if seen.World.IsZero() {
		return nil
	}

	found, err := sqldb.ReadLineage(ctx, cfg.Database())
	if err != nil {
		return fmt.Errorf("db: %w", err)
	}
	return compareWorld(ctx, cfg, seen, &found)
}

// AcceptDatabase ends a WrongDatabase, for all data directories of the world. The caller has locked the directory.
func AcceptDatabase(ctx context.Context, cfg Config) error {
	if cfg.DB != "" {
		if err := sqldb.CheckStopped(ctx, cfg.DB); err != nil {
			return err
		}
	}

	found, err := sqldb.ReadLineage(ctx, cfg.Database())
	if err != nil {
		return err
	}

	if file := filepath.Join(cfg.Data, DatabaseFile); cfg.DB == "" && found.World.IsZero() {
		err = setAside(file+"-shm", file+"-wal", file) // SQLite would delete a log that may be all that is left
	} else {
		err = sqldb.Accept(ctx, cfg.Database(), lastProduction(cfg.Data).Sighting)
	}
	if err != nil {
		return err
	}
	return adoptDatabase(cfg, found.Sighting)
}

// Sightings returns how far the world of some settings is known to have come, for a restore to supersede.
func Sightings(ctx context.Context, cfg Config) []sqldb.Sighting {
	present, _ := sqldb.ReadLineage(ctx, cfg.Database()) // a damaged database has no say
	return []sqldb.Sighting{lastProduction(cfg.Data).Sighting, present.Sighting}
}
