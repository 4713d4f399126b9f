package accounts

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// progressTime is how long a request with progress=true waits for the end of a deletion.
const progressTime = 5 * time.Second

// erasure is the deletion of an account. It takes as long as it needs, so it outlasts the request that has started it.
type erasure struct {
	account admin.Account
	waits   chan struct{} // closed when the game has begun to wait for hooks
	done    chan struct{}
	err     error // set before done is closed
}

// untilClose returns the request without a time limit. Each question to the cluster still has one.
func untilClose(r *admin.Request) *admin.Request {
	endless := *r
	endless.Request = r.WithContext(r.Server.Lifetime())
	return &endless
}

// startErasure starts and logs a deletion, or returns the one that is under way.
func (s *Service) startErasure(r *admin.Request, a admin.Account, set *belongings.Set, change admin.Change) *erasure {
	e := &erasure{account: a, waits: make(chan struct{}), done: make(chan struct{})}
	if running, found := s.erasures.LoadOrStore(a.DoID, e); found {
		earlier := running.(*erasure)
		if a.Ban != nil || !earlier.endsCalledOff() {
			return earlier
		}
		return s.startErasure(r, a, set, change)
	}
	s.failedErasures.Delete(a.DoID)

	r = untilClose(r)
	s.Go(func(context.Context) {
		e.err = r.Audit(change, func(*admin.Change) error {
			return s.erase(r, a, set, func(w *belongings.World) error {
				close(e.waits)
				return s.followGame(r, w, a.DoID)
			})
		})
		if e.err != nil {
			s.failedErasures.Store(a.DoID, e.err)
		}
		s.erasures.Delete(a.DoID)
		close(e.done)
	})
	return e
}

// erase has the game delete an account. If the game goes on by itself, because hooks are pending, erase calls follow.
func (s *Service) erase(
	r *admin.Request, a admin.Account, set *belongings.Set, follow func(*belongings.World) error,
) error {
	w, err := r.World()
	if err != nil {
		return err
	}

	if err := s.deleteByGame(r, w, a); err != nil {
		if !waitsForHooks(w, a.DoID, err) {
			return fmt.Errorf("%s %w, so repeat this: %w", a.Name, admin.ErrPartlyDeleted, err)
		}
		if err := follow(w); err != nil {
			return err
		}
	}
	s.NoteName(a.ID, "")

	if err := s.eraseLeftovers(r, w, a.DoID, set.Rows); err != nil {
		const text = "%s is deleted, but entries of the ledger may stay until they expire: %v"
		return admin.Errorf(http.StatusInternalServerError, text, a.Name, err)
	}
	return nil
}

// deleteByGame calls Auth.DeleteAccount. It repeats a call that has run out of time for as long as objects get fewer.
func (s *Service) deleteByGame(r *admin.Request, w *belongings.World, a admin.Account) error {
	for left := math.MaxInt; ; {
		began := time.Now()
		attempt, cancel := r.ForBelongings()
		_, failure := s.callAuth(attempt, "DeleteAccount", fields.AppendBin(nil, a.DoID[:]))
		cancel()
		if failure == nil || time.Since(began) < api.BelongingsTime/2 { // the game's clock may be ahead
			return failure
		}

		set, err := s.stillToDelete(r, w, a.DoID)
		switch {
		case admin.IsNotFound(err):
			return nil
		case err != nil:
			return err
		case len(set.Rows) >= left:
			return failure
		}
		left = len(set.Rows)

		// This has no time limit, so the next call has all of its time for objects.
		if err := w.EraseTraces(a.DoID, set.Rows); err != nil {
			return err
		}
	}
}

