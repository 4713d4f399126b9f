package loop

import (
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/sys/ordered"
)

// coroutine runs handlers, one after the other. It lets a handler wait in the middle: the handler's stack stays, and
// the loop continues with others. Only one coroutine or the loop itself runs at a time (iter.Pull), so there is no
// concurrency, and the loop decides the order.
type coroutine struct {
	resume  func() // runs the coroutine until its handler returns or waits
	stop    func()
	yield   func(struct{}) bool
	routine *Routine // nil: idle
	gid     uint64   // its goroutine
	piece   uint64   // in which it ran last
	again   bool     // its handler has failed, and runs again at once
	dead    bool     // stopped: waiting fails at once

	thread thread // on which it was made

	suspended bool
	waiter    *Waiter // nil: it does not wait, or only for its turn
	timeout   Timer   // of waiter
}

// maxIdle is how many idle coroutines are kept for reuse. Commits are answered in bursts of thousands, and a new
// coroutine has to grow its stack.
const maxIdle = 4096

// Config configures a Scheduler.
type Config struct {
	// Timeout limits the waits whose context has no deadline.
	Timeout time.Duration
	// Dev makes OnLoop and CheckLoop work.
	Dev bool
	// Now is the loop's clock. With it, deadlines of contexts from elsewhere are converted. nil: they are used as they
	// are.
	Now func() int64
	// OnMachine converts a deadline by Now for libraries, which compare it with time.Now. nil: it is used as it is.
	OnMachine func(deadline int64) time.Time
	// Around wraps each stretch in which a handler runs, for example to time it. It must call resume once. It may be
	// nil.
	Around func(h Handler, resume func())
}

// Scheduler has the queue of what can run now, the coroutines, and the handlers that wait. It belongs to the loop.
type Scheduler struct {
	cfg      Config
	timers   *Timers
	owner    owner
	last     uint64 // the number of the newest handler
	ready    []Runnable
	idle     []*coroutine
	order    ordered.Set[*coroutine] // all, in the order of their creation, so that closing is deterministic
	current  *coroutine
	thread   thread // that drives it now
	draining bool
	Closed   atomic.Bool           // also read by contexts on other goroutines
	Paused   bool                  // no handler runs: all wait at pause
	pause    Gate                  // is always closed: Release replaces it
	HoldBack func(r Runnable) bool // takes what must not run now; nil: nothing
	running  atomic.Uint64         // the goroutine of the running coroutine; 0: the loop itself

	cancels        ordered.Set[*Waiter] // whose context can be cancelled
	cancelsChecked int64                // when checkCancelled last looked at them

	// For Loop.Stuck. A piece of work is an input with all that it causes.
	// handlers run for messages that the repository has sent to itself, which belong to the present piece
	Following  bool
	piece      uint64      // its number
	spawned    uint64      // the last handler from before it
	progressed atomic.Bool // set by the loop, cleared by Loop.Stuck
	halted     atomic.Bool // see Loop.Halt
	unhurried  atomic.Bool // the running handler has Routine.Unhurried
}

// Runnable is one of: a handler to start, a coroutine to resume, a step of the loop itself.
type Runnable struct {
	Start  *Routine
	resume *coroutine
	Step   func()
}

// Resumes returns the suspended handler that r continues, or nil.
func (r Runnable) Resumes() *Routine {
	if r.resume == nil {
		return nil
	}
	return r.resume.routine
}

// Init prepares a scheduler whose waits end by the given timers.
func (d *Scheduler) Init(timers *Timers, cfg Config) {
	d.timers = timers
	d.cfg = cfg
}

// NewNumber returns a number for a handler that is higher than all earlier ones.
func (d *Scheduler) NewNumber() uint64 {
	d.last++
	return d.last
}

// LastNumber returns the last result of NewNumber.
func (d *Scheduler) LastNumber() uint64 { return d.last }

// Running returns the running handler, or nil. Unlike Handler, it does so after Close, too.
func (d *Scheduler) Running() Handler {
	if c := d.current; c != nil && c.routine != nil {
		return c.routine.handler
	}
	return nil
}

// Handler returns the running handler, if that may wait. Otherwise the error is ErrNoHandler or ErrClosed.
func (d *Scheduler) Handler() (Handler, error) {
	c := d.current
	if c == nil || c.routine == nil {
		return nil, ErrNoHandler
	}
	if d.Closed.Load() || c.dead {
		return nil, ErrClosed
	}
	return c.routine.handler, nil
}

// PerformAgain has Perform of the running handler called once more, as soon as it has returned.
func (d *Scheduler) PerformAgain() { d.current.again = true }

// RunDue fires timers, and runs what they caused.
func (d *Scheduler) RunDue() {
	d.timers.run()
	d.checkCancelled()
	d.Drain()
}

// Next returns when RunDue has to be called at the latest, unix nanoseconds, or 0.
func (d *Scheduler) Next() int64 {
	next := d.timers.next()
	if d.cancels.Len() > 0 {
		if soon := d.timers.now + cancelsEvery; next == 0 || soon < next {
			next = soon
		}
	}
	return next
}

