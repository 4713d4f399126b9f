// Package lex is what the parsers of .dc files and of a schema's own text have in common: tokens, and one token of lookahead.
package lex

import (
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/class/decl"
)

// Kind is what a token is.
type Kind uint8

// The kinds of tokens.
const (
	End    Kind = iota
	Word        // a name or a word of the language
	Number      // without a sign
	String      // Text has the bytes between the quotes, without escapes
	Hex         // <0a0b>; Text has the bytes
	Note        // a structured comment; Text has the part after "//! "
	Punct
)

// Place is a position in a file: that of package do, which imports this one.
type Place interface {
	~struct {
		File      string
		Line, Col int
	}
}

// Token is one word of a text.
type Token[P Place] struct {
	Kind Kind
	Text string
	At   P
}

// String returns the token as error messages show it.
func (t Token[P]) String() string {
	switch t.Kind {
	case End:
		return "the end"
	case Note:
		return "the comment //! " + t.Text
	case Hex:
		return "<" + hex.EncodeToString([]byte(t.Text)) + ">"
	}
	return strconv.Quote(t.Text)
}

// Parser reads a text by recursive descent with one token of lookahead. The text ends at the first error: no token follows, and what
// was parsed is not used.
type Parser[P Place] struct {
	Tok  Token[P]
	Last P     // of the token before Tok
	Err  error // the first one
	// Secret says that SecretMark stands before Tok.
	Secret bool
	// Tightened says the same of TightenedMark.
	Tightened bool
	// Rights has the lines so far that begin with decl.RightMark.
	Rights []string

	wrong     func(at P, format string, args ...any) error
	rest      string
	file      string
	line, col int // of rest
}

// New returns a parser for a text, whose first token is read. wrong makes its errors.
func New[P Place](file, text string, wrong func(at P, format string, args ...any) error) Parser[P] {
	p := Parser[P]{wrong: wrong, rest: text, file: file, line: 1, col: 1}
	p.Advance()
	return p
}

// Advance reads the next token.
func (p *Parser[P]) Advance() {
	if p.Err != nil {
		return
	}
	p.Last, p.Secret = p.Tok.At, false
	p.Tightened = false
	t, err := p.next()
	p.Tok = t
	p.Stop(err)
}

// Stop ends the text if err is not nil.
func (p *Parser[P]) Stop(err error) {
	if err != nil && p.Err == nil {
		p.Err, p.Tok.Kind = err, End
	}
}

// Fail notes an error at the current token.
func (p *Parser[P]) Fail(format string, args ...any) { p.FailAt(p.Tok.At, format, args...) }

// FailAt notes an error.
func (p *Parser[P]) FailAt(at P, format string, args ...any) {
	if p.Err == nil {
		p.Stop(p.wrong(at, format, args...))
	}
}

// Is reports whether the current token is a word or sign.
func (p *Parser[P]) Is(text string) bool {
	return p.Tok.Text == text && (p.Tok.Kind == Word || p.Tok.Kind == Punct)
}

// Before reports whether something stands before a sign that has to come.
func (p *Parser[P]) Before(end string) bool { return p.Err == nil && !p.Is(end) }

// Accept skips a word or sign if it is there.
func (p *Parser[P]) Accept(text string) bool {
	found := p.Is(text)
	if found {
		p.Advance()
	}
	return found
}

// Expect skips a word or sign, which must be there.
func (p *Parser[P]) Expect(text string) {
	if !p.Accept(text) {
		p.Fail("want %q, not %s", text, p.Tok)
	}
}

// Binding parses the structured comment uberdog ID CLASS [anonymous];
func (p *Parser[P]) Binding() (id, class string, anonymous bool) {
	words := strings.Fields(strings.TrimSuffix(p.Tok.Text, ";"))
	if len(words) < 3 || words[0] != "uberdog" || len(words) > 4 || len(words) == 4 && words[3] != "anonymous" {
		p.Fail("want uberdog ID CLASS [anonymous];, not %s", p.Tok)
		return "", "", false
	}
	return words[1], words[2], len(words) == 4
}

// Timeout parses timeout="30s" among the keywords of a field, if that comes next.
func (p *Parser[P]) Timeout(d *time.Duration) bool { return p.duration("timeout", d) }

// Save does the same for save="10s", and for the guarded name that it has on a field that is not latest.
func (p *Parser[P]) Save(d *time.Duration) bool {
	return p.duration("save", d) || p.duration(SaveWithoutLatest, d)
}

// SaveWithoutLatest is that guarded name. Package fields lists it among the keywords, but no field has it as one.
const SaveWithoutLatest = "save_without_latest"

