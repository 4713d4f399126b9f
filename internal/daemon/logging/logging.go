// Package logging writes the log of a daemon or a game, so that what players wrote stays text.
package logging

import (
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lmittmann/tint"

	"github.com/otpd/otpd/internal/daemon/printable"
)

// logHandler returns the handler for a log format. Any message or attribute may contain what a client wrote, so none of them can
// put control characters into the log.
func logHandler(w io.Writer, l slog.Leveler, format string, terminal bool) slog.Handler {
	if format == "json" || format == "auto" && !terminal {
		return slog.NewJSONHandler(jsonLines{w}, &slog.HandlerOptions{Level: l, ReplaceAttr: addText})
	}
	return tint.NewTextHandler(w, &tint.Options{Level: l, TimeFormat: time.TimeOnly, NoColor: !terminal, ReplaceAttr: escapeAttr})
}

// addText puts KEY_text beside a value that has a text of its own, but is a number or a structure in JSON: a duration, an address, a reason.
// KEY keeps its type, because queries rely on it, and log stores refuse a line in which a key has another type than before.
func addText(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindDuration && kind != slog.KindAny {
		return a
	}
	switch v := a.Value.Any(); v.(type) {
	case error, json.Marshaler, encoding.TextMarshaler:
	case fmt.Stringer:
		if reflect.TypeOf(v).Kind() != reflect.String {
			// A pointer to the interface is encoded as the value is, and has no methods that would bring it here again.
			return slog.Group("", slog.Any(a.Key, &v), slog.String(a.Key+"_text", fmt.Sprint(v)))
		}
	}
	return a
}

// jsonLines escapes what slog's JSON handler leaves raw, such as the C1 controls. The handler writes whole lines.
type jsonLines struct{ w io.Writer }

func (j jsonLines) Write(line []byte) (int, error) {
	_, err := io.WriteString(j.w, printable.JSON(string(line)))
	return len(line), err
}

// escapeAttr keeps tint from writing terminal codes. To allow coloured values, tint passes ESC through, and even turns the four
// characters \x1b into one. Byte slices are the only values that it quotes faithfully, and it never quotes the message.
func escapeAttr(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindString && kind != slog.KindAny {
		return a
	}
	var text string
	switch v := a.Value.Any().(type) {
	case string:
		text = v
	case encoding.TextMarshaler:
		if p := reflect.ValueOf(v); p.Kind() == reflect.Pointer && p.IsNil() {
			return a
		}
		b, _ := v.MarshalText() // tint prints nothing if this fails
		text = string(b)
	default:
		text = fmt.Sprintf("%+v", v)
	}
	escaped := printable.Line(text)
	switch {
	case !strings.Contains(escaped, `\`):
		return a
	case a.Key == slog.MessageKey:
		return slog.String(a.Key, strings.ReplaceAll(escaped, `\x1b`, `\u001b`))
	}
	return slog.Any(a.Key, []byte(text))
}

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

const (
	// patience is how long a line may keep its goroutine. While the log is read, lines are thus written before the program goes on.
	patience = 20 * time.Millisecond
	// mostQueued is how many bytes wait for a reader that has stalled. Further lines are dropped.
	mostQueued = 4 << 20
	// flushTime is how long Flush waits.
	flushTime = time.Second
)

// writing counts the sinks that have lines to write. Like standard error, it belongs to the process.
var writing atomic.Int64

// sink writes lines to a pipe or terminal whose reader may stall. Every role logs, so a write that blocks would stop them all.
type sink struct {
	w    io.Writer
	lost func(lines int) // is called when lines were dropped, and the reader is back

	mu sync.Mutex
	// Guarded by mu.
	busy    bool // a goroutine runs drain
	queued  []byte
	dropped int
}

func (s *sink) Write(line []byte) (int, error) {
	s.mu.Lock()
	busy := s.busy
	if s.busy = true; busy && len(s.queued)+len(line) > mostQueued {
		s.dropped++
	} else {
		s.queued = append(s.queued, line...)
	}
	s.mu.Unlock()
	if busy {
		return len(line), nil
	}
	writing.Add(1)
	done, late := make(chan struct{}), time.NewTimer(patience)
	defer late.Stop()
	go s.drain(done)
	select {
	case <-done:
	case <-late.C:
	}
	return len(line), nil
}

// drain writes until nothing is queued.
func (s *sink) drain(done chan<- struct{}) {
	defer close(done)
	defer writing.Add(-1)
	for {
		s.mu.Lock()
		lines, dropped := s.queued, s.dropped
		s.queued, s.dropped, s.busy = nil, 0, len(lines)+dropped > 0
		s.mu.Unlock()
		if len(lines)+dropped == 0 {
			return
		}
		_, _ = s.w.Write(lines) // there is nowhere to report that
		if dropped > 0 {
			s.lost(dropped)
		}
	}
}

// Flush waits until the lines of all loggers are written, and writes last behind them. It gives each a second, so that a program
// can exit although nobody reads its log.
func Flush(w io.Writer, last string) {
	done, end := make(chan struct{}), time.Now().Add(flushTime)
	for writing.Load() > 0 && time.Now().Before(end) {
		time.Sleep(time.Millisecond)
	}
	if last == "" {
		return
	}
	go func() {
		defer close(done)
		_, _ = io.WriteString(w, last)
	}()
	select {
	case <-done:
	case <-time.After(flushTime):
	}
}
