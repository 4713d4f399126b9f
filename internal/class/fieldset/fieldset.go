// Package fieldset reads encoded values with the help of their class. A set is a fields.Map with values of some fields
// of one object. The package walks through sets, turns large values into patches and back, and decodes the values on
// which servers act: positions, grids, edges and zones.
package fieldset

import (
	"iter"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Lone returns the field and the value of a set that has one state field and nothing else,
// as positions and inputs do. Otherwise f is nil. Unlike an iterator it does not walk through the value, which is the
// whole rest of the set, and is not checked.
func Lone(c *do.Class, set fields.Map) (f *do.Field, value []byte) {
	const oneEntry = 0x81 // in msgpack
	if len(set) == 0 || set[0] != oneEntry {
		return nil, nil
	}

	n, value, err := fields.ReadUint(set[1:])
	if err != nil || n > uint64(fields.MaxNumber) {
		return nil, nil
	}

	f = c.Field(fields.Number(n))
	if f == nil || f.Kind != do.FieldState {
		return nil, nil
	}
	return f, value
}

// Entries iterates over the fields and values of a valid set. A field that the class lacks is
// nil. Like Lone, it does not walk through the last value.
func Entries(c *do.Class, set fields.Map) iter.Seq2[*do.Field, []byte] {
	return func(yield func(*do.Field, []byte) bool) {
		if f, value := Lone(c, set); f != nil {
			yield(f, value)
			return
		}

		it := set.Iter()
		for range set.Len() - 1 {
			if !it.Next() || !yield(c.Field(it.Number()), it.Value()) {
				return
			}
		}

		if n, value, err := fields.ReadUint(it.Rest()); err == nil { // an empty set has no rest
			yield(c.Field(fields.Number(n)), value)
		}
	}
}

// Audience returns the relations that are told when the field is set.
func Audience(f *do.Field) fields.Relation {
	if IsDetail(f) {
		return f.Keywords.Audience() | fields.Enters
	}

	r := f.Keywords.Audience()
	for _, part := range f.Parts {
		r |= Audience(part)
	}
	return r
}

// IsDetail reports whether a field has the detail of its object's grid. A retired field has not: it is not broadcast.
func IsDetail(f *do.Field) bool { return f.Has(fields.Detail) && f.Keywords.Has(fields.Broadcast) }

// Words returns all keywords of a field as one set. To ask for some of them, Field.Has is quicker.
func Words(f *do.Field) fields.Words {
	all := fields.Words(f.Keywords)
	for later := fields.KnownWords().Later(); later != 0; later &= later - 1 {
		if word := later & -later; f.Has(word) {
			all |= word
		}
	}
	return all
}
