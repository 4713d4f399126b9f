package aicore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/coretest"
)

// manyCrabs returns an AI with more objects than are compared after each failure.
func manyCrabs(t *testing.T, edit ...func(*Config)) (x *isleTest, all []*CrabAI) {
	x = newIsleTest(t, edit...)
	for range 20 {
		all = append(all, x.crab("crab", coretest.StreetAt))
	}
	return x, all
}

func TestFailureAmongFewObjectsUndoesUnnamedChangesAtOnce(t *testing.T) {
	x, _, crab := newCrab(t)
	x.change(crab, func() error { crab.Mood = 3; return nil })
	x.settle()
	x.fail(func() { crab.Mood = 4 })
	require.EqualValues(t, 3, crab.Mood)
	x.fail(func() { require.NoError(t, crab.Unset(&crab.Mood)) })
	require.EqualValues(t, 3, crab.Mood)
	require.Empty(t, x.wait(2*time.Second))
	require.Empty(t, x.Errs)
}

func TestClassIsWatchedAfterAFailedHandlersUnnamedChange(t *testing.T) {
	x, all := manyCrabs(t)
	x.fail(func() { all[0].Mood = 1 })
	x.a.Find(all[0].ID())
	require.Zero(t, all[0].Mood)
	require.ErrorContains(t, x.reported(), "which a failed handler may have made")

	later := x.crab("later", coretest.StreetAt)
	x.fail(func() { all[1].Mood, later.Mood = 1, 1 })
	require.Equal(t, []int32{0, 0}, []int32{all[1].Mood, later.Mood})

	x.do(func(context.Context) error { later.Mood = 2; return nil })
	x.sends()
	require.Equal(t, []string{"set later Mood"}, x.wait(time.Second))
	require.Empty(t, x.Errs)
}

func TestDevModeSavesAnUnnamedChangeWithTheRestAndReportsIt(t *testing.T) {
	x, all := manyCrabs(t, inDevMode)
	kept := x.crab("kept", coretest.StreetAt)
	x.change(all[0], func() error { all[0].Mood, kept.Mood = 1, 1; return nil })
	x.settles("set crab Mood + set kept Mood")
	require.ErrorContains(t, x.reported(), "has set Mood of Crab "+kept.ID().String()+", through a pointer from outside the handler")
}

func TestUnnamedChangeThatIsOutOfRangeIsReported(t *testing.T) {
	x, _, crab := newCrab(t)
	x.do(func(context.Context) error { crab.Mood = 10; return nil })
	require.Empty(t, x.wait(time.Second))
	require.ErrorContains(t, x.reported(), "set outside of a handler of Crab "+crab.ID().String())
	require.Zero(t, crab.Mood)
}

func TestUnnamedChangeOfAnObjectInDoubtIsLeftForLater(t *testing.T) {
	x, _, crab := newCrab(t)
	x.do(func(context.Context) error { crab.Mood = 1; return nil })
	x.step(lostLink)
	require.NotContains(t, x.wait(time.Second), "set crab Mood")
	require.Empty(t, x.Errs)
}

func TestClassIsWatchedAfterAnUnnamedChangeThatWasSent(t *testing.T) {
	x, all := manyCrabs(t)
	x.do(func(context.Context) error { all[0].Mood = 1; return nil })
	require.Equal(t, []string{"set crab Mood"}, x.wait(time.Second))
	x.fail(func() { all[1].Mood = 1 })
	require.Zero(t, all[1].Mood)
}

func TestHandlerKeepsAChangeThatItMakesBeforeItNamesTheObject(t *testing.T) {
	x, all := manyCrabs(t)
	done := x.do(func(ctx context.Context) error {
		err := x.a.Sleep(ctx, period)
		all[0].Mood++
		x.a.Find(all[0].ID())
		return err
	})
	require.Equal(t, []string{"set crab Mood"}, x.wait(period))
	require.NoError(t, *done)

	x.fail(func() {})
	x.do(func(context.Context) error { all[1].Mood++; return x.a.Change(&all[1].Object) })
	x.settles("set crab Mood")
	require.EqualValues(t, 1, all[1].Mood, "after a failure it runs again for that")
}
