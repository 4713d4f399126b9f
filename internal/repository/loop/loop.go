package loop

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Driver is a repository as its loop drives it.
type Driver interface {
	Advance(now int64)
	Tick(now int64)
	Next() int64
	Close()
	Do(parent context.Context, fn func(ctx context.Context) error, done func(error))
	DoConfirmed(parent context.Context, fn func(ctx context.Context) error, done func(error))
}

// Shell is what a loop needs besides its Driver. Its functions are called on the loop.
type Shell struct {
	Flush func() // sends the driver's output; called after each round
	// Pull handles what has arrived, and Wake receives when there may be something. nil: other goroutines Post what arrives.
	Pull func()
	Wake func() <-chan struct{}
	// Held reports whether the process is held back: timers and Do wait until Credit is closed, but what arrives is still
	// handled. nil: never.
	Held   func() bool
	Credit func() <-chan struct{}
	// Ended reports whether the repository has ended, which ends Run. nil: never.
	Ended func() bool
	// Now is a clock that never jumps, unix nanoseconds. nil: the loop has its own.
	Now func() int64
	// Host drives the loop, if it is not nil.
	Host Host
	// Warn logs what keeps the loop from running, with the stack of a slow handler if Dev is set. It is called on any goroutine.
	Warn func(text string)
	Dev  bool
}

// Loop drives a repository: on one goroutine by Run, or on the game's own thread by Poll. Everything that concerns objects
// happens there. Other goroutines only queue work.
type Loop struct {
	// Set by New, then read-only.
	driver Driver
	sched  *Scheduler // the driver's
	shell  Shell
	now    func() int64
	wake   chan struct{}
	dead   chan struct{} // closed when Run's goroutine ended in a handler
	halted chan struct{} // closed by Halt

	mu     sync.Mutex
	queue  []func() // Guarded by mu.
	closed bool     // Guarded by mu.

	spare []func() // Owned by the loop.
	ended []func() // Owned by the loop. They release callers of DoWait after the next flush.
	slow  bool     // Owned by the loop. The warning about slow handlers was given.
	once  sync.Once

	begun    atomic.Bool  // Run or Poll was called
	polled   atomic.Bool  // Poll was
	expected atomic.Bool  // expectRun was called
	since    atomic.Int64 // when the present round began; 0: there is none
}

// New makes a loop that Run or Poll drives. sched runs the handlers of d.
func New(d Driver, sched *Scheduler, s Shell) *Loop {
	if s.Now == nil {
		s.Now = monotonic()
	}
	if s.Host == nil {
		sched.thread = noThread
	}
	return &Loop{
		driver: d, sched: sched, shell: s, now: s.Now,
		wake: make(chan struct{}, 1), dead: make(chan struct{}), halted: make(chan struct{}),
	}
}

// monotonic returns a clock that begins at the wall clock's time and never jumps, in unix nanoseconds.
func monotonic() func() int64 {
	start := time.Now()
	return func() int64 { return start.UnixNano() + int64(time.Since(start)) }
}

// Now is the loop's clock, unix nanoseconds.
func (l *Loop) Now() int64 { return l.now() }

// Post queues f for the loop; false: the loop is closed and f will never run.
func (l *Loop) Post(f func()) bool {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return false
	}
	l.queue = append(l.queue, f)
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
	return true
}

// Do runs fn as a handler on the loop, where it may touch objects and wait. It does not wait for it itself.
func (l *Loop) Do(fn func(ctx context.Context) error) error {
	if !l.PostTask(func() { l.driver.Do(context.Background(), fn, nil) }) {
		return ErrClosed
	}
	return nil
}

// PostTask is Post for work of the game, which is warned if nothing runs the loop.
func (l *Loop) PostTask(f func()) bool {
	posted := l.Post(f)
	if posted {
		l.expectRun()
	}
	return posted
}

// DoWait runs fn as a handler on the loop and waits until what it caused was sent, and stored. It must not be
// called on the loop: there, and in a handler, fn can simply be called. When ctx ends first, fn sees its waits end, or does not begin.
// If it may have begun, the error also matches wire.CodeUnknown.
func (l *Loop) DoWait(ctx context.Context, fn func(ctx context.Context) error) error {
	if l.sched.OnLoop() {
		return fmt.Errorf("repository: wait for the loop: %w", ErrOnLoop)
	}
	result := make(chan error, 1)
	var claimed atomic.Bool // by the loop when it takes fn, or by the caller who gives up before that
	if !l.Post(func() {
		if claimed.Swap(true) {
			return
		}
		l.driver.DoConfirmed(ctx, fn, func(err error) {
			l.ended = append(l.ended, func() { result <- err })
		})
	}) {
		return ErrClosed
	}
	l.expectRun()
	if l.shell.Host != nil {
		l.shell.Host.Wait(ctx, func() bool { return len(result) > 0 })
	}
	select {
	case err := <-result:
		return err
	case <-l.halted:
		if claimed.Swap(true) {
			return OutcomeUnknown(ErrClosed)
		}
		return ErrClosed
	case <-l.neglected():
		return ErrNotRun
	case <-l.dead:
		return fmt.Errorf("%w: a handler ended its goroutine, as FailNow and Skip of a test do", ErrClosed)
	case <-ctx.Done():
		if claimed.Swap(true) {
			return OutcomeUnknown(ctx.Err())
		}
		return ctx.Err()
	}
}

