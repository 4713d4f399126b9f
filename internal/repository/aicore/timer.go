package aicore

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Timer runs handlers of the game.
type Timer struct {
	s       *State
	due     loop.Timer // has no Fire if the Timer only stands for a loop of TickEach
	busy    int        // runs that have neither returned nor begun a wait of their own
	repeats bool       // it was started with a period
	stopped bool       // it will not fire again
	object  *Object    // with which it ends; nil: none
	ran     bool       // this side was the object's AI when the timer was tied to it
	waits   bool       // one of its runs has waited
	tenure  *tenure    // with which it ends, too; nil: none

	suspended int  // by so many transactions that start or stop it, and have no outcome yet: see starts.go
	missed    bool // it was due meanwhile, and does not repeat

	code      uintptr  // of its function
	startedBy uint64   // the arrival of the handler that has started it
	starter   *starter // nil: no handler has
}

// After runs fn as a handler once, d from now.
func (s *State) After(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return s.gameTimer(int64(d), 0, fn, func() *Handler { return &Handler{What: repository.TaskName, Task: fn} })
}

// Every runs fn as a handler each d. Missed runs are not repeated, and a run is left out while the one before waits for
// its turn.
func (s *State) Every(d time.Duration, fn func(ctx context.Context) error) *Timer {
	every := int64(max(d, time.Millisecond))
	return s.gameTimer(int64(d), every, fn, func() *Handler { return &Handler{What: repository.TaskName, Task: fn} })
}

// gameTimer starts a timer for the game's function fn. run makes the handler for each of its runs.
func (s *State) gameTimer(after, every int64, fn any, run func() *Handler) *Timer {
	t := &Timer{s: s, repeats: every > 0, code: codeOf(fn)}
	t.due.Every = every
	t.due.Fire = func() {
		if t.suspended > 0 {
			t.missed = !t.repeats
			return
		}
		if t.busy > 0 || (t.waits && s.draining.began != 0) {
			return
		}

		a := run()
		a.timer, a.Object, a.tenure = t, t.object, t.tenure
		if a.tick == nil {
			a.starter = t.starter
		}
		a.setBusy(true)
		s.Spawn(a)
	}

	s.beginTimer(t, loop.Later(s.Now(), time.Duration(after)))
	return t
}

// claimTimer is called when a handler gets its turn. It reports false if the handler's timer was stopped since it was
// due, or a transaction is about to stop it.
func (a *Handler) claimTimer() bool {
	t := a.timer
	if t == nil || a.fired {
		return true
	}

	if t.stopped {
		return false
	}
	if t.suspended > 0 {
		t.missed = !t.repeats
		return false
	}

	if !t.repeats {
		t.s.StopTimer(t)
	}
	a.fired = true
	return true
}

// resume takes back one suspension of a timer.
func (t *Timer) resume() {
	t.suspended--
	if t.suspended == 0 && t.missed && !t.stopped {
		t.missed = false
		t.s.Timers.Start(t.s.Now(), &t.due)
	}
}

// StopTimer cancels a timer at once.
func (s *State) StopTimer(t *Timer) {
	if t == nil {
		return
	}

	s.Timers.Stop(&t.due)
	if t.stopped = true; t.object != nil {
		delete(t.object.timers, t)
	}
	if t.tenure != nil {
		delete(t.tenure.timers, t)
	}
}

// For ties the timer to an object, and returns the timer. It stops when the object leaves the process, before OnDisable
// or OnDelete, and at once if the object is not here. Its runs are handlers of the object, which they need not find or
// name. They are left out while the object is being deleted, and while another AI has taken it from this one.
func (t *Timer) For(obj *do.Object) *Timer {
	if t.s == nil || t.stopped {
		return t
	}
	if t.object != nil {
		delete(t.object.timers, t)
	}
	o := t.s.Objects[obj.ID()]
	if o == nil || !o.Holds(obj) {
		t.s.StopTimer(t)
		return t
	}
	if o.timers == nil {
		o.timers = make(map[*Timer]struct{})
	}
	t.object, t.ran, o.timers[t] = o, o.Runs, struct{}{}
	return t
}

// stopTimers stops the timers that are tied to the object.
func (o *Object) stopTimers() {
	for t := range o.timers {
		o.s.StopTimer(t)
	}
}

// orphaned reports whether the timer's object is not there for its runs. t may be nil.
func (t *Timer) orphaned() bool {
	return t != nil && t.object != nil && (t.object.Gone || t.object.isDeleting() || t.ran && !t.object.Runs)
}

// setBusy notes whether the run of a timer keeps the next one from starting.
func (a *Handler) setBusy(busy bool) {
	if a.timer == nil || a.busy == busy {
		return
	}
	if a.busy = busy; busy {
		a.timer.busy++
	} else {
		a.timer.busy--
	}
}
