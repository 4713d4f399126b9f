// Package unicode15 keeps the keys of stored texts as Unicode 15.0 made them. Each later version gives some new
// characters a case or a decomposition. A row with such a character would get another key, and no longer be found.
package unicode15

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"
)

var assigned = rangetable.Assigned("15.0.0")

// Has reports whether Unicode 15.0 knows a character, or has reserved it as an invisible one.
func Has(r rune) bool {
	return r < utf8.RuneSelf || unicode.In(r, assigned, unicode.Other_Default_Ignorable_Code_Point)
}

// Map applies change to the parts of a text that Unicode 15.0 has, and copies the characters between them.
func Map(text string, change func(string) string) string {
	var done strings.Builder
	start := 0
	for i, r := range text {
		if !Has(r) {
			done.WriteString(change(text[start:i]))
			done.WriteRune(r)
			start = i + utf8.RuneLen(r)
		}
	}
	return done.String() + change(text[start:])
}
