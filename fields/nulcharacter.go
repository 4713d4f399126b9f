package fields

import "bytes"

// HoldsNUL reports whether any text within a checked value has a NUL character, which databases cannot store.
func (t *Type) HoldsNUL(b []byte) bool {
	if bytes.IndexByte(b, 0) < 0 { // almost always the case
		return false
	}
	found, _ := t.holdsNUL(b)
	return found
}

// holdsNUL also returns the bytes after the value.
func (t *Type) holdsNUL(b []byte) (found bool, rest []byte) {
	n := 0
	switch {
	case t.kind == KindString:
		v, rest, _ := ReadString(b)
		return bytes.IndexByte(v, 0) >= 0, rest
	case t.kind == KindArray, t.kind == KindSlice:
		n, rest, _ = ReadArrayHeader(b)
	case t.kind == KindMap:
		n, rest, _ = ReadMapHeader(b)
	case t.kind == KindStruct && t.binLen == 0:
		_, rest, _ = ReadArrayHeader(b)
		for _, m := range t.members {
			in := false
			in, rest = m.Type.holdsNUL(rest)
			found = found || in
		}
		return found, rest
	default:
		n, _ := Skip(b)
		return false, b[n:]
	}
	for range n {
		in := false
		if t.key != nil {
			in, rest = t.key.holdsNUL(rest)
			found = found || in
		}
		in, rest = t.elem.holdsNUL(rest)
		found = found || in
	}
	return found, rest
}
