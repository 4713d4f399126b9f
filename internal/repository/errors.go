package repository

import "errors"

// Errors of the repository. What a server answers is a wire.Error, which errors.Is compares by its Code.
var (
	// ErrClosed means that the repository was closed or has lost its link for good.
	ErrClosed = errors.New("repository is closed")
	// ErrNoObject means that the object is not, or not any more, in this repository.
	ErrNoObject = errors.New("object is not in the repository")
	// ErrOtherPartition is not returned any more: a handler may change objects of any partitions.
	ErrOtherPartition = errors.New("object is in another partition")
	// ErrNoHandler means that a wait outside a handler would stop the loop. Use Do.
	ErrNoHandler = errors.New("waiting outside of a handler would stop the loop: use Do")
	// ErrDenied means that a client may not set the field, by its keywords.
	ErrDenied = errors.New("field may not be set from here")
	// ErrTooLarge means that a client's message is larger than agents accept. Sending it would end the session.
	ErrTooLarge = errors.New("too large for a frame")
	// ErrOffLoop means that an object was used on another goroutine than the loop's (dev mode only).
	ErrOffLoop = errors.New("not on the repository's loop")
	// ErrOnLoop means that DoWait was called on the loop, where it would wait for itself (dev mode only).
	ErrOnLoop = errors.New("on the loop, and in its handlers, DoWait would wait for itself: call the function directly")
	// ErrSchema means that there is no schema yet, or that it lacks a class.
	ErrSchema = errors.New("class is not in the cluster's schema")
	// ErrAnswered marks reported errors that the caller of the handler has received, such as a game's refusal.
	ErrAnswered = errors.New("refused")
	// ErrConcealed marks reported errors whose details the caller of the handler was not told, because they are otpd's own.
	ErrConcealed = errors.New("the caller was not told the details")
	// ErrPanic is wrapped by the error of a handler that panicked.
	ErrPanic = errors.New("handler panicked")
	// ErrUnanswered means that the deadline passed without an answer. The outcome of a call or set is then unknown, unless
	// there was no connection to send it on.
	ErrUnanswered = errors.New("no answer before the deadline")
)

// ErrTransaction is wrapped by errors about what is not possible in a transaction.
var ErrTransaction = errors.New("not possible in a transaction")
