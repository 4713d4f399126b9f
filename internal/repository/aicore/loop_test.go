package aicore

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
)

// If the caller has given up waiting, it was told that the work was not done. So it must not begin later.
func TestWhatWasGivenUpDoesNotBegin(t *testing.T) {
	x := newAITest(t)
	loop := repository.NewLoop(x.a, repository.Shell{Flush: func() {}})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	began := false
	begin := func(context.Context) error { began = true; return nil }
	require.ErrorIs(t, loop.DoWait(ctx, begin), context.Canceled)
	loop.Poll()
	require.False(t, began)
	require.NoError(t, loop.Do(begin))
	loop.Poll()
	require.True(t, began)
}

// In dev mode a wait for the loop on the loop itself, which would never end, says what to do instead.
func TestDoWaitOnTheLoop(t *testing.T) {
	x := newAITest(t, func(c *repository.Config) { c.Dev = true })
	loop := repository.NewLoop(x.a, repository.Shell{Flush: func() {}})
	nothing := func(context.Context) error { return nil }
	loop.Poll()
	require.ErrorIs(t, loop.DoWait(t.Context(), nothing), repository.ErrOnLoop)
	err := coretest.ErrPending
	require.NoError(t, loop.Do(func(ctx context.Context) error {
		err = loop.DoWait(ctx, nothing)
		return nil
	}))
	loop.Poll()
	require.ErrorIs(t, err, repository.ErrOnLoop)
	others := make(chan error)
	go func() { others <- loop.DoWait(t.Context(), nothing) }()
	for waits := true; waits; {
		select {
		default:
			loop.Poll()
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
	loop := repository.NewLoop(x.a, repository.Shell{Flush: func() {}})
	done := make(chan struct{})
	go func() { defer close(done); loop.Run(t.Context()) }()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	require.ErrorIs(t, loop.DoWait(ctx, func(context.Context) error { runtime.Goexit(); return nil }), repository.ErrClosed)
	<-done
	require.ErrorIs(t, loop.DoWait(ctx, func(context.Context) error { return nil }), repository.ErrClosed)
}
