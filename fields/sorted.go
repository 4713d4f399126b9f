package fields

import (
	"hash/maphash"
	"math/bits"
	"reflect"
	"slices"
	"unsafe"
)

// Sorted, for otpd's own packages, is the content of a do.Map: entries in the order of their keys. It never changes, so
// two that have the same address are equal. With and Without share all but one path of its B+ tree. The shape of the
// tree depends on its keys alone, so reflect.DeepEqual finds two with the same entries equal, however they were made.
type Sorted[V any] struct {
	root *node[V] // nil: it is empty. An inner root has several children.
}

// node is a leaf with values, or an inner node with children. It is never empty. In an inner node, keys[i] is the first
// key below children[i].
type node[V any] struct {
	keys     []string
	values   []V
	children []*node[V]
	entries  int // at and below it
	height   int // 0 for a leaf
}

// nodeSeed is random, so that players cannot choose keys that all end up in one node.
var nodeSeed = maphash.MakeSeed()

// beginsNode reports whether a key is the first of its node at some height. One in 16 keys begins a leaf, one in 16 of
// those also begins the node above, and so on.
func beginsNode(key string, height int) bool {
	return bits.TrailingZeros64(maphash.String(nodeSeed, key))/4 > height
}

// newNode returns nil if there are no keys. Either values or children is nil.
func newNode[V any](keys []string, values []V, children []*node[V]) *node[V] {
	if len(keys) == 0 {
		return nil
	}

	n := &node[V]{keys: keys, values: values, children: children, entries: len(values)}
	for _, child := range children {
		n.entries += child.entries
		n.height = child.height + 1
	}
	return n
}

// part returns a node with some of the keys.
func (n *node[V]) part(from, to int) *node[V] {
	switch {
	case to-from == len(n.keys):
		return n
	case n.children == nil:
		return newNode(n.keys[from:to], n.values[from:to], nil)
	}
	return newNode(n.keys[from:to], nil, n.children[from:to])
}

// rootOf returns a tree with the content of a node that may be nil, or undivided.
func rootOf[V any](n *node[V]) *node[V] {
	for keys, parts := n.divide(); len(parts) > 1; keys, parts = n.divide() {
		n = newNode(keys, nil, parts)
	}
	for n != nil && len(n.children) == 1 {
		n = n.children[0]
	}
	return n
}

// divide cuts a node, which may be nil, before each key that begins one. It returns the parts and their first keys.
func (n *node[V]) divide() (keys []string, parts []*node[V]) {
	if n == nil {
		return nil, nil
	}

	from := 0
	for to := 1; to <= len(n.keys); to++ {
		if to == len(n.keys) || beginsNode(n.keys[to], n.height) {
			keys = append(keys, n.keys[from])
			parts = append(parts, n.part(from, to))
			from = to
		}
	}
	return keys, parts
}

// childFor returns the index of the child below which a key belongs.
func (n *node[V]) childFor(key string) int {
	i, found := slices.BinarySearch(n.keys[1:], key)
	if found {
		return i + 1
	}
	return i
}

// spliced returns a new list, in which others take the place of list[from:to].
func spliced[T any](list []T, from, to int, others ...T) []T {
	return slices.Concat(list[:from], others, list[to:])
}

// replaced returns an undivided copy of the node, in which the parts of child take the place of children[from:to].
func (n *node[V]) replaced(from, to int, child *node[V]) *node[V] {
	keys, parts := child.divide()
	return newNode(spliced(n.keys, from, to, keys...), nil, spliced(n.children, from, to, parts...))
}

// with returns an undivided copy of the node that has an entry.
func (n *node[V]) with(key string, value V) *node[V] {
	if n.children == nil {
		i, found := slices.BinarySearch(n.keys, key)
		if found {
			return newNode(n.keys, spliced(n.values, i, i+1, value), nil)
		}
		return newNode(spliced(n.keys, i, i, key), spliced(n.values, i, i, value), nil)
	}

	i := n.childFor(key)
	child := n.children[i].with(key, value)
	if child.entries == n.children[i].entries { // the keys are the same
		return newNode(n.keys, nil, spliced(n.children, i, i+1, child))
	}
	return n.replaced(i, i+1, child)
}

// without returns an undivided copy of the node that lacks one of its entries, or nil if that was the last one.
func (n *node[V]) without(key string) *node[V] {
	if n.children == nil {
		i, _ := slices.BinarySearch(n.keys, key)
		return newNode(spliced(n.keys, i, i+1), spliced(n.values, i, i+1), nil)
	}

	i := n.childFor(key)
	if i == 0 || key != n.keys[i] {
		return n.replaced(i, i+1, n.children[i].without(key))
	}

	a, b := n.children[i-1], n.children[i] // only the key has kept them apart
	keys := slices.Concat(a.keys, b.keys)
	both := newNode(keys, slices.Concat(a.values, b.values), slices.Concat(a.children, b.children))
	return n.replaced(i-1, i+1, both.without(key))
}

