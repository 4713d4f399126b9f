package repository

import (
	"errors"
	"strings"

	"github.com/otpd/otpd/wire"
)

// A game may repeat a call or write that failed, unless its error matches wire.CodeUnknown. So every error of one that may have
// been carried out matches that code, besides its cause, and no error of one that never left this process does.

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

// lost returns the error for a request whose link is gone, with all that was queued on it.
func (d Delivery) lost(err error) error {
	if d != Sent {
		return err
	}
	return OutcomeUnknown(err)
}

// SendQueued notes that the queued requests have left.
func (r *requests) SendQueued() {
	for _, request := range r.Open {
		var d *Delivery
		switch w := request.(type) {
		case *Write:
			d = &w.Delivery
		case *Waiter:
			d = &w.delivery
		}
		if d != nil && *d == Queued {
			*d = Sent
		}
	}
}

// unknownError is an error that also matches wire.CodeUnknown.
type unknownError struct{ cause error }

func (e unknownError) Error() string   { return e.cause.Error() + " (outcome unknown)" }
func (e unknownError) Unwrap() []error { return []error{e.cause, wire.CodeUnknown} }

// OutcomeUnknown makes an error match wire.CodeUnknown.
func OutcomeUnknown(err error) error {
	if errors.Is(err, wire.CodeUnknown) {
		return err
	}
	return unknownError{err}
}

// notDoneError is the error of a request that has turned out not to be done. It matches all that its cause does, except
// wire.CodeUnknown.
type notDoneError struct{ cause error }

// NotDone takes wire.CodeUnknown out of an error.
func NotDone(cause error) error { return notDoneError{cause} }

func (e notDoneError) Error() string {
	return strings.ReplaceAll(e.cause.Error(), " (outcome unknown)", "")
}

func (e notDoneError) Is(target error) bool {
	return target != error(wire.CodeUnknown) && errors.Is(e.cause, target)
}

// RequestError returns the error for the cluster's answer to a request or write, nil for wire.CodeOK.
func RequestError(code wire.Code, text string) error {
	if code == wire.CodeLinkLost || code == wire.CodeAway && strings.HasSuffix(text, wire.MaybeStored) {
		return OutcomeUnknown(code.Err(text))
	}
	return code.Err(text)
}

// CallError is RequestError for a call. Its handler may have saved some changes before its object or its process went away.
func CallError(code wire.Code, text string) error {
	if code == wire.CodeGone || code == wire.CodeClosed {
		return OutcomeUnknown(code.Err(text))
	}
	return RequestError(code, text)
}