// Poll handles what has come since the last time, once per frame on the game's own thread.
func (l *Loop) Poll() {
	l.begin()
	l.polled.Store(true)
	if l.shell.Dev && l.sched.current == nil {
		l.sched.OwnLoop() // an engine may have polled on another goroutine before its first frame
	}

	if l.sched.borrowThread() {
		defer l.sched.returnThread()
	}
	l.round()
}

// round handles what arrived and what is queued, lets time pass, and sends. If the process is held back, it only receives
// and sends, and returns true.
func (l *Loop) round() (held bool) {
	start := l.now()
	l.since.Store(start)
	defer l.since.Store(0)
	if l.shell.Dev {
		defer l.watch()()
	} else {
		defer l.sayIfSlow(start)
	}
	if l.shell.Pull != nil {
		l.shell.Pull()
	}
	if l.shell.Held != nil && l.shell.Held() {
		l.sched.progress()
		l.flush()
		return true
	}
	l.mu.Lock()
	queue := l.queue
	l.queue = l.spare[:0]
	l.mu.Unlock()
	// The clock of an idle loop is old, and queued work needs the present time.
	l.driver.Advance(l.now())
	for i, f := range queue {
		f()
		queue[i] = nil
	}
	l.spare = queue
	l.driver.Tick(l.now())
	l.flush()
	return false
}

// flush sends, and then releases the callers of DoWait whose handlers caused it.
func (l *Loop) flush() {
	if l.Halted() {
		return
	}
	l.shell.Flush()
	if l.Halted() { // it may have been too late
		return
	}
	for i, tell := range l.ended {
		tell()
		l.ended[i] = nil
	}
	l.ended = l.ended[:0]
}

// Run drives the repository until ctx ends or the repository has ended.
func (l *Loop) Run(ctx context.Context) {
	l.begin()
	returned := false
	defer func() {
		if !returned {
			close(l.dead)
		}
	}()
	l.Until(ctx, l.shell.Ended)
	returned = true
}

// Until drives the repository until ctx ends or done returns true. Unlike Run it does not make this goroutine the loop for
// good: it is for connecting.
func (l *Loop) Until(ctx context.Context, done func() bool) {
	if l.shell.Host != nil {
		l.shell.Host.Wait(ctx, done)
		return
	}
	if l.sched.borrowThread() {
		defer l.sched.returnThread()
	}

	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		held := l.round()
		if done != nil && done() {
			return
		}
		var credit <-chan struct{}
		wait := time.Hour
		if held {
			credit = l.shell.Credit()
		} else if next := l.driver.Next(); next > 0 {
			wait = time.Duration(max(0, next-l.now()))
		}
		var came <-chan struct{}
		if l.shell.Wake != nil {
			came = l.shell.Wake()
		}
		timer.Reset(wait)
		select {
		case <-l.wake:
		case <-came:
		case <-credit:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
	}
}

// Close ends the repository: waits fail, and nothing can be queued any more. It is called on the loop, or when nothing
// drives it.
func (l *Loop) Close() {
	defer l.since.Store(l.since.Swap(l.now())) // handlers run until they return
	l.mu.Lock()
	l.closed = true
	queue := l.queue
	l.queue = nil
	l.mu.Unlock()
	for _, f := range queue {
		// The driver is closed first, so that callers of DoWait get ErrClosed.
		l.driver.Close()
		f()
	}
	l.driver.Close()
	l.flush()
}

// Offload runs fn on a goroutine of its own, and then done on the loop.
func (l *Loop) Offload(fn func() error, done func(error)) {
	run := func() (then func()) {
		err := fn()
		return func() { l.Post(func() { done(err) }) }
	}
	if l.shell.Host != nil {
		l.shell.Host.Offload(run)
		return
	}
	go func() { run()() }()
}

// Host is a simulated world that drives loops in its own time, as package otpdtest does.
type Host interface {
	// Wait runs the world, and advances its time when nothing else happens, until done returns true or ctx ends.
	Wait(ctx context.Context, done func() bool)
	// Offload runs fn on a goroutine of its own, and then the function that it returns. Meanwhile the world's time stands still.
	Offload(fn func() (then func()))
}

// Round handles everything that is due, for a Host, whose goroutine is the loop meanwhile. Between rounds, the goroutine
// that drives the world may use objects.
func (l *Loop) Round(goroutine uint64) {
	l.sched.owner.goroutine.Store(goroutine)
	defer l.sched.owner.goroutine.Store(0)
	l.round()
}

// OnLoop reports whether the caller is on the loop, or in a handler of it, in dev mode.
func (l *Loop) OnLoop() bool { return l.sched.OnLoop() }

// NextTimer returns when the loop's next timer is due, 0 for never.
func (l *Loop) NextTimer() int64 { return l.sched.timers.next() }
