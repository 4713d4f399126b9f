package aicore

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// JobRun is one run of a job of package jobs. It learns whether the run has had an effect, and adds the end of the job
// to the run's last transaction.
type JobRun struct {
	// Pause and Resume are called in the handler before and after a Sleep or an Elsewhere. They may wait.
	Pause, Resume func(ctx context.Context)

	handler *Handler
}

// Attach makes the handler with this context report to the run.
func (j *JobRun) Attach(ctx context.Context) {
	if a := handlerOf(ctx); a != nil {
		j.handler, a.job = a, j
	}
}

// HasUnsent reports whether the handler has done or started something since its last wait.
func (j *JobRun) HasUnsent() bool {
	a := j.handler
	return len(a.ops) > 0 || len(a.starts.list) > 0 || a.HasChanges()
}

// WriteRows adds the creations, sets and deletions of some rows of a class to the handler's present transaction.
func (j *JobRun) WriteRows(class *do.Class, rows []wire.DBWrite) error {
	for _, row := range rows {
		p := Op{Kind: OpInsert, Row: row.Row, Fields: row.Fields}
		if row.Kind == wire.DBWriteDelete {
			p.Kind = OpRemove
		}
		if err := j.handler.s.WriteRow(row.DO, class, p); err != nil {
			return err
		}
	}
	return nil
}

// HasActed reports whether the handler has saved, sent or offloaded something before it returned. Queries, pauses and
// writes that were refused as a conflict do not count.
func (j *JobRun) HasActed() bool { return j != nil && j.handler != nil && j.handler.acted }
