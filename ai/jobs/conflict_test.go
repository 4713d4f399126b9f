package jobs_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
)

func TestAJobThatAlwaysConflictsEnds(t *testing.T) {
	for name, conflict := range map[string]levyFunc{
		"of the database": storeStale,
		"of the game":     func(context.Context, *town) error { return ai.CodeConflict.Err("sold out") },
	} {
		t.Run(name, func(t *testing.T) {
			runs := 0
			w := newTown(t, func(ctx context.Context, w *town) error {
				runs++
				return conflict(ctx, w)
			})
			w.levy(1, 25*time.Minute)

			failed := w.jobsIn(jobs.Failed)
			require.Len(t, failed, 1)
			require.Equal(t, 70+2, runs)

			w.Do(w.repo, func(ctx context.Context) error { return jobs.Retry(ctx, w.repo, failed[0].ID) })
			w.Advance(10 * time.Second)
			require.Empty(t, w.jobsIn(jobs.Failed), "it is spared again")
		})
	}
}

func TestSixHundredJobsForOneRowSucceed(t *testing.T) {
	w := newTown(t, func(ctx context.Context, w *town) error { return byTransact(ctx, w, payCoin) })
	for range 6 {
		w.levy(100, 0)
	}
	w.Advance(3 * time.Minute)

	done := w.jobsIn(jobs.Done)
	require.Len(t, done, 600)
	for _, job := range done {
		require.Equal(t, 1, job.Tries)
	}
}
