package sqldb

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/storedvalue"
	"github.com/otpd/otpd/internal/stored/valueorder"
	"github.com/otpd/otpd/wire"
)

// idColumn is otpd_id as the last key of each order and each index. It has no field.
var idColumn = &column{name: "otpd_id", key: "otpd_id", equal: "otpd_id", write: "%s"}

// filter is what a query asks of a row, as one span of values for each column. However many conditions a column has,
// its span is one range of an index. A filter is immutable.
type filter struct {
	spans []span
	empty bool // the conditions contradict each other
}

// span is a range of the values of a column. It never includes NULL.
type span struct {
	*column
	low, high *bound // nil: no limit. A span with one value has the same pointer in both
}

// bound is one end of a span.
type bound struct {
	param  any
	strict bool // the value itself is outside

	// encoded is for comparing the bound with others. It is nil for an id, and for a value that was read from a row.
	// Such a bound must lie within the span that it narrows.
	encoded []byte
}

// pinned reports whether the span has only one value.
func (s span) pinned() bool { return s.low != nil && s.low == s.high }

// narrows reports whether any row can be outside of the span. A query never sees NULL in place of an implied value:
// see search.
func (s span) narrows() bool {
	switch {
	case s.low != nil || s.high != nil:
		return true
	case s.column == idColumn:
		return false
	}
	return s.nocase() || database.Implied(s.field) == nil
}

// newFilter returns the filter for some conditions.
func newFilter(d dialect, t *table, where []database.Condition) (filter, error) {
	var f filter
	for _, c := range where {
		col, err := t.indexed(c.Field)
		if err != nil {
			return f, err
		}
		if c.Is.String() == "" || (c.Is == wire.Prefix && col.field.Type.Kind() != fields.KindString) {
			return f, fmt.Errorf("%w: %s: comparison %d", database.ErrValue, col.field, c.Is)
		}

		value, err := col.boundAt(d, c.Value)
		if err != nil {
			return f, err
		}
		if c.Is != wire.Prefix {
			f = f.and(col, c.Is, value)
			continue
		}

		// A range, because LIKE has wildcards, and uses an index only under some settings.
		f = f.and(col, wire.GreaterOrEqual, value)
		if end := prefixEnd(value.param.(string)); end != "" {
			f = f.and(col, wire.Less, textBound(end))
		}
	}
	return f.including(idColumn), nil
}

// prefixEnd returns the first text after all those with a prefix, or "" if there is none. It counts in characters,
// since PostgreSQL takes only valid UTF-8, whose bytes have the same order.
func prefixEnd(prefix string) string {
	prefix = strings.TrimRight(prefix, string(unicode.MaxRune))
	last, size := utf8.DecodeLastRuneInString(prefix)
	if size == 0 {
		return ""
	}
	for last++; !utf8.ValidRune(last); { // surrogates
		last++
	}
	return prefix[:len(prefix)-size] + string(last)
}

// boundAt returns the bound for an encoded value of the column's field.
func (c *column) boundAt(d dialect, encoded []byte) (bound, error) {
	param, err := c.keyOf(d, encoded)
	if err != nil {
		return bound{}, err
	}
	if c.field.Type.Kind() == fields.KindString {
		return textBound(param.(string)), nil
	}

	normal, err := storedvalue.Normal(c.field.Type, encoded)
	if err != nil {
		return bound{}, fmt.Errorf("%w: %s: %w", database.ErrValue, c.field, err)
	}
	return bound{param: param, encoded: normal}, nil
}

func textBound(key string) bound { return bound{param: key, encoded: fields.AppendString(nil, key)} }

// span returns the span of a column, and whether the filter has one.
func (f filter) span(col *column) (span, bool) {
	for _, s := range f.spans {
		if s.column == col {
			return s, true
		}
	}
	return span{column: col}, false
}

// pins reports whether the filter allows only one value in a column.
func (f filter) pins(col *column) bool {
	s, _ := f.span(col)
	return s.pinned()
}

// including returns the filter for those rows that also have a value in a column.
func (f filter) including(col *column) filter {
	s, _ := f.span(col)
	return f.with(s)
}

// with returns the filter with a new span for one column.
func (f filter) with(s span) filter {
	f.spans = slices.Clone(f.spans)
	if i := slices.IndexFunc(f.spans, func(old span) bool { return old.column == s.column }); i >= 0 {
		f.spans[i] = s
	} else {
		f.spans = append(f.spans, s)
	}
	return f
}

// and returns the filter with a further condition, which is not a prefix.
func (f filter) and(col *column, is wire.Comparison, value bound) filter {
	s, _ := f.span(col)
	value.strict = is == wire.Less || is == wire.Greater

	if is != wire.Less && is != wire.LessOrEqual {
		s.low = s.tighter(s.low, &value, +1)
	}
	if is != wire.Greater && is != wire.GreaterOrEqual {
		s.high = s.tighter(s.high, &value, -1)
	}

	switch order, known := s.compare(s.low, s.high); {
	case !known || order < 0:
	case order == 0 && !s.low.strict && !s.high.strict:
		s.high = s.low
	default:
		f.empty = true
	}
	return f.with(s)
}

// tighter returns the bound that admits fewer values. inward is +1 for lower bounds, and -1 for upper ones.
func (s span) tighter(old, next *bound, inward int) *bound {
	order, known := s.compare(next, old)
	if !known || order*inward > 0 || (order == 0 && next.strict) {
		return next
	}
	return old
}

// compare compares the values of two bounds, if both exist and are encoded.
func (s span) compare(a, b *bound) (order int, known bool) {
	if a == nil || b == nil || a.encoded == nil || b.encoded == nil {
		return 0, false
	}
	return valueorder.Compare(s.field.Type, a.encoded, b.encoded), true
}

// within returns the condition that a row is in all of some spans, and adds its parameters.
func (b *builder) within(spans ...span) string {
	var terms []string
	for _, s := range spans {
		switch {
		case !s.narrows():
		case s.pinned():
			terms = append(terms, s.equal+" = "+b.typed(s.column, s.low.param))
		case s.low == nil && s.high == nil:
			terms = append(terms, s.key+" IS NOT NULL")
		default:
			terms = append(terms, b.limited(s, s.low, ">")...)
			terms = append(terms, b.limited(s, s.high, "<")...)
		}
	}
	return allOf(terms)
}

// limited returns the comparison with one end of a span, if it has that end.
func (b *builder) limited(s span, end *bound, operator string) []string {
	if end == nil {
		return nil
	}
	if !end.strict {
		operator += "="
	}
	return []string{s.key + " " + operator + " " + b.typed(s.column, end.param)}
}

func allOf(terms []string) string {
	if len(terms) == 0 {
		return "1 = 1"
	}
	return strings.Join(terms, " AND ")
}
