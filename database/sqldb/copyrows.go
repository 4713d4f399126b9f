package sqldb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// copyTable is a table in both databases of a copy.
type copyTable struct {
	name     string
	names    []string // of the columns, without quotes; the primary key is first
	from, to []copyColumn
}

// copyColumn is a column in one of the databases. Its values pass through a neutral form, which is the same for both.
type copyColumn struct {
	read  string  // in a select list
	field *column // nil: one of otpd's own columns
	kind  string  // of one of those: its type in PostgreSQL, or in SQLite if both databases are SQLite
	text  bool    // PostgreSQL would sort it by a locale
}

// newTable describes a table that the target has, with the target's columns.
func (c *copier) newTable(name string, have, made *catalog, schema *do.Schema) copyTable {
	t := copyTable{name: name, names: slices.Sorted(maps.Keys(made.columns[name]))}
	key := slices.Index(t.names, cmp.Or(worldTables[name].key, "otpd_id"))
	t.names[0], t.names[key] = t.names[key], t.names[0]
	kinds := made.columns[name]
	if c.from.isPostgres() {
		kinds = have.columns[name]
	}
	describe := func(b *Backend) (columns []copyColumn) {
		fields := map[string]*column{}
		if schema != nil && schema.Class(name) != nil {
			for _, col := range b.tables.of(schema.Class(name)).byNum {
				fields[col.field.Name] = col
			}
		}
		for _, n := range t.names {
			col := copyColumn{read: quote(n), field: fields[n], kind: kinds[n], text: b.isPostgres() && kinds[n] == "text"}
			if col.field != nil {
				col.read = fmt.Sprintf(col.field.read, col.read)
			}
			columns = append(columns, col)
		}
		return columns
	}
	t.from, t.to = describe(c.from), describe(c.to)
	if name == "otpd_meta" { // the source may have an older format
		t.from[slices.Index(t.names, "format")].read = fmt.Sprintf("CAST(%d AS integer)", c.level)
	}
	return t
}

// query returns the statement that reads all rows, in an order that is the same in both databases.
func (t *copyTable) query(columns []copyColumn) string {
	list, order := make([]string, len(columns)), columns[0].read
	for i, col := range columns {
		list[i] = col.read
	}
	if columns[0].text {
		order += ` COLLATE "C"`
	}
	return fmt.Sprintf("SELECT %s FROM %s ORDER BY %s", strings.Join(list, ", "), quote(t.name), order)
}

// neutral returns a value from the database as the encoding of its field, or as a result of scalar. Constraints are not checked: a
// row that breaks one is copied as it is.
func (c *copyColumn) neutral(v any) (any, error) {
	if v == nil {
		return nil, nil
	}
	if c.field != nil {
		return c.field.encodeAny(v)
	}
	out, ok := v, true
	switch c.kind {
	case "uuid":
		out, ok = asUUID(v)
	case "timestamp with time zone":
		var at time.Time
		at, ok = asTime(v)
		out = wholeMicros(at.UTC())
	case "boolean":
		if n, is := v.(int64); is {
			out = n != 0
		}
	case "smallint", "integer", "bigint":
		out, ok = asInt(v)
	}
	if !ok {
		return nil, fmt.Errorf("%w: a %T cannot be %s", database.ErrValue, v, c.kind)
	}
	return out, nil
}

// param returns a neutral value as the driver takes it.
func (c *copyColumn) param(d dialect, v any) (any, error) {
	if encoded, ok := v.([]byte); ok && c.field != nil {
		return c.field.paramOf(d, encoded)
	}
	return d.scalarParam(v), nil
}

// rows reads a table in its neutral form. side is "source" or "target", for errors.
func (t *copyTable) rows(ctx context.Context, tx transaction, columns []copyColumn, side string) iter.Seq2[sqlRow, error] {
	return func(yield func(sqlRow, error) bool) {
		err := tx.(streamer).stream(ctx, t.query(columns), func(row sqlRow) (err error) {
			for i := range row {
				if row[i], err = columns[i].neutral(row[i]); err != nil {
					return fmt.Errorf("%s: %w", t.cell(row, i), err)
				}
			}
			if !yield(row, nil) {
				return errEnough
			}
			return nil
		})
		if err != nil && !errors.Is(err, errEnough) {
			yield(nil, fmt.Errorf("%s: %w", side, err))
		}
	}
}

