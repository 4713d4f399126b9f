package repository

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/wire"
)

const (
	// slowRun is how long a handler has to keep the loop to count as slow.
	slowRun = 10 * time.Millisecond
	// watchedFor is how long after a question all handlers are timed.
	watchedFor = int64(time.Minute)

	maxSlow      = 64 // handlers
	maxPanicked  = 16
	maxPanicText = 4096
)

// health remembers slow handlers and panics, for operators.
type health struct {
	s            *State
	watchedUntil int64
	panics       uint64
	slow         []wire.Incident
	panicked     []wire.Incident
}

// Health returns what has gone wrong with handlers so far.
func (s *State) Health() *wire.Health {
	h := &s.health
	h.watchedUntil = s.now + watchedFor

	retries := slices.DeleteFunc(s.Retries(), func(r wire.Retries) bool { return r.Count == 0 })

	return &wire.Health{
		Ticks: s.TickCounts.Ticks.Load(), LateTicks: s.TickCounts.Late.Load(), Panics: h.panics,
		Slow: slices.Clone(h.slow), Panicked: slices.Clone(h.panicked), Retries: retries,
	}
}

// run resumes a coroutine and times it. Reusable handlers come with each value of each moving object, and may take less time than the clock. So they
// are only timed while somebody looks.
func (h *health) run(c *coroutine) {
	a, stopwatch := c.Run, h.s.Config.Stopwatch
	if stopwatch == nil || a == nil || a.reusable && h.s.now >= h.watchedUntil {
		c.next()
		return
	}
	what, o, f, task := a.What, a.Object, a.Field, a.Task // a may be recycled
	began := stopwatch()
	c.next()
	if took := stopwatch() - began; took >= slowRun {
		h.wasSlow((&Handler{What: what, Object: o, Field: f, Task: task}).failed(nil), took)
	}
}

func (h *health) wasSlow(e *HandlerError, took time.Duration) {
	i := slices.IndexFunc(h.slow, func(x wire.Incident) bool { return x.Handler == e.Handler && x.Class == e.Class })
	if i < 0 {
		if len(h.slow) == maxSlow { // the one that was not slow for longest makes room
			slices.SortFunc(h.slow, func(a, b wire.Incident) int { return cmp.Compare(b.Unix, a.Unix) })
			h.slow = h.slow[:maxSlow-1]
		}
		i, h.slow = len(h.slow), append(h.slow, wire.Incident{Handler: e.Handler, Class: e.Class})
	}
	x := &h.slow[i]
	x.Unix, x.Count = h.s.now, x.Count+1
	if int64(took) > x.Took {
		x.Took, x.DO = int64(took), e.DO
	}
}

// reported remembers an error if it is a panic.
func (h *health) reported(err error) {
	e, ok := errors.AsType[*HandlerError](err)
	if !ok || !errors.Is(err, ErrPanic) {
		return
	}
	if len(h.panicked) == maxPanicked {
		h.panicked = slices.Delete(h.panicked, 0, 1)
	}
	text := e.Err.Error()
	text = strings.ToValidUTF8(text[:min(len(text), maxPanicText)], "?")
	h.panicked = append(h.panicked, wire.Incident{Handler: e.Handler, Class: e.Class, DO: e.DO, Unix: h.s.now, Text: text})
}

// Times after which watch, expectRun and neglected warn.
const (
	RunPatience  = 3 * time.Second
	LoopPatience = 2 * time.Second
)

// ErrNotRun is returned in dev mode by waits that would never end.
var ErrNotRun = errors.New("nobody runs this repository: call Run on a goroutine of its own, or Poll in each frame")

// begin notes that the calling goroutine drives the loop from now on.
func (l *Loop) begin() {
	l.once.Do(func() {
		l.begun.Store(true)
		l.driver.OwnLoop()
	})
}

// expectRun warns once if nothing drives the loop, and queued work waits.
func (l *Loop) expectRun() {
	if l.shell.Warn == nil || l.begun.Load() || l.expected.Swap(true) {
		return
	}
	time.AfterFunc(RunPatience, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if !l.begun.Load() && !l.closed {
			l.shell.Warn("a function passed to Do or DoWait is still waiting: " + ErrNotRun.Error())
		}
	})
}

// neglected returns a channel that is closed, in dev mode, if nothing has driven the loop for a while.
func (l *Loop) neglected() <-chan struct{} {
	if !l.shell.Dev || l.begun.Load() || l.shell.Host != nil {
		return nil
	}
	c := make(chan struct{})
	time.AfterFunc(RunPatience, func() {
		if !l.begun.Load() {
			close(c)
		}
	})
	return c
}

// Blocked returns for how long the present round has kept the loop, 0 between two rounds. Any goroutine may call it.
func (l *Loop) Blocked() time.Duration {
	since := l.since.Load()
	if since == 0 || l.shell.Host != nil { // whose clock stands still during a round
		return 0
	}
	return time.Duration(l.now() - since)
}

// NotBlocked is called on the loop, between the messages of a long round, so that Blocked does not take a backlog for one handler.
func (l *Loop) NotBlocked() { l.since.Store(l.now()) }

// Stuck reports whether the loop is busy with the same work as at the last call: one handler, and those that it
// causes in this process. So a long queue is not stuck. With polls, neither may the game stop calling Poll. One goroutine calls it.
func (l *Loop) Stuck(polls bool) bool {
	return !l.owner.sched.progressed.Swap(false) && (l.since.Load() != 0 || polls && l.polled.Load())
}

// Unhurried reports whether the running handler may take any time. Any goroutine may call it.
func (l *Loop) Unhurried() bool { return l.owner.sched.unhurried.Load() }

// Stack returns the stack of the running handler, or of the loop itself. Any goroutine may call it.
func (l *Loop) Stack() string { return string(l.owner.handlerStack()) }

// Halt ends a loop that is stuck, from another goroutine, once. If it wakes, it runs no other handler and sends nothing.
func (l *Loop) Halt() {
	l.owner.sched.halted.Store(true)
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	close(l.halted)
}

// Halted reports whether Halt was called.
func (l *Loop) Halted() bool { return l.owner.sched.halted.Load() }

// sayIfSlow warns once if a round took long.
func (l *Loop) sayIfSlow(start int64) {
	took := time.Duration(l.now() - start)
	if took < LoopPatience || l.slow || l.shell.Warn == nil {
		return
	}
	l.slow = true
	l.shell.Warn(fmt.Sprintf("handlers blocked the loop for %s, and everything else in this process had to wait: dev mode shows which", took.Round(time.Millisecond)))
}

// watch warns, in dev mode, while a round takes long because a handler blocks the loop. done is called at its end.
func (l *Loop) watch() (done func()) {
	if l.shell.Warn == nil {
		return func() {}
	}
	t := time.AfterFunc(LoopPatience, func() {
		l.shell.Warn(fmt.Sprintf("a handler has blocked the loop for %s, and everything else in this process is waiting: use Offload for slow or blocking work, "+
			"and Sleep, After or Every to wait\n%s", LoopPatience, l.Stack()))
	})
	return func() { t.Stop() }
}
