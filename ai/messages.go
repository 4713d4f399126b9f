package ai

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/aicore/courier"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// To returns a stand-in for a stored object, through which a [do.Message] can be sent to it:
//
//	return ai.To[Hero](repo, seller).Pay.Send(price)
//
// It does not wait, and does not check that the object exists. If the id comes from a player, [Load] the row, and send
// through that. The stand-in has none of the object's values, and its events and calls cannot be used. To panics if T
// is no class. See https://github.com/otpd/otpd/blob/main/docs/games/messages.md.
func To[T any](r *Repository, id do.ID) *T {
	obj := do.New[T]()
	in, _ := binding.Bind(obj) // New has done the same
	r.core.AttachCopy(in, id, nil)
	r.core.NoteCopy(in, "it is from To, so send it a message")
	return obj
}

// Cancel takes back a message that SendAt has sent, within the running handler's transaction. It does not wait. The
// same transaction may have sent it.
//
// Either the message is delivered or it is cancelled, never both. If it is no longer there, the whole handler is
// undone, and runs again or fails with [CodeConflict]. So keep the id in a field, and let the message's method clear
// that. Never take the id from a player, who could then cancel any message.
func Cancel(r *Repository, message do.ID) error {
	return r.core.NoteFailure(do.ID{}, r.courier.Cancel(message))
}

// Pending reports whether a message has been neither delivered nor cancelled, nor dropped by an operator. It waits, as
// [Load] does.
func Pending(ctx context.Context, r *Repository, message do.ID) (bool, error) {
	return r.courier.Has(ctx, message)
}

// prefersRows reports whether the world of a test wants messages delivered to rows wherever they can be.
func prefersRows(host repository.Host) bool {
	world, ok := host.(interface{ PrefersRows() bool })
	return ok && world.PrefersRows()
}

// buildID names this build in the records of crashes. In a test's world, only kills end a process. So each process
// there counts as another build, and parks nothing.
func (r *Repository) buildID(ctx context.Context, instance do.ID, now int64) string {
	program := r.program
	if r.host != nil && !aicore.KillsAreCrashes(ctx) {
		program.Build = fmt.Sprint(instance, now)
	}
	return aicore.BuildID(program)
}

// logUndelivered logs a message that stays in the database. An unknown kind is expected during an update.
func (r *Repository) logUndelivered(e *courier.UndeliveredError) {
	if e.Parked {
		r.log.Error("ai: a message is parked, because it has twice hung or crashed its process: deploy a fix, "+
			"or use otpd messages retry or drop", "kind", e.Name, "do", e.Target, "message", e.Message)
		return
	}

	level := slog.LevelError
	if e.State == messagerow.Unknown {
		level = slog.LevelWarn
	}
	r.log.Log(context.Background(), level, "ai: a message could not be delivered, and will be tried again",
		"kind", e.Name, "do", e.Target, "message", e.Message, "state", e.State, "after", e.Retry, "err", e.Cause)
}

// messageMetrics returns the numbers of durable messages.
func (r *Repository) messageMetrics() []Metric {
	n := &r.courier.Counts
	return []Metric{
		{
			Name: "otpd_ai_messages_delivered_total", Counter: true, Value: float64(n.Delivered.Load()),
			Help: "Durable messages that this process has delivered.",
		},
		{
			Name: "otpd_ai_messages_failures_total", Counter: true, Value: float64(n.Failures.Load()),
			Help: "Attempts of this process to deliver a durable message that have failed.",
		},
		{
			Name: "otpd_ai_messages_failed", Value: float64(n.Failed.Load()),
			Help: "Stored messages whose method has failed. Take the maximum over all processes.",
		},
		{
			Name: "otpd_ai_messages_gone", Value: float64(n.Gone.Load()),
			Help: "Stored messages whose target does not exist. Take the maximum over all processes.",
		},
		{
			Name: "otpd_ai_messages_unknown", Value: float64(n.Unknown.Load()),
			Help: "Stored messages for which the game has no method. Take the maximum over all processes.",
		},
		{
			Name: "otpd_ai_messages_overdue_seconds", Value: time.Duration(n.Overdue.Load()).Seconds(),
			Help: "For how long the oldest message that is due has been waiting. Take the maximum over all processes.",
		},
	}
}
