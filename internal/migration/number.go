package migration

import (
	"bytes"
	"math"
	"math/big"
	"unicode/utf8"

	"github.com/otpd/otpd/fields"
)

func isInteger(k fields.Kind) bool { return k >= fields.KindInt8 && k <= fields.KindUint64 }

func isNumber(k fields.Kind) bool {
	return isInteger(k) || k == fields.KindFloat32 || k == fields.KindFloat64 || k == fields.KindPacked
}

func isList(k fields.Kind) bool { return k == fields.KindArray || k == fields.KindSlice }

func isScalar(k fields.Kind) bool { return !isList(k) && k != fields.KindMap && k != fields.KindStruct }

// related reports whether any value of one kind can be one of the other.
func related(a, b fields.Kind) bool {
	return a == b || isNumber(a) && isNumber(b) || isList(a) && isList(b) ||
		isScalar(a) && isScalar(b) && (a == fields.KindString || b == fields.KindString)
}

// scalar converts a value without parts between related types. It returns nil if there is no such value; limits are not checked.
func scalar(from, to *fields.Type, b []byte) (out []byte, exact bool) {
	switch f, t := from.Kind(), to.Kind(); {
	case isNumber(f) && isNumber(t):
		out = number(from, to, b)
		if out == nil {
			return nil, false
		}
		// The way back alone is no proof: 0.25 is 0.3 in tenths, which is 0.25 in quarters. A float32 is 0.1 only to its last bit.
		v := float(from, b)
		differs := math.Abs(float(to, out)-v) > math.Abs(v)*0x1p-23
		return out, !differs && sameNumber(from, b, number(to, from, out))
	case f == t:
		return b, true
	case f == fields.KindBytes:
		if v, _, _ := fields.ReadBin(b); utf8.Valid(v) && bytes.IndexByte(v, 0) < 0 {
			return fields.AppendString(nil, string(v)), true
		}
		return nil, false
	case t == fields.KindString:
		return fields.AppendString(nil, from.Text(b)), true
	}
	text, _, _ := fields.ReadString(b)
	if to.Kind() == fields.KindBytes {
		return fields.AppendBin(nil, text), true
	}
	out, err := to.Bare().ParseText(string(text))
	if err != nil || to.Text(out) != string(text) { // "007" is not 7
		return nil, false
	}
	return out, true
}

func sameNumber(t *fields.Type, a, b []byte) bool {
	return b != nil && (bytes.Equal(a, b) || t.Text(a) == t.Text(b) || a != nil && float(t, a) == 0 && float(t, b) == 0)
}

// number returns the nearest number of the type to, or nil if that is beyond any integer or float of its kind.
func number(from, to *fields.Type, b []byte) []byte {
	if isInteger(from.Kind()) && isInteger(to.Kind()) {
		return b // an integer has one encoding, whatever its size
	}
	v := float(from, b)
	switch to.Kind() {
	case fields.KindFloat64:
		return fields.AppendFloat64(nil, v)
	case fields.KindFloat32:
		if math.IsInf(float64(float32(v)), 0) && !math.IsInf(v, 0) {
			return nil
		}
		return fields.AppendFloat32(nil, float32(v))
	case fields.KindPacked:
		_, _, scale, mod := to.Packing()
		if v = math.Round(v * scale); mod > 0 {
			turn := math.Round(mod * scale)
			v = math.Mod(math.Mod(v, turn)+turn, turn)
		}
	}
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return nil
	}
	switch n, _ := big.NewFloat(math.Round(v)).Int(nil); {
	case n.IsInt64():
		return fields.AppendInt(nil, n.Int64())
	case n.IsUint64():
		return fields.AppendUint(nil, n.Uint64())
	}
	return nil
}

// float returns a number in the unit that the game sees.
func float(t *fields.Type, b []byte) float64 {
	switch t.Kind() {
	case fields.KindFloat32:
		v, _, _ := fields.ReadFloat32(b)
		return float64(v)
	case fields.KindFloat64:
		v, _, _ := fields.ReadFloat64(b)
		return v
	}
	n, _, err := fields.ReadInt(b)
	if err != nil {
		u, _, _ := fields.ReadUint(b)
		return float64(u)
	}
	if _, _, scale, _ := t.Packing(); t.Kind() == fields.KindPacked {
		return float64(n) / scale
	}
	return float64(n)
}
