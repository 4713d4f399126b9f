package server_test

import (
	"context"
	"crypto/sha256"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/server"
)

// runningRepository returns that of a whole server, whose loop runs in real time.
func runningRepository(t testing.TB) (repo *ai.Repository) {
	game := server.Game{Name: "thinker", Classes: classes, Start: func(r *ai.Repository) error {
		repo = r
		return nil
	}}
	s, err := server.Start(t.Context(), game, freePorts(t.TempDir(), "--log-level=error")...)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Stop()) })
	return repo
}

func TestComputeLeavesACore(t *testing.T) {
	repo := runningRepository(t)
	compute := func(limit time.Duration, fn func() error) error {
		return repo.DoWait(t.Context(), func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			return repo.Compute(ctx, "think", fn)
		})
	}
	require.ErrorIs(t, compute(patience, func() error { panic("it frees its core") }), ai.ErrPanic)

	var all sync.WaitGroup
	began, finish := make(chan struct{}), make(chan struct{})
	for range max(1, runtime.GOMAXPROCS(0)-1) {
		all.Go(func() {
			assert.NoError(t, compute(patience, func() error {
				began <- struct{}{}
				<-finish
				return nil
			}))
		})
		<-began
	}

	var runs atomic.Int32
	count := func() error {
		runs.Add(1)
		return nil
	}
	assert.ErrorIs(t, compute(50*time.Millisecond, count), context.DeadlineExceeded)

	close(finish)
	all.Wait()
	require.NoError(t, compute(patience, count))
	require.EqualValues(t, 1, runs.Load(), "the abandoned function has run")
}

// BenchmarkTickDuringJobs reports the longest gap between two ticks of 50 ms, while 200 jobs of 5 ms each run.
func BenchmarkTickDuringJobs(b *testing.B) {
	job := func() error {
		for began := time.Now(); time.Since(began) < 5*time.Millisecond; {
			sha256.Sum256(make([]byte, 1024))
		}
		return nil
	}

	for name, offload := range map[string]func(*ai.Repository, context.Context, string, func() error) error{
		"Offload": (*ai.Repository).Offload, "Compute": (*ai.Repository).Compute,
	} {
		b.Run(name, func(b *testing.B) {
			repo := runningRepository(b)
			var longest atomic.Int64
			require.NoError(b, repo.DoWait(b.Context(), func(context.Context) error {
				last := time.Now()
				repo.Every(50*time.Millisecond, func(context.Context) error {
					longest.Store(max(longest.Load(), time.Since(last).Milliseconds()))
					last = time.Now()
					return nil
				})
				return nil
			}))

			handler := func(ctx context.Context) error { return offload(repo, ctx, "job", job) }
			for b.Loop() {
				var all sync.WaitGroup
				for range 200 {
					all.Go(func() { assert.NoError(b, repo.DoWait(b.Context(), handler)) })
				}
				all.Wait()
			}
			b.ReportMetric(float64(longest.Load()), "ms-gap")
		})
	}
}
