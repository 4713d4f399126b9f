package fields

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// valueOf encodes the text of a value.
func valueOf(t testing.TB, typ *Type, text string) []byte {
	v, err := typ.ParseText(text)
	require.NoError(t, err, text)
	return v
}

// edited returns a map, slice or array after some changes of single entries.
func edited(t *rapid.T, typ *Type, v reflect.Value) reflect.Value {
	out := reflect.New(v.Type())
	c, err := CodecOf(v.Type(), typ.Bare())
	require.NoError(t, err)
	_, err = c.Decode(out.UnsafePointer(), c.Append(nil, v.Addr().UnsafePointer()))
	require.NoError(t, err)
	for range rapid.IntRange(0, 4).Draw(t, "edits") {
		to, entry := out.Elem(), reflect.New(v.Type().Elem()).Elem()
		drawValue(t, typ.elem, entry)
		edit := rapid.IntRange(0, 2).Draw(t, "edit")
		if typ.kind == KindMap {
			keys := append(to.MapKeys(), reflect.ValueOf(rapid.StringN(0, 2, 8).Draw(t, "key")))
			slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
			if edit == 0 {
				entry = reflect.Value{}
			}
			to.SetMapIndex(rapid.SampledFrom(keys).Draw(t, "at"), entry)
			continue
		}
		i := rapid.IntRange(0, to.Len()).Draw(t, "index")
		switch {
		case typ.kind == KindSlice && edit == 0:
			head := reflect.Append(to.Slice3(0, i, i), entry)
			to.Set(reflect.AppendSlice(head, to.Slice(i, to.Len())))
		case i == to.Len():
		case typ.kind == KindSlice && edit == 1:
			to.Set(reflect.AppendSlice(to.Slice3(0, i, i), to.Slice(i+1, to.Len())))
		default:
			to.Index(i).Set(entry)
		}
	}
	return out
}

// replayed applies changes to the entries of old one by one, as a game does with its copy, and encodes the result.
func replayed(t require.TestingT, typ *Type, old, now []byte) []byte {
	if typ.kind == KindMap {
		entries := map[string][]byte{}
		for p := pairsOf(old); p.key != nil; p.next() {
			entries[string(p.name)] = p.value
		}
		for c := range typ.EntryChanges(old, now) {
			key, _, _ := ReadString(c.Key)
			require.Equal(t, entries[string(key)], c.Old)
			require.NotEqual(t, c.Old, c.New)
			if entries[string(key)] = c.New; c.New == nil {
				delete(entries, string(key))
			}
		}
		out := AppendMapHeader(nil, len(entries))
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			out = append(AppendString(out, key), entries[key]...)
		}
		return out
	}
	list := elements(old)
	for c := range typ.EntryChanges(old, now) {
		require.NotEqual(t, c.Old, c.New)
		require.False(t, typ.kind == KindArray && (c.Old == nil || c.New == nil), "the entries of an array only change")
		if c.Old != nil {
			require.Equal(t, list[c.Index], c.Old)
			list = slices.Delete(list, c.Index, c.Index+1)
		}
		if c.New != nil {
			list = slices.Insert(list, c.Index, c.New)
		}
	}
	return appendElements(nil, list)
}

func TestPatchesAndChangesGiveTheWholeValue(t *testing.T) {
	for _, form := range []int{16, 17, 18} {
		t.Run(fmt.Sprint(form), rapid.MakeCheck(func(t *rapid.T) {
			typ, c, v, old := drawEncoded(t, form)
			next := edited(t, typ, v.Elem())
			if rapid.IntRange(0, 3).Draw(t, "unrelated") == 0 {
				drawValue(t, typ, next.Elem())
			}
			now := c.Append(nil, next.UnsafePointer())
			patch := typ.diff(old, now)
			require.True(t, typ.IsPatch(patch))
			require.False(t, typ.IsPatch(now))
			patched, err := typ.Patch(old, patch)
			require.NoError(t, err)
			require.Equal(t, now, patched)
			require.Equal(t, now, replayed(t, typ, old, now))
		}))
	}
}

// Few different values make many false matches.
func TestPatchesOfRepetitiveLists(t *testing.T) {
	typ := mustType(t, "[]int8")
	list := rapid.Map(rapid.SliceOfN(rapid.ByteRange(0, 2), 0, 20), func(b []byte) []byte { return append(AppendArrayHeader(nil, len(b)), b...) })
	rapid.Check(t, func(t *rapid.T) {
		old, now := list.Draw(t, "old"), list.Draw(t, "now")
		patched, err := typ.Patch(old, typ.diff(old, now))
		require.NoError(t, err)
		require.Equal(t, now, patched)
		require.Equal(t, now, replayed(t, typ, old, now))
	})
}

