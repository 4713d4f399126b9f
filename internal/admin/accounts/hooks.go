package accounts

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// The game finishes a deletion that waits for its hooks. A daemon only tells operators about it.

var (
	// followPauses lie between two looks at an account whose deletion waits.
	followPauses = backoff.Doubling{First: 250 * time.Millisecond, Max: 5 * time.Second}
	// skippedPauses lie between two looks for hooks that a deletion has given up on.
	skippedPauses = backoff.Doubling{First: time.Second, Max: time.Minute}
)

// waitsForHooks reports whether a call of DeleteAccount has failed only because hooks have not run yet.
func waitsForHooks(w *belongings.World, account do.ID, failure error) bool {
	if strings.Contains(failure.Error(), belongings.WaitsFor) {
		return true
	}

	// The call may have run out of time while hooks were running.
	d, err := w.DeletionOf(account)
	return err == nil && d != nil && len(d.Awaited) > 0
}

// endsCalledOff is for the erasure of an account that was seen without its lock. It gives followGame the time to notice
// that, and reports whether it has.
func (e *erasure) endsCalledOff() bool {
	select {
	case <-e.waits:
	default:
		return false
	}

	select {
	case <-e.done:
		return e.err != nil
	case <-time.After(2 * followPauses.Max):
		return false
	}
}

// followGame waits until the game has finished a deletion by itself, or that is called off.
func (s *Service) followGame(r *admin.Request, w *belongings.World, account do.ID) error {
	for pause := followPauses.First; sleep.For(r.Context(), pause); pause = followPauses.Next(pause) {
		switch err := w.CheckLock(account); {
		case errors.Is(err, belongings.ErrDeleted):
			_ = s.logSkipped(r) // after an error, LogSkippedHooks does it
			return nil
		case errors.Is(err, belongings.ErrCalledOff):
			return admin.Errorf(http.StatusConflict, "%s", belongings.ErrCalledOff.Text)
		}
	}
	return fmt.Errorf("the daemon has stopped, and the game goes on with the deletion: the account %w",
		admin.ErrPartlyDeleted)
}

// waitOf returns the error that tells an operator what a deletion waits for. It is nil if that is nothing, or unknown.
func waitOf(r *admin.Request, a admin.Account) error {
	r, cancel := r.ForBelongings()
	defer cancel()
	w, err := r.World()
	if err != nil {
		return nil
	}

	d, _ := w.DeletionOf(a.DoID) // the caller asks again
	if d == nil || len(d.Awaited) == 0 {
		return nil
	}
	return admin.Errorf(http.StatusConflict, "%s is locked, and %s", a.Name, d.Describe(true))
}

// LogSkippedHooks tells the audit log of each deletion that has gone on without its hooks, until ctx ends.
func (s *Service) LogSkippedHooks(ctx context.Context) {
	for attempt := 1; sleep.For(ctx, skippedPauses.After(attempt)); attempt++ {
		_ = s.logSkipped(s.Background(ctx)) // there is no schema yet, or an outage that the database role reports
	}
}

// logSkipped replaces the game's notes by entries of the audit log. An entry's id follows from its note, so it is
// there once, whichever daemons write it.
func (s *Service) logSkipped(r *admin.Request) error {
	r, cancel := r.ForBelongings()
	defer cancel()
	w, err := r.World()
	if err != nil {
		return err
	}
	notes, err := w.NotesIn(messagerow.Skipped)
	if err != nil {
		return err
	}

	for _, note := range notes {
		change := admin.Change{Action: "account skip hooks", Target: note.SenderHandler}
		change.Old = json.RawMessage(note.Args)
		key := binary.BigEndian.Uint64(note.ID[8:])
		if err := s.AuditGame(r.Context(), change.Of(note.Sender), note.Due, key); err != nil {
			return err
		}
		if err := w.DropMessages(note); err != nil && !belongings.IsStale(err) {
			return err
		}
	}
	return nil
}
