package typescript

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
)

// comparedTypes differ in limits, in their shape, or in both.
var comparedTypes = []string{
	"bool", "int8", "int16", "int16(0..5)", "int16(0..9)", "int16(-1..3)", "int16(oneof 0|5)", "int16(oneof 0|5|7)", "uint64", "int64", "int64(0..9)",
	"int64(..9007199254740993)", "int64(..9007199254740992)", "int64(oneof 0|9007199254740993)", "float32", "float64", "float64(0..)", "float64(..1)",
	"float64(0..1)", "float64 as int16", "float32 as int16", "float64(0..1) as int16", "float64 as int16/10", "float64 as int16%360", "time", "duration",
	"duration(0s..1s)", "id", "bytes", "string", "string(max 2)", "string(min 1)", `string(pattern "a*")`, `string(pattern "[a]*")`, `string(oneof ""|"aaa")`,
	`string(oneof ""|"b")`, "[]int8", "[](max 2) int8", "[](max 2) int8(0..1)", "[]int8(0..1)", "[2]int8", "[3]int8", "map int8", "map(key string(max 1)) int8",
	"{}", "{X int8}", "{Y int8}", "{X int8, Y int8}", "{X int8(0..1), Y int8}", "{X int8, Y int8(0..1)}",
}

// comparedFields are the bodies of a class.
var comparedFields = []string{
	"", "//! gone;", "int8 G ram;", "int8 F = 1 ram;", "int8 F = 0 ram;", "int8 F ram db;", "int8 F ram ownsend;", "int8 F ram ownsend; //! latest",
	"int8 F ram ownsend; //! rate=5", "F(int8) ownsend;", `F(int8) ownsend; //! reply="int8"`, `F(int8(0-1)) ownsend; //! reply="int8(0..1)"`,
	`F(int8) ownsend; //! reply="bool"`, "int8 F ram;\nint8 G ram;", "//! gone;\nint8 G ram;", "//! gone;\nint16 G ram;",
	"int8 F ram;\nint8 G ram;\nM : F, G;", "int8 F ram;\nint8 G ram;\nM : G, F;",
	"int8 F ram db; //! index", "int8 F ram db; //! unique",
}

var comparedSchemas = []string{
	"dclass B { };\ndclass A { };", "dclass B { };\ndclass A : B { };", "dclass B { };\ndclass C : B { };\ndclass A : C { };",
	"dclass B { };\ndclass C : B { };\ndclass A : C, B { };", "dclass B {\nint8 F ram;\n};\ndclass A : B {\nint8 G ram;\n};",
	"dclass B { };\ndclass A : B {\nint16 G ram;\n};", "dclass A { };\n//! uberdog #1 A;", "dclass A { };\n//! uberdog #1 A anonymous;",
	"dclass A { };\n//! uberdog #2 A;", "dclass B { };\n//! uberdog #1 B;",
}

// For every pair of schemas the library finds the difference that evolve.Compare finds, or none. Where neither's limits
// include the other's, it waits for the release to be deployed: then the cluster has limits that include both.
func TestSchemasAreComparedAsInGo(t *testing.T) {
	t.Parallel()
	var texts []string
	for _, typ := range comparedTypes {
		texts = append(texts, oneField(typ), "dclass A {\nF(blob); //! type="+strconv.Quote(typ)+"\n};")
	}
	for _, body := range comparedFields {
		texts = append(texts, "dclass A {\n"+body+"\n};")
	}
	var schemas []*do.Schema
	var input []json.RawMessage
	for _, text := range append(texts, comparedSchemas...) {
		s, b := described(t, text+"\n")
		schemas, input = append(schemas, s), append(input, b)
	}
	var got [][]string
	inNode(t, Client, "return input.map(server => input.map(own => otpd.difference(server, own) ?? ''))", input, &got)
	words := strings.NewReplacer("in the old schema", "on the server", "in the new", "in this client")
	var deployed [][3]json.RawMessage // the cluster, and the clients of both releases
	for i, server := range schemas {
		for j, own := range schemas {
			fit, why := evolve.Compare(server, own)
			if fit != evolve.Incompatible {
				why = ""
			}
			both, err := evolve.Merge(server, own)
			if err == nil && got[i][j] != "" && both != server && both.Fingerprint() != own.Fingerprint() {
				_, b := described(t, string(both.Text()))
				deployed = append(deployed, [3]json.RawMessage{b, input[i], input[j]})
				continue
			}
			why, _, _ = strings.Cut(why, ": its limits change")
			if strings.Contains(why, "has the parents") {
				why = strings.NewReplacer(`" "`, ",", `"`, "").Replace(why)
			}
			require.Equal(t, words.Replace(why), got[i][j], "the server has\n%sand the client\n%s", server.Text(), own.Text())
		}
	}
	var refusals []string
	inNode(t, Client, "return input.flatMap(([server, ...clients]) => clients.flatMap(own => otpd.difference(server, own) ?? []))", deployed, &refusals)
	require.Empty(t, refusals)
}
