package aicore

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/wire"
)

// Answerable checks that a call can be given to its handler. A deadline of 0 means none.
func (s *State) Answerable(o *Object, n fields.Number, args []byte, deadline int64) (wire.Code, string) {
	if o == nil {
		return wire.CodeNoObject, ""
	}
	return o.CheckCall(n, args, o.Handles(n), deadline != 0 && deadline <= s.Now())
}

// Invocation is a call or an event that is about to be handled.
type Invocation struct {
	Class  string
	Field  string
	Object do.ID
	Arg    any // has the type of the On method's argument; nil if that takes none
}

// Next runs the rest of the middleware, and then the On method.
type Next = func(ctx context.Context, arg any) (reply any, err error)

// Middleware runs around the On methods of calls and events.
type Middleware func(ctx context.Context, in Invocation, next Next) (reply any, err error)

// Use adds middleware inside of the earlier ones.
func (s *State) Use(inner Middleware) {
	outer := s.middleware
	if s.middleware = inner; outer == nil {
		return
	}
	s.middleware = func(ctx context.Context, in Invocation, next Next) (any, error) {
		return outer(ctx, in, func(ctx context.Context, arg any) (any, error) {
			in.Arg = arg
			return inner(ctx, in, next)
		})
	}
}

// Around returns m as it runs around the method of one field of o.
func (m Middleware) Around(o *Object, f *do.Field) binding.Around {
	return func(ctx context.Context, arg any, method Next) (any, error) {
		return m(ctx, Invocation{Class: o.Class.Name(), Field: f.Name, Object: o.ID, Arg: arg}, method)
	}
}

// around returns what runs around the handler's On method, or nil.
func (a *Handler) around() binding.Around {
	if a.s.middleware == nil || a.Field.Kind != do.FieldCall && a.Field.Kind != do.FieldEvent {
		return nil
	}
	return a.s.middleware.Around(a.Object, a.Field)
}

// A queue that is only cut at the deadline stays full. Every call then waits for seconds, and a login, which takes several, never ends.
// But a burst that can be worked off in time must not be refused. So calls are shed only after one has expired in a queue.

const (
	overloadFor = int64(10 * time.Second) // after the last call that has expired or was shed
	shedAfter   = int64(500 * time.Millisecond)
)

type overload struct {
	warned throttle.Limiter

	until int64
	// oldest is since when the first handler in the queue of writes has waited, as of the last sweep; 0: there is none.
	oldest int64
}

var errShed = &wire.Error{Code: wire.CodeOverload, Text: "too many calls wait for earlier changes of the same objects"}

func isShed(err error) bool { return errors.Is(err, errShed) || errors.Is(err, errTooManyQueued) }

// sheds reports whether a call that has waited so long, or would, is refused. expired says that it is too late for it anyway.
func (s *State) sheds(waited int64, expired bool, cause string) bool {
	o := &s.overload
	if !(expired && waited >= maxStuck || s.Now() < o.until && waited >= shedAfter) {
		return false
	}
	o.until = s.Now() + overloadFor
	if s.Config.Advise != nil && o.warned.Allow(time.Unix(0, s.Now()), warnStuckEvery) {
		s.Config.Advise(Advice{Text: "the game is overloaded, and refuses calls that would have to wait: " + cause})
	}
	return true
}

// TooLate reports whether a call in the loop's backlog should not start. waited is how long the present batch has taken, and before the
// last one, in nanoseconds.
func (s *State) TooLate(deadline, now, waited, before int64) bool {
	// Without a margin each call of a backlog would start just before its deadline, and be answered just after it.
	expired := deadline <= now+max(before, waited)/8
	if expired {
		waited += before
	} else if deadline > now+overloadFor { // it has a long timeout, so it wants to wait
		return false
	}
	return s.sheds(waited, expired, "its handlers need more time than one processor has") || expired
}

const contended = "changes of the same objects wait for each other, as those of handlers that insert rows do"

// shedsWrite reports whether the handler is refused if its write has to be queued.
func (a *Handler) shedsWrite() bool {
	o := &a.s.overload
	untouched := a.Call != nil && a.retries.total == 0 && !a.sent
	return untouched && a.s.Now() < o.until && a.s.Now()-cmp.Or(o.oldest, a.s.Now()) >= shedAfter
}

// An Observer follows one run of a handler, for traces. It is called on the loop.
type Observer interface {
	// Waits is called when the handler starts to wait, and its result when the wait is over. what is "commit Avatar #7", for example.
	Waits(ctx context.Context, what string) (over func(err error))
	// Committed is called when the wait for a commit is over. Its result is sent to the database role, unless it is nil.
	Committed(id do.ID) *wire.TraceCommit
	// Ended is called when the handler's changes were applied or undone.
	Ended(err error)
}

// Observe gives the rest of the run of the handler with this context to an observer.
func Observe(ctx context.Context, o Observer) {
	if a := handlerOf(ctx); a != nil {
		a.endObserver(errStale) // an earlier one of the same run
		a.observer = o
	}
}

// endObserver tells the observer of the present run, if there is one, that the run has ended.
func (a *Handler) endObserver(err error) {
	if o := a.observer; o != nil {
		a.observer = nil
		o.Ended(err)
	}
}

// CallOf returns the call that the handler with this context answers, nil if it answers none.
func CallOf(ctx context.Context) *Incoming {
	if a := handlerOf(ctx); a != nil {
		return a.Call
	}
	return nil
}

func (a *Handler) observeCommit(id do.ID) {
	if a.observer == nil {
		return
	}
	if note := a.observer.Committed(id); note != nil {
		a.s.TraceCommit(note)
	}
}
