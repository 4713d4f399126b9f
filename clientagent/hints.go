package clientagent

import "github.com/otpd/otpd/wire"

// What dev mode adds to the refusal of an interest or a move.
const (
	hintOpen = "To allow it, list the zone in a field of its parent that has the keyword open, or call " +
		"Session.PermitInterest. A client may always Follow an object that it owns. " + hintAny
	hintEnter = "To allow it, list the zone in a field of its parent that has the keyword open, call " +
		"Session.PermitInterest, or add an edge. Or move the object in a handler. " + hintAny
	hintAny = "The setting interests: any opens all zones to all players"

	hintPrivate    = "To allow it, call Session.PermitInterest, or move the player's object there in a handler"
	hintVisible    = "With interests: visible, let the client see the parent first, or call Session.PermitInterest"
	hintDisabled   = "With interests: disabled, call Session.Interest or Session.Follow in a handler"
	hintAIMove     = "The class has the keyword aimove, so move the object in a handler"
	hintNoRelocate = "The daemon runs with no_relocate, so move the object in a handler"
	hintNotOwned   = "A client can move and follow only the objects that it owns: see Place.Owner and SetOwner"
)

// deny returns a verdict that refuses what the game has not allowed.
func deny(text, hint string) verdict { return verdict{code: wire.CodeDenied, text: text, hint: hint} }

// The log gets hintBurst hints at once, and then hintsPerSecond, however many requests are refused.
const (
	hintBurst      = 10
	hintsPerSecond = 0.1
)

// hints has the refusals that dev mode explains in the log.
type hints struct {
	lines []string // not taken yet
	last  string   // a client that repeats a request repeats no line
	limit bucket
}

// tell returns the text of a refusal for the client. In dev mode that has the hint, which goes to the log, too.
func (e *env) tell(v verdict) string {
	if !e.cfg.Dev || v.hint == "" {
		return v.text
	}

	text, h := v.text+". "+v.hint, &e.hints
	if text != h.last && len(h.lines) < hintBurst && h.limit.take(1, hintsPerSecond, hintBurst, e.now) {
		h.last = text
		h.lines = append(h.lines, "a client was refused: "+text)
	}
	return text
}

// TakeHints returns the lines for the log that explain the refusals since the last call. There are none without
// Config.Dev.
func (s *State) TakeHints() []string {
	lines := s.hints.lines
	s.hints.lines = nil
	return lines
}
