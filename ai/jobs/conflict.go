package jobs

import (
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
)

// Jobs that change one row conflict with each other, and one of them wins each time. The others have done nothing
// wrong, so they keep their attempts. A job that can never win has no limit then, and is slowed down and reported.

const (
	conflictsPerDoubling = 10 // of the pause
	conflictsPerWarning  = 50

	// conflictCount begins Job.Error. A column would need a migration of every game's database.
	conflictCount = "conflict %d in a row: "
)

// isConflict reports whether a run has ended with a conflict that another run may not meet.
func isConflict(err error) bool {
	return errors.Is(err, ai.CodeConflict) && !errors.Is(err, ai.CodeUnknown) && !errors.Is(err, ErrPermanent)
}

// noteConflict counts a conflict in the job, and returns the pause before its next run.
func (w *Worker) noteConflict(t *run, conflict error) time.Duration {
	var count int
	_, _ = fmt.Sscanf(t.job.Error, conflictCount, &count) // after any other error, this is the first
	count++
	t.job.Error = cut(fmt.Sprintf(conflictCount, count)+conflict.Error(), maxError)

	pause := t.h.policy.pause(1+count/conflictsPerDoubling, random().Float64())
	if count%conflictsPerWarning == 0 {
		w.cfg.Log.Warn("jobs: a job keeps conflicting",
			"job", t.job.Key, "do", t.id, "conflicts", count, "again_in", pause, "err", conflict)
	}
	return pause
}
