package fields

import (
	"fmt"
	"iter"
	"slices"
	"unsafe"
)

// Map is an encoded msgpack map from field number to value, strictly ascending by number. All messages with fields contain one.
// It is never changed, so it can be shared.
//
// Apart from Valid, all methods take a Map without any bytes for the empty map, which has a header in messages.
type Map []byte

// EmptyMap returns the encoding of a map without entries.
func EmptyMap() Map { return Map{fixMap} }

// Len returns the number of entries in the header, 0 if there is none.
func (m Map) Len() int {
	n, _, err := ReadMapHeader(m)
	if err != nil {
		return 0
	}
	return n
}

// Valid returns an error unless m is exactly one map as described at Map. It does not know the types of the values.
func (m Map) Valid() error {
	_, rest, err := ReadMap(m)
	if err != nil {
		return err
	}
	if len(rest) > 0 {
		return fmt.Errorf("fields: map of %d entries: %w", m.Len(), ErrTrailing)
	}
	return nil
}

// ReadMap returns the valid Map at the front of b, which aliases b, and the rest.
func ReadMap(b []byte) (m Map, rest []byte, err error) {
	if len(b) == 0 {
		return nil, nil, fmt.Errorf("fields: map: %w", ErrShort)
	}
	it := Map(b).Iter()
	for it.Next() {
	}
	if err := it.Err(); err != nil {
		return nil, nil, err
	}
	n := len(b) - len(it.rest)
	return Map(b[:n:n]), it.rest, nil
}

// Get returns the value of n, which aliases m, or nil if there is none. It stops at the first higher number.
func (m Map) Get(n Number) (value []byte, ok bool) {
	it := m.Iter()
	for it.Next() {
		if it.number == n {
			return it.value, true
		}
		if it.number > n {
			break
		}
	}
	return nil, false
}

// Iter returns an iterator before the first entry.
func (m Map) Iter() Iter {
	if len(m) == 0 {
		return Iter{}
	}
	n, rest, err := ReadMapHeader(m)
	it := Iter{left: n, rest: rest}
	if err != nil {
		it.fail(fmt.Errorf("fields: map: %w", err))
	}
	return it
}

// Iter iterates over the entries of a Map in order without allocating:
//
//	it := m.Iter()
//	for it.Next() {
//		use(it.Number(), it.Value())
//	}
//	if err := it.Err(); err != nil { ... }
//
// It checks what it reads, so the map need not have been checked before.
type Iter struct {
	rest   []byte
	value  []byte
	left   int
	number Number
	begun  bool
	err    error
}

// Next moves to the next entry. It returns false at the end or after an error: see Err.
func (it *Iter) Next() bool {
	if it.left == 0 {
		return false
	}
	it.left--
	u, rest, err := ReadUint(it.rest)
	if err != nil {
		return it.fail(fmt.Errorf("fields: map after %v: number: %w", it.number, err))
	}
	if u > uint64(MaxNumber) {
		return it.fail(fmt.Errorf("fields: map: number %d: %w", u, ErrRange))
	}
	number := Number(u)
	if it.begun && number <= it.number {
		return it.fail(fmt.Errorf("fields: map: %v after %v: %w", number, it.number, ErrOrder))
	}
	n, err := Skip(rest)
	if err != nil {
		return it.fail(fmt.Errorf("fields: map: value of %v: %w", number, err))
	}
	if n > MaxValueLen {
		return it.fail(fmt.Errorf("fields: map: value of %v: %w", number, tooLong(n)))
	}
	it.begun, it.number, it.value, it.rest = true, number, rest[:n:n], rest[n:]
	return true
}

// fail ends the iteration.
func (it *Iter) fail(err error) bool {
	it.left, it.value, it.rest, it.err = 0, nil, nil, err
	return false
}

// Number returns the number of the entry.
func (it *Iter) Number() Number { return it.number }

// Value returns the encoded value of the entry, which aliases the map.
func (it *Iter) Value() []byte { return it.value }

// Rest returns the bytes after the entry. After the last entry of a valid Map there are none.
func (it *Iter) Rest() []byte { return it.rest }

// Err returns why the iteration ended early, or nil.
func (it *Iter) Err() error { return it.err }

// Pair is one entry, for maps that are made of unsorted entries.
type Pair struct {
	Number Number
	Value  []byte // exactly one encoded value
}

