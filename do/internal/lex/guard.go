package lex

import (
	"strings"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// opensKnownKeyword reports whether a text begins with the comment around a guarded keyword that this release has.
func opensKnownKeyword(text string) bool {
	text, ok := strings.CutPrefix(text, decl.GuardedOpen)
	if !ok {
		return false
	}

	word := text[:run(text, WordByte)]
	return fields.WordOf(word).Guarded() != 0
}

// Guard parses the comment that begins with decl.GuardNotice, if that comes next. It fails at a keyword that this
// release lacks.
func (p *Parser[P]) Guard() bool {
	list, ok := strings.CutPrefix(p.Tok.Text, decl.GuardNotice)
	if !ok || p.Tok.Kind != Note {
		return false
	}

	for word := range strings.FieldsSeq(strings.TrimSuffix(list, ";")) {
		if fields.WordOf(word) == 0 {
			p.Fail("it %s %s. Update otpd first", decl.GuardNotice, word)
		}
	}
	p.Advance()
	return true
}
