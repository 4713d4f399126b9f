package table

import (
	"fmt"
	"reflect"
	"sync"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// layout says how the members of a struct are stored.
type layout struct {
	class   *do.Class // as this program declares it; a cluster gives its own class another number
	columns []column  // by the numbers of the fields
}

// column is one member of a struct.
type column struct {
	offset uintptr
	codec  *fields.Codec
}

// layouts caches a *layout for each reflect.Type.
var layouts sync.Map

// layoutOf panics if T declares no class, which is a bug in otpd.
func layoutOf[T any]() *layout {
	rt := reflect.TypeFor[T]()
	if l, ok := layouts.Load(rt); ok {
		return l.(*layout)
	}

	l, err := newLayout(rt)
	if err != nil {
		panic(fmt.Errorf("table: %v: %w", rt, err))
	}
	layouts.Store(rt, l)
	return l
}

func newLayout(rt reflect.Type) (*layout, error) {
	registry := do.NewRegistry()
	if err := registry.Class(reflect.Zero(rt).Interface()); err != nil {
		return nil, err
	}

	l := &layout{class: registry.Schema().Class(rt.Name())}
	for _, f := range l.class.Fields() {
		member, _ := rt.FieldByName(f.Name)
		if len(member.Index) != 1 || !f.Has(fields.Required) || !f.Has(fields.DB) {
			return nil, fmt.Errorf("%s is not a required db field of the struct itself", f.Name)
		}

		codec, err := fields.CodecOf(member.Type, f.Type.Bare())
		if err != nil {
			return nil, err
		}
		l.columns = append(l.columns, column{member.Offset, codec})
	}
	return l, nil
}

// ClassIn returns the class of T in a schema. It returns nil if the schema is nil, lacks the class, or has a game's own
// class of that name.
func ClassIn[T any](s *do.Schema) *do.Class {
	if s == nil {
		return nil
	}

	declared := layoutOf[T]().class
	class := s.Class(declared.Name())
	if class == nil {
		return nil
	}

	for _, want := range declared.Fields() {
		if f := class.Field(want.Number); f == nil || f.Name != want.Name {
			return nil
		}
	}
	return class
}

// Decode returns the struct for the values of a row. A member stays zero if its value is missing or has another type.
func Decode[T any](values fields.Map) (v T) {
	decode(values, &v)
	return v
}

func decode[T any](values fields.Map, v *T) {
	columns := layoutOf[T]().columns
	for it := values.Iter(); it.Next() && int(it.Number()) < len(columns); {
		c := columns[it.Number()]
		_, _ = c.codec.Decode(unsafe.Add(unsafe.Pointer(v), c.offset), it.Value())
	}
}

func encode[T any](v *T) fields.Map {
	var b fields.MapBuilder
	for i, c := range layoutOf[T]().columns {
		_ = b.Encode(fields.Number(i), c.codec, unsafe.Add(unsafe.Pointer(v), c.offset)) // the numbers ascend
	}
	return b.Map()
}
