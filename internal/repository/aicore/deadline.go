package aicore

import (
	"context"
	"time"
)

// LeaveDeadline returns the time, by the director's clock, after which a game that stops must not wait for its handlers
// any longer. Zero means that there is no hurry.
type LeaveDeadline func() time.Time

type leaveDeadlineKey struct{}

// WithLeaveDeadline returns a context that carries a LeaveDeadline from a daemon to the game in its process.
func WithLeaveDeadline(ctx context.Context, deadline LeaveDeadline) context.Context {
	return context.WithValue(ctx, leaveDeadlineKey{}, deadline)
}

// LeaveDeadlineOf returns what WithLeaveDeadline was given, or nil.
func LeaveDeadlineOf(ctx context.Context) LeaveDeadline {
	deadline, _ := ctx.Value(leaveDeadlineKey{}).(LeaveDeadline)
	return deadline
}

// Limit shortens a wait that begins now, so that it ends by the deadline. d may be nil.
func (d LeaveDeadline) Limit(now time.Time, wait time.Duration) time.Duration {
	if d == nil {
		return wait
	}

	if deadline := d(); !deadline.IsZero() {
		return min(wait, deadline.Sub(now))
	}
	return wait
}