var errEnough = errors.New("no more rows are wanted")

// cell names a value for an error, without showing it.
func (t *copyTable) cell(row sqlRow, column int) string {
	if id, ok := asUUID(row[0]); ok {
		return fmt.Sprintf("column %s of the row %s", t.names[column], uuid.UUID(id))
	}
	return "column " + t.names[column]
}

func (c *copier) copyRows(ctx context.Context, source, target transaction, t *copyTable) error {
	pull, stop := iter.Pull2(t.rows(ctx, source, t.from, "source"))
	defer stop()
	var failed error // PostgreSQL would return it in its own words
	err := target.(streamer).load(ctx, t.name, t.names, func() (row []any, err error) {
		defer func() { failed = err }()
		row, err, ok := pull()
		if !ok || err != nil {
			return nil, err
		}
		for i := range row {
			v, err := t.to[i].param(c.to.d, row[i])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", t.cell(row, i), err)
			}
			row[i] = v
		}
		return row, c.advance(ctx, t)
	})
	if failed != nil || err == nil {
		return failed
	}
	return fmt.Errorf("target: %w", err)
}

// compare reads both databases again.
func (c *copier) compare(ctx context.Context, source, target transaction) error {
	c.at.Comparing, c.at.Done = true, 0
	for i := range c.tables {
		if err := c.compareRows(ctx, source, target, &c.tables[i]); err != nil {
			return fmt.Errorf("compare table %s: %w", c.tables[i].name, err)
		}
	}
	return nil
}

func (c *copier) compareRows(ctx context.Context, source, target transaction, t *copyTable) error {
	differs := func(what string) error {
		return fmt.Errorf("%w: %s; stop whatever writes to the source, and copy again", ErrDiffers, what)
	}
	pull, stop := iter.Pull2(t.rows(ctx, target, t.to, "target"))
	defer stop()
	for want, err := range t.rows(ctx, source, t.from, "source") {
		got, gotErr, ok := pull()
		if err = errors.Join(err, gotErr, c.advance(ctx, t)); err != nil {
			return err
		}
		if !ok {
			return differs("it has fewer rows")
		}
		for i := range want {
			if !reflect.DeepEqual(want[i], got[i]) {
				return differs(t.cell(want, i))
			}
		}
	}
	_, err, more := pull()
	if more && err == nil {
		return differs("it has more rows")
	}
	return err
}

// streamer is a transaction that reads and writes whole tables, one row at a time.
type streamer interface {
	// stream calls each for every row of a query, until that returns an error.
	stream(ctx context.Context, text string, each func(sqlRow) error) error
	// load inserts rows until next returns nil or an error.
	load(ctx context.Context, table string, columns []string, next func() ([]any, error)) error
}

func (t *postgresTx) stream(ctx context.Context, text string, each func(sqlRow) error) error {
	rows, err := t.tx.Query(ctx, text)
	return eachPostgresRow(rows, err, each)
}

func (t *postgresTx) load(ctx context.Context, table string, columns []string, next func() ([]any, error)) error {
	if _, err := t.tx.CopyFrom(ctx, pgx.Identifier{table}, columns, pgx.CopyFromFunc(next)); err != nil {
		return postgresError(err)
	}
	return t.exec(ctx, "ANALYZE "+quote(table)) // or the first queries of the game would be planned for an empty table
}

func (t sqliteTx) stream(ctx context.Context, text string, each func(sqlRow) error) error {
	return t.eachRow(ctx, statement{sql: text}, each)
}

func (t sqliteTx) load(ctx context.Context, table string, columns []string, next func() ([]any, error)) error {
	quoted := make([]string, len(columns))
	for i, name := range columns {
		quoted[i] = quote(name)
	}
	text := fmt.Sprintf("INSERT INTO %s (%s) VALUES (?%s)", quote(table), strings.Join(quoted, ", "), strings.Repeat(", ?", len(columns)-1))
	ctx = context.WithoutCancel(ctx) // the driver would start a goroutine for each row; next notices the end
	for {
		row, err := next()
		if row == nil || err != nil {
			return err
		}
		if _, err := t.ExecContext(ctx, text, row...); err != nil {
			return sqliteError(err)
		}
	}
}
