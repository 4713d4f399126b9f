package sqldb

import (
	"fmt"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/fields"
)

var _ database.Querier = (*Backend)(nil)

// CanQuery implements database.Querier.
func (*Backend) CanQuery() bool { return true }

// query selects, counts or ranks.
func (j *job) query(d dialect, t *table) error {
	b := builder{d: d}
	condition, err := b.conditions(t, j.op.Where)
	if err != nil {
		return err
	}
	switch j.op.Kind {
	case database.OpSelect:
		return j.page(d, t, strings.TrimPrefix(condition, " AND "), t.wanted(j.op), b.args...)
	case database.OpCount:
		b.text("SELECT count(*) FROM %s%s", t.name, strings.Replace(condition, " AND ", " WHERE ", 1))
	default:
		if err := b.rank(t, j.op, condition); err != nil {
			return err
		}
	}
	j.statements = []statement{b.statement()}
	j.finish = func(answers [][]sqlRow) error {
		if len(answers[0]) == 0 {
			return database.ErrNotFound
		}
		n, ok := asInt(answers[0][0][0])
		if !ok {
			return fmt.Errorf("%w: a %T as a count", database.ErrValue, answers[0][0][0])
		}
		j.result.Count = uint64(n)
		return nil
	}
	return nil
}

// conditions adds the values of conditions as parameters, and returns their text, each after " AND ".
func (b *builder) conditions(t *table, where []database.Condition) (string, error) {
	var text strings.Builder
	for _, c := range where {
		col, err := t.indexed(c.Field)
		if err != nil {
			return "", err
		}
		if c.Is.String() == "" {
			return "", fmt.Errorf("%w: comparison %d", database.ErrValue, c.Is)
		}
		value, err := b.sought(col, c.Value)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&text, " AND %s %s %s", col.key, c.Is, value)
	}
	return text.String(), nil
}

// rank counts the rows with a better value, and those with the same value up to the row itself. Each is one range of the index, which a
// condition with OR would not be. The statement has no row if the ranked one is not in the order.
func (b *builder) rank(t *table, op *database.Op, condition string) error {
	if op.Order == nil {
		return fmt.Errorf("%w: a rank needs an order", database.ErrField)
	}
	col, err := t.indexed(op.Order.Field)
	if err != nil {
		return err
	}
	better := "<"
	if op.Order.Desc {
		better = ">"
	}
	b.text("SELECT (SELECT count(*) FROM %[1]s WHERE %[2]s %[3]s otpd_own.%[2]s%[4]s)"+
		" + (SELECT count(*) FROM %[1]s WHERE %[2]s = otpd_own.%[2]s AND otpd_id <= otpd_own.otpd_id%[4]s)"+
		" FROM %[1]s AS otpd_own WHERE otpd_id = %[5]s AND %[2]s IS NOT NULL%[4]s",
		t.name, col.key, better, condition, b.param(b.d.id(op.ID)))
	return nil
}

// indexed returns the index or unique field with the number.
func (t *table) indexed(n fields.Number) (*column, error) {
	col, err := t.column(n)
	if err == nil && !col.field.Keywords.Any(fields.Index|fields.Unique) {
		return nil, fmt.Errorf("%w: %s", database.ErrNotIndexed, col.field)
	}
	return col, err
}

// sought adds a parameter that is compared with the key of a column. The value need not be within the limits of the field.
func (b *builder) sought(col *column, encoded []byte) (string, error) {
	if err := col.field.Type.Bare().Check(encoded); err != nil {
		return "", fmt.Errorf("%w: %s: %w", database.ErrValue, col.field, err)
	}
	v, err := col.param(b.d, encoded)
	if text, ok := v.(string); ok && col.nocase() {
		v = database.Fold(text)
	}
	return fmt.Sprintf(col.write, b.param(v)), err
}
