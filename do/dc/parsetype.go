package dc

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/internal/lex"
)

// baseOf returns the built-in type for a word.
func baseOf(word string) (base, bool) {
	i := slices.Index(baseWords, word)
	return base(max(i, 0)), i >= 0
}

// param parses TYPE [NAME] [= DEFAULT].
func (p *parser) param() param {
	par := param{at: p.Tok.At}
	p.paramRest(&par, p.typeName())
	return par
}

// typeName parses a built-in type, a declared name, or an inline struct.
func (p *parser) typeName() *typ {
	at := p.Tok.At
	switch b, builtin := baseOf(p.Tok.Text); {
	case p.Is("switch"):
		return p.classType(at, p.switchType(false))
	case p.Is("struct"):
		return p.classType(at, p.class(false))
	case builtin && p.Tok.Kind == lex.Word:
		p.Advance()
		return &typ{at: at, base: b, divisor: 1, weight: 1}
	}
	return p.named(at, p.name("a type"))
}

// named returns the type that a typedef, struct or dclass declares.
func (p *parser) named(at do.Position, name string) *typ {
	switch d := p.file.byName[name].(type) {
	case *typedef:
		p.weigh(at, d.typ.weight)
		t := *d.typ
		t.at, t.alias = at, d
		return &t
	case *class:
		return p.classType(at, d)
	}
	p.FailAt(at, "there is no type %s declared before it", name)
	return &typ{at: at, divisor: 1}
}

func (p *parser) classType(at do.Position, c *class) *typ {
	p.weigh(at, 1+c.weight)
	return &typ{at: at, base: baseClass, class: c, divisor: 1, weight: 1 + c.weight}
}

// paramRest parses what follows the first word of a type: modifiers, the name, more modifiers, and the default.
func (p *parser) paramRest(par *param, t *typ) {
	t = p.modifiers(t)
	if p.Tok.Kind == lex.Word {
		par.at = p.Tok.At
		par.name = p.name("a name")
		t = p.modifiers(t)
	}
	par.typ = t
	if !p.Accept("=") {
		return
	}
	v := p.value()
	par.def = &v
	// In an older syntax, type name = value / divisor, the value is the encoded one.
	if p.Is("/") && t.divisor == 1 {
		par.typ = p.modifiers(t)
		if v.kind != lex.Number {
			p.FailAt(v.at, "only a number is divided")
		}
		v.num = number{real: v.num.real / float64(par.typ.divisor)}
	}
}

// modifiers parses any of (RANGE), /DIVISOR, %MODULUS and [SIZE] after t.
func (p *parser) modifiers(t *typ) *typ {
	for {
		switch {
		case p.Is("["):
			t = p.array(t)
		case !p.Is("(") && !p.Is("/") && !p.Is("%"):
			return t
		case t.alias != nil || t.base >= baseClass:
			p.Fail("a range, divisor or modulus belongs to a built-in type")
		default:
			n := *t
			t = &n
			p.modifier(t)
		}
	}
}

// modifier parses a range, a divisor or a modulus into t.
func (p *parser) modifier(t *typ) {
	at, sign := p.Tok.At, p.Tok.Text
	p.Advance()
	if sign == "(" {
		t.ranges = p.ranges(")", false)
		if t.base == baseUint32Uint8Array {
			p.FailAt(at, "%s has no range", baseWords[t.base])
		}
		// The bounds of numbers are checked with the type.
		if t.base.lengthy() && slices.ContainsFunc(t.ranges, func(s span) bool { return !s.lo.whole || !s.hi.whole || s.lo.negative }) {
			p.FailAt(at, "the length of a %s is a whole number", baseWords[t.base])
		}
		return
	}
	if t.base.lengthy() || t.base == baseUint32Uint8Array {
		p.FailAt(at, "only a number has a divisor or a modulus, not %s", baseWords[t.base])
	}
	at = p.Tok.At
	n := p.number()
	switch {
	case sign == "%" && !(n.real > 0):
		p.FailAt(at, "a modulus is above 0")
	case sign == "%":
		t.modulus = n.real
	case !n.whole || n.negative || n.abs == 0 || n.abs > 1<<32-1:
		p.FailAt(at, "a divisor is a whole number from 1")
	default:
		t.divisor = uint32(n.abs)
	}
}

// number parses a number with its sign, or a single quoted character, which stands for its byte.
func (p *parser) number() (n number) {
	negative := p.Is("-")
	switch {
	case negative, p.Is("+"):
		p.Advance()
	case p.Tok.Kind == lex.String:
		if len(p.Tok.Text) != 1 {
			p.Fail("want a single character, not %s", p.Tok)
			return n
		}
		c := p.Tok.Text[0]
		p.Advance()
		return number{whole: true, abs: uint64(c), real: float64(c)}
	}
	if p.Tok.Kind != lex.Number {
		p.Fail("want a number, not %s", p.Tok)
		return n
	}
	n, err := parseNumber(p.Tok.Text, negative)
	if err != nil {
		p.Fail("the number %s is out of range", p.Tok.Text)
	}
	p.Advance()
	return n
}

