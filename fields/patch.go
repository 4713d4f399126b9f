package fields

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
)

// A patch has the entries in which a map or list differs from an earlier value, its base. It is a msgpack bin, which no such value
// is, so it can stand in the place of one. The bin contains two msgpack values: the CRC-32C of the base as an int, and then
//
//	for a map    a map with the keys that differ, ascending: the new value of each, or nil if it was removed
//	for a list   an array of splices [index, count, [elements]]: at index, count elements are replaced by these. The splices are
//	             applied in order, and none begins before the end of the elements of the one before

// MinPatchBase is the least length in bytes of an encoded value that is the base of a patch. A receiver need not keep shorter ones.
const MinPatchBase = 64

// ErrOtherBase says that a patch was made for another value than the one that it is applied to.
var ErrOtherBase = errors.New("patch of another value")

// castagnoli is the polynomial for which processors have an instruction.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(base []byte) uint64 { return uint64(crc32.Checksum(base, castagnoli)) }

// IsPatch reports whether b, which stands for a value of t, is a patch. t may be nil.
func (t *Type) IsPatch(b []byte) bool {
	return t.HasEntries() && len(b) > 0 && b[0] >= fmtBin8 && b[0] <= fmtBin32
}

// Diff returns the patch that turns base into value, byte for byte. Both must be values of t. It returns nil if t has no entries,
// if base is shorter than MinPatchBase, or if the patch would have more than half of the value's length.
func (t *Type) Diff(base, value []byte) []byte {
	if !t.HasEntries() || len(base) < MinPatchBase {
		return nil
	}
	if patch := t.diff(base, value); len(patch) <= len(value)/2 {
		return patch
	}
	return nil
}

// diff is Diff regardless of lengths. It returns nil if the header of value is not the shortest, which Patch would write.
func (t *Type) diff(base, value []byte) []byte {
	readHeader, appendHeader := ReadArrayHeader, AppendArrayHeader
	if t.kind == KindMap {
		readHeader, appendHeader = ReadMapHeader, AppendMapHeader
	}
	if n, _, err := readHeader(value); err != nil || !bytes.HasPrefix(value, appendHeader(nil, n)) {
		return nil
	}
	var body []byte
	n := 0
	if t.kind == KindMap {
		for c := range t.EntryChanges(base, value) {
			if body, n = append(append(body, c.Key...), c.New...), n+1; c.New == nil {
				body = AppendNil(body)
			}
		}
	} else {
		for s := range splices(changedPart(base, value), t.kind == KindArray) {
			body = AppendUint(AppendUint(AppendArrayHeader(body, 3), uint64(s.index)), uint64(len(s.old)))
			body, n = appendElements(body, s.new), n+1
		}
	}
	head := appendHeader(AppendUint(nil, checksum(base)), n)
	return append(append(AppendBinHeader(nil, len(head)+len(body)), head...), body...)
}

// appendElements appends an array of encoded elements.
func appendElements(dst []byte, list [][]byte) []byte {
	dst = AppendArrayHeader(dst, len(list))
	for _, e := range list {
		dst = append(dst, e...)
	}
	return dst
}

// Patch returns base, a value of t, with a patch applied. The result shares no memory with them, and has to be checked like any value
// that was received. The error is ErrOtherBase, or says that the patch is malformed.
func (t *Type) Patch(base, patch []byte) ([]byte, error) {
	apply, appendHeader := patchList, AppendArrayHeader
	if t.kind == KindMap {
		apply, appendHeader = patchMap, AppendMapHeader
	}
	body, rest, err := ReadBin(patch)
	if err == nil && len(rest) > 0 {
		err = ErrTrailing
	}
	var sum uint64
	if err == nil {
		sum, body, err = ReadUint(body)
	}
	if err == nil && sum != checksum(base) {
		err = ErrOtherBase
	}
	var out []byte
	var n int
	if err == nil {
		out, n, err = apply(make([]byte, headerRoom, headerRoom+len(base)+len(body)), base, body)
	}
	if err != nil {
		return nil, fmt.Errorf("fields: patch: %w", err)
	}
	var room [headerRoom]byte
	head := appendHeader(room[:0], n)
	out = out[headerRoom-len(head):]
	copy(out, head)
	return out, nil
}

