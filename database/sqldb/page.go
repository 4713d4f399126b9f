package sqldb

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/wire"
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

// sortKey is one part of an order.
type sortKey struct {
	*column
	desc bool
	last []byte // of the previous page
}

// sortKeys returns the fields of an order.
func (t *table) sortKeys(o *database.Order) (keys []sortKey, err error) {
	for ; o != nil && len(keys) < 2; o = o.Then {
		col, err := t.indexed(o.Field)
		if err != nil {
			return nil, err
		}
		keys = append(keys, sortKey{col, o.Desc, o.Value})
	}
	return keys, nil
}

// paired reports whether there is an index over two columns.
func (t *table) paired(first, second *column) bool {
	return slices.ContainsFunc(t.indexes, func(ix index) bool { return ix.column == first && ix.second == second })
}

// walk reads a page in the order of three keys: two fields and the id. Each has its own direction, but an index can only be read with
// all of them in the same one. So the index finds the values of the first key that the page has. It finds all rows of each, which the database
// then sorts, except for the last value: the edge. The rows of the edge are found in the same way by the next key.
//
// With an index over both fields that takes at most six statements, each of which reads at most one page, however many values are equal.
type walk struct {
	d         dialect
	t         *table
	keys      [3]sortKey
	paired    bool
	condition string
	args      []any // of the table and the condition
	pinned    []any // the value of the first key, if a condition has only one
	after     []any // the values of the other keys where the previous page has ended
}

// newWalk returns the walk for an order by two fields, or by the second field of an index whose first one has to be equal to a value. It
// returns nil for other orders. b has the parameters of t.
func newWalk(b *builder, t *table, op *database.Op, where []database.Condition) (*walk, error) {
	keys, err := t.sortKeys(op.Order)
	if err != nil {
		return nil, err
	}
	w := &walk{d: b.d, t: t}
	for i := 0; op.Order.Value != nil && i < len(keys); i++ {
		last, err := keys[i].keyOf(b.d, keys[i].last)
		if err != nil {
			return nil, err
		}
		w.after = append(w.after, last)
	}
	if w.after != nil {
		w.after = append(w.after, b.d.id(op.After))
	}
	if len(keys) == 1 {
		i := slices.IndexFunc(where, func(c database.Condition) bool {
			return c.Is == wire.Equal && t.paired(t.byNum[c.Field], keys[0].column)
		})
		if i < 0 {
			return nil, nil
		}
		first := t.byNum[where[i].Field]
		value, err := first.keyOf(b.d, where[i].Value)
		if err != nil {
			return nil, err
		}
		w.pinned, keys = []any{value}, []sortKey{{column: first}, keys[0]}
		where = slices.Delete(slices.Clone(where), i, i+1)
	}
	w.keys = [...]sortKey{keys[0], keys[1], {column: &column{key: "otpd_id", write: "%s"}}}
	for i := range w.keys {
		w.keys[i].desc = w.keys[i].desc != op.Backward
	}
	w.paired = t.paired(keys[0].column, keys[1].column)
	w.condition, err = b.conditions(t, where)
	w.args = b.args
	return w, err
}

// page makes the page the result of a job.
func (w *walk) page(ctx context.Context, tx transaction, j *job) error {
	cols := w.t.wanted(j.op)
	rows, err := w.rows(ctx, tx, selectList(cols), w.pinned, w.after, limitOf(j.op))
	if err != nil {
		return err
	}
	return j.found(rows, cols)
}

// rows returns the first n of the rows whose first keys have the pinned values. after has a value for each other key, or is empty.
func (w *walk) rows(ctx context.Context, tx transaction, list string, pinned, after []any, n int) (rows []sqlRow, err error) {
	if len(after) > 1 { // the previous page may have ended among equal values
		if rows, err = w.rows(ctx, tx, list, append(slices.Clone(pinned), after[0]), after[1:], n); err != nil || len(rows) == n {
			return rows, err
		}
	}
	top, err := tx.query(ctx, w.statement(list, pinned, after, n-len(rows)))
	if err != nil || len(rows)+len(top) < n || w.straight(len(pinned)) {
		return append(rows, top...), err
	}
	last := top[len(top)-1]
	edge := last[len(last)-3+len(pinned)]
	rows = append(rows, slices.DeleteFunc(top, func(r sqlRow) bool { return r[len(r)-1] != nil })...)
	rest, err := w.rows(ctx, tx, list, append(slices.Clone(pinned), edge), nil, n-len(rows))
	return append(rows, rest...), err
}

