package repository

import (
	"context"
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// CallDeadline returns until when a call of a field that is made now waits for its answer.
func CallDeadline(ctx context.Context, d *loop.Scheduler, now int64, f *do.Field) int64 {
	deadline := d.Deadline(ctx)
	if _, given := ctx.Deadline(); f.Timeout > 0 && (!given || deadline > now+int64(f.Timeout)) {
		deadline = now + int64(f.Timeout)
	}
	return deadline
}

// CallName names a call of the object in errors.
func (r *Record) CallName(f *do.Field) string { return "call " + f.String() + " of " + r.ID.String() }

// Handles reports whether the Go object has a handler for a field.
func (r *Record) Handles(n fields.Number) bool { return r.Behaviour != nil && r.Behaviour.Handles(n) }

// CheckCall checks that a call of the object can be given to its handler. handled says that there is one, and expired
// that the caller does not wait any more.
func (r *Record) CheckCall(n fields.Number, args []byte, handled, expired bool) (wire.Code, string) {
	f := r.Class.Field(n)
	switch {
	case f == nil || f.Kind != do.FieldCall:
		return wire.CodeNoField, n.String()
	case !handled:
		code := wire.CodeNoAI
		if f.OwnerAnswers() {
			code = wire.CodeNoOwner
		}
		return code, "no handler for " + f.Name
	case expired:
		return wire.CodeTimeout, ""
	}
	if err := f.CheckForm(args); err != nil {
		return wire.CodeValue, err.Error()
	}
	return wire.CodeOK, ""
}

// Failure returns the code and the text for the caller of a handler that failed. They do not contain the text of a
// panic.
func Failure(err error) (code wire.Code, text string) {
	var coded *wire.Error
	switch {
	case errors.Is(err, ErrPanic):
		return wire.CodeHandler, "handler panicked"
	case errors.As(err, &coded):
		return coded.Code, coded.Text
	case errors.Is(err, loop.ErrClosed):
		return wire.CodeClosed, ""
	case errors.Is(err, wire.CodeUnknown):
		return wire.CodeUnknown, ""
	}
	return wire.CodeHandler, err.Error()
}
