package dc

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// Limits of the memory and time that a file can use.
const (
	maxText     = 8 << 20 // bytes of all files
	maxDepth    = 32      // nesting of structs within parameters and of brackets within defaults
	maxWeight   = 1 << 20 // types; a struct counts each time it is named
	maxRepeat   = 1 << 16 // elements of one default
	maxKeywords = 64      // of one field
)

// Read reads the files in order, as if they were one. It returns the first error, with its position.
func Read(sources ...Source) (*File, error) {
	f := &File{keywords: make(map[string]bool), byName: make(map[string]any)}
	size := 0
	for _, s := range sources {
		if size += len(s.Text); size > maxText {
			return nil, failAt(decl.Position{File: s.Name, Line: 1, Col: 1},
				"with this file there are %d bytes to read, %d are allowed", size, maxText)
		}
		p := &parser{file: f, Parser: lex.New(s.Name, string(s.Text), failAt)}
		for p.Tok.Kind != lex.End {
			p.top()
		}
		if p.Err != nil {
			return nil, p.Err
		}
		f.rights = append(f.rights, p.Rights...)
	}
	return f, nil
}

// failAt returns an error at a position.
func failAt(at decl.Position, format string, args ...any) error {
	return fmt.Errorf("dc: %s%w: "+format, append([]any{at, do.ErrSchema}, args...)...)
}

// parser parses one file.
type parser struct {
	lex.Parser[decl.Position]
	file  *File
	depth int
}

// languageWords cannot be used as names.
const languageWords = " dclass struct keyword typedef import from switch case default break "

// name returns the next token, which must be a name.
func (p *parser) name(what string) string {
	w := p.Tok.Text
	if p.Tok.Kind != lex.Word {
		p.Fail("want %s, not %s", what, p.Tok)
	} else if _, builtin := baseOf(w); builtin || strings.Contains(languageWords, " "+w+" ") {
		p.Fail("want %s, and %q is a word of the language", what, w)
	}
	p.Advance()
	return w
}

// enter counts nesting.
func (p *parser) enter() {
	if p.depth++; p.depth > maxDepth {
		p.Fail("nested deeper than %d", maxDepth)
	}
}

func (p *parser) leave() { p.depth-- }

// top parses one declaration.
func (p *parser) top() {
	switch {
	case p.Accept(";"):
	case p.Is("dclass"), p.Is("struct"):
		p.class(true)
	case p.Accept("keyword"):
		p.keywordDecl()
	case p.Accept("step"):
		p.file.step = max(p.file.step, p.Step())
	case p.Accept("typedef"):
		p.typedef()
	case p.Is("import"), p.Is("from"):
		p.imports()
	case p.Is("switch"):
		p.switchType(true)
	case p.Guard():
	case p.Tok.Kind == lex.Note:
		p.uberdog()
	default:
		p.Fail("want dclass, struct, typedef, keyword or import, not %s", p.Tok)
	}
}

// keywordDecl parses the names after keyword. The semicolon is optional, as in the other readers.
func (p *parser) keywordDecl() {
	for p.Tok.Kind == lex.Word && !strings.Contains(languageWords, " "+p.Tok.Text+" ") {
		p.file.keywords[p.name("a keyword")] = true
	}
}

// imports parses import MODULE, or from MODULE import SYMBOL, ...
func (p *parser) imports() {
	from := p.Is("from")
	p.Advance()
	im := Import{Module: p.path("./")}
	if from {
		p.Expect("import")
		if p.Accept("*") {
			im.Symbols = []string{"*"}
		}
		for more := im.Symbols == nil; more; more = p.Accept(",") {
			im.Symbols = append(im.Symbols, p.path("/"))
		}
	}
	p.file.imports = append(p.file.imports, im)
}

// path parses names separated by one of the signs: direct.distributed, DistributedObject/AI/OV.
func (p *parser) path(signs string) string {
	var b strings.Builder
	b.WriteString(p.name("the name of a module"))
	for p.Tok.Kind == lex.Punct && strings.Contains(signs, p.Tok.Text) {
		b.WriteString(p.Tok.Text)
		p.Advance()
		b.WriteString(p.name("the name of a module"))
	}
	return b.String()
}

// uberdog parses the structured comment uberdog ID CLASS [anonymous];
func (p *parser) uberdog() {
	text, class, anonymous := p.Binding()
	id, err := do.ParseID(text)
	if err != nil {
		p.Fail("uberdog: %w", err)
	}
	p.file.bindings = append(p.file.bindings, do.Binding{ID: id, Class: exported(class), Anonymous: anonymous})
	p.Advance()
}

