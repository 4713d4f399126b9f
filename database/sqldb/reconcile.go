package sqldb

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/otpd/otpd/do"
)

// A restored backup also brings back who could log in when it was taken. Reconcile undoes that part.

// ErrNotLater says that the database to reconcile with is not a later state of the same world.
var ErrNotLater = errors.New("the replaced database is not a later state of the restored one")

// accessTables are taken over whole from the replaced database.
var accessTables = []string{"otpd_audit", "otpd_operator", recordName, restrictionName}

// The actions of the audit log's entries about restored backups.
const (
	reconcileAction = "db reconcile"
	restoreAction   = "restore"
)

// Reconciled, for otpd's own packages, is the result of Reconcile.
type Reconciled struct {
	Logins    int64    `json:"logins"`    // of operators, which have ended
	Operators []string `json:"operators"` // who can log in afterwards, as NAME (ROLE)
	Accounts  int      `json:"accounts"`  // that have got their later name, password, tokens, roles or ban
	Unlinked  int      `json:"unlinked"`  // linked logins that were removed since
	Deleted   []do.ID  `json:"deleted"`   // accounts that were deleted since, and are banned now
	Added     int      `json:"added"`     // accounts that are newer than the backup
	Linked    int      `json:"linked"`    // logins that were linked since
	Dropped   int      `json:"dropped"`   // newer accounts and logins for which the backup's schema has no class
	OwnLogin  bool     `json:"own_login"` // the game does not use otpd's accounts, so none were taken over
}

// reconciler is a Reconcile at work.
type reconciler struct {
	restored, replaced *Backend
	schema, later      *do.Schema // of these two
	action             string     // of the command, for the audit log
	epoch              uint32     // that the restored database has to exceed, or 0
	lost               []Sighting // what the restored database supersedes, besides the past of its own world
	dryRun             bool
	result             Reconciled
}

// Reconcile, for otpd's own packages, ends the logins of all operators in a database that was restored from a backup.
// If replaced is not empty, it also takes the operators, the audit log and the players' accounts from that database,
// which it only reads. It marks the restored database as Accept does.
//
// It can be repeated. As for the source of Copy, no daemon may use the restored database.
func Reconcile(ctx context.Context, restored, replaced string, dryRun bool) (Reconciled, error) {
	r := &reconciler{action: reconcileAction, dryRun: dryRun}
	return r.run(ctx, restored, replaced)
}

// ReconcileForRestore, for otpd's own packages, is Reconcile for a copy of a backup that nobody else has seen. It also
// adds the classes of accounts if the copy lacks them, and marks the accounts that were deleted since, which the next
// daemon then deletes. Unless the copy has the memory of a stopped cluster, its epoch is raised above another one, so
// that no file with the objects of a later time fits it.
// lost is as for Accept.
func ReconcileForRestore(
	ctx context.Context, restored, replaced string, epoch uint32, lost ...Sighting,
) (Reconciled, error) {
	r := &reconciler{action: restoreAction, epoch: epoch, lost: lost}
	return r.run(ctx, restored, replaced)
}

