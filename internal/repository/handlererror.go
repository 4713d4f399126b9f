package repository

import (
	"errors"
	"fmt"
	"reflect"
	"runtime"

	"github.com/otpd/otpd/do"
)

// HandlerError is the failure of a handler, as Config.Report receives it.
type HandlerError struct {
	Handler string // OnBuy, OnGenerate; the name of the function that was given to Do, After or Every; Restore
	Class   string // of the object whose handler it is; empty: there is none
	DO      do.ID
	Err     error
	Tick    bool // it is a tick, of which the rest was not undone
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

// failed makes the HandlerError of an activity.
func (a *Activity) failed(err error) *HandlerError {
	e := &HandlerError{Handler: a.handlerName(), Err: err}
	if a.Object != nil {
		e.Class, e.DO = a.Object.Class.Name(), a.Object.ID
	}
	return e
}

func (a *Activity) handlerName() string {
	switch {
	case a.Field != nil:
		return "On" + a.Field.Name
	case a.What == taskName && a.Task != nil:
		return funcName(a.Task)
	}
	return a.What
}

func funcName(fn any) string { return runtime.FuncForPC(reflect.ValueOf(fn).Pointer()).Name() }

// name names the handler and its object.
func (a *Activity) name() string {
	if a.Object == nil {
		return a.handlerName()
	}
	return a.handlerName() + " of " + a.Object.String()
}

// taskName marks functions that the game gave to Do, After or Every.
const taskName = "task"
