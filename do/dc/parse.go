package dc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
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
			return nil, failAt(do.Position{File: s.Name, Line: 1, Col: 1}, "with this file there are %d bytes to read, %d are allowed", size, maxText)
		}
		p := &parser{file: f, Parser: lex.New(s.Name, string(s.Text), failAt)}
		for p.Tok.Kind != lex.End {
			p.top()
		}
		if p.Err != nil {
			return nil, p.Err
		}
	}
	return f, nil
}

// failAt returns an error at a position.
func failAt(at do.Position, format string, args ...any) error {
	return fmt.Errorf("dc: %s%w: "+format, append([]any{at, do.ErrSchema}, args...)...)
}

// parser parses one file.
type parser struct {
	lex.Parser[do.Position]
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
func (p *parser) declare(at do.Position, name string, thing any) {
	if p.file.byName[name] != nil {
		p.FailAt(at, "%s is declared twice", name)
	}
	p.file.byName[name] = thing
}

// weigh counts a type for the limit maxWeight.
func (p *parser) weigh(at do.Position, n int) {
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
		if p.Timeout(&f.timeout) || p.Was(&f.was) || p.Indexes(&f.indexes.Added, &f.indexes.ThenBy) {
			continue
		}
		k := keyword{name: p.Tok.Text, at: p.Tok.At}
		bit, old := historical[k.name]
		declared := p.file.keywords[k.name]
		if old && !declared {
			k.flag = bit
		}
		if _, err := fields.ParseKeyword(k.name); err != nil && !old && !declared {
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
