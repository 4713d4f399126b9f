package sqldb

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/sanctions"
)

// The table of mutes and maintenance is made by its first change. Its times are as in adminTables, or empty for none.
const (
	restrictionName  = "otpd_restriction"
	restrictionTable = `CREATE TABLE ` + restrictionName + ` (id text PRIMARY KEY NOT NULL, ends text NOT NULL,
		reason text NOT NULL)`
)

// The kinds of its rows. A row's id is its kind, and for some a space and the id of a player. Package
// internal/stored/sanctions has more kinds.
const (
	versionRow     = "version" // its reason is a random text, which each change replaces
	maintenanceRow = "maintenance"
	staffRow       = "staff"
	muteRow        = "mute"
)

// Restrictions, for otpd's own packages, are the mutes and the maintenance that operators have ordered.
type Restrictions struct {
	Version     string          // empty before the first change
	Mutes       map[do.ID]Terms // by account or session; some may have ended
	Maintenance *Terms          // nil if there is none
	Staff       []do.ID         // the accounts that may play during it, ascending
}

// Terms, for otpd's own packages, say why there is a restriction, and for how long.
type Terms struct {
	Until  time.Time // zero: forever
	Reason string
}

func (b *Backend) hasRestrictions(ctx context.Context, tx transaction) (bool, error) {
	text := "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = '" + restrictionName + "'"
	if b.isPostgres() {
		text = tableExists(restrictionName)
	}

	rows, err := tx.query(ctx, statement{sql: text})
	return len(rows) > 0, err
}

// Restrictions, for otpd's own packages, returns the stored restrictions. If their version is that of known, it returns
// known, and reads only one row.
func (b *Backend) Restrictions(ctx context.Context, known Restrictions) (Restrictions, error) {
	return read(ctx, b, "read mutes and maintenance", func(tx transaction) (Restrictions, error) {
		there, err := b.hasRestrictions(ctx, tx)
		if err != nil || !there {
			return Restrictions{}, err
		}

		const all = "SELECT id, ends, reason FROM " + restrictionName
		rows, err := tx.query(ctx, statement{sql: all + " WHERE id = '" + versionRow + "'"})
		if err != nil || restrictionsOf(rows).Version == known.Version {
			return known, err
		}

		enforced := fmt.Sprintf(" WHERE id IN ('%s', '%s') OR id LIKE '%s %%' OR id LIKE '%s %%'",
			versionRow, maintenanceRow, staffRow, muteRow)
		rows, err = tx.query(ctx, statement{sql: all + enforced})
		return restrictionsOf(rows), err
	})
}

// restrictionsOf decodes rows, and skips those of kinds that it does not know.
func restrictionsOf(rows []sqlRow) Restrictions {
	r := Restrictions{Mutes: map[do.ID]Terms{}}
	for _, row := range rows {
		kind, id, _ := strings.Cut(fmt.Sprint(row[0]), " ")
		player, _ := do.ParseID(id) // zero in a row without one
		terms := Terms{Reason: fmt.Sprint(row[2])}
		if until, ok := asTime(row[1]); ok {
			terms.Until = until.UTC()
		}

		switch {
		case kind == versionRow:
			r.Version = terms.Reason
		case kind == maintenanceRow:
			r.Maintenance = &terms
		case kind == staffRow && !player.IsZero():
			r.Staff = append(r.Staff, player)
		case kind == muteRow && !player.IsZero():
			r.Mutes[player] = terms
		}
	}

	slices.SortFunc(r.Staff, do.ID.Compare)
	return r
}

func (b *Backend) removeEndedMutes(now time.Time) statement {
	ended := builder{d: b.d}
	ended.text("DELETE FROM %s WHERE id LIKE '%s %%' AND ends <> '' AND ends < %s",
		restrictionName, muteRow, ended.param(timeText(now)))
	return ended.statement()
}

// EraseMute, for otpd's own packages, removes the mute of an account that is being deleted. It writes nothing if there
// is none.
// The notes on the account and its last login go with it.
func (b *Backend) EraseMute(ctx context.Context, account do.ID) error {
	if err := (records{b}).erase(ctx, account); err != nil {
		return err
	}

	// At the zero time every mute still lasts, so one that has ended is removed, too.
	_, err := b.Sanctions(ctx, sanctions.Request{Op: sanctions.Mute, Account: account})
	return err
}

// SetStaff, for otpd's own packages, says whether an account may play during the present maintenance.
func (b *Backend) SetStaff(ctx context.Context, account do.ID, is bool) error {
	var terms *Terms
	if is {
		terms = &Terms{}
	}
	return b.restrict(ctx, b.putRestriction(staffRow+" "+account.String(), terms))
}

// putRestriction returns the statement that writes a row, or removes it if terms is nil.
func (b *Backend) putRestriction(id string, terms *Terms) statement {
	q := builder{d: b.d}
	if terms == nil {
		q.text("DELETE FROM %s WHERE id = %s", restrictionName, q.param(id))
		return q.statement()
	}

	ends := ""
	if !terms.Until.IsZero() {
		ends = timeText(terms.Until)
	}
	q.text("INSERT INTO %s (id, ends, reason) VALUES (%s, %s, %s)",
		restrictionName, q.param(id), q.param(ends), q.param(storable(terms.Reason)))
	q.text(" ON CONFLICT (id) DO UPDATE SET ends = excluded.ends, reason = excluded.reason")
	return q.statement()
}

// restrict makes changes in one transaction.
func (b *Backend) restrict(ctx context.Context, changes ...statement) error {
	if err := b.MakeRestrictionTable(ctx); err != nil {
		return err
	}

	err := b.engine.transact(ctx, writing, func(tx transaction) error { return b.restrictIn(ctx, tx, changes...) })
	if err != nil {
		return fmt.Errorf("database: store mutes and maintenance: %w", ownTables(err))
	}
	return nil
}

// restrictIn writes the new version first, so that the lock on its row puts concurrent changes in order.
func (b *Backend) restrictIn(ctx context.Context, tx transaction, changes ...statement) error {
	version := b.putRestriction(versionRow, &Terms{Reason: rand.Text()})
	for _, change := range append([]statement{version}, changes...) {
		if _, err := tx.query(ctx, change); err != nil {
			return err
		}
	}
	return nil
}

// MakeRestrictionTable, for otpd's own packages, creates the table for mutes and maintenance, unless it exists.
func (b *Backend) MakeRestrictionTable(ctx context.Context) error {
	exists := func(tx transaction) (bool, error) { return b.hasRestrictions(ctx, tx) }
	there, err := read(ctx, b, "look for "+restrictionName, exists)
	if err != nil || there {
		return err
	}

	err = b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		if there, err := exists(tx); err != nil || there { // another daemon may have been faster
			return err
		}
		return b.define(ctx, tx, []string{restrictionTable})
	})
	if errors.Is(err, database.ErrDenied) && !errors.Is(err, database.ErrReadOnly) {
		return fmt.Errorf("database: the table for mutes and maintenance is missing: "+
			"run otpd migrate up --all-tables as the owner of the tables: %w", err)
	}
	return err
}
