package fields

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnion(t *testing.T) {
	for _, test := range [][3]string{
		{"int32(1..100)", "int32(10..500)", "int32(1..500)"},
		{"int32(1..)", "int32(..5)", "int32"},
		{"uint64(1..5)", "uint64(7..9)", "uint64(1..9)"},
		{"float64(-1..0)", "float64(0.5..)", "float64(-1..)"},
		{"float32(0..1) as int16/10", "float32(0.5..2) as int16/10", "float32(0..2) as int16/10"},
		{"int8(oneof 1|2)", "int8(oneof 2|3)", "int8(oneof 1|2|3)"},
		{`string(oneof "a")`, `string(oneof "b")`, `string(oneof "a"|"b")`},
		{`string(min 1, max 5, pattern "a+")`, `string(min 2, max 9, pattern "b+")`, "string(min 1, max 9)"},
		{"[](max 3) {A int8(0..5), B string(max 9)}", "[](max 2) {A int8(0..9), B string(max 5)}", "[](max 3) {A int8(0..9), B string(max 9)}"},
		{"map(max 9, key string(max 3)) bool", "map(max 3, key string(max 9)) bool", "map(max 9, key string(max 9)) bool"},
	} {
		a, err := ParseType(test[0])
		require.NoError(t, err)
		b, err := ParseType(test[1])
		require.NoError(t, err)
		both := a.Union(b)
		require.Equal(t, test[2], both.String())
		require.True(t, both.Includes(a) && both.Includes(b), both)
	}
	a, _ := ParseType("int8(0..5)")
	b, _ := ParseType("int16(0..5)")
	require.Nil(t, a.Union(b))
}
