// Package valueorder has the order in which databases return the values of indexed fields. The database in memory sorts by it, and AIs merge
// the rows of several classes by it.
package valueorder

import (
	"bytes"
	"cmp"
	"math"

	"github.com/otpd/otpd/fields"
)

// Compare compares two values in normal form, of a type that indexed fields can have.
func Compare(t *fields.Type, a, b []byte) int {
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
