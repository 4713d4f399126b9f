package sqldb

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// sortedEntries is the most entries of one parent that a search sorts.
const sortedEntries = 2000

// placeIndexHelps reports whether a search should use the index of places. SQLite has no statistics, and would always
// do so. But that index is in the order of time only within a zone, so each page would sort all entries of a map.
func (b *Backend) placeIndexHelps(ctx context.Context, tx transaction, f *ledger.Filter) (bool, error) {
	switch {
	case b.isPostgres(), f.Parent.IsZero(), f.NamesSubject():
		return false, nil
	case f.Zone != nil:
		return true, nil
	}

	q := builder{d: b.d}
	q.text("SELECT 1 FROM otpd_ledger WHERE parent = %s LIMIT 1 OFFSET %d", q.param(b.d.id(f.Parent)), sortedEntries)
	beyond, err := tx.query(ctx, q.statement())
	return len(beyond) == 0, err
}

// planAfresh makes PostgreSQL choose the index for each query of a transaction by the ranges that it names.
func (b *Backend) planAfresh(ctx context.Context, tx transaction) error {
	if !b.isPostgres() {
		return nil
	}
	_, err := exchange(ctx, tx, []statement{freshPlans})
	return err
}

// idRange returns the tightest bounds that a filter has for ids. Of two bounds, SQLite may seek to the wider one.
func idRange(f *ledger.Filter) (from, before do.ID) {
	from, before = f.From, f.Before
	if first := ledger.FirstID(f.Since); !f.Since.IsZero() && first.Compare(from) > 0 {
		from = first
	}
	if end := ledger.FirstID(f.Until.Add(1)); !f.Until.IsZero() && (before.IsZero() || end.Compare(before) < 0) {
		before = end
	}
	return from, before
}

// indexedIf returns a column for a condition. Unless its index is wanted, SQLite is kept from choosing that.
func (b *builder) indexedIf(wanted bool, column string) string {
	if _, onPostgres := b.d.(postgresDialect); onPostgres || wanted {
		return column
	}
	return "+" + column
}
