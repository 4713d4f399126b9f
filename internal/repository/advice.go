package repository

import (
	"context"
	"log/slog"
)

// Advice is a warning about code that works, but probably not as its author thinks. Unlike other warnings it does not fail a
// test in otpdtest, because the author may have meant it.

type adviceKey struct{}

// LogAdvice logs advice as a warning.
func LogAdvice(log *slog.Logger, text string, attrs ...any) {
	log.WarnContext(context.WithValue(context.Background(), adviceKey{}, true), text, attrs...)
}

// IsAdvice reports whether the context of a log record is that of LogAdvice.
func IsAdvice(ctx context.Context) bool { return ctx.Value(adviceKey{}) != nil }

// Advise passes on advice in dev mode, once for each text.
func (s *State) Advise(text string) {
	if !s.Config.Dev || s.Config.Advise == nil || s.advised[text] {
		return
	}
	if s.advised == nil {
		s.advised = make(map[string]bool)
	}
	s.advised[text] = true
	s.Config.Advise(text)
}
