package repository

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Config configures a State. It is read once.
type Config struct {
	// Registry has the game's classes and behaviours, and Side selects among the behaviours. Objects of unknown classes are
	// kept as values, without a Go object.
	Registry *do.Registry
	Side     do.Side
	// Random is the source of ids. It must be set where objects are created.
	Random func() uint64
	// Report receives errors that nobody waits for: of handlers, refused sets, and malformed values.
	Report func(err error)
	// Timeout limits calls and requests whose context has no deadline. 0: 10 s.
	Timeout time.Duration
	// Recover makes a panic of a game's handler the handler's error (AIs). Otherwise it is not caught.
	Recover bool
	// Cache is how many Cacheable Go objects are kept when they leave the view (clients). 0: DefaultCache for a client;
	// below 0: none.
	Cache int
	// GenerateEvery is the least time between two Deferrable objects' OnGenerate. 0: no limit.
	GenerateEvery time.Duration
	// Dev checks that objects are used on the loop only.
	Dev bool
	// Heard, if set, receives events of objects before their handlers run.
	Heard func(h Heard)
	// Now is the loop's clock. With it, deadlines of contexts from elsewhere are converted. nil: they are used as they are.
	Now func() int64
}

// State is a repository without I/O: its objects, the requests that it has sent, and the game's handlers. It reads no clock
// and starts no goroutine that runs beside it. Its owner is the loop. AI and Client embed it and connect it to the outside:
// an AI exchanges messages with a director, a Client frames with an agent.
type State struct {
	timers
	loopOwner
	cfg     Config
	port    port
	schema  *do.Schema
	objects map[do.ID]*object
	build   fields.MapBuilder

	// Indexes of objects.
	byType    index[reflect.Type] // those with a Go object
	byZone    index[do.Location]  // those that an AI sees, by their confirmed location
	everOwned objectSet           // those that a client owns or has owned

	// Handlers.
	sched         scheduler
	spare         []*activity // to be used again
	handlers      uint64      // number of handlers that began
	arrivals      map[do.ID]*waitlist
	doubts        int  // objects in doubt
	linksLost     int  // of these, objects whose link was lost
	deletions     int  // objects that this side is deleting
	inTransaction bool // the function of a transaction runs
	strays        strays

	// What was sent.
	requests  requests
	writes    writes
	followUps followUps
	last      *lastWrites // nil on clients

	// Go objects.
	cache        targetCache
	deferred     []*object // wait to be generated, oldest first
	nextGenerate int64     // when the next of them is generated
}

// port is what a State needs of the AI or Client around it.
type port interface {
	// write sends a write, which its answer will settle.
	write(w *write)
	// call sends a call of a field of o. Its answer goes to State.answer.
	call(context uint32, o *object, f *do.Field, arg []byte, deadline int64) error
	// delivery says how far a message to a channel gets if it is sent now.
	delivery(to do.Channel) delivery
	// maySet reports whether this side may set or send the field.
	maySet(o *object, f *do.Field) bool
	// bundles reports whether changes of several objects can leave as one message. AIs can do that, clients cannot.
	bundles() bool
	// answerCall answers a call from somebody else.
	answerCall(in *incoming, reply wire.CallReply)
}

// setup initializes what AI and Client have in common.
func (s *State) setup(cfg Config, p port) {
	if cfg.Timeout <= 0 {
		cfg.Timeout = 10 * time.Second
	}
	if cfg.Report == nil {
		cfg.Report = func(error) {}
	}
	s.cfg, s.port, s.cache.size = cfg, p, cfg.Cache
	s.objects = make(map[do.ID]*object)
	s.byType, s.byZone, s.everOwned = make(index[reflect.Type]), make(index[do.Location]), make(objectSet)
	s.strays.classes = make(map[string]bool)
	s.requests.open = make(map[uint32]any)
	s.arrivals = make(map[do.ID]*waitlist)
	s.sched.waiting = make(map[*coroutine]struct{})
	s.sched.dev = cfg.Dev
	s.sched.timers, s.strays.s, s.writes.s = &s.timers, s, s
	s.loopOwner.dev, s.loopOwner.sched = cfg.Dev, &s.sched
}

// Now returns the time of the last input, unix nanoseconds.
func (s *State) Now() int64 { return s.now }

// Schema returns the cluster's schema, nil before it is known.
func (s *State) Schema() *do.Schema { return s.schema }

func (s *State) report(err error) { s.cfg.Report(err) }

// Advance moves the clock without firing timers, for input between two ticks.
func (s *State) Advance(now int64) { s.advance(now) }

// tick fires timers, and runs what they caused.
func (s *State) tick() {
	s.timers.run()
	s.sched.checkCancelled()
	s.sched.drain()
}

