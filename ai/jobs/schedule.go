package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
)

// Schedule is [AddAt] that replaces the job with the same name and key, whatever its state. The new job runs once and has all its
// attempts. An empty key is a key like any other.
//
// It returns the state that the old job was in, or "" if there was none. [Taken] means that an attempt has begun. Its context is
// cancelled with [ErrLease] within a third of a lease, and its result is not recorded.
//
// Like Add, it is a save point, returns when the database has the change, and can be repeated after an unknown outcome. The exception is
// a job that schedules itself with the context of its handler: that does not wait, and takes effect only if the attempt succeeds.
func Schedule[A any](ctx context.Context, r *ai.Repository, name, key string, args A, at time.Time) (was State, err error) {
	text, err := encode(args)
	return change(ctx, r, "schedule", name, key, func(*plan) (*plan, error) { return &plan{args: text, at: at}, err })
}

// Move is [Schedule] with the arguments that the job has. A job that is done or has failed runs again, and a repeating job continues
// from the new time. The error is ai.CodeNoObject if there is no such job.
func Move(ctx context.Context, r *ai.Repository, name, key string, at time.Time) (was State, err error) {
	return change(ctx, r, "move", name, key, func(old *plan) (*plan, error) {
		if old == nil {
			return nil, &ai.Error{Code: ai.CodeNoObject}
		}
		return &plan{args: old.args, at: at, every: old.every, created: old.created}, nil
	})
}

// Cancel removes a job, so that no further attempt begins and its key is free. A job that is done stays. The result and the rules are
// those of [Schedule]: with [Taken] and [Done] it was too late to prevent the work. A job that cancels itself counts as done.
func Cancel(ctx context.Context, r *ai.Repository, name, key string) (was State, err error) {
	return change(ctx, r, "cancel", name, key, func(old *plan) (*plan, error) {
		if old != nil && old.state == Done {
			return old, nil
		}
		return nil, nil
	})
}

// Repeat is [Schedule] for a job that is due at first, at first + every, and so on, until it is cancelled. If first has passed, the job is
// due at once for the latest of these times. Times are cut to milliseconds, and every must be a positive number of them ([ErrConfig]).
//
// If the job already repeats with this period, it keeps its times and only gets the arguments. So a game can call Repeat at each start.
//
// After a run the job is due at the next of its times that has not passed, so an outage is followed by one run. A run that fails for good
// does not end the series.
func Repeat[A any](ctx context.Context, r *ai.Repository, name, key string, args A, first time.Time, every time.Duration) (was State, err error) {
	text, err := encode(args)
	if every <= 0 || every%time.Millisecond != 0 {
		err = fmt.Errorf("%w: the period %s is not a positive number of milliseconds", ErrConfig, every)
	}
	return change(ctx, r, "repeat", name, key, func(old *plan) (*plan, error) {
		switch {
		case err != nil:
			return nil, err
		case old == nil || old.every != every || old.state == Done || old.state == Failed:
			p := &plan{args: text, at: first, every: every}
			p.at = p.latest(r.Now())
			return p, nil
		case old.args != text:
			return &plan{args: text, at: old.at, every: every, created: old.created}, nil
		}
		return old, nil
	})
}

// maxRaces is how often a change may find that a worker or another change was faster.
const maxRaces = 16

// change replaces a job by what edit makes of it. nil stands for no job, and the argument itself for no change.
func change(ctx context.Context, r *ai.Repository, verb, name, key string, edit func(old *plan) (*plan, error)) (was State, err error) {
	if err := cmp.Or(checkName(name), checkKey(verb, name, key)); err != nil {
		return "", err
	}
	checked := func(old *plan) (*plan, error) {
		p, err := edit(old)
		if err == nil && p != nil && p.at.Year() > lastYear {
			err = fmt.Errorf("%w: %s is after the year %d", ErrConfig, p.at.Format(time.DateOnly), lastYear)
		}
		return p, err
	}
	if t, _ := ctx.Value(runKey{}).(*run); t != nil && t.cancel != nil && t.job.Key == name+"/"+key {
		was, err = Taken, t.replan(r.Now(), checked)
	} else {
		for range maxRaces {
			if was, err = changeRow(ctx, r, name, key, checked); !errors.Is(err, errRaced) {
				break
			}
		}
	}
	if err != nil {
		return "", fmt.Errorf("jobs: %s %s/%q: %w", verb, name, key, err)
	}
	return was, nil
}

// changeRow is one try of change.
func changeRow(ctx context.Context, r *ai.Repository, name, key string, edit func(old *plan) (*plan, error)) (was State, err error) {
	row, err := rowOf(ctx, r, name+"/"+key)
	if err != nil {
		return "", err
	}
	var old *plan
	if row.Object != nil {
		old = planOf(row.ID, row.Object)
		was = old.state
	}
	p, err := edit(old)
	if err != nil || p == old {
		return was, err
	}
	var next ai.Row[Job]
	if p != nil {
		next = p.row(name, key, r.Now())
		// An attempt may be under way. The next one waits for its lease, or until its worker gives that up: see release.
		if o := row.Object; (was == Taken || was == Waiting && !o.Holder.IsZero()) && o.Due.After(next.Object.Due) {
			next.Object.Holder, next.Object.Due = o.Holder, o.Due
		}
	}
	return was, replace(ctx, r, row, next)
}

// runKey finds the attempt whose handler has a context.
type runKey struct{}

// replan changes what follows an attempt if it succeeds.
func (t *run) replan(now time.Time, edit func(old *plan) (*plan, error)) error {
	old := t.next
	if !t.replanned {
		old = planOf(t.id, t.job)
		old = cmp.Or(old.following(now), old)
	}
	p, err := edit(old)
	if err == nil && p != old {
		t.next, t.replanned = p, true
	}
	return err
}
