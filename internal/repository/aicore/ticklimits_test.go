package aicore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func TestWhatTheDatabaseKeepsNeedsAtomicInATick(t *testing.T) {
	x, isle := newIsle(t, 20, 21)
	palm, crab := placed[Palm](x, "palm", zoneOf(isle, 20)), x.crab("crab", zoneOf(isle, 21))
	// or its move to the street would be followed by questions about its AI
	x.a.transits.keepsAI(x.a.Objects[palm.ID()])
	x.change(crab, func() error { crab.Shells = 1; return nil })
	x.settle()
	for _, c := range []struct {
		what, sent string
		do         func() error
	}{
		{"change db fields", "set crab Hoard", func() error { crab.Pearls++; return crab.Hoard.Send() }},
		{"change db fields", "DeleteFields crab", func() error { return errors.Join(crab.Unset(&crab.Shells), crab.Save()) }},
		{"give persistent objects another parent", "move palm 20", func() error { return palm.Move(coretest.StreetAt) }},
		{"delete persistent objects", "delete palm", palm.Delete},
	} {
		var plain, atomic error
		x.once(func(context.Context) error { plain = c.do(); return nil })
		require.ErrorIs(t, plain, ErrTick, c.sent)
		require.ErrorContains(t, plain, c.what+" inside ai.Atomic")
		x.sends()
		x.once(func(ctx context.Context) error {
			atomic = Atomic(ctx, func(context.Context) error { return c.do() })
			return nil
		})
		require.NoError(t, atomic, c.sent)
		x.settles(c.sent)
	}
	require.EqualValues(t, 1, crab.Pearls)
}

func TestTickCreatesNothingThatItWouldWaitFor(t *testing.T) {
	x := newIsleTest(t)
	x.once(func(ctx context.Context) error { return x.a.CreateWait(ctx, do.New[CrabAI](), Place{}) })
	require.ErrorIs(t, x.reported(), ErrTick)
	x.sends()
}

func TestTickSendsWhatConcernsOneObjectAsOneMessage(t *testing.T) {
	x, meadow, crab := newCrab(t)
	other := x.crab("other", zoneOf(meadow, 21))
	harbor, err := x.a.UberDOG(harborID)
	require.NoError(t, err)
	x.once(func(context.Context) error {
		err := errors.Join(crab.Snap.Send("one"), harbor.(*Harbor).Horn.Send("toot"), crab.Snap.Send("two"),
			other.Snap.SendTo(sailor, "psst"), other.Snap.Send("three"))
		crab.Mood++
		return err
	})
	x.settles("set crab Snap + set crab Snap + set crab Mood", "set other Snap", "SendFields harbor", "SendFields other")
	require.Empty(t, x.Errs)
}

func TestRefusedAtomicOfATickNamesTheObjectAtFault(t *testing.T) {
	x, meadow, crab := newCrab(t)
	other := x.crab("other", zoneOf(meadow, 21))
	x.once(func(ctx context.Context) error {
		FindAll[CrabAI](x.a)
		return Atomic(ctx, func(context.Context) error { crab.Pearls, other.Shells = 1, 1; return nil })
	})
	x.sends("set crab Pearls + set other Shells")
	x.step(&wire.Failed{Context: x.newest().Facts().Asked(), DO: other.ID(), Code: wire.CodeConflict})
	e, ok := errors.AsType[*repository.HandlerError](x.reported())
	require.True(t, ok)
	require.Equal(t, other.ID(), e.DO)
	require.ErrorContains(t, e, "{Shells}")
}

func TestTickThatWasHeldUpDoesNotRunTwiceInOnePeriod(t *testing.T) {
	x := newIsleTest(t)
	var dts []time.Duration
	x.a.StartTicks(period, func(_ context.Context, dt time.Duration) error { dts = append(dts, dt); return nil })
	x.a.Scheduler.Paused = true // as while the process waits for its role
	x.tick(int64(period))
	x.now += int64(period)
	x.a.Scheduler.Release()
	x.step(&wire.Done{})
	x.tick(0)
	x.tick(int64(period))
	require.Equal(t, []time.Duration{2 * period, period}, dts)
}

func TestAtomicDoesNotBegin(t *testing.T) {
	x, _, crab := newCrab(t)
	never := func(context.Context) error { return errors.New("it began") }
	var kept context.Context
	var err error
	x.do(func(ctx context.Context) error {
		x.a.Find(crab.ID())
		crab.Mood = 10
		kept, err = ctx, Atomic(ctx, never)
		return nil
	})
	require.ErrorIs(t, err, fields.ErrRange, "after a change that cannot be saved")
	require.ErrorIs(t, Atomic(kept, never), loop.ErrNoHandler, "after the end of its handler")

	y := newAITest(t)
	stored := y.stored("Flippy")
	done := y.do(func(ctx context.Context) error {
		return y.a.Transact(ctx, func() error { return Atomic(ctx, never) }, []*do.Object{&stored.Object})
	})
	y.afterRoundTrips()
	require.ErrorIs(t, *done, ErrTransaction)
}

func TestAtomicThatHasWaitedIsUndoneBackToItsWait(t *testing.T) {
	x, _, crab := newCrab(t)
	done := x.do(func(ctx context.Context) error {
		x.a.Find(crab.ID())
		crab.Mood = 1
		err := Atomic(ctx, func(ctx context.Context) error {
			err := x.a.Sleep(ctx, period)
			crab.Pearls = 1
			return errors.Join(err, crab.Save(), errTooPoor)
		})
		x.Note("%v", err)
		return nil
	})
	x.settles("set crab Mood")
	require.Empty(t, x.wait(period))
	require.NoError(t, *done)
	require.Equal(t, []string{errTooPoor.Error()}, x.Heard())
	require.Equal(t, []int32{1, 0}, []int32{crab.Mood, crab.Pearls})
}

func TestHandlerRunsAgainAfterAnAttemptThatChangedNothing(t *testing.T) {
	conflict := &wire.Error{Code: wire.CodeConflict}
	for answer, want := range map[error]int{conflict: 3, loop.OutcomeUnknown(conflict): 1, errTooPoor: 1} {
		x, runs := newIsleTest(t), 0
		done := x.do(func(ctx context.Context) error {
			runs++
			a, _ := x.a.CurrentHandler()
			return a.Attempt(func() error { return x.a.Elsewhere(ctx, "attempt", func(done func(error)) { done(answer) }) })
		})
		require.ErrorIs(t, *done, answer)
		require.Equal(t, want, runs, answer)
	}
}

func TestHandlerKnowsWhetherAWaitWouldSendChanges(t *testing.T) {
	x, _, crab := newCrab(t)
	x.change(crab, func() error {
		a, err := x.a.CurrentHandler()
		x.Note("%t", a.HasChanges())
		crab.Mood++
		x.Note("%t", a.HasChanges())
		return err
	})
	require.Equal(t, []string{"false", "true"}, x.Heard())
}
