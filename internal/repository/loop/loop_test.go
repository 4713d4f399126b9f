package loop_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
)

// When DoWait returns, everything that the handler caused has been sent, before anything that the caller does next.
func TestDoWaitReturnsWhenAllIsSent(t *testing.T) {
	var caused, sent atomic.Bool
	l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() {
		for range 1000 {
			runtime.Gosched() // a caller that was told too early goes on now
		}
		sent.Store(caused.Load())
	}})
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); l.Run(ctx) }()
	for range 10 {
		caused.Store(false)
		require.NoError(t, l.DoWait(t.Context(), func(context.Context) error {
			caused.Store(true)
			return nil
		}))
		require.True(t, sent.Load())
	}
	stop()
	<-done
}

func TestLoopIsBlockedOnlyDuringARound(t *testing.T) {
	now := int64(1)
	l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{
		Flush: func() {}, Now: func() int64 { return now },
	})
	var during time.Duration
	l.Post(func() {
		now += int64(time.Minute)
		during = l.Blocked()
	})
	l.Poll()
	require.Equal(t, time.Minute, during)
	require.Zero(t, l.Blocked())
}
