package jobs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/crashes"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

// run is one attempt at a job by this worker. Its owner is the loop.
type run struct {
	h       *handler
	id      do.ID
	row     uint64 // version of what this worker wrote last
	job     *Job   // the same
	until   time.Time
	cancel  context.CancelCauseFunc // nil before the handler runs
	pending bool                    // the lease is being prolonged
	gone    bool                    // its row was removed: the job was moved or cancelled

	renewing bool // the write that prolongs the lease has left, and has no answer yet
	ending   bool // the handler has returned nil, and the end of the job is part of its last transaction

	attempt uint32 // Job.Tries since this worker took the job
	spared  bool   // the run was undone through no fault of its own before it had any effect, and is no attempt

	suspect   bool              // the job may have crashed a worker, so it runs alone
	admission *aicore.Admission // nil: the job has not asked for one yet

	replanned bool  // the handler has moved or cancelled its own job
	next      *plan // with replanned: what follows if it succeeds; nil: nothing
}

// detached returns the values of a row that was read. A run changes its job in other handlers, which dev mode would
// blame on the handler that has read the row.
func detached(row *Job) *Job {
	o := do.New[Job]()
	o.Key, o.Name, o.State, o.Args = row.Key, row.Name, row.State, row.Args
	o.Created, o.Due, o.Tries = row.Created, row.Due, row.Tries
	o.Holder, o.Error = row.Holder, row.Error
	return o
}

// begin takes a job and runs it. It does not wait.
func (w *Worker) begin(t *run) {
	w.running[t.id] = t
	// Do only fails when the repository is closed.
	_ = w.r.Do(func(ctx context.Context) error {
		mine, err := w.take(ctx, t)
		if err != nil && !errors.Is(err, ai.ErrClosed) {
			w.cfg.Log.Warn("jobs: could not claim a job", "job", t.job.Key, "do", t.id, "err", err)
		}
		if mine && !t.suspect {
			mine = w.enter(ctx, t) == nil // it only fails when the repository is closed
		}
		if !mine {
			w.over(t)
			return nil
		}
		w.perform(t)
		return nil
	})
}

// over removes a run and makes room for others.
func (w *Worker) over(t *run) {
	t.admission.End()
	delete(w.running, t.id)
	w.fill()
	if w.full && len(w.found) == 0 && len(w.running) <= w.cfg.Concurrency/2 {
		w.Look()
	}
}

// take writes this worker into the job's row, if the row is still as it was found. mine reports whether there is something
// to do.
func (w *Worker) take(ctx context.Context, t *run) (mine bool, err error) {
	text, record := crashesOf(t.job)
	switch {
	case record.Parks(w.runner()):
		t.job.Error = crashes.Join(crashes.Parked, record, maxError)
		return false, w.write(ctx, t, Failed.in(t.h.name), w.r.Now())
	case int(t.job.Tries) >= t.h.policy.Attempts: // the worker of the last attempt died
		t.job.Error = crashes.Join(unended+text, record, maxError)
		return false, w.write(ctx, t, Failed.in(t.h.name), w.r.Now())
	case record.Delay(w.runner()) > 0: // a later look finds it again
		return false, nil
	}

	t.suspect = isSuspect(t.job)
	if t.suspect {
		if err := w.enter(ctx, t); err != nil {
			return false, err
		}
		t.job.Error = crashes.Join(text, record.Begin(w.runner()), maxError)
	}

	now := w.r.Now()
	t.job.Tries++
	t.attempt = t.job.Tries
	err = w.write(ctx, t, Taken.in(t.h.name), now.Add(w.cfg.Lease))
	if err == nil {
		t.until = now.Add(w.cfg.Lease)
		t.h.stats.taken.Add(1)
		return true, nil
	}
	if errors.Is(err, ai.CodeConflict) || errors.Is(err, ai.CodeNoObject) {
		return false, nil // another worker was faster
	}
	return false, err // if the write was done all the same, the lease will end
}

// write stores the job with another state and time. If that ends it and another run follows, it stores that one instead.
func (w *Worker) write(ctx context.Context, t *run, state string, due time.Time) (err error) {
	t.job.State, t.job.Due, t.job.Holder = state, stamp(due), w.id
	if t.spared {
		t.job.Tries = t.attempt - 1
	}
	if p := t.following(stateOf(state), due); p != nil {
		next := p.row(t.h.name, t.key(), due)
		next.Object.Error = t.job.Error
		err = replace(ctx, w.r, ai.Row[Job]{ID: t.id, Version: t.row, Object: t.job}, next)
	} else {
		var row uint64
		if row, err = ai.Store(ctx, w.r, t.id, t.job, t.row); err == nil {
			t.row = row
		}
	}
	t.gone = t.gone || errors.Is(err, ai.CodeNoObject)
	if err == nil && state == Failed.in(t.h.name) {
		t.h.stats.failed.Add(1)
		w.cfg.Log.Error("jobs: failed", "job", t.job.Key, "do", t.id, "attempts", t.job.Tries, "err", t.job.Error)
	}
	return err
}

