package admin

import (
	"encoding/json"
	"net/http"
	"strings"
	"unicode"
)

// SeenCode returns a short text that stands for what an operator is shown. A request for a change sends the code back,
// and is refused if the daemon then computes another one. shown must have nothing that is hidden from the operator,
// who could otherwise guess it.
func SeenCode(shown ...any) string {
	text, _ := json.Marshal(shown) // these are parts of answers
	return Digest(string(text))[:12]
}

// CheckSeen refuses a request whose code is not that of the present. A request without a code passes.
func CheckSeen(seen, present, what string) error {
	if seen == "" || seen == present {
		return nil
	}
	return Errorf(http.StatusConflict, "nothing was changed, because %s changed after you looked: look again", what)
}

// IsBlank reports whether a text has nothing to read.
func IsBlank(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return unicode.IsGraphic(c) && !unicode.IsSpace(c) })
}
