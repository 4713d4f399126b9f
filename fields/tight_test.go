package fields

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// drawContainer draws a map, slice or array of up to 40 elements of a form, many of which are equal.
func drawContainer(t *rapid.T, form int) (*Type, reflect.Value) {
	elem := drawForm(t, form, 1)
	shapes := []string{"map(max 38) ", "map(key string(min 1, max 9)) ", "[](max 38) ", "[20]"}
	if strings.HasPrefix(elem, "uint8") {
		shapes = shapes[:2] // such a list is bytes
	}
	typ, err := ParseType(rapid.SampledFrom(shapes).Draw(t, "shape") + elem)
	require.NoError(t, err)

	some := make([]reflect.Value, 3)
	for i := range some {
		some[i] = reflect.New(goType(typ.elem)).Elem()
		drawValue(t, typ.elem, some[i])
	}
	next := func() reflect.Value { return some[rapid.IntRange(0, len(some)-1).Draw(t, "element")] }

	v, n := reflect.New(goType(typ)).Elem(), rapid.IntRange(0, 40).Draw(t, "entries")
	switch typ.kind {
	case KindMap:
		stem := rapid.SampledFrom([]string{"", "item", "é", "\x00", strings.Repeat("k", 30), strings.Repeat("k", 254)})
		stems := rapid.SliceOfN(stem, 1, 2).Draw(t, "stems")
		v.Set(reflect.MakeMap(v.Type()))
		for i := range n {
			v.SetMapIndex(reflect.ValueOf(fmt.Sprint(stems[i%len(stems)], i)), next())
		}
		return typ, v
	case KindSlice:
		v.Set(reflect.MakeSlice(v.Type(), n, n))
	default:
	}

	for i := range v.Len() {
		v.Index(i).Set(next())
	}
	return typ, v
}

// scansAsSimply compares the functions that take one value, which may be any bytes.
func scansAsSimply(t require.TestingT, typ *Type, b []byte) {
	want := refused
	if rest, err := typ.check(b); err == nil {
		want = len(b) - len(rest)
		holds, _ := typ.holdsNUL(b)
		require.Equal(t, holds, typ.HoldsNUL(b[:want]))
	}
	require.Equal(t, want, typ.scan(b, 0))

	if children, rest, err := skipOne(b); err == nil && children != noChildren {
		wantRest, wantErr := skipNested(rest, children)
		rest, err = skipChildren(rest, children)
		require.Equal(t, wantErr, err)
		require.Equal(t, wantRest, rest)
	}
}

// differsAsSimply compares the functions that take two values of a type.
func differsAsSimply(t require.TestingT, typ *Type, before, after []byte) {
	if typ.kind == KindMap {
		require.Equal(t, simpleMapChanges(before, after), slices.Collect(typ.EntryChanges(before, after)))
	} else {
		require.Equal(t, simpleChangedPart(before, after), changedPart(before, after))
	}

	if patch := typ.diff(before, after); patch != nil {
		patched, err := typ.Patch(before, patch)
		require.NoError(t, err)
		require.Equal(t, after, patched)
	}
}

func TestTightLoopsAgreeWithSimpleOnes(t *testing.T) {
	eachForm(t, func(t *rapid.T, form int) {
		typ, v := drawContainer(t, form)
		c, err := CodecOf(v.Type(), typ.Bare())
		require.NoError(t, err)
		next := edited(t, typ, v).UnsafePointer()
		before, after := c.Append(nil, v.Addr().UnsafePointer()), c.Append(nil, next)

		scansAsSimply(t, typ, after)
		differsAsSimply(t, typ, before, after)
		if typ.kind == KindMap {
			require.Equal(t, append([]byte("x"), after...), ReencoderOf(v.Type(), typ)([]byte("x"), next, before))
		}

		for range 8 {
			damaged, at := bytes.Clone(after), rapid.IntRange(0, len(after)-1).Draw(t, "at")
			damaged[at] += byte(rapid.Int8().Draw(t, "damage"))
			scansAsSimply(t, typ, damaged)
			scansAsSimply(t, typ, after[:at])
			if typ.Bare().Check(damaged) == nil {
				differsAsSimply(t, typ, before, damaged)
			}
		}
	})
}

func FuzzTightLoops(f *testing.F) {
	for _, seed := range [][3]string{
		{"map(max 9) int8(1..9)", "\x82\xa1a\x01\xa1b\x02", "\x82\xa1a\x01\xd9\x01b\xcc\x02"},
		{"map(max 9) int8", "\x82\xa1a\x01\xd9\x01a\x02", "\x82\xa1b\x01\xa1a\x02"},
		{`map(key string(oneof "a"|"b")) string`, "\x81\xa1c\xa0", "\x81\xa1a\xda\x00\x01x"},
		{"[]int32", "\x93\x01\x02\x03", "\x92\xcd\x01\x02\x03"}, // equal bytes at the end, but other elements
		{"[]{A string, B bytes}", "\x91\x92\xa1\x00\xc4\x00", "\x91\xdc\x00\x02\xa0\xc4\x01\x00"},
	} {
		_, err := ParseType(seed[0])
		require.NoError(f, err)
		f.Add(seed[0], []byte(seed[1]), []byte(seed[2]))
	}

	f.Fuzz(func(t *testing.T, text string, before, after []byte) {
		typ, err := ParseType(text)
		if err != nil || !typ.HasEntries() {
			return
		}

		scansAsSimply(t, typ, before)
		scansAsSimply(t, typ, after)
		_, _ = typ.Patch(before, typ.diff(before, after)) // malformed values must not cause a panic
		if typ.Check(before) == nil && typ.Check(after) == nil {
			differsAsSimply(t, typ, before, after)
		}
	})
}
