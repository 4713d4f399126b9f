package ai

import (
	"errors"
	"log/slog"
	"time"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// failureLog keeps a handler that fails for each event from filling the log. Its zero value is ready for use.
type failureLog struct {
	kinds map[failureKind]aicore.Repeats
}

// failureKind has nothing that players choose, so the game's code bounds the number of kinds.
type failureKind struct {
	class, handler string

	// A grave failure must not hide behind an ordinary one.
	level slog.Level
	panic bool
}

// admit returns the error to log, or nil if one of its kind was logged a moment ago.
func (l *failureLog) admit(h *repository.HandlerError, level slog.Level, now time.Time) error {
	if l.kinds == nil {
		l.kinds = map[failureKind]aicore.Repeats{}
	}

	kind := failureKind{h.Class, h.Handler, level, errors.Is(h, repository.ErrPanic)}
	repeats, counted := l.kinds[kind], *h
	counted.Err = repeats.Admit(h.Err, now.UnixNano())
	l.kinds[kind] = repeats
	if counted.Err == nil {
		return nil
	}
	return &counted
}
