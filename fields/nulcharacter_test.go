package fields

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNULIsFoundWhereverItIs(t *testing.T) {
	for typ, text := range map[string]string{
		"string": `"x"`, "[]string": `["a" "x"]`, "[2]string": `["x" "b"]`, "map int8": `{x:0}`, "map string": `{a:"x"}`,
		"{A int8, B string}": `{A:0 B:"x"}`, "[]{A []string, B int64}": `[{A:[] B:0} {A:["x"] B:0}]`,
		"map map []string": `{a:{} b:{c:["x"]}}`,
	} {
		parsed, err := ParseType(typ)
		require.NoError(t, err, typ)
		clean, err := parsed.ParseText(text)
		require.NoError(t, err, typ)
		require.False(t, parsed.HoldsNUL(clean), typ)
		nul := []byte(strings.Replace(string(clean), "x", "\x00", 1))
		require.NoError(t, parsed.Check(nul), typ)
		require.True(t, parsed.HoldsNUL(nul), typ)
	}
	binary, err := ParseType("[]bytes")
	require.NoError(t, err)
	require.False(t, binary.HoldsNUL(AppendBin(AppendArrayHeader(nil, 1), []byte{0, 1, 0})))
}