// straight reports whether the keys from one on have the same direction.
func (w *walk) straight(from int) bool {
	return !slices.ContainsFunc(w.keys[from:], func(k sortKey) bool { return k.desc != w.keys[from].desc })
}

// statement reads n rows with the pinned values, in the direction of the first key that is not pinned, and beyond after[0] if there is one. It
// returns them in the order of the walk. Unless that is straight, each row ends with the keys of both fields, and with a value that is NULL
// unless the row belongs to the edge.
func (w *walk) statement(list string, pinned, after []any, n int) statement {
	b := builder{d: w.d, args: slices.Clone(w.args)}
	at := len(pinned)
	way, back := direction(w.keys[at].desc), direction(!w.keys[at].desc)
	where := w.where(&b, pinned, after)
	first, second := w.keys[0], w.keys[1]
	from := fmt.Sprintf("FROM %s WHERE %s%s ORDER BY %s%s, %s%[5]s, otpd_id%[5]s LIMIT %[7]d", w.t.name, where, w.condition, first.key, way, second.key, n)
	if w.straight(at) {
		b.text("SELECT %s %s", list, from)
		return b.statement()
	}
	b.text("WITH otpd_top AS MATERIALIZED (SELECT %s, %s AS otpd_key0, %s AS otpd_key1 %s)", list, first.key, second.key, from)
	b.text(" SELECT *, CASE WHEN otpd_key%[1]d = (SELECT otpd_key%[1]d FROM otpd_top ORDER BY 1%[2]s LIMIT 1) THEN 1 END FROM otpd_top", at, back)
	b.text(" ORDER BY otpd_key0%s, otpd_key1%s, otpd_id%s", direction(first.desc), direction(second.desc), direction(w.keys[2].desc))
	return b.statement()
}

// where returns the range of the index that a statement reads. It avoids "key = value" on PostgreSQL, which would then drop that key from the
// order, and might walk another index through all rows with other values.
func (w *walk) where(b *builder, pinned, after []any) string {
	first, second := w.keys[0], w.keys[1]
	beyond, within := ">", "<="
	if w.keys[len(pinned)].desc {
		beyond, within = "<", ">="
	}
	var parts []string
	add := func(format string, a ...any) { parts = append(parts, fmt.Sprintf(format, a...)) }
	switch _, postgres := w.d.(postgresDialect); {
	case len(pinned) > 0 && postgres && w.paired:
		add("%s = ANY (ARRAY[%s])", first.key, b.typed(first.column, pinned[0]))
	case len(pinned) > 0:
		add("%s = %s", first.key, b.typed(first.column, pinned[0]))
	case len(after) > 0:
		add("%s %s %s", first.key, beyond, b.typed(first.column, after[0]))
	default:
		add("%s IS NOT NULL", first.key)
	}
	switch {
	case len(pinned) == 2 && len(after) > 0:
		add("(%[1]s, otpd_id) %[2]s (%[3]s, %[4]s) AND %[1]s %[5]s %[3]s", second.key, beyond, b.typed(second.column, pinned[1]), b.param(after[0]), within)
	case len(pinned) == 2:
		add("%[1]s >= %[2]s AND %[1]s <= %[2]s", second.key, b.typed(second.column, pinned[1]))
	case len(pinned) == 1 && len(after) > 0:
		add("%s %s %s", second.key, beyond, b.typed(second.column, after[0]))
	default:
		add("%s IS NOT NULL", second.key)
	}
	return strings.Join(parts, " AND ")
}

func direction(desc bool) string {
	if desc {
		return " DESC"
	}
	return ""
}
