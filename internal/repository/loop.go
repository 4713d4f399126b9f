package repository

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Driver is a repository as its loop drives it.
type Driver interface {
	OwnLoop()
	OnLoop() bool // in dev mode, whether the caller is on the loop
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
	// Set by NewLoop, then read-only.
	driver Driver
	owner  *loopOwner // the driver's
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

// NewLoop makes a loop that Run or Poll drives.
func NewLoop(d Driver, s Shell) *Loop {
	if s.Now == nil {
		s.Now = monotonic()
	}
	owner := &loopOwner{sched: new(scheduler)} // for a driver without handlers
	if s, ok := d.(interface{ owner() *loopOwner }); ok {
		owner = s.owner()
	}
	if s.Host == nil {
		owner.sched.thread = noThread
	}
	return &Loop{driver: d, owner: owner, shell: s, now: s.Now, wake: make(chan struct{}, 1), dead: make(chan struct{}), halted: make(chan struct{})}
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
	if l.driver.OnLoop() {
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
	if l.shell.Dev && l.owner.sched.current == nil {
		l.driver.OwnLoop() // an engine may have polled on another goroutine before its first frame
	}

	if l.owner.sched.borrowThread() {
		defer l.owner.sched.returnThread()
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
		l.owner.sched.progress()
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
	if l.owner.sched.borrowThread() {
		defer l.owner.sched.returnThread()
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

// Host is a simulated world that drives the loops of its repositories, as package otpdtest does. A context carries it to
// where a program connects, so that a game's own functions run in such a world without knowing it. A world has one Host for
// each named process.
type Host interface {
	Now() int64 // unix nanoseconds
	Random() uint64
	Log(given *slog.Logger) *slog.Logger // replaces the program's logger
	Heard(h Heard)

	// Join makes an AI a member of the cluster. The Host calls its loop's Round when there are messages for it. end closes the
	// repository.
	Join(l *Loop, end func()) Member
	// Connect connects a client. receive and lost are called on its loop.
	Connect(l *Loop, end func(), receive func(b []byte, datagram bool), lost func(err error)) Line

	// Wait runs the world, and advances its time when nothing else happens, until done returns true or ctx ends.
	Wait(ctx context.Context, done func() bool)
	// Run waits until ctx ends or ended returns true, while other goroutines run the world. Then it calls finish.
	Run(ctx context.Context, ended func() bool, finish func())
	// Offload runs fn on a goroutine of its own, and then the function that it returns. Meanwhile the world's time stands still.
	Offload(fn func() (then func()))
}

// Member is an AI's place in a cluster: a participant of a director, or of a Host.
type Member interface {
	Take(batch *[]wire.Message) (bool, error) // returns new messages; the batch is reused
	Worked()                                  // the batch is done with
	Wake() <-chan struct{}                    // receives when there are new messages
	Route(messages []wire.Message)
	Leave()
}

// ErrRestarted is returned by Member.Take when the cluster was restarted and does not know the AI any more.
var ErrRestarted = errors.New("the cluster was restarted")

// Line is a client's connection to an agent.
type Line interface {
	Send(out Output)
	Close()
}

type hostKey struct{}

// WithHost returns a context with which programs connect in a Host's world.
func WithHost(ctx context.Context, h Host) context.Context {
	return context.WithValue(ctx, hostKey{}, h)
}

// HostOf returns the Host of a context, or nil.
func HostOf(ctx context.Context) Host {
	h, _ := ctx.Value(hostKey{}).(Host)
	return h
}

// hosted is a Driver whose loop a Host can drive.
type hosted interface {
	Driver
	ownLoop(goroutine uint64)
	NextTimer() int64
}

// Round handles everything that is due, for a Host, whose goroutine is the loop meanwhile. Between rounds, the goroutine
// that drives the world may use objects.
func (l *Loop) Round(goroutine uint64) {
	l.driver.(hosted).ownLoop(goroutine)
	defer l.driver.(hosted).ownLoop(0)
	l.round()
}

// OnLoop reports whether the caller is on the loop, or in a handler of it, in dev mode.
func (l *Loop) OnLoop() bool { return l.driver.OnLoop() }

// NextTimer returns when the loop's next timer is due, 0 for never.
func (l *Loop) NextTimer() int64 { return l.driver.(hosted).NextTimer() }

// NextTimer returns when the next timer is due, unix nanoseconds, or 0.
func (s *State) NextTimer() int64 { return s.Timers.next() }

// GoroutineID is the number of the running goroutine.
func GoroutineID() uint64 { return goroutineID() }

// Turn is a kind of event in an object's life here.
type Turn uint8

// The turns.
const (
	Made     Turn = iota // by this side itself
	Entered              // with Fields
	Left                 // it may come back
	Deleted              // it is gone from the world
	Changed              // Field, from Old to Value
	Happened             // an event: Field with Value
	Called               // a call: Field with Value
	Moved                // to At
)

// Heard is an event that a repository has learned about an object.
type Heard struct {
	Turn   Turn
	ID     do.ID
	Class  *do.Class
	At     do.Location
	Field  *do.Field // nil where it is about the object
	Old    []byte    // nil: unset
	Value  []byte
	Fields []FieldValue // Entered: ascending by number
}

// FieldValue is a field and its encoded value.
type FieldValue struct {
	Field *do.Field
	Value []byte
}

// ends are the turns at the end of a life.
var ends = [...]Turn{Disable: Left, Delete: Deleted}

// Tell reports an event to Config.Mirror and Config.Heard.
func (o *Object) Tell(t Turn, f *do.Field, old, value []byte) {
	if m := o.s.Config.Mirror; m != nil {
		m.Hear(o, t, f, value)
	}
	if o.s.Config.Heard == nil || (t == Left || t == Deleted) && o.Version.IsZero() { // it has never entered
		return
	}
	if o.UberDOG && f == nil || f != nil && value != nil && f.Check(value) != nil {
		return
	}
	h := Heard{Turn: t, ID: o.ID, Class: o.Class, At: o.At, Field: f, Old: old, Value: value}
	if t == Entered {
		for _, f := range o.Class.Stored() {
			if v := o.Values[f.Slot]; v != nil {
				h.Fields = append(h.Fields, FieldValue{f, v})
			}
		}
	}
	o.s.Config.Heard(h)
}

// Output is what a Client wants to send.
type Output struct {
	Stream    []byte   // whole frames
	Datagrams [][]byte // each has whole frames, and may be lost
	Received  uint64   // frames received so far, for a heartbeat by the connection itself; 0: not before the welcome

	Rest time.Duration // for how long from now the agent expects no heartbeat
}
