package lex

import (
	"strings"

	"github.com/otpd/otpd/fields"
)

// GuardedOpen begins the comment around one of the keywords in fields.Guarded. A reader that does not know the keyword
// skips the comment.
const GuardedOpen = "/*4 "

// Guard begins the structured comment that lists the guarded keywords of a schema. Releases that do not know this
// comment fail at it and quote it, so it is worded as an error.
const Guard = "needs an otpd that knows the keywords:"

// opensKnownKeyword reports whether a text begins with the comment around a guarded keyword that this release has.
func opensKnownKeyword(text string) bool {
	text, ok := strings.CutPrefix(text, GuardedOpen)
	if !ok {
		return false
	}

	word := text[:run(text, WordByte)]
	return fields.WordOf(word).Guarded() != 0
}

// Guard parses the comment that begins with Guard, if that comes next. It fails at a keyword that this release lacks.
func (p *Parser[P]) Guard() bool {
	list, ok := strings.CutPrefix(p.Tok.Text, Guard)
	if !ok || p.Tok.Kind != Note {
		return false
	}

	for word := range strings.FieldsSeq(strings.TrimSuffix(list, ";")) {
		if fields.WordOf(word) == 0 {
			p.Fail("it %s %s. Update otpd first", Guard, word)
		}
	}
	p.Advance()
	return true
}
