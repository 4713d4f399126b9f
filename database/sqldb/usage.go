package sqldb

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Usage says how daemons have used a database. A database that was last used by 0.5.0 or earlier records none.
type Usage struct {
	// Production says that a daemon has run on it outside of dev mode. Backups and Copy keep this, and nothing ends it.
	Production bool
	// Scratch says that dev mode may convert it without keeping a copy. It holds for a new SQLite database, and ends
	// when a daemon starts that does not record it again.
	Scratch bool
	// Settings is the daemon's text about its last settings in production. Backups and Copy keep it. It is empty if
	// the last production was that of 0.6.0 or earlier.
	Settings string
	// LedgerKeep is the last ledger_keep that a daemon was given in production, or 0.
	LedgerKeep time.Duration
}

// Production is an entry of otpd_object, like the geometry of a grid, so backups and copies keep it.
// Scratch holds while SQLite's user_version is the last epoch, which the daemons of all releases raise.
const productionEntry = "has run in production"

// settingsPrefix begins the entry of otpd_object that has Usage.Settings.
const settingsPrefix = "settings of production: "

// ledgerKeepPrefix begins the entry that has Usage.LedgerKeep.
const ledgerKeepPrefix = "ledger_keep of production: "

// Usage returns what RecordUsage has recorded.
func (b *Backend) Usage(ctx context.Context) (Usage, error) {
	return read(ctx, b, "read its usage", func(tx transaction) (Usage, error) {
		q := builder{d: b.d}
		q.text("SELECT 1 FROM otpd_object WHERE otpd_id = %s", q.param(b.productionID()))
		rows, err := tx.query(ctx, q.statement())
		if err != nil {
			return Usage{}, err
		}

		u := Usage{Production: len(rows) > 0}
		if u.Settings, err = b.readEntry(ctx, tx, settingsPrefix); err != nil {
			return Usage{}, err
		}

		keep, err := b.readEntry(ctx, tx, ledgerKeepPrefix)
		if err != nil {
			return Usage{}, err
		}
		u.LedgerKeep, _ = time.ParseDuration(keep) // 0 without the entry

		u.Scratch, err = b.isScratch(ctx, tx)
		return u, err
	})
}

// RecordUsage records the fields of u that are not zero. PostgreSQL ignores Scratch.
func (b *Backend) RecordUsage(ctx context.Context, u Usage) error {
	return during("record its usage", b.engine.transact(ctx, writing, func(tx transaction) error {
		if u.Scratch && !b.isPostgres() {
			if err := markScratch(ctx, tx); err != nil {
				return err
			}
		}
		if u.Settings != "" {
			if err := b.writeEntry(ctx, tx, settingsPrefix, u.Settings); err != nil {
				return err
			}
		}
		if u.LedgerKeep != 0 {
			if err := b.writeEntry(ctx, tx, ledgerKeepPrefix, u.LedgerKeep.String()); err != nil {
				return err
			}
		}
		if !u.Production {
			return nil
		}

		q := builder{d: b.d}
		q.text("INSERT INTO otpd_object (otpd_id, class)")
		q.text(" VALUES (%s, %s) ON CONFLICT DO NOTHING", q.param(b.productionID()), q.param(productionEntry))
		return execute(ctx, tx, q.statement())
	}))
}

func (b *Backend) productionID() any { return b.d.id(wire.MarkID(do.ID{}, productionEntry)) }

// entryID returns the id of the entry of otpd_object whose text begins with a prefix.
func (b *Backend) entryID(prefix string) any { return b.d.id(wire.MarkID(do.ID{}, prefix)) }

// readEntry returns what follows the prefix of an entry, or "" if there is none.
func (b *Backend) readEntry(ctx context.Context, tx transaction, prefix string) (string, error) {
	q := builder{d: b.d}
	q.text("SELECT class FROM otpd_object WHERE otpd_id = %s", q.param(b.entryID(prefix)))
	rows, err := tx.query(ctx, q.statement())
	if err != nil || len(rows) == 0 {
		return "", err
	}
	return strings.TrimPrefix(fmt.Sprint(rows[0][0]), prefix), nil
}

func (b *Backend) writeEntry(ctx context.Context, tx transaction, prefix, text string) error {
	q := builder{d: b.d}
	q.text("INSERT INTO otpd_object (otpd_id, class)")
	q.text(" VALUES (%s, %s)", q.param(b.entryID(prefix)), q.param(prefix+text))
	q.text(" ON CONFLICT (otpd_id) DO UPDATE SET class = excluded.class")
	return execute(ctx, tx, q.statement())
}

func (b *Backend) isScratch(ctx context.Context, tx transaction) (bool, error) {
	if b.isPostgres() {
		return false, nil
	}

	const epoch = "(SELECT coalesce(max(epoch), 0) FROM otpd_partition)"
	rows, err := tx.query(ctx, statement{sql: "SELECT 1 FROM pragma_user_version WHERE user_version = " + epoch})
	return len(rows) > 0, err
}

func markScratch(ctx context.Context, tx transaction) error {
	epoch, err := lastEpoch(ctx, tx)
	if err != nil {
		return err
	}
	return execute(ctx, tx, statement{sql: fmt.Sprint("PRAGMA user_version = ", epoch)})
}

// keepingScratch wraps the transaction of a migration, which raises the epoch although no daemon has run.
func (b *Backend) keepingScratch(ctx context.Context, migrate func(transaction) error) func(transaction) error {
	return func(tx transaction) error {
		scratch, err := b.isScratch(ctx, tx)
		if err != nil {
			return err
		}
		if err := migrate(tx); err != nil || !scratch {
			return err
		}
		return markScratch(ctx, tx)
	}
}
