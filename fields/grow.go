package fields

import (
	"fmt"
	"slices"
)

// Grown returns t with what u has in addition, at any depth: members at the end of a struct, and elements at the end of an array. It
// returns t itself if there is nothing to add. A part is not added if its zero value is invalid, since existing values would get that.
// Both may be nil.
func (t *Type) Grown(u *Type) *Type {
	if t == nil || u == nil || t.kind != u.kind || t.bare.Equal(u.bare) {
		return t
	}
	g := *t
	g.elem = t.elem.Grown(u.elem)
	if u.n > t.n && u.elem.zeroIsValid() {
		g.n = u.n
	}
	g.members = slices.Clone(t.members)
	for i, m := range u.members {
		switch {
		case i < len(t.members) && t.members[i].Name == m.Name:
			g.members[i].Type = t.members[i].Type.Grown(m.Type)
		case i >= len(t.members) && m.Type.zeroIsValid():
			g.members = append(g.members, m)
		default:
			return t
		}
	}
	g.binLen = packedLen(g.members)
	grown, err := g.seal()
	if err != nil || grown.Equal(t) || slices.ContainsFunc(g.members[len(t.members):], t.hasMember) {
		return t
	}
	return grown
}

func (t *Type) zeroIsValid() bool { return t.Check(t.Zero()) == nil }

func (t *Type) hasMember(m Member) bool {
	return slices.ContainsFunc(t.members, func(o Member) bool { return o.Name == m.Name })
}

// Reshape converts a value of the type from into one of t. Apart from limits, the two types may differ only as in Grown. Parts that t
// lacks are dropped. Parts that from lacks are taken from before, an earlier value of t, or are zero if that is nil or lacks them.
//
// An entry of a map gets those parts from the entry with the same key. An entry of a list gets them from the entry
// that was equal to it, wherever that was. If that is not certain, the error wraps ErrUnknownParts.
//
// The result is not checked against limits, and is value itself if the types have the same shape.
func (t *Type) Reshape(from *Type, value, before []byte) ([]byte, error) {
	if t.bare.Equal(from.bare) {
		return value, nil
	}
	if !t.Grown(from).bare.Equal(from.Grown(t).bare) {
		return nil, fmt.Errorf("fields: reshape %s as %s: %w", from, t, ErrType)
	}
	if err := from.bare.Check(value); err != nil {
		return nil, err
	}
	if before != nil && t.bare.Check(before) != nil {
		before = nil
	}
	return t.reshape(nil, from, value, before)
}

// reshape appends the converted value. Its arguments are checked.
func (t *Type) reshape(dst []byte, from *Type, value, before []byte) ([]byte, error) {
	switch {
	case t.bare.Equal(from.bare):
		return append(dst, value...), nil
	case t.kind == KindMap:
		return t.reshapeMap(dst, from, value, before)
	case t.kind == KindStruct:
		return t.reshapeStruct(dst, from, value, before)
	}
	list, earlier := elements(value), elements(before)
	n := len(list)
	if t.kind == KindArray {
		n = t.n
	}
	list = list[:min(n, len(list))]
	known := earlier
	if t.kind == KindArray {
		known = earlier[:min(len(earlier), len(list))]
	}
	origins, err := t.origins(from, list, known)
	dst = AppendArrayHeader(dst, n)
	for i := 0; i < n && err == nil; i++ {
		dst, err = t.elem.reshapePart(dst, from.elem, at(list, i), at(origins, i), at(earlier, i))
	}
	return dst, err
}

// reshapePart appends a converted part. If the value lacks it, it appends what was in its place before, or zero.
func (t *Type) reshapePart(dst []byte, from *Type, value, origin, inPlace []byte) ([]byte, error) {
	switch {
	case value != nil:
		return t.reshape(dst, from, value, origin)
	case inPlace != nil:
		return append(dst, inPlace...), nil
	}
	return appendZero(t, dst), nil
}

func (t *Type) reshapeMap(dst []byte, from *Type, value, before []byte) (_ []byte, err error) {
	n, _, _ := ReadMapHeader(value)
	dst = AppendMapHeader(dst, n)
	for p, earlier := pairsOf(value), pairsOf(before); p.key != nil; p.next() {
		for p.compare(&earlier) > 0 {
			earlier.next()
		}
		var origin []byte
		if p.compare(&earlier) == 0 {
			origin = earlier.value
		}
		dst, err = t.elem.reshape(append(dst, p.key...), from.elem, p.value, origin)
		if err != nil {
			return nil, err
		}
	}
	return dst, nil
}

func (t *Type) reshapeStruct(dst []byte, from *Type, value, before []byte) (_ []byte, err error) {
	members, earlier := from.membersOf(value), t.membersOf(before)
	if t.binLen > 0 {
		dst = AppendBinHeader(dst, t.binLen)
	} else {
		dst = AppendArrayHeader(dst, len(t.members))
	}
	for i, m := range t.members {
		var was *Type
		if i < len(from.members) {
			was = from.members[i].Type
		}
		start := len(dst)
		dst, err = m.Type.reshapePart(dst, was, at(members, i), at(earlier, i), at(earlier, i))
		if err != nil {
			return nil, err
		}
		if t.binLen > 0 {
			v, _, _ := ReadInt(dst[start:])
			dst = appendLittleEndian(dst[:start], v, m.Type.as)
		}
	}
	return dst, nil
}

// membersOf returns the encoded members of a checked struct, nil for nil. Those of a packed struct become msgpack ints.
func (t *Type) membersOf(value []byte) (list [][]byte) {
	if t.binLen == 0 || value == nil {
		return elements(value)
	}
	row, _, _ := ReadBin(value)
	for _, m := range t.members {
		list, row = append(list, AppendInt(nil, littleEndian(row, m.Type.as))), row[m.Type.as.size():]
	}
	return list
}