// Traits parses the words between the head of a class and its fields.
func (p *Parser[P]) Traits() (t decl.Traits) {
	for p.Err == nil {
		switch {
		case p.Accept("aimove"):
			t.AIMove = true
		case p.Accept("private"):
			t.Private = true
		case p.Accept("subclasses"):
			t.Subclasses = true
		case p.Accept("persistent"):
			t.Persistent = true
		case p.Accept("onmap"):
			t.OnMap = true
		case !p.duration("autodelete", &t.AutoDelete) && !p.duration("paged", &t.Paged):
			return t
		}
	}
	return t
}

// duration parses WORD="30s", if that comes next.
func (p *Parser[P]) duration(word string, d *time.Duration) bool {
	if !p.Is(word) || !strings.HasPrefix(p.rest, "=") {
		return false
	}
	p.Advance()
	p.Advance()
	var err error
	if *d, err = time.ParseDuration(p.Tok.Text); err != nil || p.Tok.Kind != String {
		p.Fail(`want a time in quotes, such as "30s", not %s`, p.Tok)
	}
	p.Advance()
	return true
}

func (p *Parser[P]) at() P {
	return P(struct {
		File      string
		Line, Col int
	}{p.file, p.line, p.col})
}

// skip skips the first n bytes of rest.
func (p *Parser[P]) skip(n int) {
	done := p.rest[:n]
	if lines := strings.Count(done, "\n"); lines > 0 {
		p.line += lines
		p.col = n - strings.LastIndexByte(done, '\n')
	} else {
		p.col += n
	}
	p.rest = p.rest[n:]
}

// noteMark starts a structured comment. All other comments are skipped.
const noteMark = "//! "

// SecretMark stands among the keywords of a secret field. It is a plain comment, so that it changes no hash, and every reader accepts it.
const SecretMark = "/* secret */"

// TightenedMark is such a comment, too. It stands at the end of a field's keywords in the schema of a cluster.
const TightenedMark = "/* tightened */"

// space skips white space and plain comments.
func (p *Parser[P]) space() error {
	for {
		p.skip(len(p.rest) - len(strings.TrimLeft(p.rest, " \t\r\n\v\f")))
		switch {
		case strings.HasPrefix(p.rest, "//") && !strings.HasPrefix(p.rest, noteMark):
			if strings.HasPrefix(p.rest, decl.RightMark) {
				p.Rights = append(p.Rights, p.rest[:p.lineEnd()])
			}
			p.skip(p.lineEnd())
		case strings.HasPrefix(p.rest, "/*!"), strings.HasPrefix(p.rest, "/*2 "), strings.HasPrefix(p.rest, "/*3 "): // keywords that other readers skip
			p.skip(3)
		case opensKnownKeyword(p.rest):
			p.skip(len(decl.GuardedOpen))
		case strings.HasPrefix(p.rest, "*/"):
			p.skip(2)
		case strings.HasPrefix(p.rest, "/*"):
			end := strings.Index(p.rest[2:], "*/")
			if end < 0 {
				return p.wrong(p.at(), "a comment /* without its end")
			}
			p.Secret = p.Secret || strings.TrimSpace(p.rest[2:2+end]) == "secret"
			p.Tightened = p.Tightened || strings.HasPrefix(p.rest, TightenedMark)
			p.skip(end + 4)
		default:
			return nil
		}
	}
}

// lineEnd returns the number of bytes before the end of the line.
func (p *Parser[P]) lineEnd() int {
	if i := strings.IndexByte(p.rest, '\n'); i >= 0 {
		return i
	}
	return len(p.rest)
}

// next returns the next token.
func (p *Parser[P]) next() (Token[P], error) {
	if err := p.space(); err != nil {
		return Token[P]{}, err
	}
	t := Token[P]{At: p.at()}
	n := 1
	var err error
	switch c := first(p.rest); {
	case p.rest == "":
		return t, nil
	case strings.HasPrefix(p.rest, noteMark):
		n = p.lineEnd()
		t.Kind, t.Text = Note, strings.TrimSpace(p.rest[len(noteMark):n])
	case c == '"' || c == '\'':
		t.Kind = String
		t.Text, n, err = p.quoted(c)
	case c == '<':
		t.Kind = Hex
		t.Text, n, err = p.hexString()
	case digit(c) || c == '.' && len(p.rest) > 1 && digit(p.rest[1]):
		t.Kind = Number
		n, err = p.number()
		t.Text = p.rest[:n]
	case WordByte(c):
		n = run(p.rest, WordByte)
		t.Kind, t.Text = Word, p.rest[:n]
	case strings.IndexByte("{}()[]:;,=+-/%*.", c) >= 0:
		t.Kind, t.Text = Punct, p.rest[:1]
	default:
		return t, p.wrong(p.at(), "unexpected character %s", strconv.QuoteToASCII(firstRune(p.rest)))
	}
	if err == nil {
		p.skip(n)
	}
	return t, err
}

