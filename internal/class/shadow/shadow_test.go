package shadow

import (
	"fmt"
	"maps"
	"reflect"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

type name string

// followsMap checks Same against a clone, while a map changes and is copied into the same memory again.
func followsMap[E comparable](t *rapid.T) {
	typ := Of(reflect.TypeFor[map[name]E]())
	keys := rapid.SampledFrom([]name{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"})
	m, clone := map[name]E{}, map[name]E{}
	var copied *entries

	t.Repeat(map[string]func(*rapid.T){
		"set":    func(t *rapid.T) { m[keys.Draw(t, "key")] = rapid.Make[E]().Draw(t, "element") },
		"delete": func(t *rapid.T) { delete(m, keys.Draw(t, "key")) },
		"copy": func(t *rapid.T) {
			typ.Copy(unsafe.Pointer(&copied), unsafe.Pointer(&m))
			clone = maps.Clone(m)
			require.True(t, typ.Same(unsafe.Pointer(&copied), unsafe.Pointer(&m)))
		},
		"": func(t *rapid.T) {
			if typ.Same(unsafe.Pointer(&copied), unsafe.Pointer(&m)) {
				require.Equal(t, clone, m)
			}
		},
	})
}

func TestNoChangeOfAMapIsMissed(t *testing.T) {
	t.Run("bool", rapid.MakeCheck(followsMap[bool]))
	t.Run("int16", rapid.MakeCheck(followsMap[int16]))
	t.Run("float32", rapid.MakeCheck(followsMap[float32]))
	t.Run("int64", rapid.MakeCheck(followsMap[int64]))
	t.Run("string", rapid.MakeCheck(followsMap[string]))
	t.Run("struct", rapid.MakeCheck(followsMap[struct{ A, B int32 }]))
	t.Run("three bytes", rapid.MakeCheck(followsMap[struct{ A, B, C uint8 }]))
	t.Run("struct with a string", rapid.MakeCheck(followsMap[struct {
		A int8
		B string
	}]))
}

// The maps are large enough for Go to split them into several tables.
func TestAChangeOfAnElementsLastByteIsSeen(t *testing.T) {
	for size := 1; size <= 132; size++ {
		elem := reflect.ArrayOf(size, reflect.TypeFor[uint8]())
		rt := reflect.MapOf(reflect.TypeFor[string](), elem)
		m := reflect.New(rt)
		m.Elem().Set(reflect.MakeMap(rt))

		var key reflect.Value
		for i := range 20 * size {
			key = reflect.ValueOf(fmt.Sprint("key ", i))
			m.Elem().SetMapIndex(key, reflect.Zero(elem))
		}

		typ := Of(rt)
		var copied *entries
		typ.Copy(unsafe.Pointer(&copied), m.UnsafePointer())
		require.True(t, typ.Same(unsafe.Pointer(&copied), m.UnsafePointer()), size)

		changed := reflect.New(elem).Elem()
		changed.Index(size - 1).SetUint(1)
		m.Elem().SetMapIndex(key, changed)
		require.False(t, typ.Same(unsafe.Pointer(&copied), m.UnsafePointer()), size)
	}
}
