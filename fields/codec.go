package fields

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
	"unsafe"
)

// Codec encodes and decodes the values of one Go type as one Type. It is compiled once and uses no reflection for each value,
// with two exceptions: slices are allocated by reflect, so that the garbage collector knows their type, and maps are iterated by
// it.
type Codec struct {
	// Append appends the encoding of the value at p. It cannot fail: see the package documentation.
	Append func(dst []byte, p unsafe.Pointer) []byte
	// Decode reads a value from the front of b into the variable at p. If CheckPrefix refuses b, Decode returns the same error
	// and changes nothing. The result shares no memory with b.
	Decode func(p unsafe.Pointer, b []byte) (rest []byte, err error)
}

// coder is a Codec of a part. read expects checked bytes, so that it cannot fail.
type coder struct {
	append func(dst []byte, p unsafe.Pointer) []byte
	read   func(p unsafe.Pointer, b []byte) (rest []byte)
}

// CodecOf compiles the codec of rt for t. The type t must have the shape of rt, which is the case if it comes from TypeOf(rt,
// ...).
func CodecOf(rt reflect.Type, t *Type) (*Codec, error) {
	c, err := coderOf(rt, t)
	if err != nil {
		return nil, fmt.Errorf("fields: codec of %v: %w", rt, err)
	}
	return &Codec{
		Append: c.append,
		Decode: func(p unsafe.Pointer, b []byte) ([]byte, error) {
			rest, err := t.CheckPrefix(b)
			if err != nil {
				return nil, err
			}
			c.read(p, b)
			return rest, nil
		},
	}, nil
}

// coderOf compiles one part.
func coderOf(rt reflect.Type, t *Type) (coder, error) {
	kind, err := kindOf(PlainType(rt))
	if err != nil {
		return coder{}, err
	}
	if want := t.kind; kind != want && !(want == KindPacked && kind == t.base) {
		return coder{}, fmt.Errorf("%w: %v is no %s", ErrDeclare, rt, t)
	}
	switch t.kind {
	case KindArray:
		return arrayCoder(rt, t)
	case KindSlice:
		return sliceCoder(rt, t)
	case KindMap:
		return mapCoder(rt, t)
	case KindStruct:
		return structCoder(rt, t)
	case KindPacked:
		return packedCoder(t), nil
	}
	return scalarCoder(t.kind), nil
}

// scalarCoder returns the coder of a kind without parts.
func scalarCoder(kind Kind) coder {
	switch kind {
	case KindBool:
		return coder{
			append: func(dst []byte, p unsafe.Pointer) []byte { return AppendBool(dst, *(*bool)(p)) },
			read: func(p unsafe.Pointer, b []byte) []byte {
				v, rest, _ := ReadBool(b)
				*(*bool)(p) = v
				return rest
			},
		}
	case KindInt8:
		return intCoder[int8]()
	case KindInt16:
		return intCoder[int16]()
	case KindInt32:
		return intCoder[int32]()
	case KindInt64, KindDuration:
		return intCoder[int64]()
	case KindUint8:
		return uintCoder[uint8]()
	case KindUint16:
		return uintCoder[uint16]()
	case KindUint32:
		return uintCoder[uint32]()
	case KindUint64:
		return uintCoder[uint64]()
	case KindFloat32:
		return coder{
			append: func(dst []byte, p unsafe.Pointer) []byte { return AppendFloat32(dst, *(*float32)(p)) },
			read: func(p unsafe.Pointer, b []byte) []byte {
				v, rest, _ := ReadFloat32(b)
				*(*float32)(p) = v
				return rest
			},
		}
	case KindFloat64:
		return coder{
			append: func(dst []byte, p unsafe.Pointer) []byte { return AppendFloat64(dst, *(*float64)(p)) },
			read: func(p unsafe.Pointer, b []byte) []byte {
				v, rest, _ := ReadFloat64(b)
				*(*float64)(p) = v
				return rest
			},
		}
	case KindTime:
		return timeCoder()
	}
	return bytesCoder(kind)
}

