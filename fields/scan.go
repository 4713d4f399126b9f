package fields

import (
	"bytes"
	"unicode/utf8"
)

// A map or list of hundreds of entries is checked several times whenever one of them changes. The functions in this
// file accept the same values as those in check.go, but in tight loops over an index, and do not say what is wrong.

// refused is the result of a scan for a value that check refuses.
const refused = -1

// scan returns the end of the value that begins at b[at], or refused.
func (t *Type) scan(b []byte, at int) int {
	if at >= len(b) {
		return refused
	}

	switch c := b[at]; {
	case c < fixMap && t.takesSmall(c):
		return at + 1
	case t.kind == KindString && t.takesAnyText():
		if end := t.scanShortASCII(b, at); end != refused {
			return end
		}
	case t.kind == KindMap:
		return t.scanMap(b, at)
	case t.HasEntries():
		return t.scanList(b, at)
	case t.kind == KindStruct && t.binLen == 0 && c&0xf0 == fixArray && int(c&15) == len(t.members):
		at++
		for i := 0; i < len(t.members) && at != refused; i++ {
			at = t.members[i].Type.scan(b, at)
		}
		return at
	}

	rest, err := t.check(b[at:])
	if err != nil {
		return refused
	}
	return len(b) - len(rest)
}

// takesSmall reports whether t is an int without oneof, and n is within its limits.
func (t *Type) takesSmall(n byte) bool {
	return t.kind.isInt() && int64(n) >= t.lo && int64(n) <= t.hi && t.oneInt == nil
}

// takesAnyText reports whether only the length of a string is limited.
func (t *Type) takesAnyText() bool { return t.re == nil && t.oneStr == nil }

// scanShortASCII returns the end of up to 31 ASCII characters with a length that t allows. For any other value it
// returns refused, although that may be a valid string.
func (t *Type) scanShortASCII(b []byte, at int) int {
	n := int(b[at] - fixStr)
	end := at + 1 + n
	if n > 31 || end > len(b) || n < t.minLen || n > t.maxLen {
		return refused
	}

	var bits byte
	for _, c := range b[at+1 : end] {
		bits |= c
	}
	if bits >= utf8.RuneSelf {
		return refused
	}
	return end
}

func (t *Type) scanList(b []byte, at int) int {
	n, rest, err := t.readCount(b[at:])
	if err != nil {
		return refused
	}

	at = len(b) - len(rest)
	for ; n > 0 && at != refused; n-- {
		if at < len(b) && b[at] < fixMap && t.elem.takesSmall(b[at]) {
			at++
		} else {
			at = t.elem.scan(b, at)
		}
	}
	return at
}

func (t *Type) scanMap(b []byte, at int) int {
	n, rest, err := ReadMapHeader(b[at:])
	if err != nil || t.length(uint64(n)) != nil {
		return refused
	}

	at = len(b) - len(rest)
	var last []byte
	for i := 0; i < n && at != refused; i++ {
		end := t.key.scan(b, at)
		if end == refused {
			return refused
		}

		key := textOf(b[at:end])
		if i > 0 && string(key) <= string(last) {
			return refused
		}
		last = key

		if end < len(b) && b[end] < fixMap && t.elem.takesSmall(b[end]) {
			at = end + 1
		} else {
			at = t.elem.scan(b, end)
		}
	}
	return at
}

// isString reports whether c is the first byte of a string.
func isString(c byte) bool { return c&0xe0 == fixStr || (c >= fmtStr8 && c <= fmtStr32) }

// textOf returns an encoded string without its header.
func textOf(str []byte) []byte {
	if str[0] < fmtStr8 {
		return str[1:]
	}
	return str[1+1<<(str[0]-fmtStr8):]
}

// HoldsNUL reports whether any text within a checked value has a NUL character, which databases cannot store.
func (t *Type) HoldsNUL(b []byte) bool {
	// Headers and numbers have zero bytes, too. The encoding alone says what each of them belongs to.
	for {
		zero := bytes.IndexByte(b, 0)
		if zero < 0 {
			return false
		}

		begin, end := 0, 0
		for end <= zero {
			begin = end
			if n := fixedLen(b[begin:]); n > 0 {
				end += n
				continue
			}

			_, rest, err := skipOne(b[begin:])
			if err != nil {
				return false
			}
			end = len(b) - len(rest)
		}

		if isString(b[begin]) && bytes.IndexByte(textOf(b[begin:end]), 0) >= 0 {
			return true
		}
		b = b[end:]
	}
}
