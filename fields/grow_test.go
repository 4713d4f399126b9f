package fields

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestGrown(t *testing.T) {
	for _, c := range [][3]string{
		{"[2]int8", "[3]int8", "[3]int8"},
		{"[3]int8", "[2]int8", "[3]int8"},
		{"{A int8(0..5)}", "{A int8, B string(max 3)}", "{A int8(0..5), B string(max 3)}"},
		{"map [][2]{A int8, B int8}", "map [][3]{A int8}", "map [][3]{A int8, B int8}"},
		{"{A int8}", "{B int8, A int8}", "{A int8}"},
		{"[2]int8", "[]int8", "[2]int8"},
		{"{A int8}", `{A int8, B string(pattern "x+")}`, "{A int8}"}, // old values would get an invalid B
	} {
		require.Equal(t, c[2], mustType(t, c[0]).Grown(mustType(t, c[1])).String(), c)
	}
}

func TestAShorterTypeKeepsTheRest(t *testing.T) {
	const stack, longer = "{N int8}", "{N int8, Wear int8}"
	for name, c := range map[string]struct{ short, long, before, written, want string }{
		"new":    {stack, longer, "", "{N:1}", "{N:1 Wear:0}"},
		"struct": {stack, longer, "{N:1 Wear:7}", "{N:2}", "{N:2 Wear:7}"},
		"array":  {"[2]int8", "[3]int8", "[1 2 3]", "[4 5]", "[4 5 3]"},
		"map": {
			"map " + stack, "map " + longer,
			`{"a":{N:1 Wear:7} "c":{N:1 Wear:8}}`, `{"b":{N:1} "c":{N:2}}`, `{"b":{N:1 Wear:0} "c":{N:2 Wear:8}}`,
		},
		"removal": {
			"[]" + stack, "[]" + longer,
			"[{N:1 Wear:7} {N:2 Wear:8} {N:3 Wear:9}]", "[{N:2} {N:3}]", "[{N:2 Wear:8} {N:3 Wear:9}]",
		},
		"change": {
			"[]" + stack, "[]" + longer, "[{N:1 Wear:7} {N:2 Wear:0}]", "[{N:1} {N:4}]", "[{N:1 Wear:7} {N:4 Wear:0}]",
		},
		"insertion":  {"[]" + stack, "[]" + longer, "[{N:1 Wear:7}]", "[{N:5} {N:1}]", "[{N:5 Wear:0} {N:1 Wear:7}]"},
		"sorted":     {"[]" + stack, "[]" + longer, "[{N:3 Wear:7} {N:2 Wear:8} {N:1 Wear:9}]", "[{N:1} {N:2} {N:3}]", "[{N:1 Wear:9} {N:2 Wear:8} {N:3 Wear:7}]"},
		"other slot": {"[2]" + stack, "[3]" + longer, "[{N:1 Wear:7} {N:0 Wear:0} {N:3 Wear:9}]", "[{N:0} {N:1}]", "[{N:0 Wear:0} {N:1 Wear:7} {N:3 Wear:9}]"},
		"packed":     {"{X float32 as int8}", "{X float32 as int8, Y float32 as int16}", "{X:1 Y:-300}", "{X:-2}", "{X:-2 Y:-300}"},
		"unpacked":   {"{X float32 as int8}", "{X float32 as int8, On bool}", "{X:1 On:true}", "{X:-2}", "{X:-2 On:true}"},
	} {
		t.Run(name, func(t *testing.T) {
			short, long := mustType(t, c.short), mustType(t, c.long)
			var before []byte
			if c.before != "" {
				before = valueOf(t, long, c.before)
			}
			got, err := long.Reshape(short, valueOf(t, short, c.written), before)
			require.NoError(t, err)
			require.Equal(t, long.Text(valueOf(t, long, c.want)), long.Text(got))
		})
	}
}

func TestReshapeRefusesOtherTypesAndValues(t *testing.T) {
	_, err := mustType(t, "[3]string").Reshape(mustType(t, "[2]int8"), []byte{0x92, 1, 2}, nil)
	require.ErrorIs(t, err, ErrType)
	_, err = mustType(t, "[3]int8").Reshape(mustType(t, "[2]int8"), []byte{0x92, 1}, nil)
	require.ErrorIs(t, err, ErrShort)
}

// shortened returns a type from which t has grown.
func shortened(t *rapid.T, typ *Type) *Type {
	s := *typ
	if typ.elem != nil {
		s.elem, s.n = shortened(t, typ.elem), rapid.IntRange(0, typ.n).Draw(t, "n")
	}
	s.members = slices.Clone(typ.members[:rapid.IntRange(0, len(typ.members)).Draw(t, "members")])
	for i := range s.members {
		s.members[i].Type = shortened(t, s.members[i].Type)
	}
	s.binLen = packedLen(s.members)
	short, err := s.seal()
	require.NoError(t, err)
	return short
}

// A program with a shorter type changes nothing by writing what it has read, and reads what it has written.
func TestReshapeRoundTrips(t *testing.T) {
	for form := leafForms; form < forms; form++ {
		t.Run(fmt.Sprint(form), rapid.MakeCheck(func(t *rapid.T) {
			long, _, _, stored := drawEncoded(t, form)
			short := shortened(t, long)
			require.Equal(t, long.String(), short.Grown(long).String())
			seen, err := short.Reshape(long, stored, nil)
			require.NoError(t, err)
			require.NoError(t, short.Check(seen))
			again, err := long.Reshape(short, seen, stored)
			require.NoError(t, err)
			require.Equal(t, stored, again)

			v := reflect.New(goType(short))
			drawValue(t, short, v.Elem())
			c, err := CodecOf(goType(short), short)
			require.NoError(t, err)
			written := c.Append(nil, v.UnsafePointer())
			whole, err := long.Reshape(short, written, stored)
			if errors.Is(err, ErrUnknownParts) {
				whole, err = long.Reshape(short, written, nil)
			}
			require.NoError(t, err)
			require.NoError(t, long.Check(whole))
			seen, err = short.Reshape(long, whole, nil)
			require.NoError(t, err)
			require.Equal(t, written, seen)
		}))
	}
}
