package sqldb

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/database"
)

// pageQuery writes the statement for one page of a find or list. Rows with equal values are in ascending order of their ids, in
// both directions, unless the select is backward.
type pageQuery struct {
	builder
	list      string // the select list
	table     string
	condition string // of a find or select; empty for a list
	limit     int
	way
}

// way has the words of a statement that a backward select exchanges. The comments in this file describe a forward one.
type way struct{ gt, lt, up, down string }

func wayOf(op *database.Op) way {
	if op.Backward {
		return way{gt: "<", lt: ">", up: " DESC"}
	}
	return way{gt: ">", lt: "<", down: " DESC"}
}

// page lists rows, with an optional condition. args are the parameters of the condition.
func (j *job) page(d dialect, t *table, condition string, cols []*column, args ...any) error {
	limit := limitOf(j.op)
	query := func() *pageQuery {
		return &pageQuery{builder: builder{d: d, args: slices.Clone(args)}, list: selectList(cols), table: t.name, condition: condition, limit: limit, way: wayOf(j.op)}
	}
	q := query()
	if err := q.write(t, j.op); err != nil {
		return err
	}
	finish := func(answers [][]sqlRow) error { return j.found(answers[0], cols) }
	if !q.sortsAllMatches() || j.op.Order == nil {
		j.statements, j.finish = []statement{q.statement()}, finish
		return nil
	}
	j.script = func(ctx context.Context, tx transaction) error {
		rows, err := pageFromTheTop(ctx, tx, t, j.op, query)
		if err == nil && rows == nil {
			rows, err = tx.query(ctx, q.statement())
		}
		if err != nil {
			return err
		}
		return finish([][]sqlRow{rows})
	}
	return nil
}

// limitOf returns the size of an operation's page.
func limitOf(op *database.Op) int {
	if op.Limit <= 0 {
		return database.MaxPage
	}
	return min(op.Limit, database.MaxPage)
}

// found makes a page the result.
func (j *job) found(page []sqlRow, cols []*column) error {
	rows := make([]database.Row, len(page))
	for i, r := range page {
		if err := readRow(&rows[i], r, cols); err != nil {
			return err
		}
	}
	j.result.Rows = rows
	return nil
}

// sortsAllMatches reports whether the database reads and sorts all rows that meet the condition, in either direction. SQLite does:
// unlike PostgreSQL it has no statistics that tell it when the index of the order is the shorter way.
func (q *pageQuery) sortsAllMatches() bool {
	_, sqlite := q.d.(sqliteDialect)
	return sqlite && q.condition != ""
}

// pageFromTheTop looks for a page of an ordered find among the first rows of the order, which is cheap if many rows match. It
// widens the search as long as that reads far fewer rows than match. It returns nil if it has not found a full page by then.
func pageFromTheTop(ctx context.Context, tx transaction, t *table, op *database.Op, query func() *pageQuery) ([]sqlRow, error) {
	const growth = 4
	for window := growth * query().limit; ; window *= growth {
		q := query()
		q.text("SELECT 1 FROM %s WHERE %s LIMIT 1 OFFSET %d", q.table, q.condition, growth*window)
		if many, err := tx.query(ctx, q.statement()); err != nil || len(many) == 0 {
			return nil, err
		}
		q = query()
		limit := q.limit
		q.list += fmt.Sprintf(", %s AS otpd_value, %s AS otpd_match", t.byNum[op.Order.Field].key, q.condition)
		q.condition, q.limit = "", window
		q.text("SELECT * FROM (")
		if err := q.write(t, op); err != nil {
			return nil, err
		}
		direction := q.up
		if op.Order.Desc {
			direction = q.down
		}
		q.text(") WHERE otpd_match ORDER BY otpd_value%s, otpd_id%s LIMIT %d", direction, q.up, limit)
		if rows, err := tx.query(ctx, q.statement()); err != nil || len(rows) == limit {
			return rows, err
		}
	}
}

