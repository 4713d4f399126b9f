package aicore

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository"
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
		loop := repository.NewLoop(coretest.Direct{}, repository.Shell{Flush: func() {}, Warn: w.add})
		require.NoError(t, loop.Do(nothing))
		require.NoError(t, loop.Do(nothing))
		time.Sleep(repository.RunPatience)
		synctest.Wait()
		said := w.take()
		require.Len(t, said, 1)
		require.Contains(t, said[0], "call Run on a goroutine of its own")

		for _, use := range []func(l *repository.Loop){(*repository.Loop).Poll, (*repository.Loop).Close} {
			loop = repository.NewLoop(coretest.Direct{}, repository.Shell{Flush: func() {}, Warn: w.add})
			require.NoError(t, loop.Do(nothing))
			use(loop)
			time.Sleep(2 * repository.RunPatience)
			synctest.Wait()
			require.Empty(t, w.take())
		}
	})
}

// In dev mode it is an error at once, since the game would hang; but the loop may begin a little later.
func TestNobodyRunsTheLoopInDevMode(t *testing.T) {
	nothing := func(context.Context) error { return nil }
	synctest.Test(t, func(t *testing.T) {
		x := newAITest(t, func(c *repository.Config) { c.Dev = true })
		loop := repository.NewLoop(x.a, repository.Shell{Flush: func() {}, Dev: true})
		require.ErrorIs(t, loop.DoWait(t.Context(), nothing), repository.ErrNotRun)

		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			time.Sleep(repository.RunPatience - time.Millisecond)
			loop.Run(ctx)
		})
		require.NoError(t, loop.DoWait(t.Context(), func(context.Context) error {
			time.Sleep(repository.RunPatience)
			return nil
		}))
		stop()
		running.Wait()
		loop.Close()
	})
}

// Otherwise it is said once, when it is over.
func TestHandlersHaveKeptTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w warnings
		x := newAITest(t, func(c *repository.Config) { c.Dev = false })
		loop := repository.NewLoop(x.a, repository.Shell{Flush: func() {}, Warn: w.add})
		for range 2 {
			require.NoError(t, loop.Do(thinksLong))
			loop.Poll()
		}
		said := w.take()
		require.Len(t, said, 1)
		require.Contains(t, said[0], "handlers blocked the loop for 4s")
		loop.Close()
	})
}

// In dev mode a handler that keeps everybody waiting is shown.
func TestAHandlerKeepsTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w warnings
		x := newAITest(t, func(c *repository.Config) { c.Dev = true })
		loop := repository.NewLoop(x.a, repository.Shell{Flush: func() {}, Warn: w.add, Dev: true})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { loop.Run(ctx) })
		require.NoError(t, loop.DoWait(ctx, func(context.Context) error {
			time.Sleep(repository.LoopPatience - time.Millisecond)
			return nil
		}))
		require.Empty(t, w.take())
		require.NoError(t, loop.DoWait(ctx, thinksLong))
		said := w.take()
		require.Len(t, said, 1)
		require.Contains(t, said[0], "use Offload")
		require.Contains(t, said[0], "thinksLong")
		stop()
		running.Wait()
		loop.Close()
	})
}

func thinksLong(context.Context) error {
	time.Sleep(2 * repository.LoopPatience)
	return nil
}
