package fields

import (
	"bytes"
	"iter"
)

// HasEntries reports whether t is a map, a slice or an array. t may be nil.
func (t *Type) HasEntries() bool { return t != nil && t.elem != nil }

// EntryChange is an entry of a map, slice or array that was added, changed or removed.
type EntryChange struct {
	// Key is the encoded key in a map. In a list it is nil, and Index is the entry's place after the changes before it.
	Key   []byte
	Index int
	// Old is the encoded value before, nil if the entry was added. New is the one after, nil if it was removed.
	Old, New []byte
}

// EntryChanges returns the changes that turn old into new, in ascending order of key or index. Both must be values of t, which
// must have entries. The entries of an array only ever change. The changes alias the values.
func (t *Type) EntryChanges(old, new []byte) iter.Seq[EntryChange] {
	return func(yield func(EntryChange) bool) {
		if t.kind == KindMap {
			compareMaps(old, new, yield)
			return
		}
		for s := range splices(elements(old), elements(new), t.kind == KindArray) {
			for i := range max(len(s.old), len(s.new)) {
				c := EntryChange{Index: s.index + min(i, len(s.new)), Old: at(s.old, i), New: at(s.new, i)}
				if !bytes.Equal(c.Old, c.New) && !yield(c) {
					return
				}
			}
		}
	}
}

// at returns list[i], or nil beyond the end.
func at(list [][]byte, i int) []byte {
	if i < len(list) {
		return list[i]
	}
	return nil
}

// pairs iterates over the entries of an encoded map with string keys.
type pairs struct {
	left       int
	rest       []byte
	name       []byte // the key without its header
	key, value []byte // nil after the last entry
	err        error
}

// pairsOf returns an iterator at the first entry.
func pairsOf(b []byte) pairs {
	var p pairs
	p.left, p.rest, p.err = ReadMapHeader(b)
	p.next()
	return p
}

func (p *pairs) next() {
	p.key, p.value = nil, nil
	if p.left == 0 || p.err != nil {
		return
	}
	p.left--
	n, rest, err := readStrHeader(p.rest)
	if err == nil {
		p.name, rest, err = take(rest, n)
	}
	size := 0
	if err == nil {
		size, err = Skip(rest)
	}
	if p.err = err; err == nil {
		p.key, p.value, p.rest = p.rest[:len(p.rest)-len(rest)], rest[:size:size], rest[size:]
	}
}

// compare orders the present entries of two iterators by their keys. The end comes after all keys.
func (p *pairs) compare(q *pairs) int {
	switch {
	case q.key == nil:
		return -1
	case p.key == nil:
		return 1
	}
	return bytes.Compare(p.name, q.name)
}

// compareMaps yields the entries that differ. A key in another encoding counts as a change, so that a patch restores the exact bytes.
func compareMaps(old, new []byte, yield func(EntryChange) bool) {
	for a, b := pairsOf(old), pairsOf(new); a.key != nil || b.key != nil; {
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
		if !same && !yield(c) {
			return
		}
	}
}

// elements returns the encoded elements of an array, as far as they are well-formed.
func elements(b []byte) [][]byte {
	n, rest, _ := ReadArrayHeader(b)
	list := make([][]byte, 0, n)
	for range n {
		size, err := Skip(rest)
		if err != nil {
			break
		}
		list, rest = append(list, rest[:size:size]), rest[size:]
	}
	return list
}

// splice replaces a run of elements. index is its place in the new list.
type splice struct {
	index    int
	old, new [][]byte
}

// splices returns runs whose replacement turns a into b, in linear time. They are the shortest for what games do to lists: single
// entries that change, are inserted or are removed, and a log that drops its head. With fixed, no entry changes its place.
func splices(a, b [][]byte, fixed bool) iter.Seq[splice] {
	return func(yield func(splice) bool) {
		a, b, index := a, b, 0
		skipEqual := func() {
			for len(a) > 0 && len(b) > 0 && bytes.Equal(a[0], b[0]) {
				a, b, index = a[1:], b[1:], index+1
			}
		}
		skipEqual()
		for len(a) > 0 && len(b) > 0 && bytes.Equal(a[len(a)-1], b[len(b)-1]) {
			a, b = a[:len(a)-1], b[:len(b)-1]
		}
		for len(a) > 0 || len(b) > 0 {
			i, j := nextMatch(a, b, fixed)
			if !yield(splice{index, a[:i], b[:j]}) {
				return
			}
			a, b, index = a[i:], b[j:], index+j
			skipEqual()
		}
	}
}

// nextMatch returns the nearest places at which two lists agree again, or their lengths.
func nextMatch(a, b [][]byte, fixed bool) (i, j int) {
	match := func(i, j int) bool { return i < len(a) && j < len(b) && bytes.Equal(a[i], b[j]) }
	for d := 1; d < max(len(a), len(b)); d++ {
		switch {
		case match(d, d):
			return d, d
		case fixed:
		case match(d, 0):
			return d, 0
		case match(0, d):
			return 0, d
		}
	}
	return len(a), len(b)
}