// write chooses the form of the statement that reads the fewest rows.
func (q *pageQuery) write(t *table, op *database.Op) error {
	o := op.Order
	if o == nil {
		beyond := q.gt
		if op.After.IsZero() { // all ids are greater
			beyond = ">"
		}
		q.text("%s", q.rows("otpd_id "+beyond+" "+q.param(q.d.id(op.After)), "otpd_id"+q.up))
		return nil
	}
	col, err := t.indexed(o.Field)
	if err != nil {
		return err
	}
	var value, id string // of the last row of the previous page; empty for the first page
	if o.Value != nil {
		if value, err = q.sought(col, o.Value); err != nil {
			return err
		}
		id = q.param(q.d.id(op.After))
	}
	switch {
	case !o.Desc:
		q.ascending(col.key, value, id)
	case t.unique(col), q.sortsAllMatches():
		q.descending(col.key, value, id)
	default:
		q.descendingAmongEquals(col.key, value, id)
	}
	return nil
}

// unique reports whether no two rows may have the same value.
func (t *table) unique(col *column) bool {
	return slices.ContainsFunc(t.indexes, func(ix index) bool { return ix.column == col && ix.unique })
}

// rows returns a select of at most one page.
func (q *pageQuery) rows(where, order string) string {
	if q.condition != "" {
		where += " AND " + q.condition
	}
	return fmt.Sprintf("SELECT %s FROM %s WHERE %s ORDER BY %s LIMIT %d", q.list, q.table, where, order, q.limit)
}

// ascending follows the index (field, otpd_id). The comparison of both columns lets a page begin in the middle of equal values.
func (q *pageQuery) ascending(field, value, id string) {
	where := field + " IS NOT NULL"
	if value != "" {
		where = fmt.Sprintf("(%s, otpd_id) %s (%s, %s)", field, q.gt, value, id)
	}
	q.text("%s", q.rows(where, field+q.up+", otpd_id"+q.up))
}

// descending leaves it to the database to sort equal values by id, for which it reads all of them.
func (q *pageQuery) descending(field, value, id string) {
	where := field + " IS NOT NULL"
	if value != "" {
		where = fmt.Sprintf("%[1]s %[4]s= %[2]s AND (%[1]s %[4]s %[2]s OR otpd_id %[5]s %[3]s)", field, value, id, q.lt, q.gt)
	}
	q.text("%s", q.rows(where, field+q.down+", otpd_id"+q.up))
}

// descendingAmongEquals reads at most three pages of the index (field, otpd_id), however many values are equal. Descending
// values with ascending ids are not the order of that index in either direction, and a second index would slow down every write.
//
//  1. Reading backwards finds the values of the page. It has all rows of these, except those of the lowest: the edge.
//  2. Reading forwards from the edge finds its first rows.
//  3. Reading forwards from the end of the previous page finds the remaining rows with that value.
//
// Steps 2 and 3 avoid "field = value": for that, PostgreSQL may walk the primary key.
func (q *pageQuery) descendingAmongEquals(field, value, id string) {
	q.list += ", " + field + " AS otpd_key"
	below := field + " IS NOT NULL"
	if value != "" {
		below = field + " " + q.lt + " " + value
	}
	edge := "(SELECT otpd_key FROM otpd_top ORDER BY otpd_key" + q.up + " LIMIT 1)"
	forwards, backwards := field+q.up+", otpd_id"+q.up, field+q.down+", otpd_id"+q.down
	q.text("WITH otpd_top AS MATERIALIZED (%s) SELECT * FROM otpd_top WHERE otpd_key %s %s", q.rows(below, backwards), q.gt, edge)
	q.text(" UNION ALL SELECT * FROM (%s) AS otpd_edge WHERE otpd_key = %s", q.rows(field+" "+q.gt+"= "+edge+" AND "+below, forwards), edge)
	if value != "" {
		rest := fmt.Sprintf("(%[1]s, otpd_id) %[4]s (%[2]s, %[3]s) AND %[1]s %[5]s= %[2]s", field, value, id, q.gt, q.lt)
		q.text(" UNION ALL SELECT * FROM (%s) AS otpd_rest", q.rows(rest, forwards))
	}
	q.text(" ORDER BY otpd_key%s, otpd_id%s LIMIT %d", q.down, q.up, q.limit)
}
