package aicore

import (
	"context"

	"github.com/otpd/otpd/internal/repository/loop"
)

// handlerOf returns the handler from whose context ctx is derived, or nil.
func handlerOf(ctx context.Context) *Handler {
	a, _ := loop.HandlerOf(ctx).(*Handler)
	return a
}

// Again reports whether the handler with this context is repeated after a run that was undone.
func Again(ctx context.Context) bool {
	a := handlerOf(ctx)
	return a != nil && a.retries.total > 0
}

// Missed is for the function of that name.
func (a *Handler) Missed() bool { return a.missed }

// CallerOf returns the caller of the handler with this context.
func CallerOf(ctx context.Context) Caller {
	if a := handlerOf(ctx); a != nil {
		return a.From
	}
	return Caller{}
}

// Deadline implements loop.Handler. It is that of the call that the handler answers, or of a last handler.
func (a *Handler) Deadline() int64 {
	if a.deadline != 0 || a.Call == nil {
		return a.deadline
	}
	return a.Call.Deadline
}

// OfHandler reports whether a context is that of a handler, or derived from one.
func OfHandler(ctx context.Context) bool { return handlerOf(ctx) != nil }
