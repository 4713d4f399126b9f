// Package restore takes a stopped world back to a backup.
//
// The backup is unpacked beside the present database, and checked and reconciled there. Up to then nothing has changed,
// and a preview ends. Only the last step puts it in the place of the present database, which is kept.
package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/disk"
)

// Job is a restore that is to be done.
type Job struct {
	Config daemon.Config // only Data, DB and DBDirect are read
	Source *Source

	AccountsFromBackup bool
	Preview            bool
}

// Result says what a restore has done, or would do.
type Result struct {
	Taken time.Time `json:"taken,omitzero"` // of the backup, if it says
	// Lost are the changes since the backup. It is nil if the present database cannot tell.
	Lost []sqldb.Change `json:"lost"`
	// Receipts are those among Lost that were created or changed, and Tables the user's own tables that go back.
	Receipts []sqldb.ChangedReceipt `json:"receipts"`
	Tables   []sqldb.ChangedTable   `json:"tables"`
	// Unreadable names the tables of the present database whose changes are unknown.
	Unreadable []string `json:"unreadable"`
	// InPlace says that the source is the present database, which another program has taken back already.
	InPlace bool `json:"in_place"`
	// AccountsFromBackup says that accounts and operators have gone back, too.
	AccountsFromBackup bool             `json:"accounts_from_backup"`
	Reconciled         sqldb.Reconciled `json:"reconciled"`

	Kept     []string `json:"kept"`               // the folder and the database with what was replaced
	Settings string   `json:"settings,omitempty"` // the folder with the backup's configuration file
	Warnings []string `json:"warnings"`
}

func (r *Result) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

// engine is what a restore does differently for SQLite and PostgreSQL.
type engine interface {
	// examine returns the present world. The error is sqldb.ErrNoWorld if there is none, or backup.ErrDamaged if it
	// is unreadable and the operator has given up its accounts.
	examine(ctx context.Context) (sqldb.World, error)
	// unpack returns the address of a checked database with the backup's contents, or "" if a preview cannot make one.
	unpack(ctx context.Context) (string, error)
	// exchange puts that database, and the files that were staged, in the place of the present ones.
	exchange(ctx context.Context) error
	// close removes what unpack has made, unless that is in its place.
	close()
}

// restorer is a Job at work.
type restorer struct {
	Job
	dir    dataDir
	result Result
}

// Run restores the backup. After an error or a crash, it can be run again.
func (j Job) Run(ctx context.Context) (_ Result, err error) {
	if err := j.check(ctx); err != nil {
		return Result{}, err
	}

	if !disk.Exists(j.Config.Data) {
		defer func() { _ = os.Remove(j.Config.Data) }() // which fails unless it has stayed empty
	}
	if err := os.MkdirAll(j.Config.Data, 0o700); err != nil {
		return Result{}, err
	}
	unlock, err := daemon.Lock(j.Config.Data)
	if errors.Is(err, daemon.ErrLocked) {
		return Result{}, fmt.Errorf("%w: stop the game first", err)
	}
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, unlock()) }()

	r := &restorer{Job: j, dir: dataDir{path: j.Config.Data, rename: os.Rename}}
	r.result = Result{
		Taken: j.Source.Time, Receipts: []sqldb.ChangedReceipt{}, Tables: []sqldb.ChangedTable{},
		Unreadable: []string{}, Kept: []string{}, Warnings: []string{},
	}
	if err := r.run(ctx); err != nil || j.Preview {
		return r.result, err
	}

	if err := daemon.RecordClock(j.Config.Data, time.Now()); err != nil {
		r.result.warn("the next start cannot check its clock: %v", err)
	}
	return r.result, nil
}

func (j Job) check(ctx context.Context) error {
	switch onPostgres := j.Config.DB != ""; {
	case j.Config.DBDirect != "" && (!onPostgres || !daemon.IsPostgresURL(j.Config.DBDirect)):
		return errors.New("db_direct: want a postgres:// URL of the same database as db")
	case j.Source.Postgres && !onPostgres:
		return fmt.Errorf("%s is a backup of PostgreSQL, but db is not set", j.Source.path)
	case !j.Source.Postgres && onPostgres:
		return fmt.Errorf("%s is a backup of SQLite, but db is set: restore it into an empty data directory "+
			"without db, and move it on with otpd db copy", j.Source.path)
	case j.Source.isIn(j.Config.Data):
		return fmt.Errorf("%s is the present database, not a backup", j.Source.path)
	}
	return daemon.RefuseForgottenDB(ctx, j.Config)
}

func (r *restorer) run(ctx context.Context) error {
	if r.dir.interrupted() {
		if r.Preview {
			return errors.New("an earlier restore was interrupted: add --yes to finish it")
		}

		kept, err := r.dir.finish()
		if err != nil {
			return err
		}
		r.result.warn("an interrupted restore was finished first")
		r.keep(kept)
	}

	if err := r.dir.beginStaging(); err != nil {
		return err
	}
	defer r.dir.dropStaging()
	if err := r.makeRoom(ctx); err != nil {
		return err
	}

	var db engine = sqlite{r}
	if r.Source.Postgres {
		db = &postgres{restorer: r}
	}
	defer db.close()

	present, err := r.examine(ctx, db)
	if err != nil {
		return err
	}

	r.result.InPlace, err = r.sourceIsPresent(ctx)
	if err != nil {
		return r.Source.blame(err)
	}
	if r.result.InPlace {
		return r.acceptInPlace(ctx, present)
	}

	address, err := db.unpack(ctx)
	if err != nil || address == "" {
		return r.Source.blame(err)
	}
	restored, err := sqldb.Identify(ctx, address)
	if err != nil {
		return r.Source.blame(err)
	}

	if present.Level != 0 && restored.Level > present.Level {
		r.result.warn("the backup is at level %d, and this world at level %d: it needs the newer release of otpd",
			restored.Level, present.Level)
	}

	if err := r.compare(ctx, address, restored, present); err != nil {
		return err
	}
	if err := r.reconcile(ctx, address, present); err != nil || r.Preview {
		return err
	}

	r.result.Settings, err = r.dir.stageFiles(r.Source.Files, restored.ID == present.ID)
	if err != nil {
		return err
	}
	return db.exchange(ctx)
}

