// Package storedvalue says what becomes of a value in the database, for those who compare it with a stored one.
package storedvalue

import (
	"bytes"
	"errors"
	"math"

	"github.com/otpd/otpd/fields"
)

var errNUL = errors.New("value does not fit the field: a NUL character")

// Normal returns the form that a checked value has after it was stored and read again.
func Normal(t *fields.Type, value []byte) ([]byte, error) {
	out, _, err := appendNormal(nil, t, t.AppendCanonical(nil, value))
	return out, err
}

// appendNormal appends the normal form of the canonical value that b begins with.
func appendNormal(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
	switch t.Kind() {
	case fields.KindFloat32:
		v, rest, err := fields.ReadFloat32(b)
		return fields.AppendFloat32(dst, Float(v)), rest, err
	case fields.KindFloat64:
		v, rest, err := fields.ReadFloat64(b)
		return fields.AppendFloat64(dst, Float(v)), rest, err
	case fields.KindString:
		v, rest, err := fields.ReadString(b)
		if bytes.IndexByte(v, 0) >= 0 {
			return nil, nil, errNUL
		}
		return fields.AppendString(dst, string(v)), rest, err
	case fields.KindTime:
		v, rest, err := fields.ReadInt(b)
		return fields.AppendInt(dst, wholeMicros(v)), rest, err
	case fields.KindArray, fields.KindSlice:
		n, rest, err := fields.ReadArrayHeader(b)
		dst = fields.AppendArrayHeader(dst, n)
		for ; n > 0 && err == nil; n-- {
			dst, rest, err = appendNormal(dst, t.Elem(), rest)
		}
		return dst, rest, err
	case fields.KindMap:
		n, rest, err := fields.ReadMapHeader(b)
		dst = fields.AppendMapHeader(dst, n)
		for ; n > 0 && err == nil; n-- {
			if dst, rest, err = appendNormal(dst, t.Key(), rest); err == nil {
				dst, rest, err = appendNormal(dst, t.Elem(), rest)
			}
		}
		return dst, rest, err
	case fields.KindStruct:
		n, rest, err := fields.ReadArrayHeader(b)
		if err != nil {
			break // all members are packed: one bin, kept as it is
		}
		dst = fields.AppendArrayHeader(dst, n)
		for _, m := range t.Members() {
			if dst, rest, err = appendNormal(dst, m.Type, rest); err != nil {
				return nil, nil, err
			}
		}
		return dst, rest, nil
	}
	n, err := fields.Skip(b)
	if err != nil {
		return nil, nil, err
	}
	return append(dst, b[:n]...), b[n:], nil
}

// Float returns the normal form of a float: there is only one zero, and only one NaN.
func Float[F float32 | float64](v F) F {
	if math.IsNaN(float64(v)) {
		return F(math.NaN())
	}
	return v + 0 // which makes a negative zero positive
}

// wholeMicros rounds unix nanoseconds down to the microsecond, or up where the result would overflow.
func wholeMicros(v int64) int64 {
	over := (v%1000 + 1000) % 1000
	if v < math.MinInt64+over {
		return v + 1000 - over
	}
	return v - over
}
