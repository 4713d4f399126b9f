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
	}

	t := ofMap(rt)
	if same := sameByWords(rt.Elem()); same != nil {
		t.Same = same
	}
	return t
}

// sameByWords returns the Same of a map whose elements are flat, and have up to 64 bytes in whole words of 32 bits.
// Otherwise it returns nil. The words may be those of pointers, so they must not be copied to the heap.
func sameByWords(elem reflect.Type) func(copied, value unsafe.Pointer) bool {
	if !Of(elem).Flat {
		return nil
	}

	return map[uintptr]func(copied, value unsafe.Pointer) bool{
		4:  sameScalarMap[[1]uint32],
		8:  sameScalarMap[[2]uint32],
		12: sameScalarMap[[3]uint32],
		16: sameScalarMap[[4]uint32],
		20: sameScalarMap[[5]uint32],
		24: sameScalarMap[[6]uint32],
		28: sameScalarMap[[7]uint32],
		32: sameScalarMap[[8]uint32],
		36: sameScalarMap[[9]uint32],
		40: sameScalarMap[[10]uint32],
		44: sameScalarMap[[11]uint32],
		48: sameScalarMap[[12]uint32],
		52: sameScalarMap[[13]uint32],
		56: sameScalarMap[[14]uint32],
		60: sameScalarMap[[15]uint32],
		64: sameScalarMap[[16]uint32],
	}[elem.Size()]
}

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
		if !e.isAt(i, key) {
			i = e.find(key, i, &patience)
		}
		if i < 0 || values[i] != elem {
			return false
		}
		i++
	}
	return true
}
