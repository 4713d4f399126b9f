package clientcore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

const milli = int64(time.Millisecond)

// counting returns a handler that counts its runs.
func counting(runs *int) func(context.Context) error {
	return func(context.Context) error {
		*runs++
		return nil
	}
}

func TestTimerThatIsStoppedWhileItsRunIsQueuedDoesNotRun(t *testing.T) {
	x := newClientTest(t)
	runs := 0
	second := x.c.After(3*time.Millisecond, counting(&runs))
	x.c.After(2*time.Millisecond, func(context.Context) error {
		x.c.StopTimer(second)
		return nil
	})

	x.tick(5 * milli)
	require.Zero(t, runs)
}

func TestRunsOfATimerDoNotPileUp(t *testing.T) {
	x := newClientTest(t)
	runs := 0
	x.c.Every(10*time.Millisecond, counting(&runs))

	x.c.Scheduler.Paused = true
	for range 5 {
		x.tick(10 * milli)
	}
	x.c.Scheduler.Release()
	x.tick(0)
	require.Equal(t, 1, runs)

	x.tick(10 * milli)
	require.Equal(t, 2, runs)
}

func TestTimerEndsWithItsObject(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, false, "Name", "Ann", "HP", 5)
	runs := 0
	x.c.Every(10*time.Millisecond, func(context.Context) error {
		runs++
		a.Mood = "calm" // the timer's own object need not be found
		return nil
	}).For(&a.Object)

	x.tick(10 * milli)
	require.Equal(t, coretest.Values(t, x.class, "Mood", "calm"), x.sent()[0].(*wire.ClientSet).Fields)

	x.feed(&wire.ClientLeave{Alias: 1, Reason: wire.LeaveMoved})
	x.enter(1, 1, false, "Name", "Ann", "HP", 5)
	x.c.After(time.Millisecond, counting(&runs)).For(&a.Object) // the Go object of its earlier life
	x.tick(50 * milli)
	require.Equal(t, 1, runs)
}

func TestErrorOfATimerIsReportedUnlessItsObjectHasLeft(t *testing.T) {
	x := newClientTest(t)
	stays := x.enter(1, 1, false, "Name", "Ann", "HP", 5)
	leaves := x.enter(2, 2, false, "Name", "Bob", "HP", 5)
	for _, a := range []*coretest.AvatarCL{stays, leaves} {
		x.c.After(0, func(ctx context.Context) error {
			return errors.Join(x.c.Sleep(ctx, time.Millisecond), errors.New("tired "+a.Name))
		}).For(&a.Object)
	}

	x.tick(0)
	x.feed(&wire.ClientLeave{Alias: 2, Reason: wire.LeaveMoved})
	x.tick(milli)
	require.Len(t, x.Errs, 1)
	require.ErrorContains(t, x.Errs[0], "tired Ann")
}
