package fields

import (
	"bytes"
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
// An entry of a map gets those parts from the entry with the same key. An entry of a list gets them from an entry that was equal to it,
// wherever that was, or else from the one that it replaces.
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
	return t.reshape(nil, from, value, before), nil
}

// reshape appends the converted value. Its arguments are checked.
func (t *Type) reshape(dst []byte, from *Type, value, before []byte) []byte {
	switch {
	case t.bare.Equal(from.bare):
		return append(dst, value...)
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
	origins := t.origins(from, list, known)
	dst = AppendArrayHeader(dst, n)
	for i := range n {
		dst = t.elem.reshapePart(dst, from.elem, at(list, i), at(origins, i), at(earlier, i))
	}
	return dst
}

// reshapePart appends a converted part. If the value lacks it, it appends what was in its place before, or zero.
func (t *Type) reshapePart(dst []byte, from *Type, value, origin, inPlace []byte) []byte {
	switch {
	case value != nil:
		return t.reshape(dst, from, value, origin)
	case inPlace != nil:
		return append(dst, inPlace...)
	}
	return appendZero(t, dst)
}

// origins returns, for each entry of a list of the type from, the entry of the earlier list of t that it continues, or nil.
func (t *Type) origins(from *Type, list, earlier [][]byte) [][]byte {
	if len(earlier) == 0 || t.elem.bare.Equal(from.elem.bare) {
		return nil
	}
	seen := make([][]byte, len(earlier)) // as a program with the type from has seen them
	for i, e := range earlier {
		seen[i] = from.elem.reshape(nil, t.elem, e, nil)
	}
	origins := make([][]byte, len(list))
	replaces := make(map[int]int)  // by the index in list, of entries that differ: the index in earlier, or -1
	left := make(map[string][]int) // by their bytes, the indexes in earlier of the entries that are not in their place any more
	i, j := 0, 0
	copyUntil := func(end int) {
		for ; j < end; i, j = i+1, j+1 {
			origins[j] = earlier[i]
		}
	}
	for s := range splices(trimEqual(seen, list), t.kind == KindArray) {
		copyUntil(s.index)
		for k := range max(len(s.old), len(s.new)) {
			switch old, new := at(s.old, k), at(s.new, k); {
			case bytes.Equal(old, new):
				origins[j+k] = earlier[i+k]
			case old == nil:
				replaces[j+k] = -1
			default:
				if left[string(old)] = append(left[string(old)], i+k); new != nil {
					replaces[j+k] = i + k
				}
			}
		}
		i, j = i+len(s.old), j+len(s.new)
	}
	copyUntil(len(list))
	moved := make(map[int]bool)
	for j, e := range list {
		if l := left[string(e)]; origins[j] == nil && len(l) > 0 {
			origins[j], moved[l[0]], left[string(e)] = earlier[l[0]], true, l[1:]
		}
	}
	for j, i := range replaces {
		if origins[j] == nil && i >= 0 && !moved[i] {
			origins[j] = earlier[i]
		}
	}
	return origins
}

func (t *Type) reshapeMap(dst []byte, from *Type, value, before []byte) []byte {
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
		dst = t.elem.reshape(append(dst, p.key...), from.elem, p.value, origin)
	}
	return dst
}

func (t *Type) reshapeStruct(dst []byte, from *Type, value, before []byte) []byte {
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
		if dst = m.Type.reshapePart(dst, was, at(members, i), at(earlier, i), at(earlier, i)); t.binLen > 0 {
			v, _, _ := ReadInt(dst[start:])
			dst = appendLittleEndian(dst[:start], v, m.Type.as)
		}
	}
	return dst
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