func intCoder[T int8 | int16 | int32 | int64]() coder {
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte { return AppendInt(dst, int64(*(*T)(p))) },
		read: func(p unsafe.Pointer, b []byte) []byte {
			v, rest, _ := ReadInt(b)
			*(*T)(p) = T(v)
			return rest
		},
	}
}

func uintCoder[T uint8 | uint16 | uint32 | uint64]() coder {
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte { return AppendUint(dst, uint64(*(*T)(p))) },
		read: func(p unsafe.Pointer, b []byte) []byte {
			v, rest, _ := ReadUint(b)
			*(*T)(p) = T(v)
			return rest
		},
	}
}

// bytesCoder returns the coder of strings, bytes and ids.
func bytesCoder(kind Kind) coder {
	switch kind {
	case KindString:
		return coder{
			append: func(dst []byte, p unsafe.Pointer) []byte { return AppendString(dst, *(*string)(p)) },
			read: func(p unsafe.Pointer, b []byte) []byte {
				v, rest, _ := ReadString(b)
				*(*string)(p) = string(v)
				return rest
			},
		}
	case KindBytes:
		return coder{
			append: func(dst []byte, p unsafe.Pointer) []byte { return AppendBin(dst, *(*[]byte)(p)) },
			read: func(p unsafe.Pointer, b []byte) []byte {
				v, rest, _ := ReadBin(b)
				*(*[]byte)(p) = append([]byte(nil), v...)
				return rest
			},
		}
	}
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte { return AppendBin(dst, (*[idLen]byte)(p)[:]) },
		read: func(p unsafe.Pointer, b []byte) []byte {
			v, rest, _ := ReadBin(b)
			copy((*[idLen]byte)(p)[:], v)
			return rest
		},
	}
}

// All nanoseconds of these years fit an int64 that counts from 1970. Parts of the adjacent years fit, too.
const (
	firstYear = 1678
	lastYear  = 2261
)

// countable reports whether the nanoseconds from 1970 to v fit an int64.
func countable(v time.Time) bool {
	return !v.Before(time.Unix(0, math.MinInt64)) && !v.After(time.Unix(0, math.MaxInt64))
}

// timeCoder encodes nanoseconds since 1970. 0 stands for Go's zero time, so that a field that nobody has set is decoded as it
// was. The instant of 1970 itself cannot be distinguished from it. A time that does not fit becomes an int above int64, which
// Check refuses. Decoded times are in UTC.
func timeCoder() coder {
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte {
			v := *(*time.Time)(p)
			if v.IsZero() {
				return AppendInt(dst, 0)
			}
			if !countable(v) {
				return AppendUint(dst, math.MaxUint64)
			}
			return AppendInt(dst, v.UnixNano())
		},
		read: func(p unsafe.Pointer, b []byte) []byte {
			v, rest, _ := ReadInt(b)
			*(*time.Time)(p) = timeOf(v)
			return rest
		},
	}
}

// timeOf returns the time of an encoded one.
func timeOf(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanos).UTC()
}

func arrayCoder(rt reflect.Type, t *Type) (coder, error) {
	if rt.Len() != t.n {
		return coder{}, fmt.Errorf("%w: %v is no %s", ErrDeclare, rt, t)
	}
	elem, err := coderOf(rt.Elem(), t.elem)
	if err != nil {
		return coder{}, err
	}
	n, size := rt.Len(), rt.Elem().Size()
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte {
			dst = AppendArrayHeader(dst, n)
			for i := range n {
				dst = elem.append(dst, unsafe.Add(p, uintptr(i)*size))
			}
			return dst
		},
		read: func(p unsafe.Pointer, b []byte) []byte {
			_, rest, _ := ReadArrayHeader(b)
			for i := range n {
				rest = elem.read(unsafe.Add(p, uintptr(i)*size), rest)
			}
			return rest
		},
	}, nil
}

