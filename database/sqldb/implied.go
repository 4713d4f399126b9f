package sqldb

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/fields"
)

// Queries see database.Implied where a row has NULL. An index cannot, so that value is written to the rows: see chore. Until all rows have it,
// and for unique fields, a query reads the table through an expression. That is slow, so it first asks the index whether there is such a row.

// filled reports whether the implied value is written to the rows that have none.
func (c *column) filled() bool {
	return database.Implied(c.field) != nil && !c.field.Keywords.Has(fields.Unique)
}

// lacks reports whether a row has no value in a column. The order makes PostgreSQL use the index even if its statistics are from the
// time when most rows had none.
func (t *table) lacks(ctx context.Context, tx transaction, col *column) (bool, error) {
	rows, err := tx.query(ctx, statement{
		sql: fmt.Sprintf("SELECT 1 FROM %[1]s WHERE %[2]s IS NULL AND %[3]s IS NULL ORDER BY %[2]s LIMIT 1", t.name, col.equal, col.name),
	})
	return len(rows) > 0, err
}

// search compiles a find, list, select, count or rank.
func (j *job) search(d dialect, t *table) error {
	if err := j.query(d, t); err != nil {
		return err
	}
	doubtful := t.implying(j.op)
	if len(doubtful) == 0 {
		return nil
	}
	plain := *j
	j.statements, j.finish = nil, nil
	j.script = func(ctx context.Context, tx transaction) error {
		var lacking []*column
		for _, col := range doubtful {
			if lacks, err := t.lacks(ctx, tx, col); err != nil {
				return err
			} else if lacks {
				lacking = append(lacking, col)
			}
		}
		if len(lacking) == 0 {
			return plain.runOnce(ctx, tx)
		}
		view, args, err := t.withImplied(d, lacking)
		if err != nil {
			return err
		}
		slow := &job{op: j.op, result: j.result}
		if err := slow.query(d, view, args...); err != nil {
			return err
		}
		return slow.runOnce(ctx, tx)
	}
	return nil
}

// implying returns the columns of a checked query whose implied value meets all its conditions on them.
func (t *table) implying(op *database.Op) (cols []*column) {
	where := conditionsOf(op)
	add := func(n fields.Number) {
		col := t.byNum[n]
		implied := database.Implied(col.field)
		if implied == nil || slices.Contains(cols, col) {
			return
		}
		implied, _ = database.Normal(col.field, implied) // a schema has only valid defaults
		if !slices.ContainsFunc(where, func(c database.Condition) bool { return c.Field == n && !c.Holds(col.field, implied) }) {
			cols = append(cols, col)
		}
	}
	for _, c := range where {
		add(c.Field)
	}
	if op.Order != nil && op.Kind != database.OpCount {
		if add(op.Order.Field); op.Order.Then != nil {
			add(op.Order.Then.Field)
		}
	}
	return cols
}

// withImplied returns a view of the table that has the implied values of some columns in place of NULL, and no indexes. Its name is a
// subquery, with args as the first parameters.
func (t *table) withImplied(d dialect, cols []*column) (view *table, args []any, err error) {
	view = &table{class: t.class, columns: slices.Clone(t.columns), byNum: map[fields.Number]*column{}}
	b := builder{d: d}
	var list strings.Builder
	for i := range view.columns {
		col := &view.columns[i]
		if view.byNum[col.field.Number] = col; !slices.Contains(cols, &t.columns[i]) {
			continue
		}
		value, err := b.value(col, database.Implied(col.field))
		if err != nil {
			return nil, nil, err
		}
		key, err := b.sought(col, database.Implied(col.field))
		if err != nil {
			return nil, nil, err
		}
		fmt.Fprintf(&list, ", coalesce(%[1]s, %[2]s) AS otpd_implied%[5]d, CASE WHEN %[1]s IS NULL THEN %[3]s ELSE %[4]s END AS otpd_implied_key%[5]d",
			col.name, value, key, col.key, i)
		col.name, col.key = fmt.Sprint("otpd_implied", i), fmt.Sprint("otpd_implied_key", i)
		col.equal = col.key
	}
	view.name = fmt.Sprintf("(SELECT *%s FROM %s) AS otpd_rows", &list, t.name)
	return view, b.args, nil
}
