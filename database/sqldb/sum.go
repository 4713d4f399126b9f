package sqldb

import (
	"context"
	"fmt"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Addend is what Sum adds up over the rows of exactly one class.
type Addend struct {
	Class *do.Class
	Field *do.Field // a db field with a number, or with a map from strings to numbers; nil: rows are counted
	Key   string    // of the map's entry, without quotation marks and backslashes
}

// Sum returns the total of each addend. All totals come from one snapshot, so they have all or nothing of each transaction. It scans each
// table once, and does not block writers. A row that lacks a required field counts with the field's initial value, as its object would.
//
// Errors wrap database.ErrClass or database.ErrField if an addend cannot be added up.
func (b *Backend) Sum(ctx context.Context, addends []Addend) ([]float64, error) {
	if len(addends) == 0 {
		return nil, nil
	}
	q := builder{d: b.d}
	var tables []*table
	totals, names := map[*table][]string{}, make([]string, len(addends))
	for i, a := range addends {
		t := b.tables.of(a.Class)
		if t == nil {
			return nil, fmt.Errorf("database: sum: %w: %s", database.ErrClass, a.Class)
		}
		total, err := b.total(&q, t, a)
		if err != nil {
			return nil, fmt.Errorf("database: sum: %w", err)
		}
		if totals[t] == nil {
			tables = append(tables, t)
		}
		names[i] = fmt.Sprintf("otpd_%d", i)
		totals[t] = append(totals[t], fmt.Sprintf("CAST(coalesce(%s, 0) AS double precision) AS %s", total, names[i]))
	}
	scans := make([]string, len(tables))
	for i, t := range tables {
		scans[i] = fmt.Sprintf("(SELECT %s FROM %s) AS otpd_t%d", strings.Join(totals[t], ", "), t.name, i)
	}
	rows, err := b.readRows(ctx, "sum", "SELECT "+strings.Join(names, ", ")+" FROM "+strings.Join(scans, ", "), q.args...)
	if err != nil {
		return nil, err
	}
	sums := make([]float64, len(addends))
	for i, v := range rows[0] {
		var ok bool
		if sums[i], ok = v.(float64); !ok {
			return nil, fmt.Errorf("database: sum: %w: a %T as a total", database.ErrValue, v)
		}
	}
	return sums, nil
}

// total returns the aggregate for an addend.
func (b *Backend) total(q *builder, t *table, a Addend) (string, error) {
	if a.Field == nil {
		return "count(*)", nil
	}
	col, err := t.column(a.Field.Number)
	if err != nil {
		return "", err
	}
	value, typ := col.name, col.field.Type
	if col.field.Keywords.Has(fields.Required) {
		initial, err := col.param(b.d, col.field.Initial())
		if err != nil {
			return "", err
		}
		value = fmt.Sprintf("coalesce(%s, %s)", value, fmt.Sprintf(col.write, q.param(initial)))
	}
	isMap := typ.Kind() == fields.KindMap && typ.Elem().Numeric()
	switch {
	case a.Key == "" && typ.Numeric():
	case a.Key == "" && isMap:
		return "", fmt.Errorf("%w: %s is a map: name an entry, as in %[2]s[sword]", database.ErrField, col.field)
	case a.Key == "":
		return "", fmt.Errorf("%w: %s is not a number", database.ErrField, col.field)
	case !isMap || strings.ContainsAny(a.Key, `"\`):
		return "", fmt.Errorf("%w: %s has no number with the key %q", database.ErrField, col.field, a.Key)
	case b.isPostgres():
		value = fmt.Sprintf("(%s ->> %s::text)", value, q.param(a.Key))
	default:
		value = fmt.Sprintf("json_extract(%s, %s)", value, q.param(`$."`+a.Key+`"`))
	}
	switch {
	case !b.isPostgres():
		return "total(" + value + ")", nil // sum would fail on overflow
	case isMap || typ.Kind() == fields.KindFloat32: // a sum of reals would be a real
		return "sum(" + value + "::double precision)", nil
	}
	return "sum(" + value + ")", nil
}