func sliceCoder(rt reflect.Type, t *Type) (coder, error) {
	elem, err := coderOf(rt.Elem(), t.elem)
	if err != nil {
		return coder{}, err
	}
	size := rt.Elem().Size()
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte {
			// Length and data of a slice are at the same place for all element types.
			s := *(*[]struct{})(p)
			dst = AppendArrayHeader(dst, len(s))
			data := unsafe.Pointer(unsafe.SliceData(s))
			for i := range len(s) {
				dst = elem.append(dst, unsafe.Add(data, uintptr(i)*size))
			}
			return dst
		},
		read: func(p unsafe.Pointer, b []byte) []byte {
			n, rest, _ := ReadArrayHeader(b)
			to := reflect.NewAt(rt, p).Elem()
			if n == 0 {
				to.SetZero()
				return rest
			}
			// A new array each time, because the old one may still be in use.
			made := reflect.MakeSlice(rt, n, n)
			data := made.UnsafePointer()
			for i := range n {
				rest = elem.read(unsafe.Add(data, uintptr(i)*size), rest)
			}
			to.Set(made)
			return rest
		},
	}, nil
}

func mapCoder(rt reflect.Type, t *Type) (coder, error) {
	elem, err := coderOf(PlainType(rt).Elem(), t.elem)
	if err != nil {
		return coder{}, err
	}
	if s := sortedIn(rt); s != nil {
		return s.mapCoder(elem), nil
	}

	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte {
			m := reflect.NewAt(rt, p).Elem()
			if dst = AppendMapHeader(dst, m.Len()); m.Len() == 0 {
				return dst
			}
			type entry struct {
				key      string
				from, to int
			}
			// The entries are encoded as they come, and then put in order: looking each key up would allocate.
			start, entries, k, v := len(dst), make([]entry, 0, m.Len()), reflect.New(rt.Key()).Elem(), reflect.New(rt.Elem())
			for it := m.MapRange(); it.Next(); {
				k.SetIterKey(it)
				v.Elem().SetIterValue(it)
				from := len(dst)
				dst = elem.append(AppendString(dst, k.String()), v.UnsafePointer())
				entries = append(entries, entry{k.String(), from - start, len(dst) - start})
			}
			slices.SortFunc(entries, func(a, b entry) int { return strings.Compare(a.key, b.key) })
			unsorted := slices.Clone(dst[start:])
			dst = dst[:start]
			for _, e := range entries {
				dst = append(dst, unsorted[e.from:e.to]...)
			}
			return dst
		},
		read: func(p unsafe.Pointer, b []byte) []byte {
			n, rest, _ := ReadMapHeader(b)
			made := reflect.MakeMapWithSize(rt, n) // also if it is empty, because the game writes to it
			var k, v reflect.Value
			if n > 0 {
				k, v = reflect.New(rt.Key()).Elem(), reflect.New(rt.Elem()) // read overwrites all of v
			}
			for range n {
				var key []byte
				key, rest, _ = ReadString(rest)
				k.SetString(string(key))
				rest = elem.read(v.UnsafePointer(), rest)
				made.SetMapIndex(k, v.Elem())
			}
			reflect.NewAt(rt, p).Elem().Set(made)
			return rest
		},
	}, nil
}

// part is a member of a struct in memory.
type part struct {
	coder
	offset uintptr
	t      *Type
}

