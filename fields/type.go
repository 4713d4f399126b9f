package fields

import (
	"fmt"
	"regexp"
	"slices"
)

// Type describes the values of a field with all their constraints. It is immutable and safe for concurrent use. TypeOf and
// ParseType return one.
type Type struct {
	kind Kind
	text string // the canonical text, by which types are compared

	// Numbers. lo and hi are always set for an isInt kind, in the encoded unit: nanoseconds, or scaled. ulo and uhi are for
	// KindUint64, flo and fhi for floats if hasMin and hasMax are true.
	lo, hi         int64
	ulo, uhi       uint64
	flo, fhi       float64
	hasMin, hasMax bool
	oneInt         []int64 // the allowed ints; those of a KindUint64 as their bits

	// Lengths in bytes or elements. The default of maxLen is MaxValueLen.
	minLen, maxLen int
	pattern        string
	re             *regexp.Regexp // the pattern, anchored at both ends
	oneStr         []string

	elem    *Type // of KindArray, KindSlice, KindMap
	key     *Type // of KindMap: a KindString
	n       int   // elements of a KindArray
	members []Member
	binLen  int // size of the bin of a KindStruct that has only KindPacked members, else 0

	base   Kind    // of KindPacked: KindFloat32 or KindFloat64
	as     Kind    // of KindPacked: the encoded int
	scale  float64 // of KindPacked: a whole number
	mod    float64 // of KindPacked: values are reduced to [0, mod); 0 for none
	modInt int64   // mod*scale

	bare    *Type // this type without limits, or itself if it has none
	depth   int   // how deep containers are nested, including this one
	zeroLen int   // len(Zero())
}

// Member is a part of a struct.
type Member struct {
	Name string
	Type *Type
}

// Kind returns the kind of t.
func (t *Type) Kind() Kind { return t.kind }

// Elem returns the type of the elements of a KindArray, a KindSlice or a KindMap, else nil.
func (t *Type) Elem() *Type { return t.elem }

// Key returns the type of the keys of a KindMap, a KindString, else nil.
func (t *Type) Key() *Type { return t.key }

// Len returns the number of elements of a KindArray, else 0.
func (t *Type) Len() int { return t.n }

// Lengths returns the limits of the length of a KindString or KindBytes in bytes, and of a KindSlice or KindMap in elements. The
// default of max is MaxValueLen.
func (t *Type) Lengths() (min, max int) { return t.minLen, t.maxLen }

// Members returns the members of a KindStruct in order. The caller must not change the slice.
func (t *Type) Members() []Member { return t.members }

// Packing returns how a KindPacked float is encoded: as round(v*scale) in the int kind, after reducing v to [0, mod) if mod is
// not 0. base is its kind in Go.
func (t *Type) Packing() (base, as Kind, scale, mod float64) { return t.base, t.as, t.scale, t.mod }

// OneOf returns the allowed values in the form of ParseText, or nil if there is no such list.
func (t *Type) OneOf() []string {
	if t.oneStr != nil {
		return slices.Clone(t.oneStr)
	}
	var out []string
	for _, v := range t.oneInt {
		out = append(out, intText(t, v))
	}
	return out
}

// Pattern returns the regular expression that a KindString must match as a whole, or "".
func (t *Type) Pattern() string { return t.pattern }

// String returns the canonical text of the type, which ParseType parses.
func (t *Type) String() string { return t.text }

// Equal reports whether t and u describe the same values with the same constraints and member names.
func (t *Type) Equal(u *Type) bool {
	return t == u || t != nil && u != nil && t.text == u.text
}

// seal computes what follows from the parts of t. It refuses types that are too deep or too large.
func (t *Type) seal() (*Type, error) {
	for _, child := range t.children() {
		t.depth = max(t.depth, child.depth)
	}
	if t.kind >= KindArray && t.kind <= KindStruct {
		t.depth++
	}
	if t.depth > MaxDepth {
		return nil, fmt.Errorf("%w: %s: %w (at most %d)", ErrDeclare, t.kind, ErrDepth, MaxDepth)
	}
	if t.zeroLen = zeroSize(t); t.zeroLen > MaxValueLen {
		return nil, fmt.Errorf("%w: %s: its smallest value has more than %d bytes", ErrDeclare, t.kind, MaxValueLen)
	}
	t.text = t.format()
	t.setBare()
	return t, nil
}

// children returns the types that t is made of.
func (t *Type) children() []*Type {
	var out []*Type
	for _, child := range []*Type{t.elem, t.key} {
		if child != nil {
			out = append(out, child)
		}
	}
	for _, m := range t.members {
		out = append(out, m.Type)
	}
	return out
}

// newArray returns the type of n elems.
func newArray(n int, elem *Type) (*Type, error) {
	if n < 0 || n > MaxValueLen {
		return nil, fmt.Errorf("%w: array of %d: at most %d elements", ErrDeclare, n, MaxValueLen)
	}
	return (&Type{kind: KindArray, elem: elem, n: n}).seal()
}

// newSlice returns the type of a list of elems. tag may only have lengths.
func newSlice(elem *Type, tag Tag) (*Type, error) {
	t := &Type{kind: KindSlice, elem: elem}
	if err := constrain(t, tag); err != nil {
		return nil, err
	}
	return t.seal()
}

// newMap returns the type of a map. tag may only have lengths.
func newMap(key, elem *Type, tag Tag) (*Type, error) {
	t := &Type{kind: KindMap, key: key, elem: elem}
	if err := constrain(t, tag); err != nil {
		return nil, err
	}
	if t.minLen > 0 {
		// The zero value would need keys, for which there are no names (rule 69).
		return nil, fmt.Errorf("%w: a map has no least length: its zero value is empty", ErrDeclare)
	}
	return t.seal()
}

// newStruct returns the type of a struct. The names of its members must differ.
func newStruct(members []Member) (*Type, error) {
	t := &Type{kind: KindStruct, members: members}
	seen := make(map[string]bool, len(members))
	for _, m := range members {
		if seen[m.Name] {
			return nil, fmt.Errorf("%w: member %s is there twice", ErrDeclare, m.Name)
		}
		seen[m.Name] = true
	}
	t.binLen = packedLen(members)
	return t.seal()
}

// packedLen returns the size of the bin of a struct with these members, or 0 if it is encoded as an array.
func packedLen(members []Member) int {
	n := 0
	for _, m := range members {
		if m.Type.kind != KindPacked {
			return 0
		}
		n += m.Type.as.size()
	}
	return n
}

// newScalar returns the type of a value without parts.
func newScalar(kind Kind, tag Tag) (*Type, error) {
	t := &Type{kind: kind}
	if tag.As != "" {
		if err := setPacking(t, tag); err != nil {
			return nil, err
		}
	}
	if err := constrain(t, tag); err != nil {
		return nil, err
	}
	return t.seal()
}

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
