// Package shadow keeps private copies of Go values, and tells quickly that a value is still like its copy.
package shadow

import (
	"reflect"
	"time"
	"unsafe"
)

// Type copies and compares the values of one Go type. A copy lies in a variable of that type, which nothing else may use.
type Type struct {
	// Flat says that the type has no slices or maps. Its memory is then all that is compared: strings cannot change, and the copy keeps
	// their addresses from being used again.
	Flat bool
	Copy func(to, value unsafe.Pointer)
	// Same never misses a change, but may report an equal value as different, such as the same text at another address. It allocates nothing.
	Same func(copied, value unsafe.Pointer) bool
}

// SameMemory compares size bytes.
func SameMemory(a, b unsafe.Pointer, size uintptr) bool {
	return unsafe.String((*byte)(a), size) == unsafe.String((*byte)(b), size)
}

// Of compiles a type for which fields.TypeOf succeeds.
func Of(rt reflect.Type) Type {
	var parts []part
	switch kind := rt.Kind(); {
	case kind == reflect.Map:
		return ofAnyMap(rt)
	case kind == reflect.Slice:
		return ofSlice(rt)
	case kind == reflect.Array:
		elem := Of(rt.Elem())
		for i := 0; i < rt.Len() && !elem.Flat; i++ {
			parts = append(parts, part{elem, uintptr(i) * rt.Elem().Size()})
		}
	case kind == reflect.Struct && rt != reflect.TypeFor[time.Time]():
		for i := range rt.NumField() {
			if f := rt.Field(i); f.Tag.Get("do") != "-" {
				parts = append(parts, part{Of(f.Type), f.Offset})
			}
		}
	}
	for _, p := range parts {
		if !p.Flat {
			return ofParts(parts)
		}
	}
	size := rt.Size()
	return Type{
		Flat: true,
		Copy: func(to, value unsafe.Pointer) { reflect.NewAt(rt, to).Elem().Set(reflect.NewAt(rt, value).Elem()) },
		Same: func(copied, value unsafe.Pointer) bool { return SameMemory(copied, value, size) },
	}
}

type part struct {
	Type
	offset uintptr
}

func ofParts(parts []part) Type {
	return Type{
		Copy: func(to, value unsafe.Pointer) {
			for _, p := range parts {
				p.Copy(unsafe.Add(to, p.offset), unsafe.Add(value, p.offset))
			}
		},
		Same: func(copied, value unsafe.Pointer) bool {
			for i := range parts {
				if p := &parts[i]; !p.Same(unsafe.Add(copied, p.offset), unsafe.Add(value, p.offset)) {
					return false
				}
			}
			return true
		},
	}
}

// elements returns the data and length of a slice, which are at the same place for all element types.
func elements(slice unsafe.Pointer) (unsafe.Pointer, uintptr) {
	s := *(*[]struct{})(slice)
	return unsafe.Pointer(unsafe.SliceData(s)), uintptr(len(s))
}

func ofSlice(rt reflect.Type) Type {
	elem, size := Of(rt.Elem()), rt.Elem().Size()
	return Type{
		Copy: func(to, value unsafe.Pointer) {
			from, n := elements(value)
			s := reflect.NewAt(rt, to).Elem()
			if s.Cap() < int(n) || s.Cap() > 2*int(n)+8 {
				s.Set(reflect.MakeSlice(rt, int(n), int(n)))
			}
			if s.SetLen(int(n)); elem.Flat {
				reflect.Copy(s, reflect.NewAt(rt, value).Elem())
				return
			}
			for i := range n {
				elem.Copy(unsafe.Add(s.UnsafePointer(), i*size), unsafe.Add(from, i*size))
			}
		},
		Same: func(copied, value unsafe.Pointer) bool {
			a, n := elements(copied)
			b, m := elements(value)
			if n != m || elem.Flat {
				return n == m && SameMemory(a, b, n*size)
			}
			for i := range n {
				if !elem.Same(unsafe.Add(a, i*size), unsafe.Add(b, i*size)) {
					return false
				}
			}
			return true
		},
	}
}
