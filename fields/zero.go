package fields

import "slices"

// Zero returns the canonical encoding of the zero value: the allowed number nearest to 0, or the first allowed value if
// 0 or "" is not allowed; strings and bytes of their minimal length in zero bytes; slices of their minimal length in zero
// elements; arrays and structs of zeros.
//
// The zero value of a string may not match its pattern. Then Check refuses it, and a required field needs a declared default.
func (t *Type) Zero() []byte { return appendZero(t, nil) }

// appendZero appends Zero.
func appendZero(t *Type, dst []byte) []byte {
	switch t.kind {
	case KindBool:
		return AppendBool(dst, false)
	case KindUint64:
		return AppendUint(dst, zeroUint(t))
	case KindFloat32:
		return AppendFloat32(dst, float32(zeroFloat(t)))
	case KindFloat64:
		return AppendFloat64(dst, zeroFloat(t))
	case KindString:
		return AppendString(dst, zeroString(t))
	case KindBytes:
		return AppendBin(dst, make([]byte, t.minLen))
	case KindID:
		return AppendBin(dst, make([]byte, idLen))
	case KindArray:
		return appendRepeated(AppendArrayHeader(dst, t.n), t.elem, t.n)
	case KindSlice:
		return appendRepeated(AppendArrayHeader(dst, t.minLen), t.elem, t.minLen)
	case KindMap:
		return AppendMapHeader(dst, 0)
	case KindStruct:
		return appendZeroStruct(t, dst)
	}
	return AppendInt(dst, zeroInt(t))
}

func appendRepeated(dst []byte, elem *Type, n int) []byte {
	zero := elem.Zero()
	for range n {
		dst = append(dst, zero...)
	}
	return dst
}

func appendZeroStruct(t *Type, dst []byte) []byte {
	if t.binLen > 0 {
		dst = AppendBinHeader(dst, t.binLen)
		for _, m := range t.members {
			dst = appendLittleEndian(dst, zeroInt(m.Type), m.Type.as)
		}
		return dst
	}
	dst = AppendArrayHeader(dst, len(t.members))
	for _, m := range t.members {
		dst = appendZero(m.Type, dst)
	}
	return dst
}

func zeroInt(t *Type) int64 {
	v := max(t.lo, min(t.hi, 0))
	if t.oneInt != nil && !slices.Contains(t.oneInt, v) {
		return t.oneInt[0]
	}
	return v
}

func zeroUint(t *Type) uint64 {
	if t.oneInt != nil && !slices.Contains(t.oneInt, int64(t.ulo)) {
		return uint64(t.oneInt[0])
	}
	return t.ulo
}

func zeroFloat(t *Type) float64 {
	switch {
	case t.hasMin && t.flo > 0:
		return t.flo
	case t.hasMax && t.fhi < 0:
		return t.fhi
	}
	return 0
}

func zeroString(t *Type) string {
	zero := string(make([]byte, t.minLen))
	if t.oneStr != nil && !slices.Contains(t.oneStr, zero) {
		return t.oneStr[0]
	}
	return zero
}

// zeroSize returns len(Zero()) from the sizes of the parts, so that a type with a huge zero value can be refused without building
// that.
func zeroSize(t *Type) int {
	switch t.kind {
	case KindArray:
		return len(AppendArrayHeader(nil, t.n)) + t.n*t.elem.zeroLen
	case KindSlice:
		return len(AppendArrayHeader(nil, t.minLen)) + t.minLen*t.elem.zeroLen
	case KindStruct:
		if t.binLen > 0 {
			return len(AppendBinHeader(nil, t.binLen)) + t.binLen
		}
		n := len(AppendArrayHeader(nil, len(t.members)))
		for _, m := range t.members {
			n += m.Type.zeroLen
		}
		return n
	}
	return len(t.Zero())
}
