package fieldset

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// Position returns X and Y of a value of a position field. It allocates nothing.
func Position(f *do.Field, value []byte) (x, y float64, ok bool) {
	if f.Type == nil {
		return 0, 0, false
	}
	i, j, ok := decl.PositionOf(f.Type)
	if !ok {
		return 0, 0, false
	}
	x, okX := f.Type.NumberAt(value, i)
	y, okY := f.Type.NumberAt(value, j)
	return x, y, okX && okY
}

// PositionIn returns the position among the fields of a set. ok is false if the set has none.
func PositionIn(c *do.Class, set fields.Map) (x, y float64, ok bool) {
	for f, value := range Entries(c, set) {
		if fx, fy, is := PositionOf(f, value); is {
			x, y, ok = fx, fy, true
		}
	}
	return x, y, ok
}

// PositionOf returns the position in a value of f, if f has the keyword position, or is a molecular field with such a
// part. f may be nil.
func PositionOf(f *do.Field, value []byte) (x, y float64, ok bool) {
	switch {
	case f == nil:
	case f.Keywords.Has(fields.Position):
		return Position(f, value)
	case f.Kind == do.FieldMolecular:
		return partPosition(f, value)
	}
	return 0, 0, false
}

func partPosition(f *do.Field, value []byte) (x, y float64, ok bool) {
	_ = f.Split(value, func(part *do.Field, v []byte) {
		if part.Keywords.Has(fields.Position) {
			x, y, ok = Position(part, v)
		}
	})
	return x, y, ok
}
