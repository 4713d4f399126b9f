package do

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
)

// noArgument is the type of an event without an argument, which .dc writes as ().
const noArgument = "{}"

// dcBases maps the types of .dc files to ours.
var dcBases = []struct{ dc, here string }{
	{"int8", "int8"},
	{"int16", "int16"},
	{"int32", "int32"},
	{"int64", "int64"},
	{"uint8", "uint8"},
	{"uint16", "uint16"},
	{"uint32", "uint32"},
	{"uint64", "uint64"},
	{"float32", "float32"},
	{"float64", "float64"},
	{"string", "string"},
	{"blob", "bytes"},
}

// dcBase returns our type for a .dc type, "" if there is none.
func dcBase(word string) string {
	for _, b := range dcBases {
		if b.dc == word {
			return b.here
		}
	}
	return ""
}

// typeOfDC returns our type for a .dc type without spaces.
func typeOfDC(dc string) (*fields.Type, error) {
	if dc == "" {
		return fields.ParseType(noArgument)
	}
	slicesOf := 0
	for strings.HasSuffix(dc, "[]") {
		dc = strings.TrimSuffix(dc, "[]")
		slicesOf++
	}
	base, limit, limited := strings.Cut(dc, "(")
	here := dcBase(base)
	if here == "" || limited && !strings.HasSuffix(limit, ")") {
		return nil, fmt.Errorf("%w: %q is no type", ErrSchema, dc)
	}
	if limited {
		here += "(" + limitOfDC(here, strings.TrimSuffix(limit, ")")) + ")"
	}
	return fields.ParseType(strings.Repeat("[]", slicesOf) + here)
}

// limitOfDC turns 0-100 into 0..100; for lengths 2-24 into min 2, max 24, and 4 into min 4, max 4.
func limitOfDC(here, limit string) string {
	lo, hi := limit, limit
	if len(limit) > 1 {
		if i := strings.IndexByte(limit[1:], '-'); i >= 0 {
			lo, hi = limit[:i+1], limit[i+2:]
		}
	}
	if here == "string" || here == "bytes" {
		return "min " + lo + ", max " + hi
	}
	return lo + ".." + hi
}

// dcDefault converts a number or a quoted string to the text of a value.
func (p *parser) dcDefault() string {
	v := ""
	if p.Accept("-") {
		v = "-"
	}
	switch {
	case p.Tok.Kind == lex.Number:
		v += p.Tok.Text
	case p.Tok.Kind == lex.String && v == "":
		v = strconv.Quote(p.Tok.Text)
	default:
		p.Fail("want a number or a string as default, not %s", p.Tok)
	}
	p.Advance()
	return v
}

// dcType parses a .dc type and returns it without spaces: int16(0-100), string(0-24)[].
func (p *parser) dcType() string {
	at := p.Tok.At
	base := p.word("a type")
	if dcBase(base) == "" {
		p.FailAt(at, "%q is no type", base)
	}
	var b strings.Builder
	b.WriteString(base)
	for _, pair := range []string{"()", "[]"} {
		for p.Is(pair[:1]) {
			for p.Before(pair[1:]) {
				if p.Tok.Kind != lex.Punct && p.Tok.Kind != lex.Number || p.Is(";") {
					p.Fail("want %q, not %s", pair[1:], p.Tok)
				}
				b.WriteString(p.Tok.Text)
				p.Advance()
			}
			b.WriteString(pair[1:])
			p.Advance()
		}
	}
	return b.String()
}

// dcPlain reports whether a default has the same text in .dc. That is so for ints, and for strings without characters that the
// two escape differently.
func dcPlain(t *fields.Type, text string) bool {
	switch k := t.Kind(); {
	case k >= fields.KindInt8 && k <= fields.KindUint64:
		return true
	case k != fields.KindString:
		return false
	}
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' || r == '\\' })
}

// dcType returns the .dc type nearest to t, and whether it is exact.
func dcType(t *fields.Type) (text string, exact bool) {
	switch k := t.Kind(); k {
	case fields.KindBool:
		return "uint8", false
	case fields.KindTime, fields.KindDuration:
		return "int64", false
	case fields.KindStruct, fields.KindMap, fields.KindID, fields.KindSlice, fields.KindArray:
		return dcCompound(t)
	case fields.KindBytes:
		return exactly("blob"+dcRange(t), t)
	case fields.KindPacked:
		return "float64", false
	case fields.KindFloat32, fields.KindFloat64:
		return exactly(k.String(), t)
	default:
		return exactly(k.String()+dcRange(t), t)
	}
}

// dcCompound is dcType for types with parts. Elements keep their .dc type only if that is exact.
func dcCompound(t *fields.Type) (string, bool) {
	if t.Kind() == fields.KindSlice {
		if el, ok := dcType(t.Elem()); ok {
			return exactly(el+"[]", t)
		}
	}
	return "blob", false
}

// exactly reports whether dc is parsed as t.
func exactly(dc string, t *fields.Type) (string, bool) {
	u, err := typeOfDC(dc)
	if err == nil && u.Equal(t) {
		return dc, true
	}
	base, _, _ := strings.Cut(dc, "(")
	return base, false
}

// dcRange converts the constraint of a canonical type text to .dc: int8(0..5) to (0-5), string(max 24) to (0-24), bytes(min 4,
// max 4) to (4). The result is empty if there is none, or if .dc cannot express it.
func dcRange(t *fields.Type) string {
	_, c, ok := strings.Cut(t.String(), "(")
	c, end, _ := strings.Cut(c, ")")
	if !ok || end != "" {
		return ""
	}
	if lo, hi, ok := strings.Cut(c, ".."); ok {
		return intRange(t.Kind(), lo, hi)
	}
	lo := "0"
	if rest, ok := strings.CutPrefix(c, "min "); ok {
		lo, c, _ = strings.Cut(rest, ", ")
	}
	hi, ok := strings.CutPrefix(c, "max ")
	switch {
	case !ok || !digits(lo) || !digits(hi):
		return ""
	case lo == hi:
		return "(" + lo + ")"
	}
	return "(" + lo + "-" + hi + ")"
}

// intRange returns a .dc range, in which a missing bound is that of the kind.
func intRange(k fields.Kind, lo, hi string) string {
	least, most := int64(0), uint64(math.MaxUint64)
	if k >= fields.KindUint8 {
		most >>= 64 - 8<<(k-fields.KindUint8)
	} else {
		bits := 8 << (k - fields.KindInt8)
		least, most = -1<<(bits-1), 1<<(bits-1)-1
	}
	lo, hi = cmp.Or(lo, strconv.FormatInt(least, 10)), cmp.Or(hi, strconv.FormatUint(most, 10))
	return "(" + lo + "-" + hi + ")"
}

// digits reports whether s is a number without sign.
func digits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
