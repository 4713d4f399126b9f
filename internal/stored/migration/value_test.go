package migration

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

func TestValuesKeepTheirMeaning(t *testing.T) {
	for _, c := range []struct{ from, value, to, want, loss string }{
		{"int32", "500", "float64 as int32/100", "500", ""},
		{"float64 as int32/100", "1.25", "float64 as int32/1000", "1.25", ""},
		{"float64 as int32/100", "1.25", "float64 as int32/10", "1.3", "rounded"},
		{"float32 as int16/4", "0.25", "float64 as uint8/10", "0.3", "rounded"},
		{"float32", "0.1", "float32 as int16/10", "0.1", ""},
		{"float64", "0.1", "float32", "0.1", "rounded"},
		{"float64", "-90", "float64 as uint16%360", "270", "rounded"},
		{"float64", "NaN", "float32", "NaN", ""},
		{"float64", "NaN", "int64", noValue, "does not fit"},
		{"float64", "1e300", "float32", noValue, "does not fit"},
		{"int64", "9007199254740993", "float64", "9.007199254740992e+15", "rounded"},
		{"uint64", "18446744073709551615", "int64", noValue, "does not fit"},
		{"int8", "-1", "uint64", noValue, "does not fit"},
		{"int64", "30", "duration", noValue, "does not fit"},
		{"int64", "0", "time", noValue, "does not fit"},
		{"duration", "1s", "time", noValue, "does not fit"},
		{"int8", "1", "bool", noValue, "does not fit"},
		{"bytes", "0x000102030405060708090a0b0c0d0e0f", "id", noValue, "does not fit"},
		{"int32", "7", "string", `"7"`, ""},
		{"string", "7", "int32", "7", ""},
		{"string", "007", "int32", noValue, "does not fit"},
		{"[2]int32", "[1 2]", "{A int32, B int32}", noValue, "does not fit"},
		{"[2]int32", "[1 2]", "[]int64", "[1 2]", ""},
		{"[]int32", "[1 500 2]", "[]int8", "[1 2]", "does not fit"},
		{"[]int32", "[1 2 3]", "[](max 2) int32", "[1 2]", "has another length"},
		{"[3]int32", "[1 500 2]", "[3]int8", "[1 0 2]", "does not fit"},
		{"map int8", "{a:1 bcd:2}", "map(key string(max 1)) int8", `{"a":1}`, "a key does not fit"},
		{"{X float32 as int8, Y float32 as int16/10}", "{X:-1 Y:-2.5}", "{Y float32 as int32/100, X float32 as int16}", "{Y:-2.5 X:-1}", ""},
		{"map []{N int8, Wear int8}", "{a:[{N:1 Wear:2}]}", "map []{N int8}", `{"a":[{N:1}]}`, "the member Wear is removed"},
		{"[]{Kind string}", "[{Kind:bow} {Kind:axe}]", `[]{Kind string(oneof "sword"|"axe")}`, `[{Kind:"axe"}]`, "the member Kind: does not fit"},
	} {
		from, err := fields.ParseType(c.from)
		require.NoError(t, err)
		to, err := fields.ParseType(c.to)
		require.NoError(t, err)
		value, err := from.ParseText(c.value)
		require.NoError(t, err)
		got, loss := Convert(value, from, to)
		require.Equal(t, []string{c.want, c.loss}, []string{shown(to, got, false), loss}, "%s: %s to %s", c.value, c.from, c.to)
	}
}

func schemaOf(t *testing.T, text string) *do.Schema {
	s, err := do.ParseSchema([]byte(text))
	require.NoError(t, err)
	return s
}

// Each of these pairs is compatible.
func TestARenameIsNotMerged(t *testing.T) {
	const box, chest = "dclass Box { int8 A db; };", `dclass Chest /*3 was="Box" */ { int8 A db; };`
	const moved = "dclass Box {\n//! gone;\nint8 B db /*3 was=\"A\" */; };"
	for _, c := range []struct{ have, offered, want string }{
		{box, chest, "class Box is renamed to Chest"},
		{chest, box, "class Chest is renamed to Box"},
		{chest, chest, ""},
		{chest, "dclass Chest { int8 A db; };", ""},
		{chest + box, box, ""},
		{box, moved, "class Box: field A is renamed to B"},
		{box, `dclass Box { int8 A db /*3 was="Z" */; };`, ""},
	} {
		require.Equal(t, c.want, Pending(schemaOf(t, c.have), schemaOf(t, c.offered)), "%s to %s", c.have, c.offered)
	}
}

func TestLimitsFollowARenamedClass(t *testing.T) {
	const room = "dclass Room { blob Most required db /*! limit */; //! type=\"map uint32\"\n};"
	from := schemaOf(t, room+"dclass Box {};")
	c, err := New(from, schemaOf(t, room+`dclass Chest /*3 was="Box" */ {};`), Options{})
	require.NoError(t, err)
	f := from.Class("Room").Fields()[0]
	value, err := f.Type.ParseText("{Box:3}")
	require.NoError(t, err)
	require.True(t, c.Classes[0].ReadsRows())
	next, _, err := c.Classes[0].Row(do.WellKnown(1), 1, [][]byte{value}, new(string))
	require.NoError(t, err)
	require.Equal(t, `{"Chest":3}`, f.Type.Text(next[0]))
}
