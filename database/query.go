package database

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/lookalike"
	"github.com/otpd/otpd/internal/stored/unicode15"
	"github.com/otpd/otpd/internal/stored/valueorder"
	"github.com/otpd/otpd/wire"
)

// Querier is a Backend whose Do knows [OpSelect], [OpCount] and [OpRank], and which compares nocase fields by [Fold]. It is optional.
// With another backend the database role refuses such queries, and schemas with such fields.
type Querier interface {
	// CanQuery reports whether it does. A backend that wraps another one can ask that.
	CanQuery() bool
}

// ExtendedQuerier is a Querier that also knows [wire.Prefix], [Order.Then] and [Implied] values, and compares nocase fields by [Key]. It is
// optional. With another backend the database role refuses such queries, and schemas with nolookalike fields.
type ExtendedQuerier interface {
	// CanQueryExtended reports whether it does. A backend that wraps another one can ask that.
	CanQueryExtended() bool
}

// Implied returns the value that queries see in a row that has none of an index or unique field, because the row is older than the field or
// than the program that made it. That is the default, or the zero of a required field. It is nil for all other fields.
//
// Backends write this value to such rows, unless the field is unique: any number of rows may lack a unique value.
func Implied(f *do.Field) []byte {
	if !f.Keywords.Any(fields.Index|fields.Unique) || !f.Keywords.Has(fields.Required) && f.Default == nil {
		return nil
	}
	return f.Initial()
}

// Condition compares an index or unique field with a value, in the order that [Order] describes. The value need not be within the
// field's limits. A row without a value meets no condition, unless the field has an [Implied] one.
type Condition struct {
	Field fields.Number
	Is    wire.Comparison
	Value []byte
}

// Holds reports whether a value of the condition's field f meets it. Both values have been checked.
func (c Condition) Holds(f *do.Field, value []byte) bool {
	value, sought := keyOf(f, value), keyOf(f, c.Value)
	if c.Is == wire.Prefix {
		text, _, _ := fields.ReadString(value)
		prefix, _, _ := fields.ReadString(sought)
		return strings.HasPrefix(string(text), string(prefix))
	}
	return holds(c.Is, valueorder.Compare(f.Type, value, sought))
}

// withoutNUL returns a condition that the same rows meet, and whose text has no NUL character. PostgreSQL cannot compare with such a text, and
// no row has one. It comes right after its part before the NUL.
func (c Condition) withoutNUL(f *do.Field) Condition {
	if !f.Type.HoldsNUL(c.Value) {
		return c
	}
	text, _, _ := fields.ReadString(c.Value) // it was checked, and lists have no index
	before, _, _ := strings.Cut(string(text), "\x00")
	switch c.Is {
	case wire.Less, wire.LessOrEqual:
		c.Is = wire.LessOrEqual
	case wire.Greater, wire.GreaterOrEqual:
		c.Is = wire.Greater
	default:
		c.Is, before = wire.Less, ""
	}
	c.Value = fields.AppendString(nil, before)
	return c
}

// isQuery reports whether the operation needs a Querier.
func (op Op) isQuery() bool { return op.Kind == OpSelect || op.Kind == OpCount || op.Kind == OpRank }

// isExtended reports whether the operation needs an ExtendedQuerier.
func (op Op) isExtended() bool {
	return op.Order != nil && op.Order.Then != nil || slices.ContainsFunc(op.Where, func(c Condition) bool { return c.Is == wire.Prefix })
}

var (
	errNoQuerier         = fmt.Errorf("%w: the backend is no database.Querier", ErrFailed)
	errNoExtendedQuerier = fmt.Errorf("%w: the backend is no database.ExtendedQuerier", ErrFailed)
)

// canQuery reports whether a backend is a Querier.
func canQuery(b Backend) bool {
	if n, ok := b.(*numbered); ok {
		b = n.Backend
	}
	q, ok := b.(Querier)
	return ok && q.CanQuery()
}

// canQueryExtended reports whether a backend is an ExtendedQuerier.
func canQueryExtended(b Backend) bool {
	if n, ok := b.(*numbered); ok {
		b = n.Backend
	}
	q, ok := b.(ExtendedQuerier)
	return ok && q.CanQueryExtended()
}

