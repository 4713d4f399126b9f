package chaos

import (
	"regexp"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rules/secret"
)

// How much of an action's requests its step shows.
const (
	maxRequests  = 3
	maxArguments = 80 // characters of each
)

// uuid matches an id, and has its last digits as a group.
var uuid = regexp.MustCompile(`[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{6}([0-9a-f]{6})`)

// request is a call, an event or a value that an action has sent.
type request struct {
	field *do.Field
	value []byte
}

// noteRequest adds a request to the step whose action has sent it.
func (w *world) noteRequest(by loop.Handler, f *do.Field, value []byte) {
	if e := w.acting[by]; e != nil && len(e.requests) <= maxRequests {
		e.requests = append(e.requests, request{f, append([]byte(nil), value...)})
	}
}

func (r request) String() string {
	if secret.Is(r.field) {
		return r.field.Name + "(secret)"
	}

	text := r.field.Type.Text(r.value)
	text = strings.ReplaceAll(text, do.ID{}.String(), "no id")
	text = uuid.ReplaceAllString(text, "…$1")
	if text == "{}" {
		text = ""
	}
	if runes := []rune(text); len(runes) > maxArguments {
		text = string(runes[:maxArguments]) + "…"
	}
	return r.field.Name + "(" + text + ")"
}

// formatRequests returns the text that follows the name of an action.
func formatRequests(requests []request) string {
	var b strings.Builder
	for i, r := range requests {
		if i == maxRequests {
			return b.String() + " …"
		}
		b.WriteString(" " + r.String())
	}
	return b.String()
}