// leaves yields the leaves at and below a node, which may be nil. It reports whether yield has wanted all of them.
func (n *node[V]) leaves(yield func(*node[V]) bool) bool {
	if n == nil {
		return true
	}
	if n.children == nil {
		return yield(n)
	}

	for _, child := range n.children {
		if !child.leaves(yield) {
			return false
		}
	}
	return true
}

// SortedOf, for otpd's own packages, takes over ascending keys and their values.
func SortedOf[V any](keys []string, values []V) Sorted[V] {
	return Sorted[V]{rootOf(newNode(keys, values, nil))}
}

// Len returns the number of entries.
func (s Sorted[V]) Len() int {
	if s.root == nil {
		return 0
	}
	return s.root.entries
}

// Get returns the value of a key, and whether there is one.
func (s Sorted[V]) Get(key string) (value V, ok bool) {
	n := s.root
	if n == nil {
		return value, false
	}
	for n.children != nil {
		n = n.children[n.childFor(key)]
	}

	i, ok := slices.BinarySearch(n.keys, key)
	if ok {
		value = n.values[i]
	}
	return value, ok
}

// With returns the entries with one added or replaced.
func (s Sorted[V]) With(key string, value V) Sorted[V] {
	if s.root == nil {
		return SortedOf([]string{key}, []V{value})
	}
	return Sorted[V]{rootOf(s.root.with(key, value))}
}

// Without returns the entries except for that of a key.
func (s Sorted[V]) Without(key string) Sorted[V] {
	if _, ok := s.Get(key); !ok {
		return s
	}
	return Sorted[V]{rootOf(s.root.without(key))}
}

// All yields the entries in the order of their keys.
func (s Sorted[V]) All(yield func(string, V) bool) {
	s.root.leaves(func(leaf *node[V]) bool {
		for i, key := range leaf.keys {
			if !yield(key, leaf.values[i]) {
				return false
			}
		}
		return true
	})
}

// A do.Map is a struct with one member: a slice that has one Sorted, or none if the map is nil.

// sortedType is any Sorted.
type sortedType interface {
	elem() reflect.Type
	mapCoder(elem coder) coder
}

// sortedIn returns the Sorted of a do.Map, or nil for any other type.
func sortedIn(rt reflect.Type) sortedType {
	if rt.Kind() != reflect.Struct || rt.NumField() != 1 || rt.Field(0).Type.Kind() != reflect.Slice {
		return nil
	}
	s, _ := reflect.Zero(rt.Field(0).Type.Elem()).Interface().(sortedType)
	return s
}

// IsSorted, for otpd's own packages, reports whether a type is a do.Map.
func IsSorted(rt reflect.Type) bool { return sortedIn(rt) != nil }

// PlainType, for otpd's own packages, returns the Go map that a do.Map stands for. It returns any other type as it is.
func PlainType(rt reflect.Type) reflect.Type {
	if s := sortedIn(rt); s != nil {
		return reflect.MapOf(reflect.TypeFor[string](), s.elem())
	}
	return rt
}

func (Sorted[V]) elem() reflect.Type { return reflect.TypeFor[V]() }

// mapCoder returns the coder of a do.Map.
func (Sorted[V]) mapCoder(elem coder) coder {
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte {
			var s Sorted[V]
			if content := *(*[]Sorted[V])(p); content != nil {
				s = content[0]
			}

			dst = AppendMapHeader(dst, s.Len())
			s.root.leaves(func(leaf *node[V]) bool {
				for i, key := range leaf.keys {
					dst = elem.append(AppendString(dst, key), unsafe.Pointer(&leaf.values[i]))
				}
				return true
			})
			return dst
		},
		read: func(p unsafe.Pointer, b []byte) []byte {
			n, rest, _ := ReadMapHeader(b)
			keys, values := make([]string, n), make([]V, n)
			for i := range n {
				var key []byte
				key, rest, _ = ReadString(rest)
				keys[i] = string(key)
				rest = elem.read(unsafe.Pointer(&values[i]), rest)
			}

			*(*[]Sorted[V])(p) = []Sorted[V]{SortedOf(keys, values)} // Check has seen to the order
			return rest
		},
	}
}

// isFlat reports whether a value of t is whole in its Go variable: it has no maps, slices or bytes.
func (t *Type) isFlat() bool {
	if t.kind == KindArray {
		return t.elem.isFlat()
	}

	isDeep := func(m Member) bool { return !m.Type.isFlat() }
	return !t.HasEntries() && t.kind != KindBytes && !slices.ContainsFunc(t.members, isDeep)
}
