package database

import (
	"bytes"
	"cmp"
	"maps"
	"math"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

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
		switch c := compareValues(by.Type, a.values[i], b.values[i]); {
		case c != 0 && by.desc:
			return -c
		case c != 0:
			return c
		}
	}
	return a.id.Compare(b.id)
}

// compareValues compares two values in normal form, of a type that indexed fields can have.
func compareValues(t *fields.Type, a, b []byte) int {
	switch t.Kind() {
	case fields.KindBool:
		x, _, _ := fields.ReadBool(a)
		y, _, _ := fields.ReadBool(b)
		return cmp.Compare(boolInt(x), boolInt(y))
	case fields.KindUint64:
		return by(fields.ReadUint, a, b)
	case fields.KindFloat32:
		x, _, _ := fields.ReadFloat32(a)
		y, _, _ := fields.ReadFloat32(b)
		return compareFloats(float64(x), float64(y))
	case fields.KindFloat64:
		x, _, _ := fields.ReadFloat64(a)
		y, _, _ := fields.ReadFloat64(b)
		return compareFloats(x, y)
	case fields.KindString:
		x, _, _ := fields.ReadString(a)
		y, _, _ := fields.ReadString(b)
		return bytes.Compare([]byte(x), []byte(y))
	case fields.KindID:
		x, _, _ := fields.ReadBin(a)
		y, _, _ := fields.ReadBin(b)
		return bytes.Compare(x, y)
	}
	return by(fields.ReadInt, a, b)
}

// by compares two checked values after decoding them with read.
func by[T cmp.Ordered](read func([]byte) (T, []byte, error), a, b []byte) int {
	x, _, _ := read(a)
	y, _, _ := read(b)
	return cmp.Compare(x, y)
}

func boolInt(v bool) int {
	if v {
		return 1
	}
	return 0
}

// compareFloats orders NaN after all numbers.
func compareFloats(a, b float64) int {
	if x, y := math.IsNaN(a), math.IsNaN(b); x || y {
		return cmp.Compare(boolInt(x), boolInt(y))
	}
	return cmp.Compare(a, b)
}
