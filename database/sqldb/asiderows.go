package sqldb

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/migration"
)

// What a migration has set aside still belongs to its object: it is exported with the row, and deleted with it. Only
// migrations add such values, and no other daemon runs meanwhile. So a backend knows from its start whether there are
// any, and a world without them pays nothing for a deletion.

const asideIndex = "CREATE INDEX IF NOT EXISTS otpd_aside_object ON " + asideName + " (otpd_id)"

// findAsides notes whether any values are set aside, when a world begins on the backend.
func (b *Backend) findAsides(ctx context.Context) error {
	b.serves.Store(true)

	query := "SELECT 1 FROM " + asideName + " WHERE n > 0"
	if b.isPostgres() { // without the privilege, no row could be deleted any more
		query += " AND has_table_privilege('" + asideName + "', 'DELETE')"
	}

	rows, err := b.readRows(ctx, "look for values that are set aside", query+" LIMIT 1")
	if errors.Is(err, database.ErrDenied) || errors.Is(err, database.ErrSchema) {
		return nil
	}
	b.mayReadAsides.Store(err == nil)
	if err != nil || len(rows) == 0 {
		return err
	}

	b.hasAsides.Store(true)
	_ = b.IndexAsides(ctx) // a daemon that does not own the table leaves that to migrate up
	return nil
}

// IndexAsides, for otpd's own packages, makes the index that finds the set-aside values of an object. A database
// may have the table without the index.
func (b *Backend) IndexAsides(ctx context.Context) error {
	return b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		return execute(ctx, tx, statement{sql: asideIndex})
	})
}

// dropAsides returns the statement that deletes the set-aside values of an object.
func dropAsides(d dialect, id do.ID, class *do.Class) statement {
	q := builder{d: d}
	q.text("DELETE FROM %s WHERE otpd_id = %s AND class = %s AND n > 0 RETURNING 1",
		asideName, q.param(d.id(id)), q.param(class.Name()))
	return q.statement()
}

// Asides, for otpd's own packages, implements database.AsideKeeper.
func (b *Backend) Asides(ctx context.Context, s *do.Schema, ids []do.ID) ([]database.Aside, error) {
	return read(ctx, b, "read values that are set aside", func(tx transaction) (all []database.Aside, err error) {
		r := &replacement{Backend: b, tx: tx, before: s, job: &migration.Job{DryRun: true}}
		r.have, err = b.readCatalog(ctx, tx)
		if err != nil {
			return nil, err
		}
		r.past, err = b.readPast(ctx, tx, r.have)
		if err != nil {
			return nil, err
		}

		if !b.mayReadAsides.Load() {
			delete(r.have.columns, asideName) // the history may still know the types
		}
		if err := r.findWholeColumns(ctx); err != nil {
			return nil, err
		}

		for page := range slices.Chunk(ids, maxIn) {
			inTable, err := r.asidesOf(ctx, page)
			if err != nil {
				return nil, err
			}
			inColumns, err := r.retiredOf(ctx, page)
			if err != nil {
				return nil, err
			}
			all = append(append(all, inTable...), inColumns...)
		}
		return all, nil
	})
}

// selectByID reads some columns, after otpd_id, of the rows of some objects.
func (r *replacement) selectByID(ctx context.Context, table, columns string, ids []do.ID) ([]sqlRow, error) {
	params := make([]any, len(ids))
	for i, id := range ids {
		params[i] = r.d.id(id)
	}

	q := builder{d: r.d}
	q.text("SELECT otpd_id, %s FROM %s WHERE otpd_id IN (", columns, quote(table))
	q.list(params)
	q.text(") ORDER BY otpd_id")
	return r.tx.query(ctx, q.statement())
}

// asidesOf returns what the table of set-aside values has of some objects.
func (r *replacement) asidesOf(ctx context.Context, ids []do.ID) (all []database.Aside, err error) {
	if !r.hasAsides.Load() {
		return nil, nil
	}

	rows, err := r.selectByID(ctx, asideName, "class, field, why, value, secret", ids)
	for _, row := range rows {
		id, _ := row.id() // it was found by that
		a := database.Aside{
			Object: id, Class: fmt.Sprint(row[1]), Field: fmt.Sprint(row[2]),
			Why: fmt.Sprint(row[3]), Value: fmt.Sprint(row[4]),
		}
		if !isTrue(row[5]) && !secret.Became(r.before, a.Class, a.Field) {
			all = append(all, a)
		}
	}
	return all, err
}

// retiredOf returns what the rows of some objects have in the columns of removed fields, and in whole columns.
func (r *replacement) retiredOf(ctx context.Context, ids []do.ID) (all []database.Aside, err error) {
	columns := slices.Clone(r.whole)
	for _, class := range r.before.Classes() {
		for _, retired := range r.retired(class.Name(), r.before) {
			columns = append(columns, wholeColumn{class, retired.Name, retired})
		}
	}

	for _, c := range columns {
		class := c.class.Name()
		if c.Secret || secret.Became(r.before, class, c.Name) {
			continue
		}
		why := "the field is removed"
		if c.name != c.Name {
			why = "the field has changed"
		}

		col := r.columnFor(c.class, c.Column)
		rows, err := r.selectByID(ctx, class, fmt.Sprintf(col.read, quote(c.name)), ids)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			id, _ := row.id() // it was found by that
			if value, ok := col.stored(row[1]); ok && value != nil {
				text := c.Type.Text(value)
				all = append(all, database.Aside{Object: id, Class: class, Field: c.Name, Why: why, Value: text})
			}
		}
	}
	return all, nil
}
