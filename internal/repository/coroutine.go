package repository

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/sys/ordered"
)

// coroutine runs handlers, one after the other. It lets a handler wait in the middle: the handler's stack stays, and the
// loop continues with others. Only one coroutine or the loop itself runs at a time (iter.Pull), so there is no concurrency,
// and the loop decides the order.
type coroutine struct {
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
	Run   *Handler // nil: idle
	gid   uint64   // its goroutine
	piece uint64   // in which it ran last
	again bool     // its handler has failed, and runs again at once
	dead  bool     // stopped: waiting fails at once

	thread thread // on which it was made

	suspended bool
	waiter    *Waiter // nil: it does not wait, or only for its turn
	timeout   Timer   // of waiter
}

// maxIdle is how many idle coroutines are kept for reuse. Commits are answered in bursts of thousands, and a new coroutine has to grow its stack.
const maxIdle = 4096

// scheduler has the queue of what can run now, the coroutines, and the handlers that wait.
type scheduler struct {
	timers   *Timers
	health   *health
	ready    []Runnable
	idle     []*coroutine
	order    ordered.Set[*coroutine] // all, in the order of their creation, so that closing is deterministic
	current  *coroutine
	thread   thread // that drives it now
	draining bool
	Closed   atomic.Bool           // also read by contexts on other goroutines
	Paused   bool                  // no handler runs: all wait at pause
	pause    gate                  // is always closed: Release replaces it
	HoldBack func(r Runnable) bool // takes what must not run now; nil: nothing
	running  atomic.Uint64         // the goroutine of the running coroutine; 0: the loop itself

	cancels        ordered.Set[*Waiter] // whose context can be cancelled
	cancelsChecked int64                // when checkCancelled last looked at them

	// For Loop.Stuck. A piece of work is an input with all that it causes.
	Following  bool        // handlers run for messages that the repository has sent to itself, which belong to the present piece
	piece      uint64      // its number
	spawned    uint64      // the last handler from before it
	progressed atomic.Bool // set by the loop, cleared by Loop.Stuck
	halted     atomic.Bool // see Loop.Halt
	unhurried  atomic.Bool // the running handler has Handler.Unhurried
}

// Runnable is one of: a handler to start, a coroutine to resume, a step of the loop itself.
type Runnable struct {
	start  *Handler
	resume *coroutine
	Step   func()
}

// Enqueue appends to the queue.
func (d *scheduler) Enqueue(r Runnable) { d.ready = append(d.ready, r) }

// Drain runs everything that can run. Inside a handler it does nothing, since the loop continues after that.
func (d *scheduler) Drain() {
	if d.draining || d.current != nil {
		return
	}
	if d.borrowThread() {
		defer d.returnThread()
	}
	d.draining = true
	defer func() { d.draining = false }()
	if !d.Following {
		d.piece, d.spawned = d.piece+1, d.health.s.handlers
		d.progress()
	}
	for i := 0; i < len(d.ready); i++ {
		r := d.ready[i]
		d.ready[i] = Runnable{}
		switch {
		case (d.Paused || d.halted.Load()) && r.Step == nil:
			d.pause.add(r)
		case d.HoldBack != nil && d.HoldBack(r):
		case r.Step != nil:
			r.Step()
		case r.start != nil:
			if r.start.number <= d.spawned { // newer ones may cause each other without end
				d.progress()
			}
			c := d.take()
			c.Run = r.start
			d.enter(c)
		case r.resume != nil: // none is set in the entries before a handler that called Goexit, as a failing test does
			if r.resume.piece != d.piece {
				d.progress()
			}
			d.enter(r.resume)
		}
	}
	d.ready = d.ready[:0]
}

// progress notes that the loop has come to another piece of work, or to a handler that had waited for its turn.
func (d *scheduler) progress() {
	if !d.progressed.Load() {
		d.progressed.Store(true)
	}
}

// Release ends a pause. What waited runs first, in its order.
func (d *scheduler) Release() {
	d.Paused = false
	d.pause.open(d)
	d.pause = gate{}
}

// enter resumes a coroutine until its handler returns or waits.
func (d *scheduler) enter(c *coroutine) {
	if c.dead {
		return
	}
	d.current, c.piece = c, d.piece
	d.running.Store(c.gid)
	if c.Run != nil && c.Run.Unhurried {
		d.unhurried.Store(true)
		defer d.endUnhurried()
	}
	defer func() {
		d.current = nil
		d.running.Store(0)
	}()
	if c.thread == d.here() {
		d.health.run(c) // without the closure, which would be allocated
	} else {
		d.switchTo(c, func() { d.health.run(c) })
	}
	if c.Run == nil && !c.dead {
		if d.Closed.Load() || len(d.idle) >= maxIdle || c.thread != d.thread {
			d.retire(c)
			return
		}
		d.idle = append(d.idle, c)
	}
}

// endUnhurried is called when such a handler returns or waits. Its time is not held against the next handler.
func (d *scheduler) endUnhurried() {
	d.progress()
	d.unhurried.Store(false)
}

