package sqldb

import (
	"fmt"
	"slices"
	"strings"
)

// primaryKey is the index of the ids, which each table has.
var primaryKey = index{column: idColumn, unique: true}

// route is one way to the rows that pass a filter: a range of an index, whose rows are then tested for the rest.
type route struct {
	index  string // its name; empty for the primary key, and in a view
	spans  []span // of the index's columns
	pinned int    // how many of the first spans have only one value
	unique bool   // the index has one column, in which no two rows have the same value
	rest   []span // those that the range does not ensure
}

// routes returns the routes for a filter. If one of them leads to a single row, it is the only one.
func (t *table) routes(f filter) []route {
	var all []route
	for _, ix := range append(slices.Clone(t.indexes), primaryKey) {
		r, ok := newRoute(ix, f)
		switch {
		case !ok || t.hasSpellings(ix):
		case r.single():
			return []route{r}
		case ix.unique && ix.column.key != ix.column.equal: // it is in the order of a locale
		case ix.second != nil: // first, since it may spare reading the rows themselves
			all = slices.Insert(all, 0, r)
		default:
			all = append(all, r)
		}
	}
	return all
}

// hasSpellings reports whether an index has the values of a nocase field, and not the keys that queries ask for.
func (t *table) hasSpellings(ix index) bool {
	col := ix.column
	return col != idColumn && col.nocase() && ix.name == indexName(t.class.Name(), col.field.Name, true)
}

// newRoute returns the route along an index, unless that has a column which the filter is not about.
func newRoute(ix index, f filter) (r route, ok bool) {
	columns := []*column{ix.column}
	if ix.second != nil {
		columns = append(columns, ix.second)
	}
	if !ix.unique {
		columns = append(columns, idColumn)
	}

	r.index = ix.name
	r.unique = ix.unique
	for i, col := range columns {
		s, has := f.span(col)
		if !has {
			return route{}, false
		}
		if r.pinned == i && s.pinned() {
			r.pinned++
		}
		r.spans = append(r.spans, s)
	}

	for _, s := range f.spans {
		if s.narrows() && !slices.Contains(r.ranged(), s) {
			r.rest = append(r.rest, s)
		}
	}
	return r, true
}

// ranged returns the spans that make the range: the pinned ones, and the next.
func (r route) ranged() []span { return r.spans[:min(r.pinned+1, len(r.spans))] }

// single reports whether the range has at most one row.
func (r route) single() bool { return r.unique && r.pinned == 1 }

// leadsBy reports whether the range is in the order of a column.
func (r route) leadsBy(col *column) bool {
	return r.pinned < len(r.spans) && r.spans[r.pinned].column == col
}

// has reports whether the index has exactly some keys after its pinned columns, in any directions.
func (r route) has(keys []sortKey) bool {
	return slices.EqualFunc(r.spans[r.pinned:], keys, func(s span, k sortKey) bool { return s.column == k.column })
}

// yields reports whether reading the range, forwards or backwards, gives its rows in an order.
func (r route) yields(keys []sortKey) bool {
	if r.single() {
		return true
	}
	if r.leadsBy(keys[0].column) && r.unique {
		return true
	}
	return r.has(keys) && !slices.ContainsFunc(keys, func(k sortKey) bool { return k.desc != keys[0].desc })
}

// beats reports whether the range ensures all that another one does, so that it cannot be longer.
func (r route) beats(other route) bool {
	return !slices.ContainsFunc(r.rest, func(s span) bool { return !slices.Contains(other.rest, s) })
}

// unbeaten returns the routes that may be the shortest. Of those that beat each other, it keeps the first.
func unbeaten(routes []route) (kept []route) {
	for _, r := range routes {
		if !slices.ContainsFunc(kept, func(k route) bool { return k.beats(r) }) {
			kept = append(slices.DeleteFunc(kept, r.beats), r)
		}
	}
	return kept
}

// along returns the clauses from FROM to ORDER BY that read the range of a route. They name only the index's columns,
// and ask for its order. So no other index is of use to the database, whatever it believes about the table.
func (b *builder) along(t *table, r route, desc bool) string {
	var terms, order []string
	for i, s := range r.spans {
		key := s.key
		if r.single() {
			key = s.equal
		}
		order = append(order, key+direction(desc))

		if i < r.pinned {
			leads := i == 0 && s.column != idColumn // the parameter for an id has no type to make an array of
			terms = append(terms, b.d.pin(key, b.typed(s.column, s.low.param), leads))
		} else if i == r.pinned && s.narrows() {
			terms = append(terms, b.within(s))
		}
	}

	from := t.name
	if r.index != "" {
		from += b.d.indexedBy(r.index)
	}
	return fmt.Sprintf("FROM %s WHERE %s ORDER BY %s", from, allOf(terms), strings.Join(order, ", "))
}

// limit adds a number of rows as a parameter, so that a prepared statement serves for all numbers. For a bare
// parameter, SQLite would prepare the statement again each time.
func (b *builder) limit(rows int) string { return "CAST(" + b.param(int64(rows)) + " AS bigint)" }

func direction(desc bool) string {
	if desc {
		return " DESC"
	}
	return ""
}
