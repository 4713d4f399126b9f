package fields

import (
	"reflect"
	"unsafe"
)

// Most of the time for encoding a map goes into sorting its keys. An earlier encoding has them in order already.

// Reencoder, for otpd's own packages, appends the same bytes as Codec.Append for the map at p. It is faster if the map
// has no keys but those of earlier, which must be a checked map with any type of elements, and must not overlap dst.
type Reencoder func(dst []byte, p unsafe.Pointer, earlier []byte) []byte

// ReencoderOf, for otpd's own packages, returns the Reencoder of a Go map for which CodecOf succeeds.
// It returns nil for any other type.
func ReencoderOf(rt reflect.Type, t *Type) Reencoder {
	if rt.Kind() != reflect.Map {
		return nil
	}
	whole, err := coderOf(rt, t)
	if err != nil {
		return nil
	}
	elem, _ := coderOf(rt.Elem(), t.elem) // it is a part of whole
	open := lookupOf(rt)

	return func(dst []byte, p unsafe.Pointer, earlier []byte) []byte {
		missing := reflect.NewAt(rt, p).Elem().Len()
		left, rest, _ := ReadMapHeader(earlier)
		if missing == 0 || missing > left {
			return whole.append(dst, p)
		}

		out, find := AppendMapHeader(dst, missing), open(p)
		for ; missing > 0 && missing <= left; left-- {
			name, size := firstEntry(rest)
			rest = rest[size:]

			key := unsafe.String(unsafe.SliceData(name), len(name))
			if value := find(key); value != nil {
				out = elem.append(AppendString(out, key), value)
				missing--
			}
		}

		if missing > 0 {
			return whole.append(out[:len(dst)], p)
		}
		return out
	}
}

// lookup returns a copy of the element that one map has for a key, or nil. The copy is valid until the next call.
type lookup func(key string) unsafe.Pointer

// lookupOf returns the function that makes the lookup for a map of type rt. Most maps are read without reflection, as a
// map whose elements have the same size. What a copied element points to is kept alive by the map.
func lookupOf(rt reflect.Type) func(unsafe.Pointer) lookup {
	switch rt.Elem().Kind() {
	case reflect.Bool, reflect.Int8, reflect.Uint8:
		return lookupAs[uint8]
	case reflect.Int16, reflect.Uint16:
		return lookupAs[uint16]
	case reflect.Int32, reflect.Uint32, reflect.Float32:
		return lookupAs[uint32]
	case reflect.Int64, reflect.Uint64, reflect.Float64:
		return lookupAs[uint64]
	case reflect.String:
		return lookupAs[string]
	}

	bySize := map[uintptr]func(unsafe.Pointer) lookup{
		4: lookupAs[uint32], 12: lookupAs[[3]uint32], 20: lookupAs[[5]uint32], 28: lookupAs[[7]uint32],
		8: lookupAs[uint64], 16: lookupAs[[2]uint64], 24: lookupAs[[3]uint64], 32: lookupAs[[4]uint64],
		40: lookupAs[[5]uint64], 48: lookupAs[[6]uint64], 56: lookupAs[[7]uint64], 64: lookupAs[[8]uint64],
	}
	if open := bySize[rt.Elem().Size()]; open != nil {
		return open
	}
	return func(p unsafe.Pointer) lookup { return lookupIn(reflect.NewAt(rt, p).Elem()) }
}

func lookupAs[E any](p unsafe.Pointer) lookup {
	m, elem := *(*map[string]E)(p), new(E)
	return func(key string) unsafe.Pointer {
		found, ok := m[key]
		if !ok {
			return nil
		}
		*elem = found
		return unsafe.Pointer(elem)
	}
}

func lookupIn(m reflect.Value) lookup {
	name, elem := reflect.New(m.Type().Key()).Elem(), reflect.New(m.Type().Elem()).Elem()
	at := elem.Addr().UnsafePointer()
	return func(key string) unsafe.Pointer {
		name.SetString(key)
		found := m.MapIndex(name)
		if !found.IsValid() {
			return nil
		}
		elem.Set(found)
		return at
	}
}
