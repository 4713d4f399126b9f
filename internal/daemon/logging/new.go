// Package logging writes the log of a daemon or a game, so that what players wrote stays text.
package logging

import (
	"log/slog"
	"os"
)

// New logs to standard error: coloured lines on a terminal, else JSON, unless format says otherwise.
func New(l slog.Leveler, format string) *slog.Logger {
	return slog.New(logHandler(os.Stderr, l, format, IsTerminal(os.Stderr)))
}

// IsTerminal reports whether f is a character device. That is accurate enough for colours.
func IsTerminal(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
