package loop

import (
	"context"
	"sync/atomic"
)

// Handler is a piece of the game's code, as the scheduler runs it. An AI and a client each have their own kind.
type Handler interface {
	// Perform runs the handler. It is called on a coroutine.
	Perform()
	// SavePoint sends what the handler has done so far, because it is about to wait.
	SavePoint() error
	// Wait calls Scheduler.Suspend, with whatever the handler has to do before and after a wait.
	Wait(w *Waiter, deadline int64) (any, error)
	// Abandon ends a waiting handler that cannot be resumed.
	Abandon(err error)
	// Deadline returns the deadline of a handler without Routine.Parent, in unix nanoseconds, or 0. Any goroutine may
	// call it.
	Deadline() int64
}

// Routine is what the scheduler keeps of one Handler. It is a field of that handler.
type Routine struct {
	Number    uint64          // from Scheduler.NewNumber
	Parent    context.Context // of the caller of Do; nil for handlers that the loop runs by itself
	Unhurried bool            // the handler may keep the loop for any time: see Loop.Unhurried

	sched       *Scheduler
	handler     Handler
	limit       atomic.Pointer[limit] // nil until another goroutine has asked the context for Done
	timeouts    []timeout             // of the contexts that the handler has derived, at most maxTimeouts
	sleepsUntil int64
}

// Admit gives a handler its number, and returns its start for Enqueue. r is the handler's Routine.
func (d *Scheduler) Admit(r *Routine, h Handler) Runnable {
	r.sched = d
	r.handler = h
	r.Number = d.NewNumber()
	return Runnable{Start: r}
}

// Handler returns the handler that r belongs to. It is nil if r is.
func (r *Routine) Handler() Handler {
	if r == nil {
		return nil
	}
	return r.handler
}

// Context returns the context of an admitted handler. It does not allocate.
func (r *Routine) Context() context.Context { return handlerContext{r} }

// EndContext tells the other goroutines that use the handler's context that the handler has ended.
func (r *Routine) EndContext() {
	if l := r.limit.Load(); l != nil {
		l.stop()
	}
}

// RenewContext is EndContext for a handler that runs again, and then needs a context that has not ended.
func (r *Routine) RenewContext() {
	if l := r.limit.Swap(nil); l != nil {
		l.stop()
	}
}

// SleepsUntil returns when the handler's Sleep ends, in unix nanoseconds, or 0 if the handler is not in one.
func (r *Routine) SleepsUntil() int64 { return r.sleepsUntil }
