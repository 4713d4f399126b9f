package jobs

import (
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
)

// Jobs that change one row conflict with each other, and one of them wins each time. The others have done nothing
// wrong, so they keep their attempts. A job that can never win is slowed down and reported, and in the end its
// conflicts count as attempts.

const (
	conflictsPerDoubling = 10 // of the pause
	conflictsPerWarning  = 50
	maxSpared            = 70 // conflicts in a row

	// conflictCount begins Job.Error. A column would need a migration of every game's database.
	conflictCount = "conflict %d in a row: "
)

// isConflict reports whether a run has ended with a conflict that another run may not meet.
func isConflict(err error) bool {
	return errors.Is(err, ai.CodeConflict) && !errors.Is(err, ai.CodeUnknown) && !errors.Is(err, ErrPermanent)
}

// conflicts returns how many runs in a row have ended with a conflict.
func (t *run) conflicts() (count int) {
	_, _ = fmt.Sscanf(t.job.Error, conflictCount, &count) // after any other error it is 0
	return count
}

// countConflict records a conflict as the job's error.
func (t *run) countConflict(conflict error) {
	t.job.Error = cut(fmt.Sprintf(conflictCount, t.conflicts()+1)+conflict.Error(), maxError)
}

// noteConflict counts a conflict that is spared, and returns the pause before the job's next run.
func (w *Worker) noteConflict(t *run, conflict error) time.Duration {
	t.countConflict(conflict)
	count := t.conflicts()

	pause := t.h.policy.pause(1+(count-1)/conflictsPerDoubling, random().Float64())
	if count%conflictsPerWarning == 0 {
		w.cfg.Log.Warn("jobs: a job keeps conflicting",
			"job", t.job.Key, "do", t.id, "conflicts", count, "again_in", pause, "err", conflict)
	}
	return pause
}
