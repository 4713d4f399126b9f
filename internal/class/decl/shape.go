package decl

import (
	"reflect"
	"sync"
	"unsafe"

	"github.com/otpd/otpd/fields"
)

// Shape is a Go type as a field type with its codec.
type Shape struct {
	Type  *fields.Type
	Codec *fields.Codec
}

// ShapeOf makes the shape of T, a type of package do, for which that cannot fail.
func ShapeOf[T any]() func() Shape {
	return sync.OnceValue(func() Shape {
		rt := reflect.TypeFor[T]()
		t, err := fields.TypeOf(rt, fields.Tag{})
		if err != nil {
			panic(err)
		}
		codec, err := fields.CodecOf(rt, t)
		if err != nil {
			panic(err)
		}
		return Shape{t, codec}
	})
}

// Decode checks and decodes value as T.
func Decode[T any](s Shape, value []byte) (v T, err error) {
	if err := s.Type.Check(value); err != nil {
		return v, err
	}
	_, err = s.Codec.Decode(unsafe.Pointer(&v), value)
	return v, err
}

// PositionOf returns the indexes of X and Y among the members of a position.
func PositionOf(t *fields.Type) (x, y int, ok bool) {
	x, y = -1, -1
	for i, m := range t.Members() {
		switch {
		case !m.Type.Numeric():
		case m.Name == "X":
			x = i
		case m.Name == "Y":
			y = i
		}
	}
	return x, y, x >= 0 && y >= 0
}
