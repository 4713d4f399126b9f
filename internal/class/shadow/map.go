package shadow

import (
	"reflect"
	"unsafe"
)

// entries is the copy of a map that is not empty. The variable of the copy points to it instead of a map, because
// reflect cannot look a key up without allocating. Go begins each iteration at a random entry, but mostly goes on in
// the same order, so nothing is hashed.
type entries struct {
	keys       []string // in the order of one iteration
	values     unsafe.Pointer
	key, value reflect.Value // variables for the present entry
}

// fits reports whether the memory of a copy, which may be nil, can be used again for n entries.
func (e *entries) fits(n int) bool { return e != nil && len(e.keys) == n }

// searchMost is how many keys may be looked at for each entry of a map. If its order has changed so much, it counts as
// different.
const searchMost = 16

// isAt reports whether a key is at an index, which may be beyond the last one.
func (e *entries) isAt(i int, key string) bool { return i < len(e.keys) && identical(e.keys[i], key) }

// find returns the index of a key that is not where it was expected, or -1. It searches outwards from there, and
// compares only addresses. After the last key, it expects the first one.
func (e *entries) find(key string, expected int, patience *int) int {
	if expected == 0 || expected == len(e.keys) {
		return e.findFromStart(key, patience)
	}

	for up, down := expected, expected-1; *patience > 0 && (up < len(e.keys) || down >= 0); up, down = up+1, down-1 {
		*patience--
		if e.isAt(up, key) {
			return up
		}
		if down >= 0 && identical(e.keys[down], key) {
			return down
		}
	}
	return -1
}

func (e *entries) findFromStart(key string, patience *int) int {
	for i, copied := range e.keys {
		if identical(copied, key) {
			*patience -= i
			return i
		}
	}
	return -1
}

func identical(a, b string) bool {
	return unsafe.StringData(a) == unsafe.StringData(b) && len(a) == len(b)
}

func ofMap(rt reflect.Type) Type {
	elem, size, list := Of(rt.Elem()), rt.Elem().Size(), reflect.SliceOf(rt.Elem())
	return Type{
		Copy: func(to, value unsafe.Pointer) {
			m := reflect.NewAt(rt, value).Elem()
			e := *(**entries)(to)
			if *(**entries)(to) = nil; m.Len() == 0 {
				return
			}
			if !e.fits(m.Len()) {
				e = &entries{
					keys: make([]string, m.Len()), values: reflect.MakeSlice(list, m.Len(), m.Len()).UnsafePointer(),
					key: reflect.New(rt.Key()).Elem(), value: reflect.New(rt.Elem()).Elem(),
				}
			}

			e.keys = e.keys[:0]
			for it := m.MapRange(); it.Next(); {
				e.key.SetIterKey(it)
				e.value.SetIterValue(it)
				elem.Copy(unsafe.Add(e.values, uintptr(len(e.keys))*size), unsafe.Pointer(e.value.UnsafeAddr()))
				e.keys = append(e.keys, e.key.String())
			}
			*(**entries)(to) = e
		},
		Same: func(copied, value unsafe.Pointer) bool {
			e, m := *(**entries)(copied), reflect.NewAt(rt, value).Elem()
			if e == nil || len(e.keys) != m.Len() {
				return e == nil && m.Len() == 0
			}
			key, present := (*string)(unsafe.Pointer(e.key.UnsafeAddr())), unsafe.Pointer(e.value.UnsafeAddr())
			for it, i, patience := m.MapRange(), 0, len(e.keys)*searchMost; it.Next(); i++ {
				e.key.SetIterKey(it)
				if !e.isAt(i, *key) {
					if i = e.find(*key, i, &patience); i < 0 {
						return false
					}
				}
				if e.value.SetIterValue(it); !elem.Same(unsafe.Add(e.values, uintptr(i)*size), present) {
					return false
				}
			}
			return true
		},
	}
}
