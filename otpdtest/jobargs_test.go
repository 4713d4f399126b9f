package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
)

// playRelease runs a process for a minute. It adds a job that is due when the next one runs, and returns the arguments
// of the jobs that it has run.
func playRelease[A any](w *World, name string, args A) (ran []A) {
	w.AI(name, func(ctx context.Context, r *ai.Repository) error {
		worker, err := jobs.NewWorker(r, jobs.Config{})
		if err != nil {
			return err
		}
		handleErr := jobs.Handle(worker, "prize", jobs.Policy{}, func(_ context.Context, _ jobs.Task, a A) error {
			ran = append(ran, a)
			return nil
		})
		worker.Start()

		_, err = jobs.AddAt(ctx, r, "prize", fmt.Sprint("of ", name), args, r.Now().Add(90*time.Second))
		return errors.Join(handleErr, err)
	})
	w.Advance(time.Minute)
	w.Kill(name)
	return ran
}

func TestAWaitingJobKeepsItsArgumentsThroughAnUpdateAndARollback(t *testing.T) {
	t.Parallel()
	type before struct{ Gold int32 }
	type Parcel struct {
		Coins int32 `do:"was=Gold"`
	}
	r := do.NewRegistry()
	require.NoError(t, jobs.Register(r))
	w := New(t, r)

	require.Empty(t, playRelease(w, "first", before{500}))
	require.Equal(t, []Parcel{{500}}, playRelease(w, "update", Parcel{70}))
	require.Equal(t, []before{{70}}, playRelease(w, "rollback", before{}))
}
