package sqldb

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
)

const (
	// growth is the factor by which the budget of a race grows in each round.
	growth = 4
	// shortRange is how many rows a range may have in any table, without a scan of the table being preferred.
	shortRange = 1024
	// noBudget is more rows than a table has.
	noBudget = math.MaxInt32
)

// planner reads the rows of one query, and chooses the indexes for that.
//
// The databases cannot be left to choose. SQLite has no statistics, and PostgreSQL's lag behind: they know nothing of a
// season that began a minute ago. Averages would also misjudge a table with one huge season and one tiny one. So the
// planner looks into the indexes: see race. Its statements then leave the database no choice: see along, and steering.
type planner struct {
	d    dialect
	t    *table
	args []any // the parameters in the name of t: see withImplied
}

func (p planner) builder() *builder { return &builder{d: p.d, args: slices.Clone(p.args)} }

// ask runs a statement that follows the order of an index.
func (p planner) ask(ctx context.Context, tx transaction, s statement) ([]sqlRow, error) {
	return askAmid(ctx, tx, p.d.followingIndexes(s))
}

// askAmid runs a statement between others that change and restore settings, and returns its rows.
func askAmid(ctx context.Context, tx transaction, statements []statement) ([]sqlRow, error) {
	answers, err := exchange(ctx, tx, statements)
	if err != nil {
		return nil, err
	}
	return answers[len(answers)/2], nil
}

// race finds a cheap way to the rows of a filter, for a small multiple of what that way costs. It has rounds with a
// growing budget of rows. Each looks for a route whose whole range is within the budget. If there is none, it calls
// walk, which may try to find enough rows at the beginning of a range, and reports whether it has.
//
// race returns the shortest route. It returns nil if walk has succeeded, or if all ranges are so long that it is
// cheaper to scan the table.
func (p planner) race(
	ctx context.Context, tx transaction, routes []route, wanted int, walk func(budget int) (bool, error),
) (*route, error) {
	// The first look only tells whether a range has no more rows than are wanted. It is much cheaper than a walk.
	look, budget := wanted+1, growth*wanted
	for {
		found, err := p.probe(ctx, tx, routes, look)
		if err != nil || found.shortest != nil {
			return found.shortest, err
		}
		if found.rows < look { // the probe has stopped short of its budget
			return nil, nil
		}

		done, err := walk(budget)
		if err != nil || done {
			return nil, err
		}

		budget *= growth
		look = budget
	}
}

// probed is the outcome of a probe.
type probed struct {
	shortest *route // nil if no range has ended
	rows     int    // in that range, or else how many each range has at least
}

// probe counts the entries in the ranges of some routes, in one statement. It stops at a budget, or earlier if a scan
// of the table would be cheaper than that many rows. No range is read further than the shortest one before it.
func (p planner) probe(ctx context.Context, tx transaction, routes []route, budget int) (probed, error) {
	b := p.builder()
	limit := b.limit(budget)
	if budget > shortRange {
		limit = p.d.belowScan(p.t, limit)
	}

	b.text("WITH otpd_0 AS MATERIALIZED (SELECT %s AS n)", limit)
	counts := []string{"(SELECT n FROM otpd_0)"}
	for i, r := range routes {
		entries := fmt.Sprintf("SELECT 1 %s LIMIT %s", b.along(p.t, r, false), counts[i])
		b.text(", otpd_%d AS MATERIALIZED (SELECT count(*) AS n FROM (%s) AS otpd_range)", i+1, entries)
		counts = append(counts, fmt.Sprintf("(SELECT n FROM otpd_%d)", i+1))
	}
	b.text(" SELECT %s", strings.Join(counts, ", "))

	rows, err := p.ask(ctx, tx, b.statement())
	if err != nil {
		return probed{}, err
	}

	var found probed
	for i, v := range rows[0] {
		n, err := asCount(v)
		if err != nil {
			return probed{}, err
		}
		if i > 0 && n < found.rows {
			found.shortest = &routes[i-1]
		}
		found.rows = n
	}
	return found, nil
}

func asCount(v any) (int, error) {
	n, ok := asInt(v)
	if !ok {
		return 0, fmt.Errorf("%w: a %T as a count", database.ErrValue, v)
	}
	return int(n), nil
}

// window returns the clauses FROM and WHERE for those of the first rows of a route that pass the rest of its filter.
// The rows have the given columns.
func (p planner) window(b *builder, r route, desc bool, budget int, columns ...string) string {
	columns = append(slices.Clone(columns), "("+b.within(r.rest...)+") AS otpd_match")
	return fmt.Sprintf("FROM (SELECT %s %s LIMIT %s) AS otpd_window WHERE otpd_match",
		strings.Join(columns, ", "), b.along(p.t, r, desc), b.limit(budget))
}
