package sqldb

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
)

// firstCount is how many rows the race for a count expects at first.
const firstCount = 64

// count compiles a count.
func (j *job) count(p planner, f filter) {
	j.script = func(ctx context.Context, tx transaction) error {
		n, err := p.count(ctx, tx, f)
		j.result.Count = uint64(n)
		return err
	}
}

// rank compiles a rank. It reads the keys of the row, and counts the rows that come before it.
func (j *job) rank(p planner, f filter) error {
	if j.op.Order == nil {
		return fmt.Errorf("%w: a rank needs an order", database.ErrField)
	}
	backward, err := p.t.sortKeys(j.op.Order, true)
	if err != nil {
		return err
	}
	for _, k := range backward {
		f = f.including(k.column)
	}

	j.script = func(ctx context.Context, tx transaction) error {
		own, err := p.keysOf(ctx, tx, p.d.id(j.op.ID), f, backward)
		if err != nil {
			return err
		}

		rank := 1
		for _, part := range f.beyond(backward, own) {
			n, err := p.count(ctx, tx, part)
			if err != nil {
				return err
			}
			rank += n
		}

		j.result.Count = uint64(rank)
		return nil
	}
	return nil
}

// keysOf returns the values that a row has for some keys. The error is database.ErrNotFound unless it passes a filter.
func (p planner) keysOf(ctx context.Context, tx transaction, id any, f filter, keys []sortKey) ([]bound, error) {
	if f.empty {
		return nil, database.ErrNotFound
	}

	var columns, names []string
	for i, k := range keys {
		names = append(names, fmt.Sprint("otpd_own", i))
		columns = append(columns, k.key+" AS "+names[i])
	}

	only := &bound{param: id}
	byID, _ := newRoute(primaryKey, f.with(span{idColumn, only, only}))
	b := p.builder()
	b.text("SELECT %s %s", strings.Join(names, ", "), p.window(b, byID, false, 1, columns...))

	rows, err := p.ask(ctx, tx, b.statement())
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, database.ErrNotFound
	}

	values := make([]bound, len(keys))
	for i, v := range rows[0] {
		values[i].param = v
	}
	return values, nil
}

// count returns the number of rows that pass a filter.
func (p planner) count(ctx context.Context, tx transaction, f filter) (int, error) {
	if f.empty {
		return 0, nil
	}

	routes := unbeaten(p.t.routes(f))
	if len(routes[0].rest) == 0 { // it has beaten all others
		return p.countRange(ctx, tx, f, routes[0])
	}

	shortest := &routes[0]
	if !shortest.single() {
		var err error
		shortest, err = p.race(ctx, tx, routes, firstCount, func(int) (bool, error) { return false, nil })
		if err != nil {
			return 0, err
		}
	}
	if shortest == nil {
		return p.countByScan(ctx, tx, f)
	}

	b := p.builder()
	b.text("SELECT count(*) %s", p.window(b, *shortest, false, noBudget))
	return countIn(p.ask(ctx, tx, b.statement()))
}

// countRange counts the rows of a filter that are exactly the range of a route.
func (p planner) countRange(ctx context.Context, tx transaction, f filter, r route) (int, error) {
	b := p.builder()
	if !slices.ContainsFunc(f.spans, span.narrows) {
		b.text("SELECT count(*) FROM %s", p.t.name)
		return countIn(askAmid(ctx, tx, p.d.scanning(b.statement())))
	}

	// SQLite needs only the index for that, which is cheaper than the table however long the range is.
	if _, sqlite := p.d.(sqliteDialect); sqlite {
		b.text("SELECT count(*) %s", b.along(p.t, r, false))
		return countIn(p.ask(ctx, tx, b.statement()))
	}

	// Left to itself, PostgreSQL may scan the table for a range of a few thousand rows.
	found, err := p.probe(ctx, tx, []route{r}, noBudget)
	if err != nil || found.shortest != nil {
		return found.rows, err
	}
	return p.countByScan(ctx, tx, f)
}

func (p planner) countByScan(ctx context.Context, tx transaction, f filter) (int, error) {
	b := p.builder()
	b.text("SELECT count(*) FROM %s WHERE %s", p.t.name, p.d.scanCondition(b.within(f.spans...)))
	return countIn(askAmid(ctx, tx, p.d.scanning(b.statement())))
}

// countIn takes the results of a statement that counts.
func countIn(rows []sqlRow, err error) (int, error) {
	if err != nil {
		return 0, err
	}
	return asCount(rows[0][0])
}
