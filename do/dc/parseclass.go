package dc

import (
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
)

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
		c.traits = do.Traits(p.Traits())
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
	_, builtin := baseOf(p.Tok.Text)
	if p.Tok.Kind != lex.Word || builtin || p.Is("struct") || p.Is("switch") {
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