// ranges parses LOW-HIGH, VALUE, ... up to and including end. Empty brackets mean no range.
func (p *parser) ranges(end string, unsigned bool) (out []span) {
	for more := !p.Is(end); more; more = p.Accept(",") {
		at := p.Tok.At
		lo := p.number()
		s := span{lo, lo}
		if p.Accept("-") {
			s.hi = p.number()
		}
		switch {
		case s.hi.real < s.lo.real:
			p.FailAt(at, "the range %s-%s ends before it begins", s.lo, s.hi)
		case unsigned && (!s.lo.whole || !s.hi.whole || s.lo.negative || s.hi.abs > 1<<32-1):
			p.FailAt(at, "a number of elements is whole and below 2^32")
		}
		for _, o := range out {
			if s.lo.real <= o.hi.real && o.lo.real <= s.hi.real {
				p.FailAt(at, "the range %s-%s overlaps %s-%s", s.lo, s.hi, o.lo, o.hi)
			}
		}
		out = append(out, s)
	}
	p.Expect(end)
	return out
}

// array parses [SIZE] after t. As in C, consecutive brackets go from the outside in; a typedef is one unit.
func (p *parser) array(t *typ) *typ {
	at := p.Tok.At
	p.Expect("[")
	size := p.ranges("]", true)
	depth := 0
	for e := t; e.base == baseArray; e = e.elem {
		depth++
	}
	if depth >= maxDepth {
		p.FailAt(at, "nested deeper than %d", maxDepth)
	}
	p.weigh(at, 1)
	return wrap(t, size)
}

func wrap(t *typ, size []span) *typ {
	if t.base != baseArray || t.alias != nil {
		return &typ{at: t.at, base: baseArray, elem: t, divisor: 1, ranges: size, weight: t.weight + 1}
	}
	n := *t
	n.elem = wrap(t.elem, size)
	n.weight++
	return &n
}

// value parses a default: a number, a string, <hex>, or a list in any brackets.
func (p *parser) value() value {
	v := value{at: p.Tok.At, repeat: 1}
	if p.Tok.Kind == lex.Word {
		v.name = p.name("a value")
		p.Expect("=")
	}
	switch {
	case p.Accept("{"):
		p.list(&v, "}")
	case p.Accept("["):
		p.list(&v, "]")
	case p.Accept("("):
		p.list(&v, ")")
	case p.Tok.Kind == lex.String, p.Tok.Kind == lex.Hex:
		v.kind, v.text = p.Tok.Kind, p.Tok.Text
		p.Advance()
	case p.Tok.Kind == lex.Number, p.Is("-"), p.Is("+"):
		v.kind, v.num = lex.Number, p.number()
	default:
		p.Fail("want a value, not %s", p.Tok)
	}
	return v
}

// list parses the values of a list, which may be repeated: 0 * 7.
func (p *parser) list(v *value, end string) {
	v.kind = lex.Punct
	p.enter()
	defer p.leave()
	total := 0
	for more := true; more && p.Before(end); more = p.Accept(",") {
		e := p.value()
		if p.Accept("*") {
			n := p.number()
			if !n.whole || n.negative || n.abs > maxRepeat {
				p.FailAt(e.at, "a value is repeated 0 to %d times", maxRepeat)
			}
			e.repeat = int(n.abs)
		}
		if total += e.repeat; total > maxRepeat {
			p.FailAt(e.at, "a list of more than %d values", maxRepeat)
		}
		v.list = append(v.list, e)
	}
	p.Expect(end)
}

// number is a number in a file. Whole numbers are exact.
type number struct {
	negative bool
	whole    bool
	abs      uint64 // if whole
	real     float64
}

// parseNumber reads the text of a number token.
func parseNumber(text string, negative bool) (n number, err error) {
	n.negative = negative
	if strings.ContainsAny(text, ".") {
		n.real, err = strconv.ParseFloat(text, 64)
		if n.real == math.Trunc(n.real) && n.real < 1<<53 {
			n.whole, n.abs = true, uint64(n.real)
		}
	} else {
		base := 10
		if len(text) > 2 && text[1]|0x20 == 'x' {
			text, base = text[2:], 16
		}
		n.whole = true
		n.abs, err = strconv.ParseUint(text, base, 64)
		n.real = float64(n.abs)
	}
	if negative {
		n.real = -n.real
	}
	return n, err
}

// bits returns a whole number in two's complement.
func (n number) bits() uint64 {
	if n.negative {
		return -n.abs
	}
	return n.abs
}

// String returns the number as our own texts have it.
func (n number) String() string {
	switch {
	case !n.whole:
		return strconv.FormatFloat(n.real, 'g', -1, 64)
	case n.negative && n.abs > 0:
		return "-" + strconv.FormatUint(n.abs, 10)
	}
	return strconv.FormatUint(n.abs, 10)
}
