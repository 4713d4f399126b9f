package ai

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/internal/repository/aicore"
)

// Commit sends what the running handler has done since its last wait, and waits until the database has it. A call needs
// it only if it has to wait again after a stored change, since its answer waits for the database anyway.
func (r *Repository) Commit(ctx context.Context) error { return r.core.CommitTransaction(ctx) }

// DoCommit is [Repository.DoWait], and also waits until the database has the db fields of all objects that fn has used,
// including those with latest or save=. So the repeat of a request, which finds its work done, is not confirmed before
// the original is safe. An object that fn calls counts as used. DoCommit cannot be called in a handler.
//
// If the error matches [CodeUnknown], the changes may have been applied, and may or may not survive a crash.
func (r *Repository) DoCommit(ctx context.Context, fn func(ctx context.Context) error) error {
	var used aicore.Footprint
	err := r.DoWait(aicore.CreditedToFunc(ctx, fn), func(ctx context.Context) (err error) {
		used, err = r.core.RunForCommit(ctx, fn)
		return err
	})
	if err != nil {
		return err
	}

	err = r.DoWait(ctx, func(ctx context.Context) error { return r.core.AwaitStored(ctx, used) })
	if err != nil {
		return fmt.Errorf("ai: %w", aicore.NotStored(err))
	}
	return nil
}
