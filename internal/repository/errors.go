package repository

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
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

// ErrTransaction is wrapped by errors about what is not possible in a transaction.
var ErrTransaction = errors.New("not possible in a transaction")

// ErrUnchanged means that the function of a transaction has changed nothing.
var ErrUnchanged = fmt.Errorf("%w: nothing is changed", ErrTransaction)

// manual begins the links in errors.
const manual = "https://github.com/otpd/otpd/blob/main/docs/games/"

// mistakeError refuses a handler for the way in which it is written.
type mistakeError struct{ error }

func (e mistakeError) Unwrap() error { return e.error }

// Mistake returns the error for game code that would lose or double something. The text says what to write instead.
// It matches ErrTransaction, and is logged as an error even if a caller is told that the handler has failed.
func Mistake(format string, args ...any) error {
	return mistakeError{fmt.Errorf("repository: %w: %s", ErrTransaction, fmt.Sprintf(format, args...))}
}

// IsMistake reports whether an error contains one from Mistake.
func IsMistake(err error) bool {
	_, ok := errors.AsType[mistakeError](err)
	return ok
}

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

// failed makes the HandlerError of a handler.
func (a *Handler) failed(err error) *HandlerError {
	e := &HandlerError{Handler: a.handlerName(), Err: err}
	e.Recurs = a.Field != nil || a.steps || (a.timer != nil && a.timer.repeats)
	if a.Object != nil {
		e.Class, e.DO = a.Object.Class.Name(), a.Object.ID
	}
	return e
}

func (a *Handler) handlerName() string { return HandlerName(a.Field, a.What, a.Task) }

// name names the handler and its object.
func (a *Handler) name() string {
	if a.Object == nil {
		return a.handlerName()
	}
	return a.handlerName() + " of " + a.Object.String()
}

// maxFrames is how much of a panic's stack is reported.
const maxFrames = 32

// dispatcher matches the functions between the start of a goroutine and the game's code.
var dispatcher = regexp.MustCompile(
	`^(runtime|reflect|iter|github\.com/otpd/otpd/(do|internal/class/\w+|internal/repository(/\w+core|/courier|/loop)?))\.`,
)

// panicked makes an error of a recovered panic, with the stack from the panic down to the handler. It is one line, because logs escape
// line breaks. The deferred function that has recovered must call it.
func panicked(p any) error {
	var callers [maxFrames]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers[:])])
	var stack []string
	needed := 0
	for more := true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); len(stack) == 0 && strings.HasPrefix(f.Function, "runtime.") {
			continue
		}
		if stack = append(stack, fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line)); !dispatcher.MatchString(f.Function) {
			needed = len(stack)
		}
	}
	if needed > 0 { // else the panic is otpd's own
		stack = stack[:needed]
	}
	return fmt.Errorf("%w: %v, in %s", ErrPanic, p, strings.Join(stack, ", called by "))
}

// notDoneError is the error of a request that has turned out not to be done. It matches all that its cause does, except
// wire.CodeUnknown.
type notDoneError struct{ cause error }

// NotDone takes wire.CodeUnknown out of an error.
func NotDone(cause error) error { return notDoneError{cause} }

func (e notDoneError) Error() string {
	return strings.NewReplacer(" (outcome unknown)", "", "\noutcome unknown", "").Replace(e.cause.Error())
}

func (e notDoneError) Is(target error) bool {
	return target != error(wire.CodeUnknown) && errors.Is(e.cause, target)
}

// RequestError returns the error for the cluster's answer to a request or write, nil for wire.CodeOK.
func RequestError(code wire.Code, text string) error {
	if code == wire.CodeLinkLost || code == wire.CodeAway && strings.HasSuffix(text, wire.MaybeStored) {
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
