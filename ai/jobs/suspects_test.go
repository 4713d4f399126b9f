package jobs_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/otpdtest"
)

// quarry is a world with one worker for the jobs "blast", which a test restarts. A crash is a kill before anything has
// left that the worker has done since the handler called crash.
type quarry struct {
	*otpdtest.World
	t       *testing.T
	office  *ai.Repository
	build   string
	policy  jobs.Policy
	blast   func(ctx context.Context, r *ai.Repository, key string) error
	worker  *jobs.Worker
	crashed bool
}

func newQuarry(t *testing.T) *quarry {
	classes := do.NewRegistry()
	require.NoError(t, jobs.Register(classes))
	q := &quarry{World: otpdtest.New(t, classes), t: t, build: "first", policy: jobs.Policy{Attempts: 100}}
	q.office = q.AI("office")
	q.blast = func(_ context.Context, _ *ai.Repository, key string) error {
		q.crashed = q.crashed || key == "bomb"
		return nil
	}
	return q
}

func (q *quarry) start() {
	classes := do.NewRegistry()
	require.NoError(q.t, jobs.Register(classes))
	r, err := ai.Connect(aicore.WithKillsAsCrashes(q.Context("worker")), ai.Config{Registry: classes, Build: q.build})
	require.NoError(q.t, err)
	q.SetLink("worker", otpdtest.Link{RoundTrip: 4 * time.Millisecond})

	q.worker, err = jobs.NewWorker(r, jobs.Config{Lease: time.Second, Poll: time.Second / 4, Log: quick.Log})
	require.NoError(q.t, err)
	require.NoError(q.t, jobs.Handle(q.worker, "blast", q.policy, func(ctx context.Context, t jobs.Task, _ int) error {
		return q.blast(ctx, r, t.Key)
	}))
	q.worker.Start()
}

// supervise runs workers until one stays up, and then kills that one, too.
func (q *quarry) supervise() (crashes int) {
	for ; ; crashes++ {
		require.Less(q.t, crashes, 10)
		q.crashed = false
		q.start()
		for end := q.Now().Add(4 * time.Second); !q.crashed && q.Now().Before(end); {
			q.Advance(time.Millisecond)
		}

		q.Kill("worker")
		if !q.crashed {
			return crashes
		}
	}
}

func (q *quarry) add(keys ...string) {
	for _, key := range keys {
		q.Do(q.office, func(ctx context.Context) error {
			_, err := jobs.Add(ctx, q.office, "blast", key, 0)
			return err
		})
	}
}

func (q *quarry) find(key string) (info jobs.Info) {
	q.Do(q.office, func(ctx context.Context) (err error) {
		info, err = jobs.Find(ctx, q.office, "blast", key)
		return err
	})
	return info
}

func (q *quarry) requireParked(key string) {
	q.t.Helper()
	info := q.find(key)
	require.Equal(q.t, jobs.Failed, info.State)
	require.Equal(q.t, "parked: it has twice hung or crashed its process while it ran alone", info.Error)
}

func TestJobThatCrashesItsWorkerIsParkedAndNoOtherIs(t *testing.T) {
	q := newQuarry(t)
	q.add("a", "b", "bomb", "c", "d")
	require.Equal(t, 3, q.supervise(), "once among the others, and twice alone")
	q.requireParked("bomb")
	require.Contains(t, q.worker.Metrics(), ai.Metric{
		Name: "otpd_jobs_failed_total", Help: "Jobs that failed permanently.", Counter: true,
		Labels: []string{"job", "blast"}, Value: 1,
	})
	for _, key := range []string{"a", "b", "c", "d"} {
		require.Equal(t, jobs.Done, q.find(key).State)
	}
	require.Zero(t, q.supervise(), "the same build leaves it alone")

	id := q.find("bomb").ID
	q.Do(q.office, func(ctx context.Context) error { return jobs.Retry(ctx, q.office, id) })
	require.Equal(t, 2, q.supervise())

	q.build = "second"
	require.Equal(t, 1, q.supervise())
	q.requireParked("bomb")

	q.build = "third"
	q.blast = func(context.Context, *ai.Repository, string) error { return nil }
	require.Zero(t, q.supervise())
	require.Equal(t, jobs.Done, q.find("bomb").State)
}

