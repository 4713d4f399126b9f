package fields

import (
	"errors"
	"fmt"
	"math"
	"strings"
)

// Kind is the sort of value that a Type describes.
type Kind uint8

// The kinds. Zero is none of them.
const (
	KindBool Kind = iota + 1
	KindInt8
	KindInt16
	KindInt32
	KindInt64
	KindUint8
	KindUint16
	KindUint32
	KindUint64
	KindFloat32
	KindFloat64
	KindString
	KindBytes
	KindTime
	KindDuration
	KindID     // 16 bytes that name something
	KindArray  // with a fixed number of elements
	KindSlice  // with a variable number of elements
	KindMap    // with string keys
	KindStruct // with named members
	KindPacked // a float that is encoded as an int
)

// kindNames is in the order of the kinds; the names of the scalars are also their text in schemas.
const kindNames = "bool int8 int16 int32 int64 uint8 uint16 uint32 uint64 float32 float64 string bytes time duration id " +
	"array slice map struct packed"

var allKinds = strings.Fields(kindNames)

// String returns the name of the kind.
func (k Kind) String() string {
	if k == 0 || int(k) > len(allKinds) {
		return "no kind"
	}
	return allKinds[k-1]
}

// scalarKind returns the scalar kind with a name, 0 if there is none.
func scalarKind(name string) (Kind, bool) {
	for i, n := range allKinds {
		if k := Kind(i + 1); n == name && k <= KindID {
			return k, true
		}
	}
	return 0, false
}

// packableNames are the kinds into which a float may be packed. There is none with 64 bits, so that some int64 is always free to
// stand for a float that does not fit.
const packableNames = "int8, int16, int32, uint8, uint16, uint32"

// packable returns the kind with that name if floats may be packed into it.
func packable(name string) (Kind, bool) {
	k, ok := scalarKind(name)
	return k, ok && (k >= KindInt8 && k <= KindInt32 || k >= KindUint8 && k <= KindUint32)
}

// isInt reports whether values of k are encoded as an int that fits an int64.
func (k Kind) isInt() bool {
	return k >= KindInt8 && k <= KindUint32 || k == KindTime || k == KindDuration || k == KindPacked
}

// isFloat reports whether k is float32 or float64.
func (k Kind) isFloat() bool { return k == KindFloat32 || k == KindFloat64 }

// hasLength reports whether values of k have a variable length.
func (k Kind) hasLength() bool {
	return k == KindString || k == KindBytes || k == KindSlice || k == KindMap
}

// limits returns the range of an isInt kind.
func (k Kind) limits() (lo, hi int64) {
	switch k {
	case KindInt8, KindInt16, KindInt32:
		bits := 8 << (k - KindInt8)
		return -1 << (bits - 1), 1<<(bits-1) - 1
	case KindUint8, KindUint16, KindUint32:
		return 0, 1<<(8<<(k-KindUint8)) - 1
	}
	return math.MinInt64, math.MaxInt64
}

// size returns the number of bytes of the integer kind k in memory and in a packed struct.
func (k Kind) size() int {
	if k >= KindUint8 {
		return 1 << (k - KindUint8)
	}
	return 1 << (k - KindInt8)
}

// Number is a field's number in its class. The level is the number of ancestors before the class that declares it (in linearised
// order, from the root), and the index counts within that class. So appending a field to a parent changes no other number. The
// value is
//
//	bits 15..14  level >> 4
//	bits 13..10  index >> 6
//	bits  9..6   level & 15
//	bits  5..0   index & 63
//
// So the numbers of classes with up to 16 levels of up to 64 fields are below 1024, and on the first two levels below 128, which
// msgpack encodes in one byte.
type Number uint32

// Limits of a Number.
const (
	// MaxLevels is the most classes in a linearisation, including the class itself. Public games have 20.
	MaxLevels = 64
	// MaxOwnFields is the most fields that a class may declare itself, including removed ones.
	MaxOwnFields = 1024
	// MaxNumber is the largest Number.
	MaxNumber Number = MaxLevels*MaxOwnFields - 1
)

// NewNumber returns the number of a field by the level of its class and its index in it, or ErrRange.
func NewNumber(level, index int) (Number, error) {
	if level < 0 || level >= MaxLevels {
		return 0, fmt.Errorf("fields: number level %d: %w (0..%d)", level, ErrRange, MaxLevels-1)
	}
	if index < 0 || index >= MaxOwnFields {
		return 0, fmt.Errorf("fields: number index %d: %w (0..%d)", index, ErrRange, MaxOwnFields-1)
	}
	return Number(level>>4<<14 | index>>6<<10 | level&15<<6 | index&63), nil
}

// Level returns the number of ancestors before the declaring class.
func (n Number) Level() int { return int(n>>14<<4 | n>>6&15) }

// Index returns the index of the field in the declaring class.
func (n Number) Index() int { return int(n>>10&15<<6 | n&63) }

// Valid reports whether NewNumber can return n.
func (n Number) Valid() bool { return n <= MaxNumber }

// String returns level.index, the form in messages for people.
func (n Number) String() string { return fmt.Sprintf("%d.%d", n.Level(), n.Index()) }

// Errors about the bytes of a value. Errors of this package wrap one of these.
var (
	// ErrShort says that the bytes end within the value.
	ErrShort = errors.New("value is cut short")
	// ErrSyntax says that the bytes are not msgpack, or use extension types, which the protocol does not have.
	ErrSyntax = errors.New("not msgpack of this protocol")
	// ErrTrailing says that there are bytes after a value that must be the last one.
	ErrTrailing = errors.New("bytes after the value")
	// ErrType says that the value has another type, or is a struct or array of another size.
	ErrType = errors.New("value of another type")
	// ErrRange says that a number is outside of its type, or of its min and max.
	ErrRange = errors.New("value out of range")
	// ErrLength says that a string, bytes, slice or map is too short or too long, or that a value is longer than MaxValueLen.
	ErrLength = errors.New("length out of bounds")
	// ErrPattern says that a string does not match the pattern of its type.
	ErrPattern = errors.New("string does not match the pattern")
	// ErrOneOf says that a value is not one of those that its type allows.
	ErrOneOf = errors.New("value is none of those allowed")
	// ErrUTF8 says that a string is not UTF-8.
	ErrUTF8 = errors.New("string is not UTF-8")
	// ErrDepth says that values are nested deeper than MaxDepth.
	ErrDepth = errors.New("nested too deep")
	// ErrOrder says that the keys of a map are not strictly ascending.
	ErrOrder = errors.New("keys not in ascending order")
	// ErrUnknownParts means that a program with a shorter type has edited a list in a way that could lose the parts
	// which it does not know, or give them to another entry.
	ErrUnknownParts = errors.New("an entry that is changed has members which this program does not know: update it")
)

// Errors about a declaration or a text.
var (
	// ErrTag says that a do:"..." tag has an unknown word, or a wrong value for a word.
	ErrTag = errors.New("wrong tag")
	// ErrDeclare says that a field cannot have this Go type or constraint.
	ErrDeclare = errors.New("wrong declaration")
	// ErrText says that the text of a type or value is malformed.
	ErrText = errors.New("wrong text")
)

// Limits of every value. They are the same at both ends of every link, so that what one side accepts the other does, too.
const (
	// MaxDepth is how deep arrays, maps and structs may be nested in a value.
	MaxDepth = 32
	// MaxValueLen is the most bytes of an encoded field value.
	MaxValueLen = 1 << 20
)
