package jobs

import (
	"context"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/crashes"
)

// A job whose last attempt has not ended may have hung or crashed its worker. So it is a suspect: it runs alone, with a
// record in its row. See package crashes.
//
// A job spends most of its time in Sleep or Offload, and a process that ends then was probably killed. So during these
// waits the record is withdrawn, and other jobs and messages run.

// unended begins the error of a job whose worker has died in the last attempt that its policy allows.
const unended = "the last attempt did not end: "

// runner describes this worker in the records of crashes.
func (w *Worker) runner() crashes.Runner {
	uptime := w.r.Now().Sub(time.UnixMilli(w.id.UnixMilli()))
	return crashes.Runner{Build: aicore.Of(w.r).BuildID(), Process: w.id.String(), Uptime: uptime}
}

// isSuspect reports whether a job that was found has to run alone. The next run of a series has the last one's error.
func isSuspect(o *Job) bool {
	text, record := crashes.Split(o.Error)
	return stateOf(o.State) == Taken || !record.IsZero() || strings.HasPrefix(text, unended)
}

// isParked reports whether a job is not tried any more because of its crashes.
func isParked(o *Job) bool {
	text, _ := crashes.Split(o.Error)
	return stateOf(o.State) == Failed && text == crashes.Parked
}

// crashesOf returns the last error and the crashes of a job that was found. One that was parked has been retried, and
// starts anew.
func crashesOf(o *Job) (text string, record crashes.Record) {
	if text, record = crashes.Split(o.Error); text == crashes.Parked {
		return "", crashes.Record{}
	}
	return text, record
}

// enter waits until the job may run.
func (w *Worker) enter(ctx context.Context, t *run) (err error) {
	t.admission, err = aicore.Of(w.r).Isolation.Enter(ctx, t.suspect)
	return err
}

// pause is called in the job's handler before it sleeps or offloads something.
func (w *Worker) pause(ctx context.Context, t *run) {
	if t.suspect {
		w.rewriteCrashes(ctx, t, crashes.Record.Withdraw)
	}
	t.admission.End()
}

// resume is called after such a wait. If ctx has ended, the handler goes on without a record.
func (w *Worker) resume(ctx context.Context, t *run) {
	if w.enter(ctx, t) == nil && t.suspect {
		w.rewriteCrashes(ctx, t, crashes.Record.Begin)
	}
}

// rewriteCrashes changes the record of a running job, and stores it by a renewal of the lease. If that fails, the next
// renewal stores it.
func (w *Worker) rewriteCrashes(ctx context.Context, t *run, edit func(crashes.Record, crashes.Runner) crashes.Record) {
	rewrite := func(ctx context.Context) error {
		for t.pending {
			if err := w.r.Sleep(ctx, time.Millisecond); err != nil {
				return err
			}
		}
		if t.cancel == nil {
			return nil
		}

		text, record := crashes.Split(t.job.Error)
		t.job.Error = crashes.Join(text, edit(record, w.runner()), maxError)

		t.pending = true
		w.prolongOne(ctx, t)
		t.pending = false
		return nil
	}

	// The write needs a handler of its own, since it is no effect of the job. The job's next wait meets the same error.
	_ = aicore.Of(w.r).RunAll(ctx, "record a job", []func(context.Context) error{rewrite})
}

// revive lets the jobs of a name wait again that other builds have parked.
func (w *Worker) revive(ctx context.Context, h *handler) error {
	const pageSize = 100

	for last := (*ai.Row[Job])(nil); ; {
		page, err := ai.Select(ctx, w.r, ai.Order{}, last, pageSize, ai.Where("State", "=", Failed.in(h.name)))
		if err != nil {
			return err
		}

		for _, row := range page {
			_, record := crashes.Split(row.Object.Error)
			if !isParked(row.Object) || record.Parks(w.runner()) {
				continue
			}

			o := detached(row.Object)
			o.State, o.Tries, o.Error = Waiting.in(h.name), 0, crashes.Join("", record, maxError)
			if _, err := ai.Store(ctx, w.r, row.ID, o, row.Version); err != nil && !isConflict(err) {
				return err
			}
		}

		if len(page) < pageSize {
			return nil
		}
		last = &page[pageSize-1]
	}
}
