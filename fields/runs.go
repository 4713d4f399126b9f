package fields

// Two versions of a map or list mostly differ in a few entries. The functions in this file pass over the runs of
// entries in between, by comparing memory.

// stride is how many bytes are compared at once.
const stride = 16

// commonPrefix returns the number of bytes with which a and b begin alike.
func commonPrefix(a, b []byte) int {
	n, limit := 0, min(len(a), len(b))
	for n+stride <= limit && [stride]byte(a[n:]) == [stride]byte(b[n:]) {
		n += stride
	}
	for n < limit && a[n] == b[n] {
		n++
	}
	return n
}

// commonSuffix returns the number of bytes with which a and b end alike.
func commonSuffix(a, b []byte) int {
	n, limit := 0, min(len(a), len(b))
	for n+stride <= limit && [stride]byte(a[len(a)-n-stride:]) == [stride]byte(b[len(b)-n-stride:]) {
		n += stride
	}
	for n < limit && a[len(a)-n-1] == b[len(b)-n-1] {
		n++
	}
	return n
}

// wholeEntries returns the number and the total size of the complete entries with which b begins, up to limit. An entry
// is width values: one in a list, and two in a map.
func wholeEntries(b []byte, width, limit int) (n, size int) {
	for at := 0; n < limit; n++ {
		for range width {
			length := fixedLen(b[at:])
			if length == 0 {
				length, _ = Skip(b[at:])
			}
			if length == 0 {
				return n, size
			}
			at += length
		}
		size = at
	}
	return n, size
}

// skipSame passes over the entries after the present ones, as long as two iterators have the same.
func (p *pairs) skipSame(q *pairs) {
	n, size := p.left, commonPrefix(p.rest, q.rest)
	if size < len(p.rest) || p.left > q.left {
		n, size = wholeEntries(p.rest[:size], 2, min(p.left, q.left))
	}

	p.left, p.rest = p.left-n, p.rest[size:]
	q.left, q.rest = q.left-n, q.rest[size:]
}

// takeBefore passes over the n entries after the present one whose keys come before that of q, and returns them.
func (p *pairs) takeBefore(q *pairs) (entries []byte, n int) {
	rest := p.rest
	if q.key == nil {
		rest, n = nil, p.left
	}
	for ; n < p.left; n++ {
		name, size := firstEntry(rest)
		if size == 0 || string(name) >= string(q.name) {
			break
		}
		rest = rest[size:]
	}

	entries = p.rest[:len(p.rest)-len(rest)]
	p.left, p.rest = p.left-n, rest
	return entries, n
}

// firstEntry returns the text of the key with which b begins, and the size of key and value. That is 0 if they are
// malformed.
func firstEntry(b []byte) (name []byte, size int) {
	key := fixedLen(b)
	if key == 0 {
		key, _ = Skip(b)
	}
	value := fixedLen(b[key:])
	if value == 0 {
		value, _ = Skip(b[key:])
	}

	if value == 0 || !isString(b[0]) {
		return nil, 0
	}
	return textOf(b[:key]), key + value
}

// listRest is the part of an encoded list that has not been looked at.
type listRest struct {
	left int
	rest []byte
}

// appendNext appends the next element to list. A malformed one ends the list.
func (l *listRest) appendNext(list [][]byte) [][]byte {
	size, err := Skip(l.rest)
	if err != nil {
		l.left = 0
		return list
	}

	list = append(list, l.rest[:size:size])
	l.left, l.rest = l.left-1, l.rest[size:]
	return list
}

// changedPart is trimEqual for two encoded lists. It does not split their common head and tail into elements.
func changedPart(before, after []byte) splice {
	var a, b listRest
	a.left, a.rest, _ = ReadArrayHeader(before)
	b.left, b.rest, _ = ReadArrayHeader(after)

	n, size := wholeEntries(a.rest[:commonPrefix(a.rest, b.rest)], 1, min(a.left, b.left))
	a = listRest{a.left - n, a.rest[size:]}
	b = listRest{b.left - n, b.rest[size:]}

	// Equal bytes at the end are equal elements only from a place at which an element begins in both lists.
	s, tail := splice{index: n}, commonSuffix(a.rest, b.rest)
	for a.left > 0 || b.left > 0 {
		switch {
		case len(a.rest) == len(b.rest) && len(a.rest) <= tail:
			return s
		case a.left >= b.left:
			s.old = a.appendNext(s.old)
		default:
			s.new = b.appendNext(s.new)
		}
	}
	return s
}
