package otpdtest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/otpdtest/internal/control"
)

// line is something that an AI or a client heard.
type line struct {
	at   time.Duration // since the world began
	seq  int
	text string
}

// names gives objects names: the first Bell is Bell, the next one Bell 2.
type names struct {
	byID  map[do.ID]string
	count map[string]int
	lines int
}

func newNames() names { return names{byID: make(map[do.ID]string), count: make(map[string]int)} }

func (n *names) of(id do.ID, class *do.Class) string {
	if name := n.byID[id]; name != "" || class == nil {
		return cmp.Or(name, id.String())
	}
	n.count[class.Name()]++
	name := class.Name()
	if c := n.count[name]; c > 1 {
		name = fmt.Sprintf("%s %d", name, c)
	}
	n.byID[id] = name
	return name
}

// Saw returns what an AI or client has heard since the last call, with a line for each event:
//
//	Bell enters Square/1 {Rings:2}
//	Bell.Ring "Duke"
//	Bell.Rings 2 -> 3
//	Bell moves to Square/2
//	Bell leaves
//	Bell is deleted
//
// Its own changes are not included, because it is not told about them. An AI also hears calls. The second object of a class
// that the test has seen is called Bell 2, and so on. The log of a failed test shows what all AIs and clients heard.
func (w *World) Saw(name string) string {
	w.t.Helper()
	defer w.take()()
	w.settle()
	i := slices.IndexFunc(w.hosts, func(s *host) bool { return s.name == name })
	if i < 0 {
		w.t.Fatalf("otpdtest: nobody is called %q", name)
	}
	s := w.hosts[i]
	var b strings.Builder
	for _, l := range s.heard[s.told:] {
		b.WriteString(l.text + "\n")
	}
	s.told = len(s.heard)
	return b.String()
}

// Heard implements repository.Host.
func (s *host) Heard(h repository.Heard) {
	n := &s.w.names
	what := n.of(h.ID, h.Class)
	switch h.Turn {
	case repository.Made:
		return
	case repository.Entered:
		var values []string
		for _, v := range h.Fields {
			values = append(values, v.Field.Name+":"+v.Field.Type.Text(v.Value))
		}
		what += " enters " + n.place(h.At) + "{" + strings.Join(values, " ") + "}"
	case repository.Left:
		what += " leaves"
	case repository.Deleted:
		what += " is deleted"
	case repository.Moved:
		what += " moves to " + strings.TrimSpace(n.place(h.At))
	case repository.Changed:
		what += "." + h.Field.Name + " " + text(h.Field, h.Old) + " -> " + text(h.Field, h.Value)
	default:
		what += "." + h.Field.Name + " " + text(h.Field, h.Value)
	}
	n.lines++
	s.heard = append(s.heard, line{time.Duration(s.w.cluster.Now() - s.w.cfg.start.UnixNano()), n.lines, what})
}

func (n *names) place(l do.Location) string {
	if l.IsZero() {
		return "nowhere "
	}
	return fmt.Sprintf("%s/%d ", n.of(l.Parent, nil), l.Zone)
}

// text returns a value in readable form.
func text(f *do.Field, value []byte) string {
	if value == nil {
		if value = f.Initial(); value == nil {
			return "unset"
		}
	}
	if fields.IsNil(value) {
		return "unset"
	}
	return f.Type.Text(value)
}

// history returns what all AIs and clients heard, in order.
func (w *World) history() string {
	type told struct {
		line
		who string
	}
	var all []told
	for _, s := range w.hosts {
		for _, l := range s.heard {
			all = append(all, told{l, s.name})
		}
	}
	slices.SortFunc(all, func(a, b told) int { return cmp.Compare(a.seq, b.seq) })
	var b strings.Builder
	if over := len(all) - maxHistory; over > 0 {
		fmt.Fprintf(&b, "(%d lines before)\n", over)
		all = all[over:]
	}
	for _, l := range all {
		fmt.Fprintf(&b, "%8s %s: %s\n", l.at, l.who, l.text)
	}
	return b.String()
}

// maxHistory is the number of lines that a failed test prints.
const maxHistory = 300

// logs receives the logs of all repositories in a world. A warning or an error fails the test, unless it is expected.
type logs struct {
	t              testing.TB
	failOnAdviceOf release
	judge          func(control.Line) // nil, or takes the lines that would fail the test; set at the start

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
		advice, isAdvice := aicore.AdviceIn(ctx)
		fails := !isAdvice || h.logs.failOnAdviceOf.gives(advice)
		if fails && h.logs.judge != nil {
			h.logs.judge(control.Line{Who: h.name, Text: b.String(), Record: r})
		} else if fails {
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