// typedef parses the rest of typedef TYPE NAME [= DEFAULT];
func (p *parser) typedef() {
	par := p.param()
	if par.name == "" {
		p.Fail("want the name of the typedef, not %s", p.Tok)
	}
	d := &typedef{at: par.at, name: par.name, typ: par.typ, def: par.def}
	p.declare(d.at, d.name, d)
	p.file.typedefs = append(p.file.typedefs, d)
}

// declare adds the name of a class or typedef.
func (p *parser) declare(at decl.Position, name string, thing any) {
	if p.file.byName[name] != nil {
		p.FailAt(at, "%s is declared twice", name)
	}
	p.file.byName[name] = thing
}

// weigh counts a type for the limit maxWeight.
func (p *parser) weigh(at decl.Position, n int) {
	if p.file.weight += n; p.file.weight > maxWeight {
		p.FailAt(at, "with this there are more than %d types, those of a struct counted wherever it is named", maxWeight)
	}
}

// historical are the keywords that need no declaration, with their bits in the legacy hash (rule 154).
var historical = map[string]uint32{
	"required": 1 << 0, "broadcast": 1 << 1, "ownrecv": 1 << 2, "ram": 1 << 3, "db": 1 << 4,
	"clsend": 1 << 5, "clrecv": 1 << 6, "ownsend": 1 << 7, "airecv": 1 << 8,
}

// keywords parses the words after a field.
func (p *parser) keywords(f *field) (out []keyword) {
	for p.Tok.Kind == lex.Word {
		f.secret = f.secret || p.Secret
		if !p.file.keywords[lex.Retired] && p.Accept(lex.Retired) {
			f.retired = true
			continue
		}
		if p.Timeout(&f.timeout) || p.Save(&f.save) || p.Was(&f.was) || p.Indexes(&f.indexes.Added, &f.indexes.ThenBy) {
			continue
		}
		k := keyword{name: p.Tok.Text, at: p.Tok.At}
		bit, old := historical[k.name]
		declared := p.file.keywords[k.name]
		k.declared = declared
		if old && !declared {
			k.flag = bit
		}
		if fields.WordOf(k.name) == 0 && !old && !declared {
			p.Fail("unknown keyword %q: if it is one, declare it: keyword %s;", k.name, k.name)
		}
		if len(out) == maxKeywords {
			p.Fail("more than %d keywords", maxKeywords)
		}
		if slices.ContainsFunc(out, func(o keyword) bool { return o.name == k.name }) {
			p.Fail("the keyword %q is there twice", k.name)
		}
		out = append(out, k)
		p.Advance()
	}
	return out
}

// class parses dclass NAME [: PARENT, ...] { FIELD; ... }, or a struct. A struct within a parameter needs no name and is not
// listed.
func (p *parser) class(listed bool) *class {
	c := &class{isStruct: p.Is("struct"), number: -1, weight: 1}
	p.Advance()
	c.at = p.Tok.At
	if listed || p.Tok.Kind == lex.Word {
		c.name = p.name("the name of the " + c.kind())
	}
	if p.Accept(":") {
		p.parents(c)
	}
	if !c.isStruct {
		c.traits = p.Traits()
		c.was = p.ClassWas()
	}
	p.enter()
	defer p.leave()
	p.Expect("{")
	for p.Before("}") {
		p.member(c)
	}
	if p.Err != nil {
		return c
	}
	c.setMembers()
	if listed {
		p.declare(c.at, c.name, c)
		if !c.isStruct {
			c.number = len(p.file.classes)
		}
		p.file.classes = append(p.file.classes, c)
	}
	p.Advance()
	return c
}

// kind returns the word for it in the file.
func (c *class) kind() string {
	switch {
	case c.choice != nil:
		return "switch"
	case c.isStruct:
		return "struct"
	}
	return "dclass"
}

// parents parses the names of parents, which must be of the same kind.
func (p *parser) parents(c *class) {
	for more := true; more; more = p.Accept(",") {
		at := p.Tok.At
		name := p.name("the name of a parent")
		parent, ok := p.file.byName[name].(*class)
		switch {
		case !ok:
			p.FailAt(at, "the parent %s is not declared before it", name)
			return
		case parent.kind() != c.kind():
			p.FailAt(at, "%s is a %s: a %s inherits from its own kind", name, parent.kind(), c.kind())
		case slices.Contains(c.parents, parent):
			p.FailAt(at, "the parent %s is named twice", name)
		}
		c.parents = append(c.parents, parent)
		c.weight += parent.weight
		p.weigh(at, parent.weight)
	}
}

