package otpdtest

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/otpd/otpd/internal/repository"
)

// logs receives the logs of all repositories in a world. A warning or an error fails the test, unless it is expected.
type logs struct {
	t   testing.TB
	now func() time.Duration // since the world began

	mu       sync.Mutex
	expected []*expectation // Guarded by mu.
}

type expectation struct {
	text string
	came bool
}

// Expect announces a line with this text in the log of an AI or a client, such as the error of a handler or a refused set. The
// line does not fail the test, but the test fails if there is no such line until its end.
func (w *World) Expect(text string) {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	w.log.expected = append(w.log.expected, &expectation{text: text})
}

// Log returns a logger for a part of the game that has one in its configuration. As with repositories, its warnings fail the
// test.
func (w *World) Log(name string) *slog.Logger { return w.log.of(name, nil) }

// fail fails the test with a message, unless that is expected.
func (l *logs) fail(who, what string) {
	if !l.came(what) {
		l.t.Errorf("otpdtest: %s: %s\n(World.Expect takes such a line for a part of the test)", who, what)
	}
}

// came reports whether a message is expected, and notes that it came.
func (l *logs) came(what string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.expected {
		if strings.Contains(what, e.text) {
			e.came = true
			return true
		}
	}
	return false
}

// end fails the test if an expected message is missing.
func (l *logs) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.expected {
		if !e.came {
			l.t.Errorf("otpdtest: nobody logged %q, which was expected", e.text)
		}
	}
}

// of returns a logger for a name. It also passes everything on to the given logger.
func (l *logs) of(name string, given *slog.Logger) *slog.Logger {
	h := handler{logs: l, name: name}
	if given != nil {
		h.next = given.Handler()
	}
	return slog.New(h)
}

// handler is a slog.Handler for one name.
type handler struct {
	logs  *logs
	name  string
	next  slog.Handler // nil: none
	attrs string       // that were given by With
}

func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || h.next != nil && h.next.Enabled(ctx, level)
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn {
		var b strings.Builder
		fmt.Fprintf(&b, "%s %s%s", r.Level, r.Message, h.attrs)
		r.Attrs(func(a slog.Attr) bool {
			fmt.Fprintf(&b, " %s", a)
			return true
		})
		if !repository.IsAdvice(ctx) {
			h.logs.fail(h.name, b.String())
		} else if !h.logs.came(b.String()) {
			h.logs.t.Logf("otpdtest: %s: %s", h.name, b.String())
		}
	}
	if h.next != nil && h.next.Enabled(ctx, r.Level) {
		return h.next.Handle(ctx, r)
	}
	return nil
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		h.attrs += " " + a.String()
	}
	if h.next != nil {
		h.next = h.next.WithAttrs(attrs)
	}
	return h
}

func (h handler) WithGroup(name string) slog.Handler {
	if h.next != nil {
		h.next = h.next.WithGroup(name)
	}
	return h
}
