package repository

import (
	"fmt"
	"reflect"

	"github.com/otpd/otpd/do"
)

// Assigning a map or slice does not copy it. If a game gives one to two objects, a handler of either changes both. That looks like a stray
// change, but needs other advice.

// strayError describes the change of an object that the handler did not use.
func (a *Activity) strayError(o *Object, changed *do.Field) error {
	if other, f := a.sharesWith(o, changed); other != nil {
		return fmt.Errorf("repository: %s has changed %s of %s, too, which shares a map, slice or pointer with %s of %s: give each object its own copy, with maps.Clone or slices.Clone",
			a.name(), changed.Name, o, f.Name, other)
	}
	return fmt.Errorf("repository: %s has set %s of %s, through a pointer from outside the handler: Find it in the handler, or pass it to Change, so that it is saved with the rest",
		a.name(), changed.Name, o)
}

// sharesWith returns an object of the handler, and its field, that shares memory with a field of o. It returns nil if there is none.
func (a *Activity) sharesWith(o *Object, changed *do.Field) (*Object, *do.Field) {
	own := map[uintptr]bool{}
	eachReference(o.goValue(changed), func(address uintptr) { own[address] = true })
	if len(own) == 0 {
		return nil, nil
	}
	for other := range a.involved() {
		if other == o || other.Instance == nil {
			continue
		}
		for _, f := range other.Class.Fields() {
			shared := false
			if eachReference(other.goValue(f), func(address uintptr) { shared = shared || own[address] }); shared {
				return other, f
			}
		}
	}
	return nil, nil
}

// goValue returns a state field of the Go object, or the zero Value.
func (o *Object) goValue(f *do.Field) reflect.Value {
	if f.Kind != do.FieldState {
		return reflect.Value{}
	}
	class := o.Instance.GoType()
	member, ok := class.FieldByName(f.Name)
	if !ok || member.Tag.Get("do") == "" { // a behaviour hides it
		return reflect.Value{}
	}
	v, _ := reflect.ValueOf(o.Instance.Target()).Elem().FieldByIndexErr(member.Index)
	return v
}

// eachReference calls fn with an address for each map, slice and pointer in a value. Slices of one array have the same end, wherever they
// begin. Unexported members are no part of a value.
func eachReference(v reflect.Value, fn func(address uintptr)) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() && v.Type().Elem().Size() > 0 {
			fn(v.Pointer())
			eachReference(v.Elem(), fn)
		}
	case reflect.Map:
		if !v.IsNil() {
			fn(v.Pointer())
		}
		for _, entry := range v.Seq2() {
			eachReference(entry, fn)
		}
	case reflect.Slice:
		if size := uintptr(v.Cap()) * v.Type().Elem().Size(); size > 0 {
			fn(v.Pointer() + size - 1)
		}
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			eachReference(v.Index(i), fn)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if member := v.Type().Field(i); member.IsExported() && member.Tag.Get("do") != "-" {
				eachReference(v.Field(i), fn)
			}
		}
	}
}
