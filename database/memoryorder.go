package database

import (
	"maps"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/valueorder"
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
		switch c := valueorder.Compare(by.Type, a.values[i], b.values[i]); {
		case c != 0 && by.desc:
			return -c
		case c != 0:
			return c
		}
	}
	return a.id.Compare(b.id)
}
