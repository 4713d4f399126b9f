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
	"github.com/otpd/otpd/wire"
)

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
}

func planOf(id do.ID, o *Job) *plan {
	return &plan{args: o.Args, at: dueOf(id), every: periodOf(o), created: o.Created, state: stateOf(o.State)}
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

// replace removes one row and creates another, and waits until the database has done both or neither. Either may be zero. ai.Insert
// cannot be used, since it chooses the id.
func replace(ctx context.Context, r *ai.Repository, old, next ai.Row[Job]) error {
	var rows []wire.DBWrite
	if old.Object != nil {
		rows = append(rows, wire.DBWrite{Kind: wire.DBWriteDelete, DO: old.ID, Class: wire.AnyClass, Row: old.Version})
	}
	if next.Object != nil {
		w, err := creation(r, next)
		if err != nil {
			return err
		}
		rows = append(rows, w)
	}
	_, err := r.Request(ctx, do.ObjectChannel(rows[0].DO), func(c uint32) wire.Body {
		return &wire.Bundle{Context: c, DO: rows[0].DO, Rows: rows}
	})
	// The query that found the old row has sent the handler's earlier changes, so these errors are not theirs.
	if errors.Is(err, ai.CodeUnique) || errors.Is(err, ai.CodeConflict) {
		return errRaced
	}
	return err
}

func creation(r *ai.Repository, row ai.Row[Job]) (wire.DBWrite, error) {
	in, err := do.Bind(row.Object)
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
