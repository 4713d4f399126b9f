package clientcore

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Timer runs handlers of the game.
type Timer struct {
	c       *Client
	due     loop.Timer
	repeats bool    // it was started with a period
	queued  bool    // a run waits for its turn
	stopped bool    // it will not fire again
	object  *Object // with which it ends; nil: none
}

// After runs fn as a handler once, d from now.
func (c *Client) After(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return c.startTimer(d, 0, fn)
}

// Every runs fn as a handler each d. Missed runs are not repeated, and a run is left out while the one before waits for
// its turn.
func (c *Client) Every(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return c.startTimer(d, max(d, time.Millisecond), fn)
}

func (c *Client) startTimer(after, every time.Duration, fn func(ctx context.Context) error) *Timer {
	t := &Timer{c: c, repeats: every > 0}
	t.due.Every = int64(every)
	t.due.Fire = func() {
		if !t.queued {
			t.queued = true
			c.spawn(&handler{what: repository.TaskName, task: fn, timer: t, object: t.object})
		}
	}

	c.Timers.Start(loop.Later(c.Now(), max(0, after)), &t.due)
	return t
}

// claim is called when a run of the timer gets its turn. It reports false if the timer was stopped since it was due.
func (t *Timer) claim() bool {
	t.queued = false
	if t.stopped {
		return false
	}

	if !t.repeats {
		t.c.StopTimer(t)
	}
	return true
}

// StopTimer cancels a timer. t may be nil.
func (c *Client) StopTimer(t *Timer) {
	if t == nil {
		return
	}

	c.Timers.Stop(&t.due)
	t.stopped = true
	if t.object != nil {
		delete(t.object.timers, t)
	}
}

// For ties the timer to an object, and returns the timer. It stops when the object leaves, before OnDisable or
// OnDelete, and at once if the object is not here. Its runs are handlers of the object, which they need not find or
// name.
func (t *Timer) For(obj *do.Object) *Timer {
	if t.c == nil || t.stopped {
		return t
	}
	if t.object != nil {
		delete(t.object.timers, t)
	}

	o := t.c.Objects[obj.ID()]
	if o == nil || !o.Holds(obj) {
		t.c.StopTimer(t)
		return t
	}
	if o.timers == nil {
		o.timers = make(map[*Timer]struct{})
	}
	t.object = o
	o.timers[t] = struct{}{}
	return t
}

// orphaned reports whether the timer's object has left. t may be nil.
func (t *Timer) orphaned() bool { return t != nil && t.object != nil && t.object.Gone }
