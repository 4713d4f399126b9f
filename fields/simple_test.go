package fields

import "bytes"

// This file has the simple versions of the tight loops, which look at one entry after the other.

// holdsNUL is HoldsNUL by the type. It also returns the bytes after the value.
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

func simpleChangedPart(before, after []byte) splice {
	s := trimEqual(elements(before), elements(after))
	return splice{s.index, append([][]byte(nil), s.old...), append([][]byte(nil), s.new...)}
}

func simpleMapChanges(before, after []byte) (all []EntryChange) {
	for a, b := pairsOf(before), pairsOf(after); a.key != nil || b.key != nil; {
		var c EntryChange
		order := a.compare(&b)
		same := order == 0 && bytes.Equal(a.value, b.value) && bytes.Equal(a.key, b.key)
		if order <= 0 {
			c.Key, c.Old = a.key, a.value
			a.next()
		}
		if order >= 0 {
			c.Key, c.New = b.key, b.value
			b.next()
		}
		if !same {
			all = append(all, c)
		}
	}
	return all
}