func (r *reconciler) run(ctx context.Context, restored, replaced string) (_ Reconciled, err error) {
	r.result = Reconciled{Operators: []string{}, Deleted: []do.ID{}}
	r.restored, err = openFor(ctx, restored, bare)
	if err != nil {
		return Reconciled{}, err
	}
	defer func() { err = errors.Join(err, r.restored.Close()) }()
	if err := r.restored.awaitUnused(ctx); err != nil {
		return Reconciled{}, fmt.Errorf("the restored database: %w", err)
	}

	backup, err := r.restored.age(ctx)
	if err != nil {
		return Reconciled{}, err
	}

	if replaced != "" {
		r.replaced, r.later, err = OpenBackup(ctx, replaced)
		if err != nil {
			return Reconciled{}, fmt.Errorf("the replaced database: %w", err)
		}
		defer func() { err = errors.Join(err, r.replaced.Close()) }()

		if err := r.checkOrder(ctx, backup); err != nil {
			return Reconciled{}, err
		}
		later, _ := r.replaced.Lineage(ctx) // damage there must not cost the accounts
		r.lost = append(r.lost, later.Sighting)

		if err := r.players(ctx); err != nil {
			return Reconciled{}, err
		}
	}

	err = r.restored.once(ctx, changing, "the restored database", func(tx transaction) error {
		if err := r.operators(ctx, tx); err != nil {
			return err
		}
		if r.dryRun {
			return errUndone
		}
		if err := r.restored.accept(ctx, tx, r.lost); err != nil {
			return err
		}
		return r.raiseEpoch(ctx, tx)
	})
	switch {
	case errors.Is(err, errUndone):
		return r.result, nil
	case err != nil:
		return Reconciled{}, err
	}

	now := time.Now()
	entry := AuditEntry{
		ID: do.NewID(0, now.UnixMilli(), rand.Uint64()).String(), Time: now,
		Operator: "(database)", Action: r.action, Outcome: "done",
	}
	if replaced == "" {
		entry.Target = accountsAsOf + backup.accounts.UTC().Format(time.RFC3339Nano)
	}
	return r.result, r.restored.WriteAudit(ctx, entry)
}

func (r *reconciler) raiseEpoch(ctx context.Context, tx transaction) error {
	have, err := r.restored.readCatalog(ctx, tx)
	if err != nil || r.epoch == 0 {
		return err
	}
	if have.columns["otpd_saved"] != nil {
		const valid = "SELECT count(*) FROM otpd_saved WHERE epoch IN (SELECT epoch FROM otpd_partition)"
		if n, err := countOf(ctx, tx, valid); err != nil || n > 0 {
			return err
		}
	}

	last, err := lastEpoch(ctx, tx)
	if err != nil {
		return err
	}
	return execute(ctx, tx, statement{sql: fmt.Sprint("UPDATE otpd_partition SET epoch = ", max(last, r.epoch)+1)})
}

// operators ends their logins, and takes over the accessTables.
func (r *reconciler) operators(ctx context.Context, tx transaction) (err error) {
	if _, err := r.ensure(ctx, tx, "otpd_audit"); err != nil {
		return err
	}
	ended, err := tx.query(ctx, statement{sql: "DELETE FROM otpd_login RETURNING 1"})
	if err != nil {
		return err
	}
	r.result.Logins = int64(len(ended))

	if r.replaced != nil {
		err := r.replaced.once(ctx, reading, "the replaced database", func(source transaction) error {
			return r.takeTables(ctx, source, tx)
		})
		if err != nil {
			return err
		}
	}

	rows, err := tx.query(ctx, statement{sql: "SELECT name, role FROM otpd_operator ORDER BY name"})
	for _, row := range rows {
		r.result.Operators = append(r.result.Operators, fmt.Sprintf("%s (%s)", row[0], row[1]))
	}
	return err
}

// ensure makes a table that is made on first use, and returns the catalog with it.
func (r *reconciler) ensure(ctx context.Context, tx transaction, name string) (*catalog, error) {
	have, err := r.restored.readCatalog(ctx, tx)
	if err != nil || have.columns[name] != nil {
		return have, err
	}
	if err := r.restored.define(ctx, tx, worldTables[name].statements); err != nil {
		return nil, err
	}
	return r.restored.readCatalog(ctx, tx)
}

func (r *reconciler) takeTables(ctx context.Context, source, target transaction) error {
	have, err := r.replaced.readCatalog(ctx, source)
	if err != nil {
		return err
	}

	c := &copier{from: r.replaced, to: r.restored}
	for _, name := range accessTables {
		if have.columns[name] == nil {
			continue
		}
		made, err := r.ensure(ctx, target, name)
		if err != nil {
			return err
		}
		if err := execute(ctx, target, statement{sql: "DELETE FROM " + name}); err != nil {
			return err
		}

		table := c.newTable(name, have, made, nil)
		if err := c.copyRows(ctx, source, target, &table); err != nil {
			return fmt.Errorf("copy table %s: %w", name, err)
		}
	}
	return nil
}
