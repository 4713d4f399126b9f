package do

import (
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/tracking"
)

// shared is what package binding sees of an object.
type shared = bridge.Instance[Object, ID, Class, Field, Location, Channel, Version]

// instance is all that is behind an Object. It is the tracking.Host of its values.
type instance shared

func (in *instance) String() string { return in.ID.String() }

// Declared implements tracking.Host.
func (in *instance) Declared(n fields.Number) (t *fields.Type, initial []byte) {
	if f := in.Class.Field(n); f != nil {
		return f.Type, f.initial
	}
	return nil, nil
}

// New returns an object of class or behaviour T with its defaults. It is in no repository yet. The members that a behaviour adds
// are set by the function given to Registry.Behave when the object is created. New panics if T is no class; registering T returns
// the error.
func New[T any]() *T {
	t := new(T)
	in, err := bind(t)
	if err != nil {
		panic(err)
	}
	in.FillDefaults()
	return t
}

// bind makes target, a pointer to a class or behaviour struct, an object, unless it is one already.
func bind(target any) (*instance, error) {
	_, rt, ok := pointerOf(target)
	if !ok {
		return nil, fmt.Errorf("do: bind %T: %w: want a pointer to a class", target, ErrSchema)
	}

	p, err := planOf(rt)
	if err != nil {
		return nil, err
	}
	return bindAs(&p.Plan, target), nil
}

// bindAs connects all Objects and sent members in target with one instance, and makes its nil maps empty.
func bindAs(p *tracking.Plan, target any) *instance {
	base := reflect.ValueOf(target).UnsafePointer()
	object := (*Object)(unsafe.Add(base, p.Objects[0]))

	var original *tracking.Values // of the object that target is a copy of
	if object.in != nil {
		if object.in.holds(object) { // target may be the class within a behaviour, or a base class: see As
			return object.in
		}
		original = &object.in.Values
	}

	in := &instance{Self: object, Class: p.Class.(*Class)}
	in.Values = tracking.NewValues(p, target, in, original)
	for _, offset := range p.Objects {
		(*Object)(unsafe.Add(base, offset)).in = in
	}

	for i := range p.Members {
		m := &p.Members[i]
		switch at := unsafe.Add(base, m.Offset); {
		case m.Kind != FieldState || m.Input != nil:
			*(*handle)(at) = handle{in: in, index: i}
		case m.GoType.Kind() == reflect.Map:
			if v := reflect.NewAt(m.GoType, at).Elem(); v.IsNil() {
				v.Set(reflect.MakeMap(m.GoType))
			}
		case m.Content != nil:
			if v := reflect.NewAt(m.Content, at).Elem(); v.IsNil() {
				v.Set(reflect.MakeSlice(m.Content, 1, 1))
			}
		}
	}

	for _, m := range p.Messages {
		*(*messageHandle)(unsafe.Add(base, m.Offset)) = messageHandle{in: in, member: m}
	}
	return in
}

// holds reports whether o is one of the Objects in the target, and not a copy of one.
func (in *instance) holds(o *Object) bool {
	return slices.ContainsFunc(in.Plan.Objects, func(offset uintptr) bool {
		return (*Object)(unsafe.Add(in.Base, offset)) == o
	})
}
