package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// devGuard says how the data is protected from dev mode, which converts it to any schema.
type devGuard uint8

const (
	unguarded   devGuard = iota // there is no dev mode, or it was asked for
	scratchData                 // only dev mode has used the data since it was created or copied
	copyFirst                   // dev mode is implied, and the data does not record whether it has run in production
	handsOff                    // dev mode is implied, and the data has run in production
	noCopy                      // dev mode was asked for, and the data has run in production on PostgreSQL
)

const (
	// usageTime is how long the database has to record how it is used.
	usageTime = 5 * time.Second

	defaultLedgerKeep = 30 * 24 * time.Hour
	wholeLedger       = 20 * 365 * 24 * time.Hour
)

// guardData chooses the devGuard, before anything has changed the data. offered are the schemas that the start will
// give the database, or nil. Dev mode is never implied on PostgreSQL.
func (d *Daemon) guardData(ctx context.Context, offered ...*do.Schema) (err error) {
	if !d.cfg.Dev {
		return nil
	}

	if _, err := os.Stat(filepath.Join(d.cfg.Data, DatabaseFile)); errors.Is(err, fs.ErrNotExist) && d.cfg.DB == "" {
		d.guard = scratchData
		return nil
	}

	opening, cancel := context.WithTimeout(ctx, sqldb.ConnectTime(d.cfg.Database())+openTime)
	defer cancel()
	b, err := sqldb.OpenAsIs(opening, d.cfg.Database())
	if err != nil {
		return fmt.Errorf("db: %w", err)
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	usage, err := b.Usage(opening)
	if err != nil {
		return fmt.Errorf("db: %w", err)
	}
	d.hasRunInProduction = usage.Production

	converts := func(s *do.Schema) bool { return s != nil && database.Fits(ctx, b, s, false) != nil }
	switch {
	case usage.Production && d.game.ImpliedDev:
		d.keepHandsOff()
		return d.inheritRestraints(usage.Settings)
	case usage.Production && d.cfg.DB != "" && d.cfg.forgives():
		d.guard = noCopy
		d.cfg.Migrate = "manual"
	case usage.Scratch:
		d.guard = scratchData
	case !d.cfg.forgives():
	case usage.Production, d.game.ImpliedDev && slices.ContainsFunc(offered, converts):
		d.guard = scratchData
		return d.keepCopy(ctx, b, worldFile, newWorldFile, nextWorldFile)
	case d.game.ImpliedDev:
		d.guard = copyFirst
	}
	return nil
}

// keepHandsOff replaces the defaults that would change production data whose settings were forgotten.
func (d *Daemon) keepHandsOff() {
	d.guard = handsOff
	d.cfg.Migrate = cmp.Or(d.cfg.Migrate, "manual")
	if d.cfg.LedgerKeep == defaultLedgerKeep {
		d.cfg.LedgerKeep = wholeLedger
	}
	if d.game.EndDev != nil {
		d.game.EndDev()
	}
}

// explainGuard adds to the refusal of a schema why dev mode has not accepted it.
func (d *Daemon) explainGuard(err error) error {
	if !d.given.forgives() || !errors.Is(err, wire.CodeSchema) {
		return err
	}

	switch d.guard {
	case handsOff:
		return fmt.Errorf("%w\n%s has run in production, so it was left unchanged. "+
			"If it is only a copy for development, start with --dev", err, d.cfg.Data)
	case noCopy:
		return fmt.Errorf("%w\n%s has run in production, and dev mode cannot keep a copy of PostgreSQL, "+
			"so it was left unchanged", err, d.cfg.shownDatabase())
	default:
		return err
	}
}

// recordUsage only warns of a failure: without the record, an implied dev mode still keeps a copy.
func (d *Daemon) recordUsage(ctx context.Context, u sqldb.Usage) {
	ctx, cancel := context.WithTimeout(ctx, usageTime)
	defer cancel()

	if err := d.backend.RecordUsage(ctx, u); err != nil {
		d.log.Warn("cannot record whether this is production data", "err", err)
	}
}

// guardedBackend returns the backend for the database role.
func (d *Daemon) guardedBackend() database.Backend {
	switch {
	case d.guard == copyFirst:
		return copyingBackend{d.backend, d}
	case d.hasRunInProduction && !d.cfg.RunJobs:
		return d.holdJobs()
	}
	return d.backend
}

// copyingBackend keeps a copy before the database role converts rows for a schema that had seemed to fit.
type copyingBackend struct {
	*sqldb.Backend
	d *Daemon
}

// Replace implements database.Replacer. The world is in memory by now, so the copy has only the database.
func (b copyingBackend) Replace(ctx context.Context, s *do.Schema) ([]string, error) {
	usage, err := b.Usage(ctx)
	if err == nil && !usage.Scratch {
		err = b.d.keepCopy(ctx, b.Backend)
	}
	if err != nil {
		return nil, err
	}
	return b.Backend.Replace(ctx, s)
}

// keepCopy copies the database and some other files of the data directory. Dev mode needs no further copy after it.
func (d *Daemon) keepCopy(ctx context.Context, b *sqldb.Backend, files ...string) error {
	dir, err := copyData(ctx, d.cfg.Data, files)
	if err != nil {
		return fmt.Errorf("dev mode has left the data unchanged, because it cannot keep a copy: %w", err)
	}

	d.log.Warn("kept a copy of the data before dev mode converts it: to go back, use the copy as the data directory",
		"copy", dir)
	return b.RecordUsage(ctx, sqldb.Usage{Scratch: true})
}