// number returns the length of the number at the front: 15, 0x0f, 1.5, .5, 1.5e3.
func (p *Parser[P]) number() (int, error) {
	s := p.rest
	if strings.HasPrefix(s, "0x") || strings.HasPrefix(s, "0X") {
		n := 2 + run(s[2:], func(c byte) bool { _, ok := hexDigit(c); return ok })
		return n, p.endOfNumber(n)
	}
	n := run(s, digit)
	if n < len(s) && s[n] == '.' {
		n += 1 + run(s[n+1:], digit)
		if n < len(s) && (s[n] == 'e' || s[n] == 'E') {
			e := n + 1
			if e < len(s) && (s[e] == '+' || s[e] == '-') {
				e++
			}
			if d := run(s[e:], digit); d > 0 {
				n = e + d
			}
		}
	}
	return n, p.endOfNumber(n)
}

// endOfNumber refuses a number of n bytes that is followed by a letter.
func (p *Parser[P]) endOfNumber(n int) error {
	if n < len(p.rest) && WordByte(p.rest[n]) || n == 2 && p.rest[1]|0x20 == 'x' {
		return p.wrong(p.at(), "%q is no number", p.rest[:n+run(p.rest[n:], WordByte)])
	}
	return nil
}

// quoted reads a quoted string and returns its length including the quotes. The escapes are those of the other readers: letters
// such as n and t, up to two hexadecimal digits after x, octal digits after 0, otherwise up to three decimal digits. Any other
// character after a backslash stands for itself.
func (p *Parser[P]) quoted(quote byte) (text string, n int, err error) {
	var b strings.Builder
	s := p.rest
	for i := 1; i < len(s); {
		c := s[i]
		i++
		switch {
		case c == quote:
			return b.String(), i, nil
		case c == '\n':
			return "", 0, p.wrong(p.at(), "a string without its end in the line")
		case c != '\\':
			b.WriteByte(c)
			continue
		case i == len(s):
			continue
		}
		c = s[i]
		i++
		v, base, most := 0, 0, 0
		switch {
		case c == 'x':
			base, most = 16, 2
		case c == '0':
			base, most = 8, 3
		case digit(c):
			v, base, most = int(c-'0'), 10, 2
		default:
			b.WriteByte(escape(c))
			continue
		}
		for ; most > 0 && i < len(s); most-- {
			d, ok := hexDigit(s[i])
			if !ok || int(d) >= base {
				break
			}
			v = v*base + int(d)
			i++
		}
		b.WriteByte(byte(v))
	}
	return "", 0, p.wrong(p.at(), "a string without its end")
}

// escape returns the character for a backslash followed by c.
func escape(c byte) byte {
	if i := strings.IndexByte("anrt", c); i >= 0 {
		return "\a\n\r\t"[i]
	}
	return c
}

// hexString reads <0a0b> and returns its length including the brackets.
func (p *Parser[P]) hexString() (text string, n int, err error) {
	end := strings.IndexByte(p.rest, '>')
	if end < 0 {
		return "", 0, p.wrong(p.at(), "a hexadecimal string < without its end")
	}
	b, err := hex.DecodeString(p.rest[1:end])
	if err != nil {
		return "", 0, p.wrong(p.at(), "a hexadecimal string holds pairs of hexadecimal digits and nothing else")
	}
	return string(b), end + 1, nil
}

// first returns the first byte of s, zero if there is none.
func first(s string) byte {
	if s == "" {
		return 0
	}
	return s[0]
}

// firstRune returns the first character of s.
func firstRune(s string) string {
	for _, r := range s {
		return string(r)
	}
	return ""
}

// run returns how many bytes at the front of s satisfy ok.
func run(s string, ok func(byte) bool) int {
	for i := range len(s) {
		if !ok(s[i]) {
			return i
		}
	}
	return len(s)
}

func digit(c byte) bool { return c >= '0' && c <= '9' }

// WordByte reports whether c can be in a name.
func WordByte(c byte) bool {
	return c == '_' || digit(c) || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
}

func hexDigit(c byte) (byte, bool) {
	switch low := c | 0x20; {
	case digit(c):
		return c - '0', true
	case low >= 'a' && low <= 'f':
		return low - 'a' + 10, true
	}
	return 0, false
}
