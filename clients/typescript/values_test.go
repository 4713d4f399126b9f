package typescript

import (
	"encoding/hex"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// values has for each type what a page may give, in JavaScript. A value arrives as the text after "=", or is refused with the
// message after "!", if one is given. No value besides these is accepted from oddValues.
var values = map[string][]string{
	"bool":  {"true = true", "false = false", "'false' ! A.F cannot be \"false\": it must be true or false.", "1 !"},
	"int32": {"1 = 1", "-0 = 0", "-1 = -1", "5n = 5", "2**31-1 = 2147483647", "2**31 !", "-(2**31)-1 !"},
	"int32(0..100)": {
		"1 = 1", "-0 = 0", "100 = 100", "'50' !", "NaN ! A.F cannot be NaN: it must be a whole number from 0 to 100.", "101 !",
	},
	"int64": {
		"1 = 1", "-0 = 0", "-1 = -1", "2n**63n-1n = 9223372036854775807", "-(2n**63n) = -9223372036854775808", "2n**63n !", "-(2n**63n)-1n !",
		"2**53 ! A.F cannot be 9007199254740992: it must be a bigint, because a number this large is not exact.",
	},
	"int64(..5)":                    {"1 = 1", "-0 = 0", "-1 = -1", "-(2n**63n)-1n !"},
	"uint64":                        {"1 = 1", "-0 = 0", "2n**64n-1n = 18446744073709551615", "2n**64n !"},
	"uint64(..9007199254740993)":    {"1 = 1", "-0 = 0", "9007199254740993n = 9007199254740993", "9007199254740994n !"},
	"int64(oneof 9007199254740993)": {"9007199254740993n = 9007199254740993", "9007199254740992n !"},
	"uint8(oneof 1|7)":              {"1 = 1", "7n = 7", "'7' !", "2 ! A.F cannot be 2: it must be one of 1, 7."},
	"float32": {
		"1 = 1", "-0 = -0", "-1 = -1", "0.5 = 0.5", "NaN = NaN", "Infinity = +Inf", "3.4028235e38 = 3.4028235e+38",
		"1e300 ! A.F cannot be 1e+300: it must fit into a float32.",
	},
	"float32(-0.1..0.1)": {"-0 = -0", "0.1 = 0.1", "Math.fround(0.1) = 0.1", "Math.fround(-0.1) = -0.1", "0.10000001 !"},
	"float64(0..)":       {"1 = 1", "-0 = -0", "0.5 = 0.5", "1e300 = 1e+300", "Infinity = +Inf", "-5e-324 !"},
	"float64 as int16/10": {
		"1 = 1", "-0 = 0", "-1 = -1", "0.5 = 0.5", "-0.25 = -0.3", "3276.74 = 3276.7", "-3276.8 = -3276.8", "-3276.85 !",
		"3276.75 ! A.F cannot be 3276.75: it must be a number from -3276.8 to 3276.7.",
	},
	"float64(0..0.5) as uint8/10":                                {"-0 = 0", "0.5 = 0.5", "0.54 = 0.5", "-0.04 = 0", "0.55 !"},
	"float64 as uint16/10%360":                                   {"1 = 1", "-0 = 0", "-1 = 359", "0.5 = 0.5", "359.96 = 0", "-1e-20 = 0", "1e300 = 0"},
	"{X float64 as int32, Y float64(0..1) as uint32/4000000000}": {"({X: -2, Y: 1}) = {X: -2, Y: 1}", "({X: '1', Y: 0}) !", "({X: 1, Y: null}) !"},
	"string(max 4)": {
		`'' = ""`, `'500' = "500"`, `'😀' = "😀"`, `'\ufeffa' = "\ufeffa"`, `'\0' = "\x00"`,
		`'ääa' ! A.F cannot be "ääa": it must have a length up to 4 bytes of UTF-8, not 5.`,
		`'a\ud83d' ! A.F cannot be "a\ud83d": it must be valid Unicode, without half of a surrogate pair.`,
	},
	`string(pattern "[a-z\\s]*")`: {
		`'' = ""`, `'a b' = "a b"`, `'a\u00a0b' !`, `'1' ! A.F cannot be "1": it must match [a-z\s]*.`,
		`'x'.repeat(70000) ! A.F cannot be sent: it takes 70000 bytes, and the limit is 65516.`,
	},
	"bytes(min 2, max 2)": {"Uint8Array.of(1, 2) = 0x0102", "[1, 2] = 0x0102", "[1, 256] !", "'ab' !", "new ArrayBuffer(2) !", "Float32Array.of(1, 0.5) !"},
	"time": {
		"new Date(1e12) = 2001-09-09T01:46:40Z", "new Date(9223372036854) = 2262-04-11T23:47:16.854Z", "new Date(9223372036855) !",
		"new Date('1600-01-01') ! A.F cannot be 1600-01-01T00:00:00.000Z: it must be a Date from 1677-09-22 to 2262-04-11.",
	},
	"duration":         {"1 = 1ms", "-0 = 0s", "-1 = -1ms", "0.5 = 500µs", "9e12+1 = 2500000h0m0.001s", "1e13 !"},
	"duration(0s..1s)": {"1 = 1ms", "-0 = 0s", "0.5 = 500µs", "1000 = 1s", "1000.001 ! A.F cannot be 1000.001: it must be a number of milliseconds from 0 to 1000."},
	"id": {
		"'' = 0", "'#7' = 7", "'0001018E-C9A4-8D3C-9F2B-5A1B2C3D4E5F' = 0001018e-c9a4-8d3c-9f2b-5a1b2c3d4e5f",
		"'abc' !", "'#' !", "'#-1' !", "'#18446744073709551616' !", "0 !",
	},
	"[](max 2) int8": {"[] = []", "[1] = [1]", "Int8Array.of(1, 2) = [1, 2]", "[1, 2, 3] !", "Array(1) ! A.F[0] cannot be undefined: it must be a whole number from -128 to 127."},
	`map(max 2, key string(max 1)) bool`: {
		"({}) = {}", `({b: true, a: false}) = {"a": false, "b": true}`, "Object.create(null) = {}", "({a: true, b: true, c: true}) !",
		"new Map([['a', true]]) ! A.F cannot be this Map: it must be a plain object.", `({'\ud800': true}) !`,
		`({ab: true}) ! A key of A.F cannot be "ab": it must have a length up to 1 bytes of UTF-8, not 2.`,
	},
	"{At {X int8}}": {"({At: {X: 1}, More: 2}) = {At: {X: 1}}", "({At: {}}) ! A.F.At.X cannot be undefined: it must be a whole number from -128 to 127."},
}

// oddValues are what forms and computations yield. Each type is tried with all of them.
var oddValues = []string{
	"undefined", "null", "NaN", "Infinity", "1e300", "1", "-0", "-1", "0.5", "true", "false", "''", "'500'", "2n**64n+5n", "[]", "[1]", "({})",
	"new Map([['a', true]])", "new Set([1])", "new Date(NaN)", "Symbol()", "() => 1", "Promise.resolve(1)", "new String('a')",
}

// The server accepts what the library sends, and reads the value that was meant. The library reads it back, too.
func TestValuesArriveOrAreRefused(t *testing.T) {
	t.Parallel()
	type probe struct {
		Schema json.RawMessage
		Value  string
		typ    string
		want   string // starts with = or !
	}
	var probes []probe
	for typ, list := range values {
		_, schema := described(t, oneField(typ))
		listed := map[string]bool{}
		for _, line := range list {
			value, want, ok := strings.Cut(line, " !")
			if want = "!" + want; !ok {
				value, want, _ = strings.Cut(line, " = ")
				want = "= " + want
			}
			listed[value] = true
			probes = append(probes, probe{schema, value, typ, want})
		}
		for _, value := range oddValues {
			if !listed[value] {
				probes = append(probes, probe{schema, value, typ, "!"})
			}
		}
	}
	var got []struct{ Bytes, Again, Refusal string }
	inNode(t, Client, `return input.map(({ Schema, Value }) => {
		const { type } = Schema.classes[0].fields[0], w = new otpd.Writer(), v = eval(Value)
		try {
			otpd.write(w, type, v, 'A.F')
		} catch (e) {
			return { Refusal: e.message }
		}
		const b = w.take()
		otpd.write(w, type, otpd.read(new otpd.Reader(b), type))
		return { Bytes: Buffer.from(b).toString('hex'), Again: Buffer.from(w.take()).toString('hex') }
	})`, probes, &got)
	for i, p := range probes {
		t.Run(p.typ+"/"+p.Value, func(t *testing.T) {
			if p.want[0] == '!' {
				require.Regexp(t, `^(A key of )?A\.F\S* cannot be .+: it .+\.$`, got[i].Refusal)
				if p.want != "!" {
					require.Equal(t, p.want[2:], got[i].Refusal)
				}
				return
			}
			require.Empty(t, got[i].Refusal)
			schema, _ := described(t, oneField(p.typ))
			typ := schema.Class("A").Fields()[0].Type
			b, err := hex.DecodeString(got[i].Bytes)
			require.NoError(t, err)
			require.NoError(t, typ.Check(b))
			want, err := typ.ParseText(p.want[2:])
			require.NoError(t, err)
			require.Equal(t, typ.Text(want), typ.Text(b))
			require.Equal(t, got[i].Bytes, got[i].Again)
		})
	}
}

func TestAValueThatIsCutShortThrows(t *testing.T) {
	t.Parallel()
	var read []string
	inNode(t, Client, `
		const packed = { is: 'packed', as: 'int16', scale: 10 }, row = { is: 'struct', row: true, of: { X: packed } }
		const values = [
			[{ is: 'int' }, 70000], [{ is: 'bigint' }, 2n ** 40n], [{ is: 'float32' }, 1.5], [{ is: 'float64' }, 0.1],
			[row, { X: -1.5 }], [{ is: 'struct', of: { A: { is: 'bool' }, B: row } }, { A: true, B: { X: 2 } }],
		]
		const damaged = values.flatMap(([type, value]) => {
			const w = new otpd.Writer()
			otpd.write(w, type, value)
			const b = w.take()
			return Array.from(b, (_, n) => [type, b.subarray(0, n)])
		})
		damaged.push([row, Uint8Array.of(0xc4, 1, 7, 7)])

		return damaged.flatMap(([type, b]) => {
			try {
				return [type.is + ' ' + otpd.read(new otpd.Reader(b), type)]
			} catch {
				return []
			}
		})`, nil, &read)
	require.Empty(t, read)
}
