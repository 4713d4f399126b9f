package chaos

import (
	"errors"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest/internal/control"
)

// deletionsSince is the first release whose worlds delete accounts. A test from before it may add up goods without
// knowing of that.
const deletionsSince = "0.8.0"

// operatorPause is the time between two looks at the answer to an operator's call.
const operatorPause = 50 * time.Millisecond

// deletion is an operator who deletes an account, and repeats that after each failure.
type deletion struct {
	user    *user
	account do.ID

	previewed bool                   // the belongings are known
	outcome   func() ([]byte, error) // of the call that is under way; nil: none is
	retryAt   time.Time
	err       error // of the last attempt
}

// beginDeletion does not wait, so the following steps meet the deletion under way.
func (w *world) beginDeletion(u *user) {
	if !u.logIn(loginWait) {
		return
	}
	account := u.session.client.Session().Account
	if !w.data.has(account) { // the game has its own logins
		return
	}

	w.note("an operator deletes the account of %s", u.name)
	w.deletion = &deletion{user: u, account: account}
	w.data.watch(account)
}

// continueDeletion takes the answer to the operator's last call, and makes the next one. It reports whether the
// account is still to be deleted.
func (w *world) continueDeletion() (pending bool) {
	d := w.deletion
	if d == nil || !w.data.has(d.account) {
		return false
	}

	if d.outcome != nil {
		result, err := d.outcome()
		if errors.Is(err, control.ErrPending) {
			return true
		}
		d.outcome = nil

		if err != nil {
			d.err, d.retryAt = err, w.Now().Add(time.Second)
		} else if !d.previewed {
			d.previewed = true
			w.data.watchListed(result)
		}
	}

	switch {
	case w.Now().Before(d.retryAt):
	case d.previewed:
		d.outcome = w.control.CallAuth("DeleteAccount", d.account)
	default:
		d.outcome = w.control.CallAuth("Belongings", d.account)
	}
	return true
}

// finishDeletion waits until the account is gone, and lets its player start anew. No fault is under way.
func (w *world) finishDeletion() {
	d := w.deletion
	if d == nil {
		return
	}

	if !w.await(patience, func() bool { return !w.data.has(d.account) }) {
		const text = "the account of %s cannot be deleted, although no fault is under way: %v"
		w.t.stop("deletion", text, d.user.name, d.err)
	}
	w.mustLogIn(d.user)
}

// isDeletion reports whether a step deletes an account.
func (s step) isDeletion() bool {
	return s.Event != nil && s.Event.action == "" && s.Event.fault == deleteAccount
}
