package table

import (
	"context"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Range is a part of a table, in the order of the keys.
type Range[T any] struct {
	table    Table[T]
	from, to string
}

// Range returns the rows with from <= key < to.
func (t Table[T]) Range(from, to string) Range[T] { return Range[T]{t, from, to} }

// First returns up to n rows from the start of the range. n is at least 1, and within the database's limit for a page.
func (r Range[T]) First(ctx context.Context, n int) ([]Row[T], error) { return r.page(ctx, n, false) }

// Last is First from the end of the range. The row with the highest key comes first.
func (r Range[T]) Last(ctx context.Context, n int) ([]Row[T], error) { return r.page(ctx, n, true) }

// Count returns the number of rows in the range.
func (r Range[T]) Count(ctx context.Context) (int, error) {
	q := wire.DBSelect{Where: r.conditions(), Count: true}
	counted, err := query[*wire.DBCounted](ctx, r.table.bus, r.table.request(q))
	if err != nil {
		return 0, err
	}
	return int(counted.Count), nil
}

func (r Range[T]) page(ctx context.Context, n int, backward bool) ([]Row[T], error) {
	q := wire.DBSelect{
		Where: r.conditions(), Order: []wire.DBOrder{{Field: keyField}}, Limit: uint32(n), Backward: backward,
	}
	found, err := query[*wire.DBFound](ctx, r.table.bus, r.table.request(q))
	if err != nil {
		return nil, err
	}

	rows := make([]Row[T], len(found.Objects))
	for i := range rows {
		rows[i].read(&found.Objects[i])
	}
	return rows, nil
}

func (r Range[T]) conditions() []wire.DBCondition {
	return []wire.DBCondition{
		{Field: keyField, Is: wire.GreaterOrEqual, Value: fields.AppendString(nil, r.from)},
		{Field: keyField, Is: wire.Less, Value: fields.AppendString(nil, r.to)},
	}
}
