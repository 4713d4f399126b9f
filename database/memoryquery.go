package database

import (
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/valueorder"
	"github.com/otpd/otpd/wire"
)

// CanQuery implements Querier.
func (*Memory) CanQuery() bool { return true }

// CanQueryExtended implements ExtendedQuerier.
func (*Memory) CanQueryExtended() bool { return true }

// query selects, counts or ranks.
func (b *Memory) query(class *do.Class, op *Op, r *Result) error {
	fits, err := memoryConditions(class, op.Where)
	if err != nil {
		return err
	}
	if op.Kind == OpSelect {
		return b.page(class, op, r, fits)
	}
	counts := func(do.ID, *memoryRow) bool { return true }
	if op.Kind == OpRank {
		if counts, err = b.notAfter(class, op, fits); err != nil {
			return err
		}
	}
	for id, row := range b.objects {
		if row.class == class.Name() && fits(row) && counts(id, row) {
			r.Count++
		}
	}
	return nil
}

// survey returns the classes that have no row in the place of a select: see Op.Survey.
func (b *Memory) survey(s *do.Schema, class *do.Class, op *Op) (vacant []*do.Class) {
	if !op.Survey || s == nil || len(op.Where) != 1 || op.Where[0].Field != decl.PlaceField {
		return nil
	}

	fits, err := memoryConditions(class, op.Where)
	if err != nil { // the select reports it
		return nil
	}

	present := map[string]bool{}
	for _, row := range b.objects {
		if fits(row) {
			present[row.class] = true
		}
	}

	for _, c := range s.Classes() {
		if persist.ComesWithZone(c) && !present[c.Name()] {
			vacant = append(vacant, c)
		}
	}
	return vacant
}

// notAfter returns a test for the row of a rank, and those before it.
func (b *Memory) notAfter(class *do.Class, op *Op, fits func(*memoryRow) bool) (func(do.ID, *memoryRow) bool, error) {
	if op.Order == nil {
		return nil, fmt.Errorf("%w: a rank needs an order", ErrField)
	}
	order, err := memoryOrder(class, op.Order)
	if err != nil {
		return nil, err
	}
	row := b.objects[op.ID]
	if row == nil || row.class != class.Name() || !fits(row) {
		return nil, ErrNotFound
	}
	own, ok := order.place(op.ID, row)
	if !ok {
		return nil, ErrNotFound
	}
	return func(id do.ID, row *memoryRow) bool {
		p, ok := order.place(id, row)
		return ok && order.compare(p, own) <= 0
	}, nil
}

// memoryConditions returns a test for the rows that meet all conditions.
func memoryConditions(class *do.Class, where []Condition) (func(*memoryRow) bool, error) {
	where = slices.Clone(where)
	for i, c := range where {
		f, err := indexedField(class, c.Field)
		if err != nil {
			return nil, err
		}
		if c.Is.String() == "" || c.Is == wire.Prefix && f.Type.Kind() != fields.KindString {
			return nil, fmt.Errorf("%w: comparison %d", ErrValue, c.Is)
		}
		if where[i].Value, err = normal(f, f.Type.Bare().Check, c.Value); err != nil {
			return nil, err
		}
	}
	return func(row *memoryRow) bool {
		return !slices.ContainsFunc(where, func(c Condition) bool {
			f := class.Field(c.Field)
			value := row.queried(f)
			return value == nil || !c.Holds(f, value)
		})
	}, nil
}

// holds reports whether a comparison is true of two values that compare as c.
func holds(is wire.Comparison, c int) bool {
	switch {
	case c < 0:
		return is == wire.Less || is == wire.LessOrEqual
	case c > 0:
		return is == wire.Greater || is == wire.GreaterOrEqual
	}
	return is != wire.Less && is != wire.Greater
}

// indexedField returns the index or unique field of a class with the number.
func indexedField(class *do.Class, n fields.Number) (*do.Field, error) {
	f, err := storedField(class, n)
	if err == nil && !f.Keywords.Any(fields.Index|fields.Unique) {
		return nil, fmt.Errorf("%w: %s", ErrNotIndexed, f)
	}
	return f, err
}

// keyOf returns what a value in normal form is compared by.
func keyOf(f *do.Field, value []byte) []byte {
	return memoryColumn{nocase: f.Keywords.Has(fields.NoCase), byLooks: f.Keywords.Has(fields.NoLookalike)}.key(value)
}

func (c memoryColumn) key(value []byte) []byte {
	if !c.nocase || value == nil {
		return value
	}
	text, _, _ := fields.ReadString(value) // it was checked
	return fields.AppendString(nil, key(string(text), c.byLooks))
}

// checkSpellings refuses a schema that makes a field with duplicates nocase.
func (b *Memory) checkSpellings(s *do.Schema) error {
	for _, class := range s.Classes() {
		for _, f := range persist.RowFields(class) {
			if had := b.tables[class.Name()][f.Name]; !f.Keywords.Has(fields.NoCase) || had == columnOf(f) || had.decl != columnOf(f).decl {
				continue
			}
			var all []Spelling
			for id, row := range b.objects {
				if text, _, err := fields.ReadString(row.values[f.Name]); row.class == class.Name() && err == nil {
					all = append(all, Spelling{id, string(text)})
				}
			}
			slices.SortFunc(all, func(a, b Spelling) int { return a.ID.Compare(b.ID) })
			if err := CheckSpellings(f, all); err != nil {
				return err
			}
		}
	}
	return nil
}

// memoryPlace is the place of a row in an order.
type memoryPlace struct {
	values [2][]byte // the keys for the fields of the order
	id     do.ID
}

// ordering is an order of rows by up to two fields, and then by id.
type ordering []orderedField

type orderedField struct {
	*do.Field
	desc bool
	last []byte // Order.Value
}

// memoryOrder returns the order for a find or list.
func memoryOrder(class *do.Class, o *Order) (order ordering, err error) {
	for ; o != nil && len(order) < 2; o = o.Then {
		f, err := indexedField(class, o.Field)
		if err != nil {
			return nil, err
		}
		order = append(order, orderedField{f, o.Desc, o.Value})
	}
	return order, nil
}

// after returns the place where the previous page has ended.
func (o ordering) after(op *Op) (memoryPlace, error) {
	p := memoryPlace{id: op.After}
	for i := 0; i < len(o) && op.Order.Value != nil; i++ {
		value, err := Normal(o[i].Field, o[i].last)
		if err != nil {
			return p, err
		}
		p.values[i] = keyOf(o[i].Field, value)
	}
	return p, nil
}

// place returns the place of a row. A row without a value has none.
func (o ordering) place(id do.ID, row *memoryRow) (p memoryPlace, ok bool) {
	p.id = id
	for i, by := range o {
		if p.values[i] = keyOf(by.Field, row.queried(by.Field)); p.values[i] == nil {
			return p, false
		}
	}
	return p, true
}

// shown returns a row with the values by which it is ordered, because the next page begins after these.
func (o ordering) shown(row *memoryRow) *memoryRow {
	for _, by := range o {
		if row.values[by.Name] == nil {
			row = &memoryRow{values: maps.Clone(row.values)}
			row.values[by.Name] = row.queried(by.Field)
		}
	}
	return row
}

func (o ordering) compare(a, b memoryPlace) int {
	for i, by := range o {
		switch c := valueorder.Compare(by.Type, a.values[i], b.values[i]); {
		case c != 0 && by.desc:
			return -c
		case c != 0:
			return c
		}
	}
	return a.id.Compare(b.id)
}
