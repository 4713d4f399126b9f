package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// Error is an error with its HTTP status.
type Error struct {
	Status int    `json:"status"`
	Text   string `json:"text"`
	Field  string `json:"field,omitempty"` // see api.Error
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an error with a status. Other errors of handlers get the status that fits the wire.Code, database error or
// timeout that they wrap, and otherwise 500.
func Errorf(status int, format string, args ...any) error {
	return &Error{Status: status, Text: fmt.Sprintf(format, args...)}
}

// errorOf returns err with its status.
func errorOf(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return &Error{e.Status, err.Error(), e.Field}
	}
	return &Error{Status: statusOf(err), Text: err.Error()}
}

func isNotFound(err error) bool { return err != nil && errorOf(err).Status == http.StatusNotFound }

func statusOf(err error) int {
	is := func(kinds ...error) bool {
		return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
	}
	switch _, refused := errors.AsType[wire.Code](err); {
	case is(context.DeadlineExceeded, context.Canceled, wire.CodeUnknown, wire.CodeLinkLost):
		return http.StatusGatewayTimeout
	case is(wire.CodeNoObject, wire.CodeGone, database.ErrNotFound):
		return http.StatusNotFound
	case is(wire.CodeConflict):
		return http.StatusConflict
	case is(wire.CodeNotReady, wire.CodeAway, wire.CodeTimeout, wire.CodeOverload, wire.CodeReadOnly, wire.CodeDiskFull, wire.CodeDBError,
		stateserver.ErrStopped, database.ErrUnavailable, database.ErrDenied, database.ErrFull, database.ErrFailed):
		return http.StatusServiceUnavailable
	case refused:
		return http.StatusUnprocessableEntity
	}
	return http.StatusInternalServerError
}

func writeError(w http.ResponseWriter, err error) {
	e := errorOf(err)
	if e.Status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	writeJSON(w, e.Status, api.Error{Error: e.Text, Field: e.Field})
}