// retire ends a coroutine that has no handler.
func (d *scheduler) retire(c *coroutine) {
	c.dead = true
	d.switchTo(c, c.stop)
	d.order.Remove(c)
}

// take returns an idle coroutine, or a new one.
func (d *scheduler) take() *coroutine {
	here := d.here()
	if n := len(d.idle); n > 0 {
		c := d.idle[n-1]
		d.idle = d.idle[:n-1]
		return c
	}
	c := &coroutine{thread: here}
	c.timeout.fire = func() { d.wake(c.waiter, nil, c.waiter.unanswered()) }
	c.next, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		c.yield = yield
		c.gid = goroutineID()
		d.running.Store(c.gid)
		for {
			for c.again = true; c.again; {
				c.again = false
				c.Run.perform()
			}
			c.Run = nil
			if c.dead || !yield(struct{}{}) {
				return
			}
		}
	})
	d.order.Add(c)
	return c
}

// suspend returns control to the loop until the coroutine is enqueued again. It returns false if the repository was closed
// meanwhile.
func (d *scheduler) suspend(c *coroutine) bool {
	if c.dead {
		return false
	}
	if c.Run.begun {
		c.Run.keepVariables()
	}
	c.suspended = true
	goesOn := c.yield(struct{}{})
	if c.suspended = false; !goesOn {
		c.dead = true
		return false
	}
	c.Run.waited = true
	c.Run.undoSuspects()
	c.Run.watchVariables()
	return true
}

// Waits reports whether a handler is suspended of which is reports true.
func (d *scheduler) Waits(is func(*Handler) bool) bool {
	for c := range d.order.All {
		if c.suspended && is(c.Run) {
			return true
		}
	}
	return false
}

// close ends all coroutines: the waits of their handlers fail. If a handler calls it, that handler's own coroutine ends when
// it returns.
func (d *scheduler) close() {
	if d.Closed.Load() {
		return
	}
	if d.borrowThread() {
		defer d.returnThread()
	}
	d.Closed.Store(true)
	d.ready = nil
	d.idle = nil
	closer := d.current
	for _, c := range slices.Collect(d.order.All) {
		if c == closer || c.dead {
			continue
		}
		d.current, c.dead = c, true
		d.running.Store(c.gid)
		d.switchTo(c, c.stop)
	}
	d.current = closer
	d.running.Store(0)
	if closer != nil {
		d.running.Store(closer.gid)
	}
	d.order = ordered.Set[*coroutine]{}
}

// Sleep lets a handler wait for d while others run. It fails if ctx ends first or the repository closes. It is a save point.
func (s *State) Sleep(ctx context.Context, d time.Duration) error {
	a, err := s.Scheduler.Handler()
	if err != nil {
		return err
	}
	if err := a.SavePoint(); err != nil {
		return err
	}
	if a.job != nil {
		a.job.Pause(ctx)
		defer a.job.Resume(ctx)
	}
	a.sent = true // another run would sleep again
	w := &Waiter{what: "sleep", ctx: ctx}
	end := later(s.now, d)
	t := s.Timers.Add(end, 0, func() { s.Scheduler.wake(w, nil, nil) })
	defer s.Timers.Stop(t)
	limit := end + 1
	if at, ok := s.due(ctx); ok {
		limit = min(limit, at)
	}
	w.notBefore = min(end, limit)
	_, err = s.Scheduler.await(w, limit)
	return err
}

// Elsewhere lets a handler wait for something that does not happen on the loop. start begins it and must not block. done is
// called on the loop with the result, even if ctx has ended; then it has no effect. It is a save point.
func (s *State) Elsewhere(ctx context.Context, what string, start func(done func(err error))) error {
	a, err := s.Scheduler.Handler()
	if err != nil {
		return err
	}
	if err := a.SavePoint(); err != nil {
		return err
	}
	if a.job != nil {
		a.job.Pause(ctx)
		defer a.job.Resume(ctx)
	}
	a.sent = true // what start does cannot be undone
	a.acted = true
	w := &Waiter{what: what, ctx: ctx}
	start(func(err error) {
		s.Scheduler.wake(w, nil, err)
		s.Scheduler.Drain()
	})
	_, err = s.Scheduler.await(w, s.Deadline(ctx))
	return err
}

// Offload runs fn on a goroutine of its own while the handler waits. fn must not use objects. If ctx ends first, fn
// continues and its error is lost. A panic of fn is handled like one of the handler. It is a save point.
func (l *Loop) Offload(ctx context.Context, s *State, what string, fn func() error) error {
	return s.Elsewhere(ctx, what, func(done func(error)) {
		run := func() (then func()) {
			err := s.guarded(fn)
			return func() { l.Post(func() { done(err) }) }
		}
		if l.shell.Host != nil {
			l.shell.Host.Offload(run)
			return
		}
		go func() { run()() }()
	})
}
