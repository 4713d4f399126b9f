// Package logging writes the log of a daemon or a game, so that what players wrote stays text.
package logging

import (
	"io"
	"log/slog"
	"os"
)

// New logs to standard error: coloured lines on a terminal, else JSON, unless format says otherwise. It never waits for a reader that has
// stalled, so call Flush before the program exits.
func New(l slog.Leveler, format string) *slog.Logger {
	return logTo(os.Stderr, l, format, IsTerminal(os.Stderr))
}

func logTo(w io.Writer, l slog.Leveler, format string, terminal bool) *slog.Logger {
	direct := slog.New(logHandler(w, slog.LevelWarn, format, terminal))
	lost := func(lines int) { direct.Warn("log lines were dropped, because nothing read them", "lines", lines) }
	return slog.New(logHandler(&sink{w: w, lost: lost}, l, format, terminal))
}

// IsTerminal reports whether f is a character device. That is accurate enough for colours.
func IsTerminal(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
