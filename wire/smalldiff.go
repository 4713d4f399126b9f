package wire

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/otpd/otpd/fields"
)

// The difference of two values is taken on their msgpack, number by number. It needs no schema, so it also works
// between an agent and a client whose types have grown apart.

// First bytes of msgpack tokens.
const (
	tokenFalse   = 0xc2
	tokenTrue    = 0xc3
	tokenBin8    = 0xc4
	tokenBin16   = 0xc5
	tokenBin32   = 0xc6
	tokenFloat32 = 0xca
	tokenFloat64 = 0xcb
	tokenUint8   = 0xcc
	tokenUint64  = 0xcf
	tokenInt64   = 0xd3
	tokenArray16 = 0xdc
	tokenArray32 = 0xdd
	tokenMap16   = 0xde
	tokenMap32   = 0xdf
	tokenFixMap  = 0x80
	tokenFixStr  = 0xa0
	tokenFixNeg  = 0xe0
)

// startsWithInt reports whether valid msgpack begins with an integer that fits an int64.
func startsWithInt(b []byte) bool {
	c := b[0]
	if c == tokenUint64 {
		return b[1]>>7 == 0
	}
	return c < tokenFixMap || c >= tokenFixNeg || (c >= tokenUint8 && c <= tokenInt64)
}

func startsWithBool(b []byte) bool { return b[0] == tokenFalse || b[0] == tokenTrue }

// tokenWords describes the first token of valid msgpack, other than an int or a bool. The bytes before head have no
// numbers. Those from there to end are words of a width.
func tokenWords(b []byte) (head, end, width int) {
	switch c := b[0]; {
	case c < tokenFixStr:
		return 1, 1, 0
	case c == tokenFloat32:
		return 1, 5, 4
	case c == tokenFloat64:
		return 1, 9, 4
	case c == tokenArray16 || c == tokenMap16:
		return 3, 3, 0
	case c == tokenArray32 || c == tokenMap32:
		return 5, 5, 0
	case c >= tokenBin8 && c <= tokenBin32:
		content, rest, _ := fields.ReadBin(b)
		end = len(b) - len(rest)
		return end - len(content), end, 2
	}

	end, _ = fields.Skip(b)
	return end, end, 0
}

// AppendDiff, for otpd's own packages, appends a SmallRecord.Diff that leads from base to value, which must both be
// valid msgpack. It returns dst and false if the value has to be sent whole.
func AppendDiff(dst []int64, serialStep uint16, base, value []byte) (_ []int64, ok bool) {
	start := len(dst)
	dst = append(dst, int64(int16(serialStep)))

	for len(base) > 0 && len(value) > 0 {
		switch {
		case startsWithInt(base) && startsWithInt(value):
			var from, to int64
			from, base, _ = fields.ReadInt(base)
			to, value, _ = fields.ReadInt(value)
			if uint64(max(from, to)-min(from, to)) >= diffLimit {
				return dst[:start], false
			}
			dst = append(dst, to-from)

		case startsWithBool(base) && startsWithBool(value):
			dst = append(dst, int64(value[0])-int64(base[0]))
			base, value = base[1:], value[1:]

		default:
			head, end, width := tokenWords(base)
			if !bytes.HasPrefix(value, base[:head]) {
				return dst[:start], false
			}
			for i := head; i < end; i += width {
				dst = append(dst, wordDiff(base[i:min(i+width, end)], value[i:]))
			}
			base, value = base[end:], value[end:]
		}
	}

	end := min(len(dst), start+maxDiffs)
	if slices.ContainsFunc(dst[end:], func(d int64) bool { return d != 0 }) {
		return dst[:start], false
	}
	return dst[:end], true
}

// wordDiff returns the shortest way from one word to another. Floats are big-endian, and packed structs little-endian.
func wordDiff(from, to []byte) int64 {
	switch len(from) {
	case 4:
		return int64(int32(binary.BigEndian.Uint32(to) - binary.BigEndian.Uint32(from)))
	case 2:
		return int64(int16(binary.LittleEndian.Uint16(to) - binary.LittleEndian.Uint16(from)))
	}
	return int64(int8(to[0] - from[0]))
}

// appendToWord undoes wordDiff.
func appendToWord(dst, from []byte, diff int64) []byte {
	switch len(from) {
	case 4:
		return binary.BigEndian.AppendUint32(dst, binary.BigEndian.Uint32(from)+uint32(diff))
	case 2:
		return binary.LittleEndian.AppendUint16(dst, binary.LittleEndian.Uint16(from)+uint16(diff))
	}
	return append(dst, from[0]+byte(diff))
}

// appendSum appends base, which is valid msgpack, with the differences added to its numbers.
func appendSum(dst, base []byte, diff []int64) []byte {
	for n := 0; len(base) > 0; {
		switch {
		case startsWithInt(base):
			var v int64
			v, base, _ = fields.ReadInt(base)
			dst = fields.AppendInt(dst, v+diffAt(diff, n))
			n++

		case startsWithBool(base):
			dst = append(dst, base[0]^byte(diffAt(diff, n)&1))
			base = base[1:]
			n++

		default:
			head, end, width := tokenWords(base)
			dst = append(dst, base[:head]...)
			for i := head; i < end; i += width {
				dst = appendToWord(dst, base[i:min(i+width, end)], diffAt(diff, n))
				n++
			}
			base = base[end:]
		}
	}
	return dst
}
