package shadow

import (
	"reflect"
	"unsafe"
)

// ofAnyMap reads a map of numbers or strings without reflection, as a map whose elements have the same layout. So
// floats are compared by their bits.
func ofAnyMap(rt reflect.Type) Type {
	switch rt.Elem().Kind() {
	case reflect.Bool, reflect.Int8, reflect.Uint8:
		return ofScalarMap[uint8]()
	case reflect.Int16, reflect.Uint16:
		return ofScalarMap[uint16]()
	case reflect.Int32, reflect.Uint32, reflect.Float32:
		return ofScalarMap[uint32]()
	case reflect.Int64, reflect.Uint64, reflect.Float64:
		return ofScalarMap[uint64]()
	case reflect.String:
		return ofScalarMap[string]()
	default:
		return ofMap(rt)
	}
}

// fits reports whether the memory of a copy, which may be nil, can be used again for n entries.
func (e *entries) fits(n int) bool { return e != nil && len(e.keys) == n }

func ofScalarMap[E comparable]() Type { return Type{Copy: copyScalarMap[E], Same: sameScalarMap[E]} }

func copyScalarMap[E comparable](to, value unsafe.Pointer) {
	copied, m := (**entries)(to), *(*map[string]E)(value)
	if len(m) == 0 {
		*copied = nil
		return
	}
	if !(*copied).fits(len(m)) {
		*copied = &entries{keys: make([]string, len(m)), values: unsafe.Pointer(&make([]E, len(m))[0])}
	}

	keys, values := (*copied).keys, unsafe.Slice((*E)((*copied).values), len(m))
	i := 0
	for key, elem := range m {
		keys[i], values[i] = key, elem
		i++
	}
}

func sameScalarMap[E comparable](copied, value unsafe.Pointer) bool {
	e, m := *(**entries)(copied), *(*map[string]E)(value)
	if !e.fits(len(m)) {
		return e == nil && len(m) == 0
	}

	values := unsafe.Slice((*E)(e.values), len(m))
	i, patience := 0, len(m)*searchMost
	for key, elem := range m {
		i = e.find(key, i, &patience)
		if i < 0 || values[i] != elem {
			return false
		}
		i++
	}
	return true
}
