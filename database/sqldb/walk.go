package sqldb

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/wire"
)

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
