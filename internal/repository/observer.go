package repository

import "context"

// An Observer follows one run of a handler, for traces. It is called on the loop.
type Observer interface {
	// Waits is called when the handler starts to wait, and its result when the wait is over. what is "commit Avatar #7", for example.
	Waits(ctx context.Context, what string) (over func(err error))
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
