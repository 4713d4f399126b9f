package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/throttle"
)

// resumePauses lie between two looks at the deletions that wait.
var resumePauses = backoff.Doubling{First: 250 * time.Millisecond, Max: 5 * time.Second}

const (
	// idlePause is the time between two looks while no deletion waits. Another process may begin one, and then die.
	idlePause = time.Minute
	// resumeTime limits one attempt to finish one deletion.
	resumeTime = time.Minute
	// restFactor is how many times longer the resumer rests than it has looked at stuck deletions, so that thousands
	// of these do not keep the database busy.
	restFactor = 10
)

// deletionResumer finishes the deletions that have sent hooks, whichever process has begun them. Each process that
// serves Auth has one, on its loop.
type deletionResumer struct {
	u       *AuthUD
	core    *aicore.State
	running map[do.ID]int // the deletions under way in this process, by account

	looking  bool
	hurried  bool          // hooks were sent since the last look began
	pause    time.Duration // before the last look, if deletions were waiting
	next     time.Time     // of the next look
	cancel   func()        // stops its timer
	warnings throttle.Limiter
}

func newDeletionResumer(u *AuthUD) *deletionResumer {
	return &deletionResumer{u: u, core: aicore.Of(u.repo), running: map[do.ID]int{}, cancel: func() {}}
}

// leaveAlone keeps the resumer from an account until the result is called.
func (r *deletionResumer) leaveAlone(account do.ID) (end func()) {
	r.running[account]++
	return func() {
		r.running[account]--
		if r.running[account] == 0 {
			delete(r.running, account)
		}
	}
}

// hurry is called when a deletion sends hooks, most of which run at once.
func (r *deletionResumer) hurry() {
	r.hurried = true
	if !r.looking && r.next.After(r.u.now().Add(resumePauses.First)) {
		r.lookAfter(resumePauses.First)
	}
}

// lookAfter sets the time of the next look. Unlike a game's timer, that does not depend on the running handler's fate.
func (r *deletionResumer) lookAfter(wait time.Duration) {
	r.cancel()
	timer := r.core.Timers.After(wait, r.startLook)
	r.next = r.u.now().Add(wait)
	r.cancel = func() { r.core.Timers.Stop(timer) }
}

func (r *deletionResumer) startLook() {
	if !r.core.Works() || messagerow.ClassIn(r.core.NewestSchema()) == nil {
		r.lookAfter(idlePause)
		return
	}
	if r.hurried {
		r.pause = 0
	}
	r.looking = true
	r.hurried = false

	rest := idlePause
	task := func(ctx context.Context) error {
		rest = r.look(ctx)
		return nil
	}
	r.core.Spawn(&aicore.Handler{What: "resume deletions", Task: task, After: func(error) {
		r.looking = false
		if r.hurried {
			rest = resumePauses.First
		}
		r.lookAfter(rest)
	}})
}

// look finishes the deletions that need wait no longer, and returns the time until the next look.
func (r *deletionResumer) look(ctx context.Context) time.Duration {
	notes, err := r.u.world(ctx).NotesIn(messagerow.Deleting)
	if err == nil && len(notes) == 0 { // the database role reports an outage
		return idlePause
	}

	var wasted time.Duration
	var failure error
	for _, note := range notes {
		if r.running[note.Sender] > 0 || !r.core.Works() {
			continue
		}

		began := r.u.now()
		err := r.resume(ctx, note.Sender)
		if err == nil || isMissing(err) || errors.Is(err, belongings.ErrCalledOff) {
			continue
		}
		wasted += r.u.now().Sub(began)
		if !errors.Is(err, errHooksPending) {
			failure = cmp.Or(failure, fmt.Errorf("%s: %w", note.Sender, err))
		}
	}

	if failure != nil && r.core.Works() && r.warnings.AllowAbout("", r.u.now(), idlePause) {
		r.u.log.Warn("accounts: could not finish a deletion, and will try again", "err", failure)
	}
	r.pause = resumePauses.Next(r.pause)
	return min(max(r.pause, restFactor*wasted), idlePause)
}

// resume goes on with one deletion, and waits for no hook.
func (r *deletionResumer) resume(ctx context.Context, account do.ID) error {
	ctx, cancel := context.WithTimeout(ctx, resumeTime)
	defer cancel()
	u := r.u
	w := u.world(ctx)

	a, err := u.store.byID(ctx, account)
	if isMissing(err) || (err == nil && !a.isBeingDeleted()) {
		return w.EndDeletion(account)
	}
	if err != nil {
		return err
	}

	d, err := w.DeletionOf(account)
	if d == nil {
		return err
	}
	if d.IsStuck(u.now()) && messagerow.BeforeErase.IsIn(w.Schema) {
		return errHooksPending
	}

	known, err := u.newestBelongings(ctx, a)
	if err != nil {
		return err
	}
	return u.eraseAccount(ctx, a, known, 0)
}