// query selects, counts or ranks the objects of exactly one class that meet some conditions.
func (s *State) query(m *wire.Message, b *wire.DBSelect, out *wire.Outbox) error {
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}
	class := s.schema.ByNumber(b.Class)
	switch {
	case class == nil:
		return s.fail(r, wire.CodeNoClass, "", out)
	case !stores(class):
		return s.fail(r, wire.CodeNoClass, class.Name()+" has no db field", out)
	case len(b.Where) > MaxConditions:
		return s.fail(r, wire.CodeMalformed, fmt.Sprintf("%d conditions: the limit is %d", len(b.Where), MaxConditions), out)
	case !b.Rank.IsZero() && (b.Count || len(b.Order) == 0):
		return s.fail(r, wire.CodeMalformed, "a rank needs an order, and is no count", out)
	}
	order, code, text := orderOf(class, b.Order)
	if code != wire.CodeOK {
		return s.fail(r, code, text, out)
	}
	r.class, r.op = b.Class, Op{Kind: OpSelect, Limit: pageOf(b.Limit), After: b.After, All: true, Order: order, Backward: b.Backward}
	r.keyed = b.Keyed
	r.op.Survey = b.Survey
	switch {
	case b.Count:
		r.op = Op{Kind: OpCount}
	case !b.Rank.IsZero():
		r.op = Op{Kind: OpRank, ID: b.Rank, Order: order}
	}
	for _, c := range b.Where {
		f, code, text := indexed(class, c.Field)
		if code != wire.CodeOK {
			return s.fail(r, code, text, out)
		}
		if c.Is == wire.Prefix && f.Type.Kind() != fields.KindString {
			return s.fail(r, wire.CodeMalformed, f.Name+": only a string has a prefix", out)
		}
		if err := f.Type.Bare().Check(c.Value); err != nil {
			return s.fail(r, wire.ValueCode(err), f.Name+": "+err.Error(), out)
		}
		r.op.Where = append(r.op.Where, Condition(c).withoutNUL(f))
	}
	r.expensive = expensive(class, &r.op)
	s.queue.add(r)
	return nil
}

// appendKeys appends what a row is ordered by.
func appendKeys(keys []wire.DBKey, class *do.Class, order *Order, row fields.Map) []wire.DBKey {
	for ; order != nil; order = order.Then {
		var key []byte
		if f := class.Field(order.Field); f != nil { // otherwise it was removed since the query began
			value, has := row.Get(f.Number)
			if !has {
				value = Implied(f)
			}
			key = keyOf(f, value)
		}
		keys = append(keys, wire.DBKey{Value: key})
	}
	return keys
}

// indexed returns a field by which objects can be found and ordered, or why it is none.
func indexed(class *do.Class, n fields.Number) (f *do.Field, code wire.Code, text string) {
	switch f = class.Field(n); {
	case f == nil:
		return nil, wire.CodeNoField, n.String()
	case !f.Keywords.Has(fields.DB) || !f.Keywords.Any(fields.Index|fields.Unique):
		return nil, wire.CodeNoField, f.Name + ": " + ErrNotIndexed.Error()
	}
	return f, wire.CodeOK, ""
}

// Fold returns the key of a text in a nocase field. Two texts have the same key if they are a canonical caseless match (Unicode, section
// 3.13, D145): they differ only in case, or in how their accents are encoded. Keys are stored, so the result for a text must never change.
// Characters that are newer than Unicode 15.0 therefore stay as they are.
func Fold(text string) string { return unicode15.Map(text, fold) }

func fold(text string) string {
	// ToLower is for Cherokee, whose two cases cases.Fold only exchanges.
	return norm.NFC.String(strings.ToLower(cases.Fold().String(norm.NFD.String(text))))
}

// Key returns what a text of a nocase field is kept unique, found and ordered by. That is [Fold] of it, unless the field is nolookalike: then
// texts that look alike have the same key, too.
func Key(f *do.Field, text string) string { return key(text, f.Keywords.Has(fields.NoLookalike)) }

func key(text string, byLooks bool) string {
	if byLooks {
		return unicode15.Map(text, func(part string) string { return lookalike.Caseless(fold(norm.NFKD.String(part))) })
	}
	return Fold(text)
}

// soughtCheck returns the check for the value of a find. Another spelling of a nocase value may be outside of the field's limits.
func soughtCheck(f *do.Field) func([]byte) error {
	if f.Keywords.Has(fields.NoCase) {
		return f.Type.Bare().Check
	}
	return f.Check
}

// Spelling is the value of a nocase field in one row.
type Spelling struct {
	ID   do.ID
	Text string
}

// namedDuplicates is how many duplicates an error lists.
const namedDuplicates = 10

// CheckSpellings returns an error that wraps ErrSchema and lists the rows, if some values of a field have the same key. A backend calls it
// before it makes the field nocase.
func CheckSpellings(f *do.Field, all []Spelling) error {
	first, count := make(map[string]Spelling, len(all)), 0
	var lines strings.Builder
	for _, s := range all {
		key := Key(f, s.Text)
		other, taken := first[key]
		if !taken {
			first[key] = s
			continue
		}
		if count++; count <= namedDuplicates {
			fmt.Fprintf(&lines, "\n\t%q (%s) and %q (%s)", other.Text, other.ID, s.Text, s.ID)
		}
	}
	if count == 0 {
		return nil
	}
	if count > namedDuplicates {
		fmt.Fprintf(&lines, "\n\tand %d more", count-namedDuplicates)
	}
	regardless := "case"
	if f.Keywords.Has(fields.NoLookalike) {
		regardless = "case and look-alike characters"
	}
	return fmt.Errorf("%w: %s cannot be unique regardless of %s, because %d of its %d values are duplicates. "+
		"Nothing was changed. Rename one of each pair, then migrate again:%s", ErrSchema, f, regardless, count, len(all), &lines)
}

// fieldWith returns a field of a schema that has the keyword, or nil.
func fieldWith(s *do.Schema, k fields.Keyword) *do.Field {
	for _, class := range s.Classes() {
		if i := slices.IndexFunc(class.Fields(), func(f *do.Field) bool { return f.Keywords.Has(k) }); i >= 0 {
			return class.Fields()[i]
		}
	}
	return nil
}
