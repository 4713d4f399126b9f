package migration

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
)

// A backup or an export has objects of an earlier schema. They are carried over one by one, without a Change.

// CarryClasses returns the classes of a schema that continue some earlier ones. was has the was= of each by its name.
func CarryClasses(was map[string]string, to *do.Schema) map[string]*do.Class {
	var old []named
	for _, name := range slices.Sorted(maps.Keys(was)) {
		old = append(old, named{name: name, was: was[name]})
	}

	classes := map[string]*do.Class{}
	for i, j := range match(old, classNames(to), false).source {
		if j >= 0 {
			classes[old[j].name] = to.Classes()[i]
		}
	}
	return classes
}

// Carried is what becomes of the values of a column.
type Carried struct {
	Field *do.Field // nil if no field continues the column

	converter *converter
}

// Carry matches some earlier columns with fields. A column without a type is taken to have that of its field.
func Carry(columns []Column, to []*do.Field) []Carried {
	var old, next []named
	for _, c := range columns {
		old = append(old, named{name: c.Name, was: c.Was[""]})
	}
	for _, f := range to {
		next = append(next, named{name: f.Name, was: f.Was[""]})
	}

	carried := make([]Carried, len(columns))
	for i, j := range match(old, next, false).source {
		if j < 0 {
			continue
		}

		from := columns[j]
		if from.Type == nil {
			from = ColumnOf(to[i])
		}
		carried[j] = Carried{to[i], newConverter(from, ColumnOf(to[i]), false)}
	}
	return carried
}

// Convert returns a value of the column as one of the field, or nil. loss says why it is not the same, if it is not.
func (c Carried) Convert(value []byte) (converted []byte, loss string) {
	return c.converter.convert(value)
}