// MapOf returns the map of pairs in any order. If several have the same number, the last one counts.
func MapOf(pairs ...Pair) Map {
	sorted := slices.Clone(pairs)
	slices.SortStableFunc(sorted, func(a, b Pair) int { return int(a.Number) - int(b.Number) })
	var b MapBuilder
	for i, p := range sorted {
		if i+1 < len(sorted) && sorted[i+1].Number == p.Number {
			continue
		}
		b.add(p.Number, p.Value)
	}
	return b.Map()
}

// Merge returns the entries of a and b. If both have one, that of b counts. The result shares no memory with them. Both must be
// valid.
func Merge(a, b Map) Map {
	var out MapBuilder
	out.Grow(len(a) + len(b))
	ia, ib := a.Iter(), b.Iter()
	moreA, moreB := ia.Next(), ib.Next()
	for moreA || moreB {
		if moreA && (!moreB || ia.number < ib.number) {
			out.add(ia.number, ia.value)
			moreA = ia.Next()
			continue
		}
		if moreA && ia.number == ib.number {
			moreA = ia.Next()
		}
		out.add(ib.number, ib.value)
		moreB = ib.Next()
	}
	return out.Map()
}

// Numbers returns the numbers of the entries, ascending.
func (m Map) Numbers() iter.Seq[Number] {
	return func(yield func(Number) bool) {
		for it := m.Iter(); it.Next(); {
			if !yield(it.number) {
				return
			}
		}
	}
}

// Filter returns the entries for whose numbers keep is true: m itself if these are all, else a copy.
func (m Map) Filter(keep func(Number) bool) Map {
	all := true
	for it := m.Iter(); it.Next(); {
		all = all && keep(it.number)
	}
	if all && len(m) > 0 {
		return m
	}
	var out MapBuilder
	for it := m.Iter(); it.Next(); {
		if keep(it.number) {
			out.add(it.number, it.value)
		}
	}
	return out.Map()
}

// Without returns a copy of m without the entry of a number.
func (m Map) Without(n Number) Map {
	return m.Filter(func(o Number) bool { return o != n })
}

// MapBuilder makes a Map of entries in ascending order. The zero value is ready to use. Reset keeps the memory, so that a reused
// builder allocates nothing.
type MapBuilder struct {
	// buf starts with room for the longest header, which is written when the count is known.
	buf  []byte
	n    int
	last Number
}

// headerRoom is the length of a map header with a 32-bit count.
const headerRoom = 5

// Reset makes b empty. Maps that it has returned become invalid.
func (b *MapBuilder) Reset() {
	b.buf, b.n, b.last = b.buf[:0], 0, 0
}

// Grow makes room for n more bytes of entries.
func (b *MapBuilder) Grow(n int) {
	b.begin()
	b.buf = slices.Grow(b.buf, n)
}

// begin reserves room for the header.
func (b *MapBuilder) begin() {
	if len(b.buf) == 0 {
		b.buf = append(b.buf, make([]byte, headerRoom)...)
	}
}

// add appends an entry without checking the order.
func (b *MapBuilder) add(n Number, value []byte) {
	b.key(n)
	b.buf = append(b.buf, value...)
}

// key appends the number of the next entry.
func (b *MapBuilder) key(n Number) {
	b.begin()
	b.buf = AppendUint(b.buf, uint64(n))
	b.n, b.last = b.n+1, n
}

// check returns an error if n may not come next.
func (b *MapBuilder) check(n Number) error {
	if !n.Valid() {
		return fmt.Errorf("fields: build map: number %d: %w", uint32(n), ErrRange)
	}
	if b.n > 0 && n <= b.last {
		return fmt.Errorf("fields: build map: %v after %v: %w", n, b.last, ErrOrder)
	}
	return nil
}

// Add appends an entry. value must be exactly one encoded value. If n is not above the last number, Add returns ErrOrder and
// changes nothing.
func (b *MapBuilder) Add(n Number, value []byte) error {
	if err := b.check(n); err != nil {
		return err
	}
	b.add(n, value)
	return nil
}

// Encode appends an entry, whose value c encodes from p, without another buffer.
func (b *MapBuilder) Encode(n Number, c *Codec, p unsafe.Pointer) error {
	if err := b.check(n); err != nil {
		return err
	}
	b.key(n)
	b.buf = c.Append(b.buf, p)
	return nil
}

// Len returns the number of entries so far.
func (b *MapBuilder) Len() int { return b.n }

// Map returns the map, which is valid until the next call of Reset, Add or Encode.
func (b *MapBuilder) Map() Map {
	b.begin()
	var head [headerRoom]byte
	h := AppendMapHeader(head[:0], b.n)
	at := headerRoom - len(h)
	copy(b.buf[at:], h)
	return Map(b.buf[at:len(b.buf):len(b.buf)])
}
