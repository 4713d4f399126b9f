package aicore

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
)

// The clock of these tests is that of synctest: their sleeps are the time that passes for the loop, and take none.

// warnings are what a loop tells people.
type warnings struct {
	mu   sync.Mutex
	said []string // Guarded by mu.
}

func (w *warnings) add(text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.said = append(w.said, text)
}

func (w *warnings) take() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	said := w.said
	w.said = nil
	return said
}

// A program that forgot to call Run is told.
func TestNobodyRunsTheLoop(t *testing.T) {
	nothing := func(context.Context) error { return nil }
	synctest.Test(t, func(t *testing.T) {
		var w warnings
		l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() {}, Warn: w.add})
		require.NoError(t, l.Do(nothing))
		require.NoError(t, l.Do(nothing))
		time.Sleep(loop.RunPatience)
		synctest.Wait()
		said := w.take()
		require.Len(t, said, 1)
		require.Contains(t, said[0], "call Run on a goroutine of its own")

		for _, use := range []func(l *loop.Loop){(*loop.Loop).Poll, (*loop.Loop).Close} {
			l = loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() {}, Warn: w.add})
			require.NoError(t, l.Do(nothing))
			use(l)
			time.Sleep(2 * loop.RunPatience)
			synctest.Wait()
			require.Empty(t, w.take())
		}
	})
}

// In dev mode it is an error at once, since the game would hang; but the loop may begin a little later.
func TestNobodyRunsTheLoopInDevMode(t *testing.T) {
	nothing := func(context.Context) error { return nil }
	synctest.Test(t, func(t *testing.T) {
		x := newAITest(t, func(c *Config) { c.Dev = true })
		l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}, Dev: true})
		require.ErrorIs(t, l.DoWait(t.Context(), nothing), loop.ErrNotRun)

		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			time.Sleep(loop.RunPatience - time.Millisecond)
			l.Run(ctx)
		})
		require.NoError(t, l.DoWait(t.Context(), func(context.Context) error {
			time.Sleep(loop.RunPatience)
			return nil
		}))
		stop()
		running.Wait()
		l.Close()
	})
}

// Otherwise it is said once, when it is over.
func TestHandlersHaveKeptTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w warnings
		x := newAITest(t, func(c *Config) { c.Dev = false })
		l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}, Warn: w.add})
		for range 2 {
			require.NoError(t, l.Do(thinksLong))
			l.Poll()
		}
		said := w.take()
		require.Len(t, said, 1)
		require.Contains(t, said[0], "handlers blocked the loop for 4s")
		l.Close()
	})
}

// In dev mode a handler that keeps everybody waiting is shown.
func TestAHandlerKeepsTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w warnings
		x := newAITest(t, func(c *Config) { c.Dev = true })
		l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}, Warn: w.add, Dev: true})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { l.Run(ctx) })
		require.NoError(t, l.DoWait(ctx, func(context.Context) error {
			time.Sleep(loop.LoopPatience - time.Millisecond)
			return nil
		}))
		require.Empty(t, w.take())
		require.NoError(t, l.DoWait(ctx, thinksLong))
		said := w.take()
		require.Len(t, said, 1)
		require.Contains(t, said[0], "use Offload")
		require.Contains(t, said[0], "thinksLong")
		stop()
		running.Wait()
		l.Close()
	})
}

func thinksLong(context.Context) error {
	time.Sleep(2 * loop.LoopPatience)
	return nil
}