// Next returns when Tick has to be called at the latest, unix nanoseconds, or 0.
func (s *State) Next() int64 {
	next := s.timers.next()
	if len(s.sched.cancels) > 0 {
		if soon := s.now + int64(20*time.Millisecond); next == 0 || soon < next {
			next = soon
		}
	}
	return next
}

// After runs fn as a handler once, d from now.
func (s *State) After(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return s.timers.after(d, func() { s.spawn(&activity{what: taskName, task: fn}) })
}

// Every runs fn as a handler each d. Missed runs are not repeated.
func (s *State) Every(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return s.timers.add(s.now+int64(d), int64(max(d, time.Millisecond)), func() { s.spawn(&activity{what: taskName, task: fn}) })
}

// StopTimer cancels a timer.
func (s *State) StopTimer(t *Timer) { s.timers.stop(t) }

// Do runs fn as a handler whose context is derived from parent, unless that has ended. done, if not nil, is called with the
// handler's error at its end.
func (s *State) Do(parent context.Context, fn func(ctx context.Context) error, done func(error)) {
	err := parent.Err() // the caller has given up
	if s.sched.closed.Load() {
		err = ErrClosed
	}
	if err != nil {
		if done != nil {
			done(err)
		}
		return
	}
	s.spawn(&activity{what: taskName, task: fn, parent: parent, after: done})
	s.sched.drain()
}

// spawn queues a handler.
func (s *State) spawn(a *activity) {
	s.handlers++
	a.s, a.number = s, s.handlers
	s.sched.enqueue(runnable{start: a})
}

// errLeft is the error of handlers whose last write has left when the repository is closed: its outcome stays unknown.
var errLeft = fmt.Errorf("%w: %w", ErrClosed, &wire.Error{Code: wire.CodeUnknown})

// Close ends all waits with ErrClosed, and their handlers with that. Handlers that have not begun do not run.
func (s *State) Close() {
	s.sched.release()
	left := s.sched.ready
	for _, o := range s.sorted() {
		if o.doubt != nil {
			left = append(left, o.doubt.queue...)
			o.doubt.queue = nil
		}
	}
	s.sched.close()
	for _, r := range left {
		if r.start != nil && r.start.after != nil {
			r.start.after(ErrClosed)
		}
	}
	s.timers = timers{}
	for _, w := range requestsOf[*write](&s.requests) {
		run, done := w.run, w.done
		w.run, w.done = nil, nil // a settled write has none
		err := errLeft
		if w.delivery != sent {
			err = ErrClosed
		}
		for _, f := range done {
			f(err)
		}
		if run != nil && run.after != nil {
			run.after(err)
		}
	}
}

// classOf returns the class with a number of the cluster's schema.
func (s *State) classOf(n uint32) (*do.Class, error) {
	if s.schema == nil {
		return nil, fmt.Errorf("repository: class %d: %w", n, ErrSchema)
	}
	c := s.schema.ByNumber(n)
	if c == nil {
		return nil, fmt.Errorf("repository: class %d: %w", n, ErrSchema)
	}
	return c, nil
}

// Find returns the Go object of id, or nil if it is not here, not generated yet, or has none.
func (s *State) Find(id do.ID) any {
	o := s.objects[id]
	if o == nil || o.inst == nil || o.deferred || o.isDeleting() {
		return nil
	}
	if o.use(); o.gone { // it has ended while use waited
		return nil
	}
	return o.inst.Target()
}

// FindAll returns the Go objects for which want returns true, in the order of their ids. It looks at all objects, so it is for
// tests.
func (s *State) FindAll(want func(target any) bool) []any { return useAll(s.sorted(), want) }

// FindAll returns the Go objects that do.As returns as a *T, in the order of their ids. Objects of other types cost nothing.
func FindAll[T any](s *State) []*T {
	var all []*T
	for _, x := range useAll(ofType[T](s.byType), func(any) bool { return true }) {
		t, _ := do.As[T](x)
		all = append(all, t)
	}
	return all
}

// useAll returns the Go objects of a list that the game may find and wants, and adds them to the running handler.
func useAll(list []*object, want func(target any) bool) (out []any) {
	for _, o := range list {
		if o.gone || o.inst == nil || o.uberdog || o.deferred || o.isDeleting() || !want(o.inst.Target()) {
			continue
		}
		if o.use(); !o.gone {
			out = append(out, o.inst.Target())
		}
	}
	return out
}

// Len returns the number of objects.
func (s *State) Len() int { return len(s.objects) }

// Quiet reports whether no write is open, no object is in doubt, and no handler waits.
func (s *State) Quiet() bool {
	for _, r := range s.requests.open {
		if w, ok := r.(*write); ok && !w.settled {
			return false
		}
	}
	return len(s.sched.waiting) == 0 && s.doubts == 0
}

// Owns reports whether this side owns an object.
func (s *State) Owns(id do.ID) bool {
	o := s.objects[id]
	return o != nil && o.owned
}
