package admin

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// progressTime is how long a request with progress=true waits for the end of a deletion.
const progressTime = 5 * time.Second

// erasure is the deletion of an account. It takes as long as it needs, so it outlasts the request that has started it.
type erasure struct {
	account do.ID
	done    chan struct{}
	err     error // set before done is closed
}

// untilClose returns the request without a time limit. Each question to the cluster still has one.
func (r *Request) untilClose() *Request {
	endless := *r
	endless.Request = r.WithContext(r.server.ctx)
	return &endless
}

// startErasure starts and logs a deletion, or returns the one that is under way.
func (r *Request) startErasure(a account, set *belongings.Set, change Change) *erasure {
	s := r.server
	e := &erasure{account: a.id, done: make(chan struct{})}
	if running, found := s.erasures.LoadOrStore(a.id, e); found {
		return running.(*erasure)
	}
	s.failedErasures.Delete(a.id)

	r = r.untilClose()
	s.Go(func(context.Context) {
		e.err = r.Audit(change, func(*Change) error { return r.erase(a, set) })
		if e.err != nil {
			s.failedErasures.Store(a.id, e.err)
		}
		s.erasures.Delete(a.id)
		close(e.done)
	})
	return e
}

func (r *Request) erase(a account, set *belongings.Set) error {
	w, err := r.world()
	if err != nil {
		return err
	}

	if err := r.deleteByGame(w, a); err != nil {
		return fmt.Errorf("%s %w, so repeat this: %w", a.Name, errPartlyDeleted, err)
	}
	r.server.names.put(a.ID, "")

	if err := r.eraseLeftovers(w, a.id, set.Rows); err != nil {
		const text = "%s is deleted, but entries of the ledger may stay until they expire: %v"
		return Errorf(http.StatusInternalServerError, text, a.Name, err)
	}
	return nil
}

// deleteByGame calls Auth.DeleteAccount. It repeats a call that has run out of time for as long as objects get fewer.
func (r *Request) deleteByGame(w *belongings.World, a account) error {
	for left := math.MaxInt; ; {
		began := time.Now()
		attempt, cancel := r.forBelongings()
		_, failure := r.server.callAuth(attempt, "DeleteAccount", fields.AppendBin(nil, a.id[:]))
		cancel()
		if failure == nil || time.Since(began) < api.BelongingsTime/2 { // the game's clock may be ahead
			return failure
		}

		set, err := r.stillToDelete(w, a.id)
		switch {
		case isNotFound(err):
			return nil
		case err != nil:
			return err
		case len(set.Rows) >= left:
			return failure
		}
		left = len(set.Rows)

		// This has no time limit, so the next call has all of its time for objects.
		if err := w.EraseTraces(a.id, set.Rows); err != nil {
			return err
		}
	}
}

// stillToDelete erases the entries of an account whose deletion has begun, and returns its belongings. Status 404 means
// that the deletion has ended.
func (r *Request) stillToDelete(w *belongings.World, id do.ID) (*belongings.Set, error) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTime)
	defer cancel()

	a, err := r.server.loadAccount(ctx, id)
	if err != nil {
		return nil, err
	}
	if a.Ban == nil {
		return nil, Errorf(http.StatusConflict, "%s is not being deleted", a.Name)
	}

	if err := w.EraseTraces(id, nil); err != nil { // as in the game, before the list is made
		return nil, err
	}

	r, stop := r.forBelongings()
	defer stop()
	set, err := r.belongings(w, a)
	if err != nil {
		return nil, Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	return set, nil
}

// eraseLeftovers erases the entries of a deleted account. A game that was built with release 0.4.0 leaves them all.
func (r *Request) eraseLeftovers(w *belongings.World, account do.ID, rows []*belongings.Row) error {
	if !w.Schema.HasLedger() {
		return nil
	}
	if err := r.server.flushRows(w); err != nil {
		return err
	}

	filter := ledger.Filter{Owner: account, Objects: belongings.IDs(rows), Limit: 1}
	left, err := r.server.Database.Ledger(r.Context(), filter)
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
func (r *Request) awaitErasure(e *erasure, answer api.AccountDeletion) (any, error) {
	var report <-chan time.Time
	if r.Param("progress") == "true" || r.Param("after") != "" {
		report = time.After(progressTime)
	}

	for {
		select {
		case <-e.done:
			answer.Deleted = true
			return answer, e.err
		case <-report:
		}

		progress, err := r.progressOf(e.account)
		if err == nil {
			answer.Progress = progress
			return answer, nil
		}
		report = time.After(progressTime) // if the database stays away, the deletion fails, too
	}
}

func (r *Request) progressOf(account do.ID) (*api.DeletionProgress, error) {
	r, cancel := r.forBelongings()
	defer cancel()
	w, err := r.world()
	if err != nil {
		return nil, err
	}

	progress := &api.DeletionProgress{Next: account.String()}
	progress.Objects, err = w.CountNaming(account)
	if err != nil {
		return nil, err
	}

	newest, err := r.server.Database.Ledger(r.Context(), ledger.Filter{Owner: account, Limit: 1})
	if len(newest) > 0 {
		progress.Ledger = newest[0].Time()
	}
	return progress, err
}

// followErasure answers a request with after. It starts nothing.
func (r *Request) followErasure() (any, error) {
	id, err := r.ID("after")
	if err != nil {
		return nil, err
	}
	if e, found := r.server.erasures.Load(id); found {
		return r.awaitErasure(e.(*erasure), api.AccountDeletion{})
	}
	if err, found := r.server.failedErasures.Load(id); found {
		return nil, err.(error)
	}

	a, err := r.server.loadAccount(r.Context(), id)
	switch {
	case isNotFound(err):
		return api.AccountDeletion{Deleted: true}, nil
	case err != nil:
		return nil, err
	}
	return nil, Errorf(http.StatusConflict, "this daemon is not deleting %s: repeat the deletion", a.Name)
}
