package database

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// stores reports whether a class has a field that is stored.
func stores(class *do.Class) bool {
	return slices.ContainsFunc(class.Fields(), isStored)
}

// isStored reports whether a field is stored. Only db matters: required has no meaning here (rule 140).
func isStored(f *do.Field) bool {
	return f.Kind == do.FieldState && f.Keywords.Has(fields.DB)
}

// stored checks the values for an object of the class and returns those that are stored. Others are left out without an error
// (rule 141). A molecular field is stored as its parts (rule 127).
func stored(class *do.Class, m fields.Map) (values fields.Map, code wire.Code, text string) {
	it, asItIs := m.Iter(), m.Len() > 0
	for it.Next() {
		f := class.Field(it.Number())
		if f == nil {
			return nil, wire.CodeNoField, it.Number().String()
		}
		if err := f.Check(it.Value()); err != nil {
			return nil, wire.ValueCode(err), f.Name + ": " + err.Error()
		}
		asItIs = asItIs && isStored(f)
	}
	if err := it.Err(); err != nil {
		return nil, wire.CodeMalformed, err.Error()
	}
	if asItIs { // as all that States write
		return m, wire.CodeOK, ""
	}
	var pairs []fields.Pair
	for it := m.Iter(); it.Next(); {
		pairs = appendStored(pairs, class.Field(it.Number()), it.Value())
	}
	return fields.MapOf(pairs...), wire.CodeOK, ""
}

// appendStored appends the stored parts of a checked value.
func appendStored(pairs []fields.Pair, f *do.Field, value []byte) []fields.Pair {
	if f.Kind == do.FieldMolecular {
		// Split cannot fail: the value was checked.
		_ = f.Split(value, func(part *do.Field, v []byte) { pairs = appendStored(pairs, part, v) })
		return pairs
	}
	if isStored(f) {
		pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
	}
	return pairs
}

// defaults returns the declared defaults of the stored fields of a class. A field without one stays absent (rule 141).
func defaults(class *do.Class) fields.Map {
	var pairs []fields.Pair
	for _, f := range class.Fields() {
		if isStored(f) && f.Default != nil {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: f.Default})
		}
	}
	return fields.MapOf(pairs...)
}

// removed adds what the removal of fields writes: the declared default of a field, or nothing, so that it becomes absent (rule
// 145). Fields that are not stored are ignored.
func removed(class *do.Class, values fields.Map, numbers []fields.Number) (all fields.Map, unset []fields.Number, code wire.Code, text string) {
	if len(numbers) == 0 {
		return values, nil, wire.CodeOK, ""
	}
	var pairs []fields.Pair
	for _, n := range numbers {
		f := class.Field(n)
		switch {
		case f == nil:
			return nil, nil, wire.CodeNoField, n.String()
		case !isStored(f):
		case f.Default != nil:
			pairs = append(pairs, fields.Pair{Number: n, Value: f.Default})
		default:
			unset = append(unset, n)
		}
	}
	slices.Sort(unset)
	return fields.Merge(fields.MapOf(pairs...), values), slices.Compact(unset), wire.CodeOK, ""
}

// CheckNames refuses names of classes and fields that one of the databases could not keep, so that a game can move from one to the
// other. SQLite ignores case in names, and both reserve some. do.NewSchema has checked that the fields of a class differ by more than
// case.
func CheckNames(s *do.Schema) error {
	tables := map[string]string{}
	for _, class := range s.Classes() {
		if !stores(class) {
			continue
		}
		folded := strings.ToLower(class.Name())
		if other, taken := tables[folded]; taken {
			return fmt.Errorf("%w: classes %s and %s differ by case only", ErrSchema, other, class)
		}
		tables[folded] = class.Name()
		if strings.HasPrefix(folded, "sqlite_") {
			return fmt.Errorf("%w: class %s: names with sqlite_ are SQLite's own", ErrSchema, class)
		}
		for _, f := range class.Fields() {
			if isStored(f) && strings.Contains(systemColumns, " "+strings.ToLower(f.Name)+" ") {
				return fmt.Errorf("%w: field %s has the name of a system column of PostgreSQL", ErrSchema, f)
			}
		}
	}
	return nil
}

// systemColumns are the columns that every table of PostgreSQL has.
const systemColumns = " ctid xmin cmin xmax cmax tableoid "
