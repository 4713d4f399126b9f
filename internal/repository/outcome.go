package repository

import (
	"errors"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A game may repeat a call or write that failed, unless its error matches wire.CodeUnknown. So every error of one that may have
// been carried out matches that code, besides its cause, and no error of one that never left this process does.

// delivery says how far a call or write has got.
type delivery uint8

const (
	noRequest delivery = iota // a wait for something else, such as an object or a time
	notSent                   // it never will be
	queued                    // it is sent if the client returns to its session
	sent
)

// abandoned returns the error for a request that is not waited for any longer.
func (d delivery) abandoned(err error) error {
	if d == noRequest || d == notSent {
		return err
	}
	return unknown(err)
}

// lost returns the error for a request whose link is gone, with all that was queued on it.
func (d delivery) lost(err error) error {
	if d != sent {
		return err
	}
	return unknown(err)
}

// sendQueued notes that the queued requests have left.
func (r *requests) sendQueued() {
	for _, request := range r.open {
		var d *delivery
		switch w := request.(type) {
		case *write:
			d = &w.delivery
		case *waiter:
			d = &w.delivery
		}
		if d != nil && *d == queued {
			*d = sent
		}
	}
}

// unknownError is an error that also matches wire.CodeUnknown.
type unknownError struct{ cause error }

func (e unknownError) Error() string   { return e.cause.Error() + " (outcome unknown)" }
func (e unknownError) Unwrap() []error { return []error{e.cause, wire.CodeUnknown} }

// unknown makes an error match wire.CodeUnknown.
func unknown(err error) error {
	if errors.Is(err, wire.CodeUnknown) {
		return err
	}
	return unknownError{err}
}

// notDoneError is the error of a request that has turned out not to be done. It matches all that its cause does, except
// wire.CodeUnknown.
type notDoneError struct{ cause error }

func (e notDoneError) Error() string {
	return strings.ReplaceAll(e.cause.Error(), " (outcome unknown)", "")
}

func (e notDoneError) Is(target error) bool {
	return target != error(wire.CodeUnknown) && errors.Is(e.cause, target)
}

// requestError returns the error for the cluster's answer to a request or write, nil for wire.CodeOK.
func requestError(code wire.Code, text string) error {
	if code == wire.CodeLinkLost || code == wire.CodeAway && strings.HasSuffix(text, wire.MaybeStored) {
		return unknown(code.Err(text))
	}
	return code.Err(text)
}

// callError is requestError for a call. Its handler may have saved some changes before its object or its process went away.
func callError(code wire.Code, text string) error {
	if code == wire.CodeGone || code == wire.CodeClosed {
		return unknown(code.Err(text))
	}
	return requestError(code, text)
}

// delivery implements port. Between two sessions, Connected drops what was to be sent.
func (c *Client) delivery(do.Channel) delivery {
	switch {
	case c.failure != nil, c.link.away() && c.link.token == nil:
		return notSent
	case c.link.away():
		return queued
	}
	return sent
}

// delivery implements port. Without a link, only messages to the AI itself arrive.
func (a *AI) delivery(to do.Channel) delivery {
	local := to == a.channel || to.Kind == do.KindUberDOG && a.uberdogs[to.ID] != nil
	if a.failure != nil || a.reloads.away && !local {
		return notSent
	}
	return sent
}
