package migration

import (
	"slices"

	"github.com/otpd/otpd/fields"
)

// parts returns the members of a valid struct, the elements of a list, or the keys and values of a map in turns. nil has none.
func parts(t *fields.Type, b []byte) [][]byte {
	if b == nil {
		return nil
	}
	if isPacked(t) {
		return unpack(t, b)
	}
	n, rest, _ := fields.ReadArrayHeader(b)
	if t.Kind() == fields.KindMap {
		n, rest, _ = fields.ReadMapHeader(b)
		n *= 2
	}
	list := make([][]byte, n)
	for i := range list {
		size, _ := fields.Skip(rest)
		list[i], rest = rest[:size], rest[size:]
	}
	return list
}

// whole is the inverse of parts.
func whole(t *fields.Type, list [][]byte) []byte {
	var b []byte
	switch {
	case isPacked(t):
		return pack(t, list)
	case t.Kind() == fields.KindMap:
		b = fields.AppendMapHeader(nil, len(list)/2)
	default:
		b = fields.AppendArrayHeader(nil, len(list))
	}
	for _, part := range list {
		b = append(b, part...)
	}
	return b
}

// isPacked reports whether t is a struct that is encoded as one bin of little-endian integers.
func isPacked(t *fields.Type) bool {
	return len(t.Members()) > 0 && !slices.ContainsFunc(t.Members(), func(m fields.Member) bool { return m.Type.Kind() != fields.KindPacked })
}

// width returns the bytes that a member has in a packed struct.
func width(t *fields.Type) (size int, signed bool) {
	_, as, _, _ := t.Packing()
	if as >= fields.KindUint8 {
		return 1 << (as - fields.KindUint8), false
	}
	return 1 << (as - fields.KindInt8), true
}

func unpack(t *fields.Type, b []byte) (list [][]byte) {
	b, _, _ = fields.ReadBin(b)
	for _, m := range t.Members() {
		size, signed := width(m.Type)
		var n int64
		for i := range size {
			n |= int64(b[i]) << (8 * i)
		}
		if spare := 64 - 8*size; signed {
			n = n << spare >> spare
		}
		list, b = append(list, fields.AppendInt(nil, n)), b[size:]
	}
	return list
}

func pack(t *fields.Type, list [][]byte) []byte {
	var b []byte
	for i, m := range t.Members() {
		n, _, _ := fields.ReadInt(list[i])
		size, _ := width(m.Type)
		for j := range size {
			b = append(b, byte(n>>(8*j)))
		}
	}
	return fields.AppendBin(nil, b)
}

func at(list [][]byte, i int) []byte {
	if i < len(list) {
		return list[i]
	}
	return nil
}
