package loop

import (
	"errors"
	"fmt"
	"time"
)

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
		l.sched.OwnLoop()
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
	return !l.sched.progressed.Swap(false) && (l.since.Load() != 0 || polls && l.polled.Load())
}

// Unhurried reports whether the running handler may take any time. Any goroutine may call it.
func (l *Loop) Unhurried() bool { return l.sched.unhurried.Load() }

// Stack returns the stack of the running handler, or of the loop itself. Any goroutine may call it.
func (l *Loop) Stack() string { return string(l.sched.handlerStack()) }

// Halt ends a loop that is stuck, from another goroutine, once. If it wakes, it runs no other handler and sends nothing.
func (l *Loop) Halt() {
	l.sched.halted.Store(true)
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	close(l.halted)
}

// Halted reports whether Halt was called.
func (l *Loop) Halted() bool { return l.sched.halted.Load() }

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