// patchMap appends the entries of the patched map, and returns their number.
func patchMap(dst, base, body []byte) (out []byte, n int, err error) {
	a, b := pairsOf(base), pairsOf(body)
	for a.key != nil || b.key != nil {
		order := a.compare(&b)
		if order < 0 {
			run, count := a.takeBefore(&b)
			dst = append(append(append(dst, a.key...), a.value...), run...)
			n += 1 + count
			a.next()
			continue
		}
		switch {
		case !IsNil(b.value):
			dst, n = append(append(dst, b.key...), b.value...), n+1
		case order > 0:
			return nil, 0, fmt.Errorf("remove the absent key %q: %w", b.name, ErrRange)
		}
		if order == 0 {
			a.next()
		}
		last := b.name
		if b.next(); b.key != nil && bytes.Compare(b.name, last) <= 0 {
			return nil, 0, ErrOrder
		}
	}
	if err = errors.Join(a.err, b.err); err == nil && len(b.rest) > 0 {
		err = ErrTrailing
	}
	return dst, n, err
}

// patchList appends the elements of the patched list, and returns their number.
func patchList(dst, base, body []byte) (out []byte, n int, err error) {
	left, base, err := ReadArrayHeader(base)
	if err != nil {
		return nil, 0, err
	}
	count, body, err := ReadArrayHeader(body)
	for ; count > 0 && err == nil; count-- {
		var s encodedSplice
		if s, body, err = readSplice(body); err != nil {
			break
		}
		if s.index < uint64(n) || s.index > uint64(n+left) || s.count > uint64(n+left)-s.index {
			return nil, 0, fmt.Errorf("splice of %d at %d: %w", s.count, s.index, ErrRange)
		}
		kept := int(s.index) - n
		var before []byte
		if before, base, err = cutValues(base, kept); err == nil {
			_, base, err = cutValues(base, int(s.count))
		}
		dst = append(append(dst, before...), s.elements...)
		n, left = n+kept+s.n, left-kept-int(s.count)
	}
	if err == nil && len(body) > 0 {
		err = ErrTrailing
	}
	return append(dst, base...), n + left, err
}

// encodedSplice is a splice as a patch has it.
type encodedSplice struct {
	index, count uint64
	n            int // of elements
	elements     []byte
}

func readSplice(b []byte) (s encodedSplice, rest []byte, err error) {
	members, rest, err := ReadArrayHeader(b)
	if err == nil && members != 3 {
		err = ErrType
	}
	if err == nil {
		s.index, rest, err = ReadUint(rest)
	}
	if err == nil {
		s.count, rest, err = ReadUint(rest)
	}
	if err == nil {
		s.n, rest, err = ReadArrayHeader(rest)
	}
	if err == nil {
		s.elements, rest, err = cutValues(rest, s.n)
	}
	return s, rest, err
}

// cutValues returns the first n values of b, and the rest.
func cutValues(b []byte, n int) (values, rest []byte, err error) {
	if rest, err = skipChildren(b, uint64(n)); err != nil {
		return nil, nil, err
	}
	return b[:len(b)-len(rest)], rest, nil
}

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
		for s := range splices(changedPart(old, new), t.kind == KindArray) {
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
		if same {
			a.skipSame(&b)
		}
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

// trimEqual returns the splice that turns a into b, and leaves their common head and tail alone.
func trimEqual(a, b [][]byte) splice {
	index := 0
	for len(a) > 0 && len(b) > 0 && bytes.Equal(a[0], b[0]) {
		a, b, index = a[1:], b[1:], index+1
	}
	for len(a) > 0 && len(b) > 0 && bytes.Equal(a[len(a)-1], b[len(b)-1]) {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return splice{index, a, b}
}

// splices divides the result of trimEqual into runs, in linear time. They are the shortest for what games do to
// lists: single entries that change, are inserted or are removed, and a log that drops its head.
// With fixed, no entry changes its place.
func splices(changed splice, fixed bool) iter.Seq[splice] {
	return func(yield func(splice) bool) {
		a, b, index := changed.old, changed.new, changed.index
		for len(a) > 0 || len(b) > 0 {
			i, j := nextMatch(a, b, fixed)
			if !yield(splice{index, a[:i], b[:j]}) {
				return
			}
			a, b, index = a[i:], b[j:], index+j
			for len(a) > 0 && len(b) > 0 && bytes.Equal(a[0], b[0]) {
				a, b, index = a[1:], b[1:], index+1
			}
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
