package daemon

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// A job mails players, or calls a shop. Whoever tries a backup in dev mode does not mean to do that a second time. Only
// the daemon knows where the data comes from, so it holds the jobs for all workers, also for those that join it.

// heldUntil is when a held job is due.
var heldUntil = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)

// holdingBackend tells whoever looks for unfinished jobs that none is due. It changes no row.
type holdingBackend struct {
	*sqldb.Backend
	warn func() // is called whenever a job is held
}

func (d *Daemon) holdJobs() holdingBackend {
	return holdingBackend{d.backend, sync.OnceFunc(func() {
		d.log.Warn("dev mode runs no jobs of data that has run in production: set run_jobs if they can do no harm")
	})}
}

// Do implements database.Backend.
func (b holdingBackend) Do(ctx context.Context, s *do.Schema, ops []database.Op) ([]database.Result, error) {
	results, err := b.Backend.Do(ctx, s, ops)

	for i := range min(len(ops), len(results)) {
		due := dueOfUnfinishedJobs(&ops[i])
		if due == nil {
			continue
		}

		never := fields.MapOf(fields.Pair{Number: due.Number, Value: fields.AppendInt(nil, heldUntil.UnixNano())})
		for j := range results[i].Rows {
			row := &results[i].Rows[j]
			row.Fields = fields.Merge(row.Fields, never)
			b.warn()
		}
	}
	return results, err
}

// dueOfUnfinishedJobs returns the field Due of jobs.Job if an operation is a worker's search, and else nil.
func dueOfUnfinishedJobs(op *database.Op) *do.Field {
	job := op.Class
	if op.Kind != database.OpFind || job == nil || job.Name() != "Job" || job.FieldByName("Holder") == nil {
		return nil
	}
	if state := job.FieldByName("State"); state == nil || state.Number != op.Field {
		return nil
	}

	for _, state := range []string{"/waiting", "/taken", "/retry"} {
		if bytes.HasSuffix(op.Value, []byte(state)) {
			return job.FieldByName("Due")
		}
	}
	return nil
}