// member parses one field of c, with its semicolon and structured comment, and adds it.
func (p *parser) member(c *class) {
	f := &field{at: p.Tok.At, class: c, number: -1}
	if p.Accept(";") {
		return
	}
	if p.Tok.Kind == lex.Note {
		if strings.TrimSuffix(p.Tok.Text, ";") != "gone" || c.isStruct {
			p.Fail("want a field or //! gone;, not %s", p.Tok)
		}
		f.form = gone
		c.fields = append(c.fields, f)
		p.Advance()
		return
	}
	p.field(c, f)
	if f.form != molecular {
		f.keywords = p.keywords(f)
	}
	if c.isStruct && len(f.keywords) > 0 {
		p.FailAt(f.keywords[0].at, "a member of a struct has no keywords")
	}
	f.secret = f.secret || p.Secret
	p.Expect(";")
	if p.Tok.Kind == lex.Note && p.Tok.At.Line == p.Last.Line && p.Tok.Text != "gone;" {
		note := p.Tok
		f.note = &note
		p.Advance()
	}
	if p.Err == nil {
		p.add(c, f)
	}
}

// add appends f to c.
func (p *parser) add(c *class, f *field) {
	c.weight += 1 + weightOf(f)
	for _, part := range f.parts {
		c.weight += weightOf(part)
	}
	p.weigh(f.at, 1)
	constructor := f.name != "" && f.name == c.name
	switch {
	case f.name == "" && !c.isStruct:
		p.FailAt(f.at, "a field of a dclass has a name")
	case constructor && (f.form != atomic || c.constructor != nil):
		p.FailAt(f.at, "%s has the name of its %s: a constructor must be one atomic field", f.name, c.kind())
	case !constructor && len(c.fields) >= fields.MaxOwnFields:
		p.FailAt(f.at, "more than %d fields in one %s", fields.MaxOwnFields, c.kind())
	case f.name != "" && slices.ContainsFunc(c.fields, func(o *field) bool { return o.name == f.name }):
		p.FailAt(f.at, "the field %s is declared twice", f.name)
	}
	f.number = p.file.fields
	p.file.fields++
	if constructor {
		c.constructor = f
	} else {
		c.fields = append(c.fields, f)
	}
}

// field parses a field up to its keywords. The token after the name decides which form it has.
func (p *parser) field(c *class, f *field) {
	if p.Is("(") {
		p.Fail("want the name of the field before %s", p.Tok)
	}
	if _, builtin := baseOf(p.Tok.Text); p.Tok.Kind != lex.Word || builtin || p.Is("struct") || p.Is("switch") {
		p.parameter(f, p.typeName())
		return
	}
	at := p.Tok.At
	name := p.name("a field")
	switch {
	case p.Accept("("):
		f.name = name
		p.atomic(f)
	case p.Accept(":"):
		f.name = name
		p.molecular(c, f)
	default:
		p.parameter(f, p.named(at, name))
	}
}

// parameter parses the rest of TYPE NAME [= DEFAULT].
func (p *parser) parameter(f *field, t *typ) {
	par := param{at: f.at}
	p.paramRest(&par, t)
	f.form, f.name, f.params = parameter, par.name, []param{par}
}

// atomic parses the rest of NAME(PARAM, ...).
func (p *parser) atomic(f *field) {
	f.form = atomic
	for more := !p.Is(")"); more; more = p.Accept(",") {
		f.params = append(f.params, p.param())
	}
	p.Expect(")")
	if p.Accept("=") {
		v := p.value()
		f.def = &v
	}
}

// molecular parses the rest of NAME : PART, ...
func (p *parser) molecular(c *class, f *field) {
	f.form = molecular
	for more := true; more; more = p.Accept(",") {
		at := p.Tok.At
		if len(f.parts) == fields.MaxOwnFields {
			p.FailAt(at, "more than %d parts", fields.MaxOwnFields)
		}
		name := p.name("the name of a part")
		part := c.field(name)
		switch {
		case part == nil:
			p.FailAt(at, "the part %s is not declared before it", name)
			return
		case part.form == molecular:
			p.FailAt(at, "the part %s is molecular itself", name)
		case len(f.parts) > 0 && !sameKeywords(f.parts[0], part):
			p.FailAt(at, "the parts %s and %s have different keywords", f.parts[0].name, name)
		}
		p.weigh(at, 1+weightOf(part))
		f.parts = append(f.parts, part)
	}
}

func weightOf(f *field) (n int) {
	for i := range f.params {
		n += f.params[i].typ.weight
	}
	return n
}

// sameKeywords reports whether two fields have the same keywords in any order. Neither has duplicates.
func sameKeywords(a, b *field) bool {
	if len(a.keywords) != len(b.keywords) {
		return false
	}
	return !slices.ContainsFunc(a.keywords, func(k keyword) bool {
		return !slices.ContainsFunc(b.keywords, func(o keyword) bool { return o.name == k.name })
	})
}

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
func (p *parser) named(at decl.Position, name string) *typ {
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

func (p *parser) classType(at decl.Position, c *class) *typ {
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
