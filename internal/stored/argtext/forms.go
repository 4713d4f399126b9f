// Package argtext knows the text in which the argument of a message is stored, without the Go types of a game.
//
// That text has one of these forms:
//
//	{"Item":"ore","Count":20}      plain: as encoding/json writes it, if the value comes back from that
//	fields:{"Gold":500,"ID":"#7"}  typed: JSON by the rules of package fields
//	deflated:<base64>              the typed form, compressed, if only the plain one is within the limit
//
// The prefixes make the last two forms invalid as JSON, so neither can be mistaken for the plain form.
//
// Members with do:"-" are not in the typed form. If the plain form delivers any, it follows on a second line.
package argtext

import "strings"

const typedPrefix = "fields:"

// HiddenPrefix marks what a tag or a method keeps out of the plain form. It begins the key of such a member in the
// typed form, or all of that.
const HiddenPrefix = "otpd_hidden:"

// Join returns the text of a typed form. plain is nil, or its second line. Both must be compact JSON.
func Join(typed, plain []byte) []byte {
	text := append([]byte(typedPrefix), typed...)
	if plain == nil {
		return text
	}
	return append(append(text, '\n'), plain...)
}

// Split returns the JSON of the forms that a stored argument has. One of them may be nil.
func Split(stored string) (typed, plain []byte, err error) {
	stored, err = inflate(stored)
	if err != nil {
		return nil, nil, err
	}
	lines, ok := strings.CutPrefix(stored, typedPrefix)
	if !ok {
		return nil, []byte(stored), nil
	}

	first, second, ok := strings.Cut(lines, "\n")
	if !ok {
		return []byte(first), nil, nil
	}
	return []byte(first), []byte(second), nil
}
