package aicore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func TestSleepLetsOthersRunAndIsASavePoint(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	slept := x.do(func(ctx context.Context) error {
		a.HP = 5
		if err := a.Save(); err != nil {
			return err
		}
		return x.a.Sleep(ctx, time.Second)
	})
	x.accept(x.one().(*wire.SetFields)) // what came before the sleep was sent
	other := x.do(func(context.Context) error { return nil })
	require.NoError(t, *other)
	x.tick(coretest.Second - 1)
	require.ErrorIs(t, *slept, coretest.ErrPending)
	x.tick(1)
	require.NoError(t, *slept)
}

func TestSleepEndsWithItsContext(t *testing.T) {
	x := newAITest(t)
	ctx, cancel := context.WithCancel(context.Background())
	var got error
	x.a.Do(ctx, func(ctx context.Context) error { return x.a.Sleep(ctx, time.Hour) }, func(err error) { got = err })
	cancel()
	x.tick(coretest.Second)
	require.ErrorIs(t, got, context.Canceled)
	require.ErrorIs(t, x.a.Sleep(context.Background(), 0), loop.ErrNoHandler)
}

func TestElsewhereWaitsForDoneOnce(t *testing.T) {
	x := newAITest(t)
	var done func(error)
	got := x.do(func(ctx context.Context) error {
		return x.a.Elsewhere(ctx, "work", func(d func(error)) { done = d })
	})
	require.ErrorIs(t, *got, coretest.ErrPending)
	failed := errors.New("failed")
	done(failed)
	require.ErrorIs(t, *got, failed)
	done(nil)
	require.ErrorIs(t, *got, failed, "the first answer counts")
}

func TestElsewhereGivesUpAtTheDeadline(t *testing.T) {
	x := newAITest(t)
	var done func(error)
	got := x.do(func(ctx context.Context) error {
		return x.a.Elsewhere(ctx, "work", func(d func(error)) { done = d })
	})
	x.tick(11 * coretest.Second)
	require.ErrorIs(t, *got, loop.ErrUnanswered)
	done(nil)
	require.ErrorIs(t, *got, loop.ErrUnanswered)
}

func TestOffloadRunsBesideTheLoop(t *testing.T) {
	x := newAITest(t)
	l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		l.Run(ctx)
		close(ended)
	}()
	release, slow := make(chan struct{}), make(chan error, 1)
	require.NoError(t, l.Do(func(ctx context.Context) error {
		slow <- x.a.Offload(ctx, l, "slow", func() error {
			<-release
			return nil
		})
		return nil
	}))
	require.NoError(t, l.DoWait(context.Background(), func(context.Context) error { return nil }),
		"the loop goes on meanwhile")
	require.Empty(t, slow)
	close(release)
	require.NoError(t, <-slow)
	stop()
	<-ended
	l.Close()
}

// A deadline that context.WithTimeout made is by the wall clock, which may have been set since the repository began. It is
// as far away as it was meant, and a deadline of the repository's own is taken as it is.
func TestDeadlineIsByTheRepositorysClock(t *testing.T) {
	for name, began := range map[string]int64{"the wall clock was set back": 1 << 62, "it was set forward": coretest.Second} {
		t.Run(name, func(t *testing.T) {
			x := newAITest(t, func(c *Config) { c.Now = func() int64 { return began } })
			x.tick(began - x.now)
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			waits, sleeps := coretest.ErrPending, coretest.ErrPending
			x.a.Do(ctx, func(ctx context.Context) error {
				return x.a.Elsewhere(ctx, "work", func(func(error)) {})
			}, func(err error) { waits = err })
			x.a.Do(ctx, func(ctx context.Context) error { return x.a.Sleep(ctx, 2*time.Hour) }, func(err error) { sleeps = err })
			x.tick(50 * 60 * coretest.Second)
			require.ErrorIs(t, waits, coretest.ErrPending)
			require.ErrorIs(t, sleeps, coretest.ErrPending)
			x.tick(10*60*coretest.Second + 1)
			require.ErrorIs(t, waits, loop.ErrUnanswered)
			require.ErrorIs(t, sleeps, loop.ErrUnanswered)
		})
	}
}

// A handler that has slept cannot run again, and its timers still wait for the transaction that starts them.
func TestTimerOfAHandlerThatHasWaitedBeginsWhenItsTransactionIsOver(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	var fired []string
	start := func(name string) {
		x.a.After(0, func(context.Context) error {
			fired = append(fired, name)
			return nil
		})
	}
	x.do(func(ctx context.Context) error {
		require.NoError(t, x.a.Sleep(ctx, 0))
		x.find(a).HP = 5
		start("with the set")
		require.NoError(t, x.a.Sleep(ctx, 0))

		start("after the set")
		return x.a.Sleep(ctx, time.Hour)
	})

	x.tick(1)
	set := x.one()
	x.tick(1)
	require.Empty(t, fired)

	x.accept(set)
	x.tick(1)
	x.tick(1)
	require.Equal(t, []string{"with the set", "after the set"}, fired)
}
