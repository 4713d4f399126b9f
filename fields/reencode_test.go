package fields

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// Elements of most sizes are read as words, also those that have pointers.
func TestReencodingGivesTheBytesOfEncoding(t *testing.T) {
	type ware struct {
		Count int32
		Maker string
		Runes []int16
	}
	elements := []any{ware{1, "ann", []int16{2, 3}}, []string{"a", "b"}, map[string]bool{"sharp": true}}
	for size := 1; size <= 66; size++ {
		array := reflect.New(reflect.ArrayOf(size, reflect.TypeFor[int8]())).Elem()
		array.Index(size - 1).SetInt(7)
		elements = append(elements, array.Interface())
	}

	for _, element := range elements {
		elem := reflect.ValueOf(element)
		rt := reflect.MapOf(reflect.TypeFor[string](), elem.Type())
		typ, err := TypeOf(rt, Tag{})
		require.NoError(t, err)
		whole, err := coderOf(rt, typ)
		require.NoError(t, err)

		m := reflect.New(rt)
		m.Elem().Set(reflect.MakeMap(rt))
		for key := 'a'; key <= 'z'; key++ {
			m.Elem().SetMapIndex(reflect.ValueOf(string(key)), reflect.Zero(elem.Type()))
		}
		earlier := whole.append(nil, m.UnsafePointer())

		m.Elem().SetMapIndex(reflect.ValueOf("m"), elem)
		m.Elem().SetMapIndex(reflect.ValueOf("c"), reflect.Value{})
		again := ReencoderOf(rt, typ)(nil, m.UnsafePointer(), earlier)
		require.Equal(t, whole.append(nil, m.UnsafePointer()), again, rt)
	}
}