// examine returns the present world, which is zero if it is gone.
func (r *restorer) examine(ctx context.Context, db engine) (sqldb.World, error) {
	present, err := db.examine(ctx)
	r.result.AccountsFromBackup = r.AccountsFromBackup || err != nil

	switch {
	case err == nil:
		return present, nil
	case errors.Is(err, sqldb.ErrNoWorld):
		if err := r.refuseOrphanedAccounts(ctx); err != nil {
			return sqldb.World{}, err
		}
		r.result.warn("the present database is missing or empty, so the accounts are taken from the backup")
	case errors.Is(err, backup.ErrDamaged) && r.AccountsFromBackup:
		r.result.warn("the accounts are taken from the backup, and not from the present database: %v", err)
	default:
		return sqldb.World{}, fmt.Errorf("the present database: %w", err)
	}
	return sqldb.World{}, nil
}

const flagAdvice = "add --accounts-from-backup to replace the accounts, too"

// explainUnreadable says what to do about an error of the present database. Only the operator can decide that it
// costs the accounts: a backup's accounts may have passwords that were stolen since.
func (r *restorer) explainUnreadable(err error) error {
	switch {
	case err == nil, errors.Is(err, sqldb.ErrNoWorld):
		return err
	case r.AccountsFromBackup:
		return fmt.Errorf("%w: %w", backup.ErrDamaged, err)
	case errors.Is(err, database.ErrNewer):
		return fmt.Errorf("%w for the restore, too", err)
	}
	return fmt.Errorf("its accounts cannot be read: %w; if that cannot be fixed, %s", err, flagAdvice)
}

// refuseOrphanedAccounts returns an error if a present database that seems unused has accounts. Damage can empty one
// of otpd's own tables without an error.
func (r *restorer) refuseOrphanedAccounts(ctx context.Context) error {
	if r.AccountsFromBackup {
		return nil
	}

	found, err := sqldb.HasAccounts(ctx, r.Config.DirectDatabase())
	if err != nil {
		return fmt.Errorf("the present database: %w", r.explainUnreadable(err))
	}
	if found {
		return errors.New("the present database is damaged: it has accounts, but no record of their world or schema; " +
			"if that cannot be fixed, " + flagAdvice)
	}
	return nil
}

// compare finds what will be lost.
func (r *restorer) compare(ctx context.Context, address string, restored, present sqldb.World) error {
	if present.ID.IsZero() {
		return nil
	}

	changes, err := sqldb.ChangesSince(ctx, address, r.Config.DirectDatabase())
	switch {
	case errors.Is(err, sqldb.ErrNoWorld): // no game has joined it yet
		if err := r.refuseOrphanedAccounts(ctx); err != nil {
			return err
		}
		r.result.AccountsFromBackup = true
	case err != nil && r.AccountsFromBackup:
		r.result.warn("cannot tell what will be lost: %v", err)
		return nil
	case err != nil:
		return fmt.Errorf("compare with the present database: %w; if that is damaged, %s", err, flagAdvice)
	}

	r.result.Tables = append(r.result.Tables, changes.Tables...)
	if err := r.noteUnreadable(changes.Unreadable); err != nil {
		return err
	}

	// A new machine has usually started once, with a world of its own.
	if restored.ID != present.ID {
		hasNewAccounts := func(c sqldb.Change) bool { return c.Access && c.Created > 0 }
		if slices.ContainsFunc(changes.Classes, hasNewAccounts) && !r.AccountsFromBackup {
			return errors.New("the backup is of another world than the present database, which has players of " +
				"its own: if you mean to replace it, " + flagAdvice)
		}

		r.result.warn("the present database has another world, so the accounts are taken from the backup")
		r.result.AccountsFromBackup = true
		return nil
	}

	r.result.Receipts = append(r.result.Receipts, changes.Receipts...)
	r.result.Lost = []sqldb.Change{}
	for _, c := range changes.Classes {
		if !c.Access || r.result.AccountsFromBackup {
			r.result.Lost = append(r.result.Lost, c)
		}
	}
	return nil
}

// noteUnreadable reports the tables that could not be compared. It returns an error for one with accounts, unless
// those come from the backup anyway.
func (r *restorer) noteUnreadable(tables map[string]error) error {
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		err := fmt.Errorf("table %s: %w", name, tables[name])
		if slices.Contains(sqldb.AccessTables(), name) && !r.AccountsFromBackup {
			return fmt.Errorf("the present database: %w", r.explainUnreadable(err))
		}

		r.result.Unreadable = append(r.result.Unreadable, name)
		r.result.warn("cannot compare %v", err)
	}
	return nil
}

func (r *restorer) reconcile(ctx context.Context, address string, present sqldb.World) (err error) {
	from := r.Config.DirectDatabase()
	if r.result.AccountsFromBackup {
		from = ""
	}

	r.result.Reconciled, err = sqldb.ReconcileForRestore(ctx, address, from, present.Epoch,
		daemon.Sightings(ctx, r.Config)...)
	switch {
	case errors.Is(err, sqldb.ErrNotLater):
		return errors.New("the backup is newer than the accounts of the present database: " + flagAdvice)
	case err != nil && from != "":
		return fmt.Errorf("take the accounts from the present database: %w; if that is damaged, %s", err, flagAdvice)
	}
	return err
}
