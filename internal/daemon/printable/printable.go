// Package printable escapes text that may come from a client, so that a terminal shows it and does not obey it. Control characters,
// invalid UTF-8 and invisible characters such as bidirectional overrides are escaped. Letters of all scripts are kept.
package printable

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Line escapes s as a Go string literal would, without adding quotes. The result has no line breaks.
func Line(s string) string { return escape(s, "", goEscape) }

// Lines is Line, but keeps newlines and tabs.
func Lines(s string) string { return escape(s, "\n\t", goEscape) }

// JSON escapes lines of compact JSON without changing their values.
func JSON(s string) string { return escape(s, "\n", jsonEscape) }

func escape(s, keep string, escaped func(char string) string) string {
	var b strings.Builder
	for len(s) > 0 {
		r, n := utf8.DecodeRuneInString(s)
		if invalid := r == utf8.RuneError && n == 1; !invalid && (strconv.IsGraphic(r) || strings.ContainsRune(keep, r)) {
			b.WriteString(s[:n])
		} else {
			b.WriteString(escaped(s[:n]))
		}
		s = s[n:]
	}
	return b.String()
}

func goEscape(char string) string {
	quoted := strconv.Quote(char)
	return quoted[1 : len(quoted)-1]
}

func jsonEscape(char string) (escaped string) {
	for _, unit := range utf16.Encode([]rune(char)) {
		escaped += fmt.Sprintf(`\u%04x`, unit)
	}
	return escaped
}