func TestOneChangedEntryIsOneEntry(t *testing.T) {
	typ := mustType(t, "[]int32")
	encoded := func(list []int64) []byte {
		b := AppendArrayHeader(nil, len(list))
		for _, v := range list {
			b = AppendInt(b, v)
		}
		return b
	}
	var list []int64
	for i := range int64(10000) {
		list = append(list, i)
	}
	for name, c := range map[string]struct {
		edit    func([]int64) []int64
		changes int
	}{
		"change": {func(l []int64) []int64 { l[5000] = -1; return l }, 1},
		"insert": {func(l []int64) []int64 { return slices.Insert(l, 7, -1) }, 1},
		"remove": {func(l []int64) []int64 { return slices.Delete(l, 7, 8) }, 1},
		"append": {func(l []int64) []int64 { return append(l, -1) }, 1},
		"log":    {func(l []int64) []int64 { return append(l[1:], -1) }, 2},
		"ranks":  {func(l []int64) []int64 { return slices.Insert(l, 3, -1)[:10000] }, 2},
		"swap":   {func(l []int64) []int64 { l[1], l[9000] = l[9000], l[1]; return l }, 2},
	} {
		old, now := encoded(list), encoded(c.edit(slices.Clone(list)))
		require.Len(t, slices.Collect(typ.EntryChanges(old, now)), c.changes, name)
		patch := typ.Diff(old, now)
		require.NotNil(t, patch, name)
		require.LessOrEqual(t, len(patch), 8+9*c.changes, name)
	}
	require.Nil(t, typ.Diff(encoded(list[:5000]), encoded(list[5000:])), "a patch of everything saves nothing")
	require.Nil(t, typ.Diff(encoded(list[:60]), encoded(list[:61])), "receivers do not keep such a short base")
}

// Receivers compare the bytes of values, so a patch restores even those that are not canonical.
func TestPatchKeepsTheEncoding(t *testing.T) {
	typ := mustType(t, "map int8")
	old, longKey := []byte("\x81\xa1a\x01"), []byte("\x81\xd9\x01a\x01")
	patched, err := typ.Patch(old, typ.diff(old, longKey))
	require.NoError(t, err)
	require.Equal(t, longKey, patched)
	require.Nil(t, typ.diff(old, []byte("\xde\x00\x01\xa1a\x01")))
}

func TestPatchOfAnotherValueIsRefused(t *testing.T) {
	typ := mustType(t, "[]int8")
	_, err := typ.Patch([]byte{0x92, 1, 3}, typ.diff([]byte{0x92, 1, 2}, []byte{0x92, 5, 2}))
	require.ErrorIs(t, err, ErrOtherBase)
}

// FuzzPatch: whatever a patch contains, it is refused or gives one msgpack value. And any two valid values have a patch.
func FuzzPatch(f *testing.F) {
	var types []*Type
	for _, text := range []string{"[][]int32", "[3]int8", "map string"} {
		typ, err := ParseType(text)
		require.NoError(f, err)
		types = append(types, typ)
	}
	f.Add([]byte("\x93\x01\x02\x03"), []byte("\x91\x93\x01\x01\x91\x07"))
	f.Add([]byte("\x92\x90\x91\x01"), []byte("\x92\x91\x01\x90"))
	f.Add([]byte("\x82\xa1a\xa0\xa1b\xa0"), []byte("\x82\xa1a\xc0\xa1c\xa1x"))
	f.Add([]byte("\x93\x01\x02\x03"), []byte("\x91\x93\x01\xcf\xff\xff\xff\xff\xff\xff\xff\xff\x90"))
	f.Fuzz(func(t *testing.T, base, b []byte) {
		for _, typ := range types {
			_, _ = typ.Patch(base, b)
			patched, err := typ.Patch(base, AppendBin(nil, append(AppendUint(nil, checksum(base)), b...)))
			if typ.Check(base) != nil {
				continue
			}
			if err == nil {
				if n, err := Skip(patched); err != ErrDepth {
					require.NoError(t, err)
					require.Len(t, patched, n)
				}
			}
			if patch := typ.diff(base, b); patch != nil && typ.Check(b) == nil {
				patched, err = typ.Patch(base, patch)
				require.NoError(t, err)
				require.Equal(t, b, patched)
			}
		}
	})
}
