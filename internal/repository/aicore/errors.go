package aicore

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"strings"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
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

// failed makes the HandlerError of a handler.
func (a *Handler) failed(err error) *repository.HandlerError {
	e := &repository.HandlerError{Handler: a.handlerName(), Err: err}
	e.Recurs = a.Field != nil || a.steps || (a.timer != nil && a.timer.repeats)
	if a.Object != nil {
		e.Class, e.DO = a.Object.Class.Name(), a.Object.ID
	}
	return e
}

func (a *Handler) handlerName() string { return repository.HandlerName(a.Field, a.What, a.Task) }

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
	`^(runtime|reflect|iter|github\.com/otpd/otpd/(do|internal/class/\w+|` +
		`internal/repository(/\w+core|/aicore/courier|/loop)?))\.`,
)

// panicked makes an error of a recovered panic, with the stack from the panic down to the handler. It is one line,
// because logs escape line breaks. The deferred function that has recovered must call it.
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
		stack = append(stack, fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line))
		if !dispatcher.MatchString(f.Function) {
			needed = len(stack)
		}
	}
	if needed > 0 { // else the panic is otpd's own
		stack = stack[:needed]
	}
	return fmt.Errorf("%w: %v, in %s", repository.ErrPanic, p, strings.Join(stack, ", called by "))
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