func TestJobThatCrashesAfterAWaitIsParked(t *testing.T) {
	q := newQuarry(t)
	q.blast = func(ctx context.Context, r *ai.Repository, key string) error {
		if key == "slow" {
			return r.Sleep(ctx, 3*time.Second)
		}

		err := r.Sleep(ctx, 500*time.Millisecond)
		q.crashed = true
		return err
	}
	q.add("slow", "bomb")

	require.Equal(t, 3, q.supervise())
	q.requireParked("bomb")
	q.supervise()
	require.NotEqual(t, jobs.Failed, q.find("slow").State)
}

func TestKillsDuringItsWaitsParkNoJob(t *testing.T) {
	for name, wait := range map[string]func(context.Context, *ai.Repository) error{
		"sleep": func(ctx context.Context, r *ai.Repository) error { return r.Sleep(ctx, time.Minute) },
		"elsewhere": func(ctx context.Context, r *ai.Repository) error {
			return r.Elsewhere(ctx, "mail", func(func(error)) {})
		},
	} {
		t.Run(name, func(t *testing.T) {
			q := newQuarry(t)
			q.blast = func(ctx context.Context, r *ai.Repository, _ string) error { return wait(ctx, r) }
			q.add("a", "b")
			for range 5 {
				q.supervise()
			}

			for _, key := range []string{"a", "b"} {
				require.Equal(t, jobs.Taken, q.find(key).State)
				require.Equal(t, 5, q.find(key).Tries, "a job that waits holds up no other")
			}
		})
	}
}

func TestKillsAtTheSameTimeAfterEachStartParkNoJob(t *testing.T) {
	q := newQuarry(t)
	q.blast = func(ctx context.Context, r *ai.Repository, key string) (err error) {
		for i := 0; i < 100 && err == nil; i++ {
			_, err = jobs.Find(ctx, r, "blast", key)
		}
		return err
	}
	q.add("a")

	for range 6 {
		q.start()
		q.Advance(300 * time.Millisecond)
		q.Kill("worker")
		q.Advance(2 * time.Second)
	}
	q.supervise()
	require.Equal(t, jobs.Done, q.find("a").State)
}

func TestParkedSeriesStaysParked(t *testing.T) {
	for _, attempts := range []int{1, 5} {
		q := newQuarry(t)
		q.policy.Attempts = attempts
		repeat := func(ctx context.Context) error {
			_, err := jobs.Repeat(ctx, q.office, "blast", "bomb", 0, q.Now(), time.Second)
			return err
		}

		q.Do(q.office, repeat)
		require.Equal(t, 3, q.supervise())
		q.Do(q.office, repeat)
		require.Zero(t, q.supervise())
		q.requireParked("bomb")
	}
}

// A suspect may wait for a call or a query for much longer than the others can.
func TestSlowSuspectHoldsUpOthersForFiveSeconds(t *testing.T) {
	q := newQuarry(t)
	began := map[string]time.Time{}
	q.blast = func(ctx context.Context, r *ai.Repository, key string) (err error) {
		began[key] = r.Now()
		for key == "slow" && err == nil {
			_, err = jobs.Find(ctx, r, "blast", key)
		}
		return err
	}
	q.add("slow")
	q.supervise()

	q.start()
	q.Advance(2 * time.Second)
	q.add("quick")
	added := q.Now()
	q.Advance(7 * time.Second)
	require.WithinDuration(t, added.Add(5*time.Second), began["quick"], time.Second/2)
	q.Kill("worker")
}

func TestSuspectDoesNotBeginBesideAnotherJob(t *testing.T) {
	q := newQuarry(t)
	q.add("bomb")
	q.start()
	for !q.crashed {
		q.Advance(time.Millisecond)
	}
	q.Kill("worker")

	busy, ran := false, false
	q.blast = func(ctx context.Context, r *ai.Repository, key string) (err error) {
		if key == "bomb" {
			ran = !busy
			return nil
		}

		busy = true
		for end := r.Now().Add(2 * time.Second); r.Now().Before(end) && err == nil; {
			_, err = jobs.Find(ctx, r, "blast", key)
		}
		busy = false
		return err
	}
	q.add("slow")
	q.supervise()
	require.True(t, ran)
}
