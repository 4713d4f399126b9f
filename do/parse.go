package do

import (
	"fmt"
	"strings"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// maxText is the longest text of a schema in bytes.
const maxText = 8 << 20

// ParseSchema parses the text of a schema: the result of Schema.Text, with any white space and comments. Errors wrap ErrSchema
// and start with line and column, both from 1.
func ParseSchema(text []byte) (*Schema, error) {
	if len(text) > maxText {
		return nil, fmt.Errorf("do: parse schema: %w: %d bytes, %d are allowed", ErrSchema, len(text), maxText)
	}
	p := &parser{Parser: lex.New("", string(text), wrongText)}
	for p.Tok.Kind != lex.End {
		p.top()
	}
	if p.Err != nil {
		return nil, p.Err
	}
	decl.AddRights(p.classes, p.Rights)
	return newSchema(p.classes, p.uberdogs, p.step)
}

func wrongText(at decl.Position, format string, args ...any) error {
	return fmt.Errorf("do: %s%w: "+format, append([]any{at, ErrSchema}, args...)...)
}

// parser parses the text of a schema.
type parser struct {
	lex.Parser[decl.Position]
	classes  []decl.Class
	uberdogs []Binding
	step     int
}

// word returns the next token, which must be a word.
func (p *parser) word(what string) string {
	w := p.Tok.Text
	if p.Tok.Kind != lex.Word {
		p.Fail("want %s, not %s", what, p.Tok)
	}
	p.Advance()
	return w
}

// list parses one or more words, separated by commas.
func (p *parser) list(what string) []string {
	out := []string{p.word(what)}
	for p.Accept(",") {
		out = append(out, p.word(what))
	}
	return out
}

// top parses a class, the declaration of a keyword, or the binding of an UberDOG.
func (p *parser) top() {
	switch {
	case p.Accept("dclass"):
		p.class()
	case p.Accept("step"):
		p.step = max(p.step, p.Step())
	case p.Accept("keyword"):
		p.keyword("a keyword")
		p.Expect(";")
	case p.Guard():
	case p.Tok.Kind == lex.Note:
		p.uberdog()
	default:
		p.Fail("want dclass, not %s", p.Tok)
	}
}

// keyword parses a known keyword.
func (p *parser) keyword(what string) fields.Keyword {
	at := p.Tok.At
	k, err := fields.ParseKeyword(p.word(what))
	if err != nil {
		p.FailAt(at, "%w", err)
	}
	return k
}

// uberdog parses a binding: uberdog ID CLASS [anonymous];
func (p *parser) uberdog() {
	text, class, anonymous := p.Binding()
	id, err := ParseID(text)
	if err != nil {
		p.Fail("uberdog: %w", err)
	}
	p.uberdogs = append(p.uberdogs, Binding{ID: id, Class: class, Anonymous: anonymous})
	p.Advance()
}

// class parses the rest of dclass NAME [: PARENT, ...] [TRAITS] { field ... };
func (p *parser) class() {
	d := decl.Class{At: p.Tok.At}
	d.Name = p.word("the name of a class")
	if p.Accept(":") {
		d.Parents = p.list("the name of a parent")
	}
	d.Traits = p.Traits()
	d.Was = p.ClassWas()
	p.Expect("{")
	for p.Before("}") {
		d.Fields = append(d.Fields, p.field())
	}
	p.classes = append(p.classes, d)
	p.Advance()
	p.Accept(";")
}

// field parses one field, or the mark of a removed one.
func (p *parser) field() decl.Field {
	d := decl.Field{At: p.Tok.At}
	switch {
	case p.Tok.Kind == lex.Note:
		if strings.TrimSuffix(p.Tok.Text, ";") != "gone" {
			p.Fail("want a field or //! gone;, not %s", p.Tok)
		}
		d.Gone = true
		p.Advance()
		return d
	case p.Tok.Kind == lex.Word && dcBase(p.Tok.Text) != "":
		p.state(&d)
		return d
	}
	d.Name = p.word("a field")
	switch {
	case p.Accept(":"):
		d.Kind, d.Parts = FieldMolecular, p.list("the name of a part")
		p.tail(&d, "", "")
	case p.Accept("("):
		p.method(&d)
	default:
		p.Fail("want a type, or : or ( after the name %s, not %s", d.Name, p.Tok)
	}
	return d
}

// method parses the rest of (TYPE) KEYWORDS; for an event, or a call if the comment has a reply.
func (p *parser) method(d *decl.Field) {
	d.Kind = FieldEvent
	dc := "" // no argument: a struct without members
	if p.Before(")") {
		dc = p.dcType()
	}
	p.Expect(")")
	p.tail(d, dc, "")
}

// state parses TYPE NAME [= DEFAULT] KEYWORDS;
func (p *parser) state(d *decl.Field) {
	dc := p.dcType()
	d.At = p.Tok.At
	d.Name = p.word("the name of a field")
	value := ""
	if p.Accept("=") {
		value = p.dcDefault()
	}
	p.tail(d, dc, value)
}

// tail parses KEYWORDS ; and the comment on the same line, and completes d with them.
func (p *parser) tail(d *decl.Field, dc, value string) {
	for p.Tok.Kind == lex.Word {
		d.Secret = d.Secret || p.Secret
		if p.Accept(lex.Retired) {
			d.Retired = true
		} else if w := fields.WordOf(p.Tok.Text).Later(); w != 0 && !p.Is(lex.SaveWithoutLatest) {
			d.Words |= w
			p.Advance()
		} else if !p.Timeout(&d.Timeout) && !p.Save(&d.Save) && !p.Was(&d.Was) && !p.Indexes(&d.Indexes.Added, &d.Indexes.ThenBy) {
			d.Keywords |= p.keyword("a keyword")
		}
	}
	d.Secret = d.Secret || p.Secret
	d.Tightened = p.Tightened
	d.Keywords |= hiddenWords(d.Indexes)
	p.Expect(";")
	var n decl.Note
	if p.Tok.Kind == lex.Note && p.Tok.At.Line == p.Last.Line && p.Tok.Text != "gone;" {
		var err error
		if n, err = decl.ReadNote(p.Tok.Text); err != nil {
			p.Fail("%w", err)
		}
		p.Advance()
	}
	if p.Err != nil {
		return
	}
	if err := complete(d, n, dc, value); err != nil {
		p.FailAt(d.At, "field %s: %w", d.Name, err)
	}
}
