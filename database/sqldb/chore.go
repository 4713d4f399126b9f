package sqldb

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// chore is a change of a table that only makes queries faster, and so can be made while the table is in use. It writes an implied value to
// the rows that lack one, or creates or drops an index that is not unique.
type chore struct {
	table *table
	large bool // the table has more than smallTable rows

	fill    *column
	literal string // the value for fill
	create  *index
	drop    string
}

// smallTable is how many rows a table may have for its chores to be done at once, while all writes wait.
const smallTable = 10000

// holdsUp reports whether a chore is better left to Complete. SQLite has one writer, so that writes would wait for an index anyway.
func (b *Backend) holdsUp(c chore) bool { return c.large && (b.isPostgres() || c.fill != nil) }

// text returns the statement.
func (c chore) text(concurrently bool) string {
	how := ""
	if concurrently {
		how = "CONCURRENTLY "
	}
	switch {
	case c.fill != nil:
		return fmt.Sprintf("UPDATE %s SET %s = %s WHERE %[2]s IS NULL", c.table.name, c.fill.name, c.literal)
	case c.create == nil:
		return "DROP INDEX " + how + "IF EXISTS " + quote(c.drop)
	}
	on := c.create.column.key
	if second := c.create.second; second != nil {
		on += ", " + second.key
	}
	return fmt.Sprintf("CREATE INDEX %s%s ON %s (%s, otpd_id)", how, quote(c.create.name), c.table.name, on)
}

// chores returns those of all tables of a schema, for the time when these have all their columns.
func (b *Backend) chores(ctx context.Context, tx transaction, s *do.Schema, have *catalog) (all []chore, err error) {
	for _, class := range s.Classes() {
		t, columns := b.tables.of(class), have.columns[class.Name()]
		if t == nil || columns != nil && columns["otpd_id"] == "" { // somebody else's table
			continue
		}
		list := t.indexChores(have)
		if columns != nil {
			fills, err := b.fillChores(ctx, tx, t, have)
			if err != nil {
				return nil, fmt.Errorf("table %s: %w", t.name, err)
			}
			list = append(fills, list...) // a new index need not follow the writes
		}
		var beyond []sqlRow
		if columns != nil && len(list) > 0 {
			if beyond, err = tx.query(ctx, statement{sql: fmt.Sprintf("SELECT 1 FROM %s LIMIT 1 OFFSET %d", t.name, smallTable)}); err != nil {
				return nil, fmt.Errorf("table %s: %w", t.name, err)
			}
		}
		for _, c := range list {
			c.table, c.large = t, len(beyond) > 0
			all = append(all, c)
		}
	}
	return all, nil
}

// has reports whether an index that is not unique can be used. One of its name may be left from a failed build, or have followed a column
// that was renamed.
func (t *table) has(have *catalog, ix index) bool {
	there := have.own[ix.name]
	return have.indexes[ix.name] && strings.EqualFold(there.table, t.class.Name()) && slices.EqualFunc(there.columns, ix.columns(), strings.EqualFold)
}

// indexChores creates the missing indexes, and then drops those that the table does not need any more.
func (t *table) indexChores(have *catalog) (list []chore) {
	for i, ix := range t.indexes {
		if ix.unique || t.has(have, ix) {
			continue
		}
		if _, taken := have.own[ix.name]; taken {
			list = append(list, chore{drop: ix.name})
		}
		list = append(list, chore{create: &t.indexes[i]})
	}
	for _, name := range slices.Sorted(maps.Keys(have.own)) {
		notUnique := strings.HasPrefix(name, plainIndex) || strings.HasPrefix(name, bytesIndex) || strings.HasPrefix(name, pairIndex)
		if notUnique && have.own[name].table == t.class.Name() && !slices.ContainsFunc(t.indexes, func(ix index) bool { return ix.name == name }) {
			list = append(list, chore{drop: name})
		}
	}
	return list
}

// fillChores fills the columns in which a row lacks the implied value. Where no index can tell that quickly, it assumes so.
func (b *Backend) fillChores(ctx context.Context, tx transaction, t *table, have *catalog) (list []chore, err error) {
	for _, ix := range t.indexes {
		col := ix.column
		if ix.second != nil || !col.filled() {
			continue
		}
		lacks := true
		if t.has(have, ix) {
			if lacks, err = t.lacks(ctx, tx, col); err != nil {
				return nil, err
			}
		}
		if !lacks {
			continue
		}
		q := builder{d: b.d}
		value, err := q.value(col, database.Implied(col.field))
		if err != nil {
			return nil, err
		}
		q.text("SELECT %s(%s)", b.d.literal(), value)
		rows, err := tx.query(ctx, q.statement())
		if err != nil {
			return nil, err
		}
		list = append(list, chore{fill: col, literal: fmt.Sprint(rows[0][0])})
	}
	return list, nil
}
