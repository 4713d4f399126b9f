package ai

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/internal/repository"
)

// Commit sends what the running handler has done since its last wait, and waits until the database has it. It is for a
// handler that has no stored object whose Commit it could call, and that has to wait again, as after [Insert].
func (r *Repository) Commit(ctx context.Context) error { return r.core.CommitTransaction(ctx) }

// DoCommit is [Repository.DoWait], and returns nil only when the database has all that fn has changed, and the db
// fields of all objects that it has used. So the repeat of a request, which finds its work done, is not confirmed
// before the original is safe. It is meant for HTTP routes, and cannot be called in a handler.
//
// An object that fn calls counts as used. What the method changes elsewhere is not waited for, and neither are the
// handlers of events.
//
// If the error matches [CodeUnknown], the changes may have been applied, and may or may not survive a crash.
func (r *Repository) DoCommit(ctx context.Context, fn func(ctx context.Context) error) error {
	var used repository.Footprint
	err := r.DoWait(repository.CreditedToFunc(ctx, fn), func(ctx context.Context) (err error) {
		used, err = r.core.RunForCommit(ctx, fn)
		return err
	})
	if err != nil {
		return err
	}

	err = r.DoWait(ctx, func(ctx context.Context) error { return r.core.AwaitStored(ctx, used) })
	if err != nil {
		return fmt.Errorf("ai: %w", repository.NotStored(err))
	}
	return nil
}
