package sqldb

import (
	"context"
	"fmt"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

var (
	_ database.Querier         = (*Backend)(nil)
	_ database.ExtendedQuerier = (*Backend)(nil)
)

// CanQuery implements database.Querier.
func (*Backend) CanQuery() bool { return true }

// CanQueryExtended implements database.ExtendedQuerier.
func (*Backend) CanQueryExtended() bool { return true }

// isSearch reports whether an operation is a find, list, select, count or rank.
func isSearch(op *database.Op) bool {
	switch op.Kind {
	case database.OpFind, database.OpList, database.OpSelect, database.OpCount, database.OpRank:
		return true
	}
	return false
}

// conditionsOf returns the conditions of a find, list, select, count or rank.
func conditionsOf(op *database.Op) []database.Condition {
	switch op.Kind {
	case database.OpFind:
		return []database.Condition{{Field: op.Field, Is: wire.Equal, Value: op.Value}}
	case database.OpList:
		return nil
	}
	return op.Where
}

// query compiles a find, list, select, count or rank. args are the parameters in the name of t: see withImplied.
func (j *job) query(d dialect, t *table, args ...any) error {
	if walksPlace(d, j.op) {
		return j.placePage(d, t, j.op.Where[0])
	}
	if j.op.Kind == database.OpFind {
		col, err := t.indexed(j.op.Field)
		if err == nil && !col.nocase() { // another spelling may be outside of the limits
			err = col.check(j.op.Value)
		}
		if err != nil {
			return err
		}
	}

	f, err := newFilter(d, t, conditionsOf(j.op))
	if err != nil {
		return err
	}

	p := planner{d: d, t: t, args: args}
	switch j.op.Kind {
	case database.OpCount:
		j.count(p, f)
		return nil
	case database.OpRank:
		return j.rank(p, f)
	}
	return j.page(p, f)
}

// indexed returns the index or unique field with the number.
func (t *table) indexed(n fields.Number) (*column, error) {
	col, err := t.column(n)
	if err == nil && !col.field.Keywords.Any(fields.Index|fields.Unique) {
		return nil, fmt.Errorf("%w: %s", database.ErrNotIndexed, col.field)
	}
	return col, err
}

// keyOf returns the parameter that is compared with the key of a column. The value need not be within the limits of the field.
func (c *column) keyOf(d dialect, encoded []byte) (any, error) {
	if err := c.field.Type.Bare().Check(encoded); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", database.ErrValue, c.field, err)
	}
	v, err := c.param(d, encoded)
	if text, ok := v.(string); ok && c.nocase() {
		v = database.Key(c.field, text)
	}
	return v, err
}

// sought adds the key of an encoded value as a parameter.
func (b *builder) sought(col *column, encoded []byte) (string, error) {
	key, err := col.keyOf(b.d, encoded)
	return b.typed(col, key), err
}

// typed adds a parameter of a column's type.
func (b *builder) typed(col *column, v any) string { return fmt.Sprintf(col.write, b.param(v)) }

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
