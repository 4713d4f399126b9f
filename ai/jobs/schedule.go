package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/wire"
)

// Schedule is [AddAt] that replaces the job with the same name and key, whatever its state. The new job runs once and has all its
// attempts. An empty key is a key like any other.
//
// It returns the state that the old job was in, or "" if there was none. [Taken] means that an attempt has begun. Its context is
// cancelled with [ErrLease] within a third of a lease, and its last transaction is undone.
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
		case old == nil || old.every != every || old.state == Done || (old.state == Failed && !old.parked):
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

// A job's id has its due time: see jobID. So a job that gets another time gets another row, in one transaction that removes the old one
// if it is unchanged. That also decides each race with a worker, which writes by id and version.

// lastYear is the last one whose times fit into an id.
const lastYear = 2500

// plan says when a job runs, and with what.
type plan struct {
	args    string
	at      time.Time
	every   time.Duration // 0: it runs once
	created time.Time     // zero: it is a new job
	state   State         // of the row that it was read from
	parked  bool          // that row has failed because of its crashes
}

func planOf(id do.ID, o *Job) *plan {
	return &plan{
		args: o.Args, at: dueOf(id), every: periodOf(o), created: o.Created, state: stateOf(o.State),
		parked: isParked(o),
	}
}

// dueOf returns the time for which a job was scheduled, which leases and retries do not change.
func dueOf(id do.ID) time.Time { return time.UnixMilli(id.UnixMilli()).UTC() }

// periodOf reads Job.Name. The period has no column, because a new one would need a migration of every game's database.
func periodOf(o *Job) time.Duration {
	_, text, _ := strings.Cut(o.Name, "/")
	every, err := time.ParseDuration(text)
	if err != nil || every < time.Millisecond {
		return 0
	}
	return every
}

// latest returns the last time of a repeating job that is not after now, or its first time if that is still to come.
func (p *plan) latest(now time.Time) time.Time {
	first, every := p.at.UnixMilli(), p.every.Milliseconds()
	return time.UnixMilli(first + max(0, now.UnixMilli()-first)/every*every)
}

// following returns the plan after a run that ends now, or nil if the job does not repeat.
func (p *plan) following(now time.Time) *plan {
	if p.every == 0 {
		return nil
	}
	return &plan{args: p.args, at: p.latest(now).Add(p.every), every: p.every, created: p.created}
}

// row makes the row of a waiting job.
func (p *plan) row(name, key string, now time.Time) ai.Row[Job] {
	o := do.New[Job]()
	o.Key, o.Name, o.State, o.Args = name+"/"+key, name, Waiting.in(name), p.args
	o.Created, o.Due = stamp(cmp.Or(p.created, now)), stamp(p.at)
	if p.every > 0 {
		period := "/" + p.every.String()
		o.Name = cut(name, maxName-len(period)) + period
	}
	return ai.Row[Job]{ID: jobID(p.at), Object: o}
}

// rowOf returns the row with a Job.Key. It is zero if there is none.
func rowOf(ctx context.Context, r *ai.Repository, key string) (ai.Row[Job], error) {
	rows, err := ai.Query[Job](ctx, r, "Key", key, 1)
	if len(rows) == 0 {
		return ai.Row[Job]{}, err
	}
	return rows[0], nil
}

// errRaced is the error of replace if a row has changed, gone or appeared since it was read.
var errRaced = &ai.Error{Code: ai.CodeConflict, Text: "the job was changed meanwhile"}

// replace removes one row and creates another, and waits until the database has done both or neither.
func replace(ctx context.Context, r *ai.Repository, old, next ai.Row[Job]) error {
	rows, err := replacement(r, old, next)
	if err != nil {
		return err
	}

	_, err = r.Request(ctx, do.ObjectChannel(rows[0].DO), func(c uint32) wire.Body {
		return &wire.Bundle{Context: c, DO: rows[0].DO, Rows: rows}
	})
	// The query that found the old row has sent the handler's earlier changes, so these errors are not theirs.
	if errors.Is(err, ai.CodeUnique) || errors.Is(err, ai.CodeConflict) {
		return errRaced
	}
	return err
}

// replacement returns the writes that put one row in the place of another, if that still has its version. Either row
// may be zero, and both may have the same id.
func replacement(r *ai.Repository, old, next ai.Row[Job]) (rows []wire.DBWrite, err error) {
	if old.Object != nil && old.ID != next.ID {
		rows = append(rows, wire.DBWrite{Kind: wire.DBWriteDelete, DO: old.ID, Class: wire.AnyClass, Row: old.Version})
	}
	if next.Object == nil {
		return rows, nil
	}

	w, err := creation(r, next)
	if old.ID == next.ID {
		w.Kind, w.Row = wire.DBWriteSet, old.Version
	}
	return append(rows, w), err
}

func creation(r *ai.Repository, row ai.Row[Job]) (wire.DBWrite, error) {
	in, err := binding.Bind(row.Object)
	if err != nil {
		return wire.DBWrite{}, err
	}
	class := r.Schema().Class(in.Object().Class().Name())
	if class == nil {
		return wire.DBWrite{}, fmt.Errorf("%w: the cluster has no class of jobs: call jobs.Register", ErrConfig)
	}
	in.SetClass(class)
	var values fields.MapBuilder
	err = in.Entry(&values)
	return wire.DBWrite{Kind: wire.DBWriteCreate, DO: row.ID, Class: class.Number(), Fields: values.Map()}, err
}
