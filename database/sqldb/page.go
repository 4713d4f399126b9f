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
}

// sortKeys returns the keys of a query's order. The last one is the id: rows with equal values are in ascending order
// of their ids, in both directions, unless the query is a backward select.
func (t *table) sortKeys(order *database.Order, backward bool) (keys []sortKey, err error) {
	for o := order; o != nil && len(keys) < 2; o = o.Then {
		col, err := t.indexed(o.Field)
		if err != nil {
			return nil, err
		}
		keys = append(keys, sortKey{col, o.Desc != backward})
	}
	return append(keys, sortKey{idColumn, backward}), nil
}

// after returns the comparison of the values that come after another one.
func (k sortKey) after() wire.Comparison {
	if k.desc {
		return wire.Less
	}
	return wire.Greater
}

// pager reads one page of a find, list or select.
type pager struct {
	planner
	columns []*column // that are wanted
}

// page compiles a find, list or select.
func (j *job) page(p planner, f filter) error {
	keys, err := p.t.sortKeys(j.op.Order, j.op.Backward)
	if err != nil {
		return err
	}
	for _, k := range keys {
		f = f.including(k.column)
	}

	parts, err := partsAfter(p.d, j.op, f, keys)
	if err != nil {
		return err
	}

	pg, limit := pager{p, p.t.wanted(j.op)}, limitOf(j.op)
	if len(parts) == 1 {
		if s, ok := pg.atOnce(parts[0], keys, limit); ok { // it can share an exchange with other jobs
			j.statements = p.d.followingIndexes(s)
			j.finish = func(answers [][]sqlRow) error { return j.found(answers[len(answers)/2], pg.columns) }
			return nil
		}
	}

	j.script = func(ctx context.Context, tx transaction) error {
		var page []sqlRow
		for i := 0; i < len(parts) && len(page) < limit; i++ {
			rows, err := pg.first(ctx, tx, parts[i], keys, limit-len(page))
			if err != nil {
				return err
			}
			page = append(page, rows...)
		}
		return j.found(page, pg.columns)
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

// partsAfter returns the filters for the rows that follow the previous page, in their order.
func partsAfter(d dialect, op *database.Op, f filter, keys []sortKey) ([]filter, error) {
	isFirstPage := op.After.IsZero()
	if op.Order != nil {
		isFirstPage = op.Order.Value == nil
	}
	if isFirstPage {
		return f.beyond(nil, nil), nil
	}

	var last []bound
	for o := op.Order; len(last) < len(keys)-1; o = o.Then {
		value, err := keys[len(last)].boundAt(d, o.Value)
		if err != nil {
			return nil, err
		}
		last = append(last, value)
	}
	return f.beyond(keys, append(last, bound{param: d.id(op.After)})), nil
}

// beyond splits the rows that come after some values of the keys: first those that differ only in the last key, and
// last those that differ in the first. Each part is one range of an index, which a condition with OR would not be.
// Without keys, there is one part with all rows. Empty parts are left out.
func (f filter) beyond(keys []sortKey, values []bound) (parts []filter) {
	if len(keys) == 0 {
		parts = []filter{f}
	}
	for i, k := range keys {
		parts = slices.Insert(parts, 0, f.and(k.column, k.after(), values[i]))
		f = f.and(k.column, wire.Equal, values[i])
	}
	return slices.DeleteFunc(parts, func(part filter) bool { return part.empty })
}

// unpinned returns the keys in which the rows of a filter can differ.
func unpinned(f filter, keys []sortKey) []sortKey {
	return slices.DeleteFunc(slices.Clone(keys), func(k sortKey) bool { return f.pins(k.column) })
}

// walks returns the best of those routes that are in the order of the first key.
func walks(routes []route, keys []sortKey) []route {
	var ordered []route
	for _, r := range routes {
		switch {
		case r.single() || r.has(keys):
			ordered = slices.Insert(ordered, 0, r)
		case r.leadsBy(keys[0].column):
			ordered = append(ordered, r)
		}
	}
	return unbeaten(ordered)
}

// atOnce returns the statement for the first n rows of a filter, if one range has just these rows, and in order.
func (p pager) atOnce(f filter, keys []sortKey, n int) (statement, bool) {
	keys = unpinned(f, keys)
	for _, r := range walks(p.t.routes(f), keys) {
		if r.yields(keys) && len(r.rest) == 0 {
			return p.walk(r, keys, n, n), true
		}
	}
	return statement{}, false
}

// first returns the first n rows of a filter. It either walks a range that is in the right order until it has enough
// rows, or sorts all rows of the shortest range, whichever reads fewer.
func (p pager) first(ctx context.Context, tx transaction, f filter, keys []sortKey, n int) ([]sqlRow, error) {
	keys = unpinned(f, keys)
	routes := p.t.routes(f)

	if ordered := walks(routes, keys); len(ordered) == 1 && (len(ordered[0].rest) == 0 || ordered[0].single()) {
		top, err := p.ask(ctx, tx, p.walk(ordered[0], keys, n, n))
		if err != nil || len(top) < n || ordered[0].yields(keys) {
			return top, err
		}
		return p.replaceEdge(ctx, tx, f, keys, top)
	}

	var page []sqlRow
	shortest, err := p.race(ctx, tx, walkedLast(unbeaten(routes), keys), n, func(budget int) (_ bool, err error) {
		page, err = p.tryWalks(ctx, tx, f, keys, n, budget)
		return page != nil, err
	})

	switch {
	case err != nil || page != nil:
		return page, err
	case shortest != nil:
		return p.ask(ctx, tx, p.sort(*shortest, keys, n))
	}
	return askAmid(ctx, tx, p.d.scanning(p.scan(f, keys, n)))
}

// tryWalks returns the first n rows of a filter if a walk finds that many within a budget, and otherwise nil.
func (p pager) tryWalks(
	ctx context.Context, tx transaction, f filter, keys []sortKey, n, budget int,
) ([]sqlRow, error) {
	keys = unpinned(f, keys)
	for _, r := range walks(p.t.routes(f), keys) {
		top, err := p.ask(ctx, tx, p.walk(r, keys, n, budget))
		switch {
		case err != nil:
			return nil, err
		case len(top) == n && r.yields(keys):
			return top, nil
		case len(top) == n:
			return p.replaceEdge(ctx, tx, f, keys, top)
		case !r.yields(keys) && budget > growth*n: // after the first walk, another probe is the better bet
			page, err := p.tryTies(ctx, tx, f, r, keys, n, budget)
			if err != nil || page != nil {
				return page, err
			}
		}
	}
	return nil, nil
}

// tryTies is tryWalks for the rows with one value of the first key, if a walk has spent the second half of its budget
// on them. It has not read them in their order, and may have begun at the end where none passes the filter.
func (p pager) tryTies(
	ctx context.Context, tx transaction, f filter, r route, keys []sortKey, n, budget int,
) ([]sqlRow, error) {
	b, by := p.builder(), keys[0]
	valueAt := func(row int) string {
		return fmt.Sprintf("(SELECT %s %s LIMIT 1 OFFSET %s)", by.key, b.along(p.t, r, by.desc), b.limit(row))
	}
	b.text("SELECT otpd_end FROM (SELECT %s AS otpd_end LIMIT 1) AS otpd_walk", valueAt(budget))
	b.text(" WHERE otpd_end = %s", valueAt(budget/2))

	end, err := p.ask(ctx, tx, b.statement())
	if err != nil || len(end) == 0 {
		return nil, err
	}

	value := bound{param: end[0][0]}
	ties, err := p.tryWalks(ctx, tx, f.and(by.column, wire.Equal, value), keys, n, budget)
	if err != nil || ties == nil {
		return nil, err
	}

	before, err := p.first(ctx, tx, f.and(by.column, sortKey{desc: !by.desc}.after(), value), keys, n)
	if err != nil {
		return nil, err
	}
	return append(before, ties...)[:n], nil
}

// walkedLast returns the routes with those at the end that are in the order of the first key. These tend to be the
// long ones, and a probe reads little of those that come after a short one.
func walkedLast(routes []route, keys []sortKey) []route {
	var walked, others []route
	for _, r := range routes {
		if r.leadsBy(keys[0].column) {
			walked = append(walked, r)
		} else {
			others = append(others, r)
		}
	}
	return append(others, walked...)
}

// replaceEdge corrects a full page from a walk that was in the order of only the first key. Such a walk has found all
// rows with each value of that key, except for the last value: the edge. The first rows with that one are a query of
// their own, in the order of the other keys. So a page is cheap in any directions, however many values are equal.
func (p pager) replaceEdge(
	ctx context.Context, tx transaction, f filter, keys []sortKey, top []sqlRow,
) ([]sqlRow, error) {
	n, last := len(top), top[len(top)-1]
	edge := bound{param: last[len(last)-1]}
	before := slices.DeleteFunc(top, func(r sqlRow) bool { return r[len(r)-1] != nil })

	rest, err := p.first(ctx, tx, f.and(keys[0].column, wire.Equal, edge), keys, n-len(before))
	return append(before, rest...), err
}

// walk returns the statement for the first n rows that pass the filter, among a budget of rows at the beginning of a
// route. Unless the route yields the order, each row ends with the first key if it is of the edge, and else with NULL.
func (p pager) walk(r route, keys []sortKey, n, budget int) statement {
	b, desc := p.builder(), keys[0].desc
	if r.yields(keys) && len(r.rest) == 0 {
		b.text("SELECT %s %s LIMIT %s", selectList(p.columns), b.along(p.t, r, desc), b.limit(n))
		return b.statement()
	}

	var indexed []sortKey
	for _, s := range r.spans {
		indexed = append(indexed, sortKey{s.column, desc})
	}
	window := p.window(b, r, desc, budget, p.inner(indexed, keys)...)
	top := fmt.Sprintf("%s ORDER BY %s LIMIT %s", window, orderBy(indexed, alias), b.limit(n))
	if r.yields(keys) {
		b.text("SELECT %s %s", selectList(p.columns), top)
		return b.statement()
	}

	key := alias(keys[0].column)
	edge := fmt.Sprintf("(SELECT %s FROM otpd_top ORDER BY 1%s LIMIT 1)", key, direction(!desc))
	b.text("WITH otpd_top AS MATERIALIZED (SELECT * %s)", top)
	b.text(" SELECT %s, CASE WHEN %s = %s THEN %[2]s END FROM otpd_top", selectList(p.columns), key, edge)
	b.text(" ORDER BY %s", orderBy(keys, alias))
	return b.statement()
}

// sort returns the statement for the first n of all rows of a route that pass the filter.
func (p pager) sort(r route, keys []sortKey, n int) statement {
	b := p.builder()
	window := p.window(b, r, false, noBudget, p.inner(keys)...)
	b.text("SELECT %s %s ORDER BY %s LIMIT %s", selectList(p.columns), window, orderBy(keys, alias), b.limit(n))
	return b.statement()
}

// scan returns the statement for the first n of all rows of the table that pass a filter.
func (p pager) scan(f filter, keys []sortKey, n int) statement {
	b := p.builder()
	order := orderBy(keys, func(col *column) string { return unindexed(col.key) })
	b.text("SELECT %s FROM %s", selectList(p.columns), p.t.name)
	b.text(" WHERE %s ORDER BY %s LIMIT %s", p.d.scanCondition(b.within(f.spans...)), order, b.limit(n))
	return b.statement()
}

// inner returns the columns of a window: what the select list is made from, and the keys of some orders.
func (p pager) inner(orders ...[]sortKey) []string {
	list := []string{"otpd_id", "otpd_version"}
	for _, col := range p.columns {
		list = append(list, col.name)
	}

	for _, k := range slices.Concat(orders...) {
		if key := k.key + " AS " + alias(k.column); !slices.Contains(list, key) {
			list = append(list, key)
		}
	}
	return list
}

// alias returns the name that the key of a column has in a window.
func alias(col *column) string {
	if col == idColumn {
		return "otpd_key"
	}
	return fmt.Sprintf("otpd_key%d", col.field.Number)
}

func orderBy(keys []sortKey, name func(*column) string) string {
	var terms []string
	for _, k := range keys {
		terms = append(terms, name(k.column)+direction(k.desc))
	}
	return strings.Join(terms, ", ")
}