// PostponeDrain makes Drain do nothing until end is called.
func (d *Scheduler) PostponeDrain() (end func()) {
	was := d.draining
	d.draining = true
	return func() { d.draining = was }
}

// Enqueue appends to the queue.
func (d *Scheduler) Enqueue(r Runnable) { d.ready = append(d.ready, r) }

// Drain runs everything that can run. Inside a handler it does nothing, since the loop continues after that.
func (d *Scheduler) Drain() {
	if d.draining || d.current != nil {
		return
	}
	if d.borrowThread() {
		defer d.returnThread()
	}
	d.draining = true
	defer func() { d.draining = false }()
	if !d.Following {
		d.piece, d.spawned = d.piece+1, d.last
		d.progress()
	}
	for i := 0; i < len(d.ready); i++ {
		r := d.ready[i]
		d.ready[i] = Runnable{}
		switch {
		case (d.Paused || d.halted.Load()) && r.Step == nil:
			d.pause.Add(r)
		case d.HoldBack != nil && d.HoldBack(r):
		case r.Step != nil:
			r.Step()
		case r.Start != nil:
			if r.Start.Number <= d.spawned { // newer ones may cause each other without end
				d.progress()
			}
			c := d.take()
			c.routine = r.Start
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
func (d *Scheduler) progress() {
	if !d.progressed.Load() {
		d.progressed.Store(true)
	}
}

// Release ends a pause. What waited runs first, in its order.
func (d *Scheduler) Release() {
	d.Paused = false
	d.pause.Open(d)
	d.pause = Gate{}
}

// enter resumes a coroutine until its handler returns or waits.
func (d *Scheduler) enter(c *coroutine) {
	if c.dead {
		return
	}
	d.current, c.piece = c, d.piece
	d.running.Store(c.gid)
	if c.routine != nil && c.routine.Unhurried {
		d.unhurried.Store(true)
		defer d.endUnhurried()
	}
	defer func() {
		d.current = nil
		d.running.Store(0)
	}()
	if c.thread == d.here() {
		d.resume(c) // without the closure, which would be allocated
	} else {
		d.switchTo(c, func() { d.resume(c) })
	}
	if c.routine == nil && !c.dead {
		if d.Closed.Load() || len(d.idle) >= maxIdle || c.thread != d.thread {
			d.retire(c)
			return
		}
		d.idle = append(d.idle, c)
	}
}

// resume switches to a coroutine.
func (d *Scheduler) resume(c *coroutine) {
	if d.cfg.Around == nil || c.routine == nil {
		c.resume()
		return
	}
	d.cfg.Around(c.routine.handler, c.resume)
}

// endUnhurried is called when such a handler returns or waits. Its time is not held against the next handler.
func (d *Scheduler) endUnhurried() {
	d.progress()
	d.unhurried.Store(false)
}

// retire ends a coroutine that has no handler.
func (d *Scheduler) retire(c *coroutine) {
	c.dead = true
	d.switchTo(c, c.stop)
	d.order.Remove(c)
}

// take returns an idle coroutine, or a new one.
func (d *Scheduler) take() *coroutine {
	here := d.here()
	if n := len(d.idle); n > 0 {
		c := d.idle[n-1]
		d.idle = d.idle[:n-1]
		return c
	}
	c := &coroutine{thread: here}
	c.timeout.Fire = func() { d.Wake(c.waiter, nil, c.waiter.unanswered()) }
	next, stop := iter.Pull(func(yield func(struct{}) bool) {
		c.yield = yield
		c.gid = GoroutineID()
		d.running.Store(c.gid)
		for {
			for c.again = true; c.again; {
				c.again = false
				c.routine.handler.Perform()
			}
			c.routine = nil
			if c.dead || !yield(struct{}{}) {
				return
			}
		}
	})
	c.resume = func() { next() }
	c.stop = stop
	d.order.Add(c)
	return c
}

// suspend returns control to the loop until the coroutine is enqueued again. It returns false if the repository was
// closed meanwhile.
func (d *Scheduler) suspend(c *coroutine) bool {
	if c.dead {
		return false
	}
	c.suspended = true
	goesOn := c.yield(struct{}{})
	if c.suspended = false; !goesOn {
		c.dead = true
		return false
	}
	return true
}

// Waits reports whether a handler is suspended of which is reports true.
func (d *Scheduler) Waits(is func(Handler) bool) bool {
	for c := range d.order.All {
		if c.suspended && is(c.routine.handler) {
			return true
		}
	}
	return false
}

// Close ends all coroutines: the waits of their handlers fail. If a handler calls it, that handler's own coroutine ends
// when it returns. The result is the queue of what has not run.
func (d *Scheduler) Close() (left []Runnable) {
	d.Release()
	left = d.ready
	if d.Closed.Load() {
		return left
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
	return left
}