// key returns the key that the job was added with.
func (t *run) key() string { return strings.TrimPrefix(t.job.Key, t.h.name+"/") }

// following returns the run that follows if the job gets a state now, or nil.
func (t *run) following(s State, now time.Time) *plan {
	switch {
	case s == Done && t.replanned:
		return t.next
	case s == Done || (s == Failed && !isParked(t.job)):
		return planOf(t.id, t.job).following(now)
	}
	return nil
}

// perform runs the job as a handler of its own, so that its failure undoes what it changed. Unless the job has ended in
// the last transaction of that handler, it then stores the result.
func (w *Worker) perform(t *run) {
	parent, cancel := context.WithCancelCause(context.WithValue(context.Background(), runKey{}, t))
	limited, stop := context.WithTimeout(parent, t.h.policy.Timeout)
	t.cancel = cancel
	task := Task{
		ID: t.id, Name: t.h.name, Key: t.key(), Attempt: int(t.job.Tries),
		Last: int(t.job.Tries) >= t.h.policy.Attempts, Created: t.job.Created,
	}
	args := t.job.Args
	effects := &aicore.JobRun{
		Pause:  func(ctx context.Context) { w.pause(ctx, t) },
		Resume: func(ctx context.Context) { w.resume(ctx, t) },
	}
	t.h.stats.running.Add(1)
	err := w.r.DoThen(limited, func(ctx context.Context) error {
		t.replanned, t.ending = false, false // after a conflict the handler runs again
		effects.Attach(ctx)
		if err := t.h.run(ctx, task, args); err != nil || !effects.HasUnsent() {
			return err
		}
		return w.endWith(effects, t)
	}, func(err error) {
		blameless := isConflict(err) || (t.ending && wire.HasCode(err, wire.Code.Temporary))
		t.spared = blameless && !effects.HasActed() && t.conflicts() < maxSpared
		if cause := context.Cause(parent); err != nil && cause != nil {
			err = fmt.Errorf("%w: %w", cause, err)
		}
		stop()
		cancel(nil)
		t.cancel = nil
		t.h.stats.running.Add(-1)
		// If the result cannot be stored, the lease ends.
		_ = w.r.Do(func(ctx context.Context) error {
			defer w.over(t)
			w.end(ctx, t, err)
			return nil
		})
	})
	if err != nil {
		stop()
		cancel(nil)
	}
}

// endWith adds the end of a job to the last transaction of its handler. The database refuses that transaction if the
// job's row has changed, as when another worker has taken the job, so only one attempt counts.
func (w *Worker) endWith(effects *aicore.JobRun, t *run) error {
	t.ending = true
	taken := ai.Row[Job]{ID: t.id, Version: t.row, Object: t.job}
	if t.renewing { // the handler cannot wait for the answer, and the renewal is ahead of its transaction
		taken.Version++
	}

	now := w.r.Now()
	next := ai.Row[Job]{ID: t.id, Object: detached(t.job)}
	next.Object.State, next.Object.Due, next.Object.Error = doneOn(t.h.name, now), stamp(now), ""
	if p := t.following(Done, now); p != nil {
		next = p.row(t.h.name, t.key(), now)
	}

	rows, err := replacement(w.r, taken, next)
	if err != nil {
		return err
	}
	return effects.WriteRows(next.Object.Class(), rows)
}

// end stores the result of an attempt, unless its last transaction has.
func (w *Worker) end(ctx context.Context, t *run, failure error) {
	if t.ending && failure == nil {
		t.h.stats.ended(Done)
		return
	}
	if t.gone {
		w.release(ctx, t)
		return
	}
	now := w.r.Now()
	state, due := doneOn(t.h.name, now), now
	switch {
	case failure == nil:
		t.job.Error = ""
	case t.spared:
		state, due = Retried.in(t.h.name), now.Add(w.noteConflict(t, failure))
	case int(t.job.Tries) >= t.h.policy.Attempts || errors.Is(failure, ErrPermanent):
		t.job.Error = cut(failure.Error(), maxError) // with no count, so Retry and the next run of a series start anew
		state = Failed.in(t.h.name)
	default:
		if isConflict(failure) && t.conflicts() >= maxSpared {
			t.countConflict(failure) // or the next attempt would be spared again
		} else {
			t.job.Error = cut(failure.Error(), maxError)
		}

		pause := t.h.policy.pause(int(t.job.Tries), random().Float64())
		state, due = Retried.in(t.h.name), now.Add(pause)
		w.cfg.Log.Warn("jobs: attempt failed",
			"job", t.job.Key, "do", t.id, "attempt", t.job.Tries, "again_in", pause, "err", failure)
	}
	for {
		err := w.settle(ctx, t, state, due)
		switch {
		case err == nil:
			t.h.stats.ended(stateOf(state))
			return
		case errors.Is(err, ai.ErrClosed):
			return
		case t.gone:
			w.release(ctx, t)
			return
		}
		w.cfg.Log.Warn("jobs: could not record the outcome of an attempt", "job", t.job.Key, "do", t.id, "err", err)
		if !wire.HasCode(err, wire.Code.Temporary) { // during an outage, no other worker can take the job either
			t.h.stats.lost.Add(1) // another worker has it, or will have it after the lease
			return
		}
		if w.r.Sleep(ctx, 200*time.Millisecond) != nil {
			return
		}
	}
}

