// Package lookalike gives texts that look alike the same form (UTS #39), for the names of accounts and for nolookalike fields. ASCII
// characters all differ from each other. The results are stored, so they must never change.
package lookalike

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mtibben/confusables"
	"golang.org/x/text/unicode/norm"
)

// Skeleton returns the form of a text that is shown in lower case.
func Skeleton(text string) string { return mapped(text, skeleton) }

// Caseless returns the form of a case-folded text that may be shown in any case, and may have any character. A letter that looks like
// no ASCII itself counts as what its capital looks like: the Cyrillic н as h.
func Caseless(folded string) string {
	return mapped(folded, func(r rune) string {
		if unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point) {
			return ""
		}
		look := skeleton(r)
		if capital := skeleton(unicode.ToUpper(r)); !isASCII(look) && isASCII(capital) {
			look = capital
		}
		return strings.ToLower(look)
	})
}

// mapped replaces each character that is not ASCII by its look, and drops those that only format text, which are invisible.
func mapped(text string, look func(rune) string) string {
	var b strings.Builder
	for _, r := range norm.NFD.String(text) {
		switch {
		case r < utf8.RuneSelf:
			b.WriteRune(r)
		case !unicode.Is(unicode.Cf, r):
			b.WriteString(look(r))
		}
	}
	return b.String()
}

func skeleton(r rune) string { return confusables.Skeleton(string(r)) }

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}
