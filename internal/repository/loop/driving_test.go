package loop_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// The clock of these tests is that of synctest: their sleeps take no time.

func idleHandler(context.Context) error { return nil }

// asking calls DoWait on another goroutine, and returns when that cannot go on. The result is coretest.ErrPending until it has returned.
func asking(ctx context.Context, l *loop.Loop, fn func(context.Context) error) (result func() error) {
	done := make(chan error, 1)
	go func() { done <- l.DoWait(ctx, fn) }()
	synctest.Wait()
	return func() error {
		synctest.Wait()
		select {
		case err := <-done:
			return err
		default:
			return coretest.ErrPending
		}
	}
}

func TestClosedLoopTakesNoWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() {}})
		l.Close()
		require.False(t, l.Post(func() {}))
		require.Equal(t, loop.ErrClosed, l.Do(idleHandler))
		require.Equal(t, loop.ErrClosed, asking(t.Context(), l, idleHandler)())
	})
}

func TestCallerWhoStopsWaitingLearnsWhetherItsHandlerMayHaveRun(t *testing.T) {
	for _, why := range []error{context.Canceled, loop.ErrClosed} {
		for _, begins := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() {}})
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				stop := map[error]func(){context.Canceled: cancel, loop.ErrClosed: l.Halt}[why]
				began := false
				result := asking(ctx, l, func(context.Context) error {
					began = true
					stop()
					synctest.Wait()
					return nil
				})
				if !begins {
					stop()
					synctest.Wait()
				}
				l.Poll()
				require.Equal(t, begins, began)
				if err := result(); begins {
					require.ErrorIs(t, err, why)
					require.ErrorIs(t, err, wire.CodeUnknown)
				} else {
					require.Equal(t, why, err)
				}
			})
		}
	}
}

func TestHaltedLoopSendsNothing(t *testing.T) {
	flushes := 0
	l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() { flushes++ }})
	l.Post(l.Halt)
	l.Poll()
	require.Zero(t, flushes)
}

// waitingHost is a world that runs a function whenever somebody waits for it.
type waitingHost struct {
	loop.Host
	run func()
}

func (h waitingHost) Wait(context.Context, func() bool) { h.run() }

func TestHostRunsTheLoopForThoseWhoWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l *loop.Loop
		waits := 0
		host := waitingHost{run: func() { waits++; l.Poll() }}
		l = loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() {}, Host: host})
		require.NoError(t, asking(t.Context(), l, idleHandler)())
		l.Until(t.Context(), func() bool { return true })
		require.Equal(t, 2, waits)
	})
}

func TestDoWaitOutsideOfDevModeWaitsForTheLoopToBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() {}})
		result := asking(t.Context(), l, idleHandler)
		time.Sleep(2 * loop.RunPatience)
		l.Poll()
		require.NoError(t, result())
	})
}

func TestSlowRoundWithoutALog(t *testing.T) {
	for _, dev := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{Flush: func() {}, Dev: dev})
			l.Post(func() { time.Sleep(2 * loop.LoopPatience) })
			require.NotPanics(t, l.Poll)
		})
	}
}

// alarmDriver asks for one Tick at a time, and notes when that came.
type alarmDriver struct {
	coretest.Direct
	due, rang atomic.Int64
}

func (d *alarmDriver) Next() int64 { return d.due.Load() }

func (d *alarmDriver) Tick(now int64) {
	if due := d.due.Load(); due != 0 && now >= due {
		d.due.Store(0)
		d.rang.Store(now)
	}
}

func TestRunWakesForTimersAndMessagesUntilTheRepositoryEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d alarmDriver
		var pulls atomic.Int32
		var ended, returned atomic.Bool
		came := make(chan struct{}, 1)
		l := loop.New(&d, new(loop.Scheduler), loop.Shell{
			Flush: func() {}, Pull: func() { pulls.Add(1) }, Wake: func() <-chan struct{} { return came }, Ended: ended.Load,
		})
		due := l.Now() + int64(time.Second)
		d.due.Store(due)
		go func() { l.Run(t.Context()); returned.Store(true) }()
		time.Sleep(time.Minute)
		require.Equal(t, due, d.rang.Load())
		require.EqualValues(t, 2, pulls.Load())

		ended.Store(true)
		came <- struct{}{}
		synctest.Wait()
		require.EqualValues(t, 3, pulls.Load())
		require.True(t, returned.Load())
	})
}

func TestLoopThatIsHeldBackOnlyReceivesAndSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var held atomic.Bool
		var pulls, flushes atomic.Int32
		credit := make(chan struct{})
		l := loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{
			Flush: func() { flushes.Add(1) }, Pull: func() { pulls.Add(1) }, Held: held.Load, Credit: func() <-chan struct{} { return credit },
		})
		held.Store(true)
		go l.Run(t.Context())
		synctest.Wait()
		result := asking(t.Context(), l, idleHandler)
		require.ErrorIs(t, result(), coretest.ErrPending)
		require.Equal(t, []int32{2, 2}, []int32{pulls.Load(), flushes.Load()})

		held.Store(false)
		close(credit)
		require.NoError(t, result())
	})
}

func TestCallerIsNotToldOfSuccessIfTheLoopWasHaltedWhileItSent(t *testing.T) {
	for range 20 { // DoWait chooses at random if it has both a result and the news of the halt
		var l *loop.Loop
		l = loop.New(coretest.Direct{}, new(loop.Scheduler), loop.Shell{
			Flush: func() { l.Halt() }, Host: waitingHost{run: func() { l.Poll() }},
		})
		require.ErrorIs(t, l.DoWait(t.Context(), idleHandler), wire.CodeUnknown)
	}
}
