package aicore

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
)

// If the caller has given up waiting, it was told that the work was not done. So it must not begin later.
func TestWhatWasGivenUpDoesNotBegin(t *testing.T) {
	x := newAITest(t)
	l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	began := false
	begin := func(context.Context) error { began = true; return nil }
	require.ErrorIs(t, l.DoWait(ctx, begin), context.Canceled)
	l.Poll()
	require.False(t, began)
	require.NoError(t, l.Do(begin))
	l.Poll()
	require.True(t, began)
}

// In dev mode a wait for the loop on the loop itself, which would never end, says what to do instead.
func TestDoWaitOnTheLoop(t *testing.T) {
	x := newAITest(t, func(c *Config) { c.Dev = true })
	l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}})
	nothing := func(context.Context) error { return nil }
	l.Poll()
	require.ErrorIs(t, l.DoWait(t.Context(), nothing), loop.ErrOnLoop)
	err := coretest.ErrPending
	require.NoError(t, l.Do(func(ctx context.Context) error {
		err = l.DoWait(ctx, nothing)
		return nil
	}))
	l.Poll()
	require.ErrorIs(t, err, loop.ErrOnLoop)
	others := make(chan error)
	go func() { others <- l.DoWait(t.Context(), nothing) }()
	for waits := true; waits; {
		select {
		default:
			l.Poll()
		case err = <-others:
			waits = false
		}
	}
	require.NoError(t, err)
}

// FailNow in a handler ends the loop's goroutine. Callers that wait for the loop are told, so that the test fails instead of
// hanging.
func TestGoexitInAHandlerEndsTheWait(t *testing.T) {
	x := newAITest(t)
	l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}})
	done := make(chan struct{})
	go func() { defer close(done); l.Run(t.Context()) }()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	require.ErrorIs(t, l.DoWait(ctx, func(context.Context) error { runtime.Goexit(); return nil }), loop.ErrClosed)
	<-done
	require.ErrorIs(t, l.DoWait(ctx, func(context.Context) error { return nil }), loop.ErrClosed)
}
