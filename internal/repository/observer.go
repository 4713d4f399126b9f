package repository

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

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
	if a, _ := ctx.Value(activityKey{}).(*Activity); a != nil {
		a.endObserver(errStale) // of the run before this one
		a.observer = o
	}
}

func (a *Activity) endObserver(err error) {
	if o := a.observer; o != nil {
		a.observer = nil
		o.Ended(err)
	}
}

// CallOf returns the call that the handler with this context answers, nil if it answers none.
func CallOf(ctx context.Context) *Incoming {
	if a, _ := ctx.Value(activityKey{}).(*Activity); a != nil {
		return a.Call
	}
	return nil
}

// commitTracer is the port of an AI: clients do not commit.
type commitTracer interface{ TraceCommit(*wire.TraceCommit) }

func (a *Activity) observeCommit(id do.ID) {
	if a.observer == nil {
		return
	}
	if note := a.observer.Committed(id); note != nil {
		a.s.port.(commitTracer).TraceCommit(note)
	}
}
