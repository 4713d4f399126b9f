package loop

import "errors"

// Errors of the loop and of waits.
var (
	// ErrClosed means that the repository was closed or has lost its link for good.
	ErrClosed = errors.New("repository is closed")
	// ErrNoHandler means that a wait outside a handler would stop the loop. Use Do.
	ErrNoHandler = errors.New("waiting outside of a handler would stop the loop: use Do")
	// ErrOffLoop means that an object was used on another goroutine than the loop's (dev mode only).
	ErrOffLoop = errors.New("not on the repository's loop")
	// ErrOnLoop means that DoWait was called on the loop, where it would wait for itself (dev mode only).
	ErrOnLoop = errors.New("on the loop, and in its handlers, DoWait would wait for itself: call the function directly")
	// ErrUnanswered means that the deadline passed without an answer. The outcome of a call or set is then unknown,
	// unless there was no connection to send it on.
	ErrUnanswered = errors.New("no answer before the deadline")
)
