package repository

import (
	"errors"
	"fmt"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// Errors of the repository. What a server answers is a wire.Error, which errors.Is compares by its Code.
var (
	// ErrNoObject means that the object is not, or not any more, in this repository.
	ErrNoObject = errors.New("object is not in the repository")
	// ErrOtherPartition is not returned any more: a handler may change objects of any partitions.
	ErrOtherPartition = errors.New("object is in another partition")
	// ErrDenied means that a client may not set the field, by its keywords.
	ErrDenied = errors.New("field may not be set from here")
	// ErrTooLarge means that a client's message is larger than agents accept. Sending it would end the session.
	ErrTooLarge = errors.New("too large for a frame")
	// ErrSchema means that there is no schema yet, or that it lacks a class.
	ErrSchema = errors.New("class is not in the cluster's schema")
	// ErrAnswered marks reported errors that the caller of the handler has received, such as a game's refusal.
	ErrAnswered = errors.New("refused")
	// ErrConcealed marks reported errors whose details a player is not told, because the game has not written them.
	ErrConcealed = errors.New("the caller was not told the details")
	// ErrPanic is wrapped by the error of a handler that panicked.
	ErrPanic = errors.New("handler panicked")
)

// HandlerError is the failure of a handler, as Config.Report receives it.
type HandlerError struct {
	Handler string // OnBuy, OnGenerate; the name of the function that was given to Do, After or Every; Restore
	Class   string // of the object whose handler it is; empty: there is none
	DO      do.ID
	Err     error
	Tick    bool // it is a tick, of which the rest was not undone
	Recurs  bool // it handles a field, or is a timer that repeats
}

// Error names the handler and its object.
func (e *HandlerError) Error() string {
	if e.Class == "" {
		return fmt.Sprintf("repository: %s: %v", e.Handler, e.Err)
	}
	return fmt.Sprintf("repository: %s of %s %s: %v", e.Handler, e.Class, e.DO, e.Err)
}

// Unwrap returns the handler's own error.
func (e *HandlerError) Unwrap() error { return e.Err }

// LogAttrs returns the attributes that describe an error in a log.
func LogAttrs(err error) []any {
	h := new(HandlerError)
	switch {
	case !errors.As(err, &h):
		return []any{"err", err}
	case h.Class == "":
		return []any{"handler", h.Handler, "err", h.Err}
	}
	return []any{"handler", h.Handler, "class", h.Class, "do", h.DO, "err", h.Err}
}

// RequestError returns the error for the cluster's answer to a request or write, nil for wire.CodeOK.
func RequestError(code wire.Code, text string) error {
	if code.OutcomeUnknown() || (code == wire.CodeAway && strings.HasSuffix(text, wire.MaybeStored)) {
		return loop.OutcomeUnknown(code.Err(text))
	}
	return code.Err(text)
}

// CallError is RequestError for a call. Its handler may have saved some changes before its object or its process went away.
func CallError(code wire.Code, text string) error {
	if code == wire.CodeGone || code == wire.CodeClosed {
		return loop.OutcomeUnknown(code.Err(text))
	}
	return RequestError(code, text)
}