// stillToDelete erases the entries of an account whose deletion has begun, and returns its belongings. Status 404 means
// that the deletion has ended.
func (s *Service) stillToDelete(r *admin.Request, w *belongings.World, id do.ID) (*belongings.Set, error) {
	ctx, cancel := context.WithTimeout(r.Context(), admin.RequestTime)
	defer cancel()

	a, err := s.LoadAccount(ctx, id)
	if err != nil {
		return nil, err
	}
	if a.Ban == nil {
		return nil, admin.Errorf(http.StatusConflict, "%s is not being deleted", a.Name)
	}

	if err := w.EraseTraces(id, nil); err != nil { // as in the game, before the list is made
		return nil, err
	}

	r, stop := r.ForBelongings()
	defer stop()
	set, err := s.belongings(r, w, a)
	if err != nil {
		return nil, admin.Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	return set, nil
}

// eraseLeftovers erases the ledger's entries that the game has missed. Some are written after its last erasure. Others
// are about rows that a call deleted before it ran out of time, and that the repeated call no longer knew.
func (s *Service) eraseLeftovers(r *admin.Request, w *belongings.World, account do.ID, rows []*belongings.Row) error {
	if !persist.HasLedger(w.Schema) {
		return nil
	}
	if err := s.flushRows(w); err != nil {
		return err
	}

	filter := ledger.Filter{Owner: account, Objects: belongings.IDs(rows), Limit: 1}
	left, err := s.Database.Ledger(r.Context(), filter)
	if err != nil {
		return err
	}

	var gone []*belongings.Row
	if len(left) > 0 {
		ctx, cancel := context.WithTimeout(r.Context(), api.BelongingsTime)
		defer cancel()
		gone, err = w.AwaitGone(ctx, rows)
		if err != nil {
			return err
		}
	}
	return w.EraseTraces(account, gone)
}

// awaitErasure completes an answer with the end of a deletion, or with its progress if the request takes that.
func awaitErasure(r *admin.Request, e *erasure, answer api.AccountDeletion) (any, error) {
	var report <-chan time.Time
	if r.Param("progress") == "true" || r.Param("after") != "" {
		report = time.After(progressTime)
	}

	waits := e.waits
	var again <-chan time.Time
	for {
		select {
		case <-e.done:
			answer.Deleted = true
			return answer, e.err
		case <-waits:
			waits, again = nil, time.After(0)
			continue
		case <-again:
			if err := waitOf(r, e.account); err != nil { // a script with many accounts goes on to the next
				return nil, err
			}
			again = time.After(followPauses.Max)
			continue
		case <-report:
		}

		progress, err := progressOf(r, e.account.DoID)
		if err == nil {
			answer.Progress = progress
			return answer, nil
		}
		report = time.After(progressTime) // if the database stays away, the deletion fails, too
	}
}

func progressOf(r *admin.Request, account do.ID) (*api.DeletionProgress, error) {
	r, cancel := r.ForBelongings()
	defer cancel()
	w, err := r.World()
	if err != nil {
		return nil, err
	}

	progress := &api.DeletionProgress{Next: account.String()}
	progress.Objects, err = w.CountNaming(account)
	if err != nil {
		return nil, err
	}

	newest, err := r.Server.Database.Ledger(r.Context(), ledger.Filter{Owner: account, Limit: 1})
	if len(newest) > 0 {
		progress.Ledger = newest[0].Time()
	}
	return progress, err
}

// followErasure answers a request with after. It starts nothing.
func (s *Service) followErasure(r *admin.Request) (any, error) {
	id, err := r.ID("after")
	if err != nil {
		return nil, err
	}
	if e, found := s.erasures.Load(id); found {
		return awaitErasure(r, e.(*erasure), api.AccountDeletion{})
	}
	if err, found := s.failedErasures.Load(id); found {
		return nil, err.(error)
	}

	a, err := s.LoadAccount(r.Context(), id)
	switch {
	case admin.IsNotFound(err):
		return api.AccountDeletion{Deleted: true}, nil
	case err != nil:
		return nil, err
	}
	return nil, admin.Errorf(http.StatusConflict, "this daemon is not deleting %s: repeat the deletion", a.Name)
}
