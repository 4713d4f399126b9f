package accounts

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// A restored backup brings back the accounts that were deleted since. The restore locks and marks them, but only the
// running game knows what belongs to them.

var redeletePauses = backoff.Doubling{First: time.Second, Max: 10 * time.Minute}

// quietAttempts is how many failures are not logged, because the game may not have joined yet.
const quietAttempts = 5

// RepeatDeletions deletes the accounts that a restore has marked. It returns when none is left, or ctx ends.
func (s *Service) RepeatDeletions(ctx context.Context) {
	for attempt := 1; sleep.For(ctx, redeletePauses.After(attempt)); attempt++ {
		marked, err := s.markedAccounts(ctx)
		if err != nil { // there is no schema yet, or an outage that the database role reports
			continue
		}

		var failure error
		for _, id := range marked {
			if err := s.deleteAgain(s.Background(ctx), id); err != nil && !admin.IsNotFound(err) {
				failure = fmt.Errorf("%s: %w", id, err)
			}
		}
		if failure == nil || ctx.Err() != nil {
			return
		}
		if attempt > quietAttempts {
			s.Log.Warn("a restored backup has brought back deleted accounts, which stay locked until the game "+
				"deletes them again", "err", failure)
		}
	}
}

func (s *Service) markedAccounts(ctx context.Context) (ids []do.ID, err error) {
	const pageSize = 500

	ctx, cancel := context.WithTimeout(ctx, admin.RequestTime)
	defer cancel()

	schema, err := s.Schema(ctx)
	if err != nil || accountrow.AuthClass(schema) == nil {
		return nil, err
	}

	for after := ""; ; {
		page, err := s.SelectAccounts(ctx, wire.Prefix, accountrow.DeletedPrefix, after, pageSize)
		if err != nil || len(page) == 0 {
			return ids, err
		}
		for _, a := range page {
			ids = append(ids, a.DoID)
			after = a.Key
		}
	}
}

func (s *Service) deleteAgain(r *admin.Request, id do.ID) error {
	ctx, cancel := context.WithTimeout(r.Context(), admin.RequestTime)
	defer cancel()

	a, err := s.LoadAccount(ctx, id)
	if err != nil || a.Ban == nil || a.Ban.Reason != accountrow.BeingDeleted { // an operator has brought it back
		return err
	}
	w, err := r.World()
	if err != nil {
		return err
	}
	set, err := s.stillToDelete(r, w, id)
	if err != nil {
		return err
	}
	return s.erase(r, a, set, func(*belongings.World) error { return nil }) // the next account does not wait
}
