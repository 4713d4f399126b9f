package loop

import (
	"errors"

	"github.com/otpd/otpd/wire"
)

// A game may repeat a call or write that failed, unless its error matches wire.CodeUnknown. So every error of one that
// may have been carried out matches that code, besides its cause, and no error of one that never left this process
// does.

// Delivery says how far a call or write has got.
type Delivery uint8

const (
	noRequest Delivery = iota // a wait for something else, such as an object or a time
	NotSent                   // it never will be
	Queued                    // it is sent if the client returns to its session
	Sent
)

// abandoned returns the error for a request that is not waited for any longer.
func (d Delivery) abandoned(err error) error {
	if d == noRequest || d == NotSent {
		return err
	}
	return OutcomeUnknown(err)
}

// Lost returns the error for a request whose link is gone, with all that was queued on it.
func (d Delivery) Lost(err error) error {
	if d != Sent {
		return err
	}
	return OutcomeUnknown(err)
}

// unknownError is an error that also matches wire.CodeUnknown.
type unknownError struct{ cause error }

func (e unknownError) Error() string { return e.cause.Error() + " (outcome unknown)" }

func (e unknownError) Unwrap() []error { return []error{e.cause, wire.CodeUnknown} }

// OutcomeUnknown makes an error match wire.CodeUnknown.
func OutcomeUnknown(err error) error {
	if errors.Is(err, wire.CodeUnknown) {
		return err
	}
	return unknownError{err}
}