// structCoder compiles the members, which must have the number, order and names of those of t.
func structCoder(rt reflect.Type, t *Type) (coder, error) {
	var parts []part
	for i := range rt.NumField() {
		f := rt.Field(i)
		if f.Tag.Get("do") == "-" {
			continue
		}
		if len(parts) == len(t.members) || t.members[len(parts)].Name != f.Name {
			return coder{}, fmt.Errorf("%w: member %s of %v is not in %s in that place", ErrDeclare, f.Name, rt, t)
		}
		mt := t.members[len(parts)].Type
		c, err := coderOf(f.Type, mt)
		if err != nil {
			return coder{}, fmt.Errorf("member %s: %w", f.Name, err)
		}
		parts = append(parts, part{coder: c, offset: f.Offset, t: mt})
	}
	if len(parts) < len(t.members) {
		return coder{}, fmt.Errorf("%w: %v has no member %s of %s", ErrDeclare, rt, t.members[len(parts)].Name, t)
	}
	if t.binLen > 0 {
		return packedStructCoder(t, parts), nil
	}
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte { return appendParts(dst, p, parts) },
		read: func(p unsafe.Pointer, b []byte) []byte {
			_, rest, _ := ReadArrayHeader(b)
			for i := range parts {
				rest = parts[i].read(unsafe.Add(p, parts[i].offset), rest)
			}
			return rest
		},
	}, nil
}

// appendParts appends a struct as an array.
func appendParts(dst []byte, p unsafe.Pointer, parts []part) []byte {
	dst = AppendArrayHeader(dst, len(parts))
	for i := range parts {
		dst = parts[i].append(dst, unsafe.Add(p, parts[i].offset))
	}
	return dst
}

// packedStructCoder writes one bin. If a member does not fit its int, it writes an array of ints instead, which Check refuses
// with ErrRange.
func packedStructCoder(t *Type, parts []part) coder {
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte {
			start := len(dst)
			dst = AppendBinHeader(dst, t.binLen)
			for i := range parts {
				m := parts[i].t
				v := m.packAt(unsafe.Add(p, parts[i].offset))
				if lo, hi := m.as.limits(); v < lo || v > hi {
					return appendParts(dst[:start], p, parts)
				}
				dst = appendLittleEndian(dst, v, m.as)
			}
			return dst
		},
		read: func(p unsafe.Pointer, b []byte) []byte {
			v, rest, _ := ReadBin(b)
			for i := range parts {
				m := parts[i].t
				m.unpackAt(unsafe.Add(p, parts[i].offset), littleEndian(v, m.as))
				v = v[m.as.size():]
			}
			return rest
		},
	}
}

// packedCoder returns the coder of one packed float.
func packedCoder(t *Type) coder {
	return coder{
		append: func(dst []byte, p unsafe.Pointer) []byte { return AppendInt(dst, t.packAt(p)) },
		read: func(p unsafe.Pointer, b []byte) []byte {
			v, rest, _ := ReadInt(b)
			t.unpackAt(p, v)
			return rest
		},
	}
}

// packAt packs the float at p.
func (t *Type) packAt(p unsafe.Pointer) int64 {
	if t.base == KindFloat32 {
		return t.packFloat(float64(*(*float32)(p)))
	}
	return t.packFloat(*(*float64)(p))
}

// unpackAt sets the float at p.
func (t *Type) unpackAt(p unsafe.Pointer, v int64) {
	if t.base == KindFloat32 {
		*(*float32)(p) = float32(float64(v) / t.scale)
		return
	}
	*(*float64)(p) = float64(v) / t.scale
}

// packFloat returns round(v*scale) after mod, half away from zero. NaN, and values that do not fit an int64, become its minimum
// or maximum, which no packed kind accepts.
func (t *Type) packFloat(v float64) int64 {
	if t.modInt > 0 {
		if v = math.Mod(v, t.mod); v < 0 {
			v += t.mod
		}
	}
	v = math.Round(v * t.scale)
	switch {
	case math.IsNaN(v) || v <= math.MinInt64:
		return math.MinInt64
	case v >= math.MaxInt64:
		return math.MaxInt64
	case t.modInt > 0 && int64(v) == t.modInt:
		return 0 // 359.96 in tenths rounds up to a full turn
	}
	return int64(v)
}