// release ends an attempt whose job was moved or cancelled. A moved job need not wait for the rest of the lease any more.
func (w *Worker) release(ctx context.Context, t *run) {
	row, err := rowOf(ctx, w.r, t.job.Key)
	if o := row.Object; o != nil && o.Holder == w.id && o.State == Waiting.in(t.h.name) {
		o.Holder, o.Due = do.ID{}, dueOf(row.ID).Add(time.Millisecond) // the id has the time rounded down
		_, err = ai.Store(ctx, w.r, row.ID, o, row.Version)
	}
	if err != nil {
		w.cfg.Log.Debug("jobs: could not release a job, which will wait for the end of its lease", "job", t.job.Key, "do", t.id, "err", err)
	}
}

// settle stores the end of a job, if it is still this worker's. It repeats a write of unknown outcome, since the row then
// tells the outcome.
func (w *Worker) settle(ctx context.Context, t *run, state string, due time.Time) error {
	text := t.job.Error
	err := w.write(ctx, t, state, due)
	for errors.Is(err, ai.CodeConflict) {
		var mine bool
		if mine, err = w.reload(ctx, t); err != nil {
			return err
		}
		if !mine {
			return ErrLease
		}
		if t.job.State == state || stateOf(t.job.State) == Done { // a transaction of unknown outcome may have ended it
			return nil
		}
		t.job.Error = text
		err = w.write(ctx, t, state, due)
	}
	if errors.Is(err, ai.CodeNoObject) {
		return ErrLease
	}
	return err
}

// reload reads the row again. mine reports whether this worker wrote it last.
func (w *Worker) reload(ctx context.Context, t *run) (mine bool, err error) {
	now, err := ai.Load[Job](ctx, w.r, t.id)
	switch {
	case errors.Is(err, ai.CodeNoObject):
		t.gone = true
		return false, nil
	case err != nil:
		return false, err
	}
	gaveBack := t.spared && stateOf(now.Object.State) == Retried && now.Object.Tries == t.attempt-1
	if now.Object.Holder != w.id || now.Object.Tries != t.attempt && !gaveBack {
		return false, nil // writes with its old version would always be refused
	}
	t.row, t.job = now.Version, detached(now.Object)
	return true, nil
}

// prolong renews the leases of the running jobs, each in a handler of its own.
func (w *Worker) prolong(context.Context) error {
	for _, id := range slices.SortedFunc(maps.Keys(w.running), do.ID.Compare) {
		t := w.running[id]
		if t.cancel == nil || t.pending {
			continue
		}
		t.pending = true
		_ = w.r.Do(func(ctx context.Context) error {
			defer func() { t.pending = false }()
			w.prolongOne(ctx, t)
			return nil
		})
	}
	return nil
}

// prolongOne renews a lease. A run is cancelled if its lease has ended, or if another worker has taken the job.
func (w *Worker) prolongOne(ctx context.Context, t *run) {
	ctx, stop := context.WithTimeout(ctx, w.cfg.Lease/3)
	defer stop()
	if t.cancel == nil || t.ending { // a renewal could overtake the end of the job, which would then be refused
		return
	}

	until := w.r.Now().Add(w.cfg.Lease)
	t.renewing = true
	err := w.write(ctx, t, Taken.in(t.h.name), until)
	t.renewing = false

	mine := true
	if errors.Is(err, ai.CodeConflict) {
		// The lease may have been renewed without an answer.
		if mine, err = w.reload(ctx, t); err == nil {
			until = t.job.Due
		}
	}
	switch {
	case t.cancel == nil: // it ended meanwhile
	case err == nil && mine:
		t.until = until
	case err == nil || errors.Is(err, ai.CodeNoObject) || w.r.Now().After(t.until):
		t.cancel(ErrLease)
	}
}

// pause returns how long to wait after an attempt. The pause begins at Backoff and doubles with each attempt up to Longest.
// Half of it is random, so that jobs that failed together do not come back together.
func (p Policy) pause(attempt int, chance float64) time.Duration {
	d := backoff.Doubling{First: p.Backoff, Max: p.Longest}.After(max(attempt, 1))
	return d/2 + time.Duration(chance*float64(d/2))
}

// cut shortens s to at most n bytes, and to whole characters.
func cut(s string, n int) string {
	if len(s) > n {
		s = s[:n]
	}
	return strings.ToValidUTF8(s, "")
}
