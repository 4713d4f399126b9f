package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func TestEventHeardAsAViewerIsNotHandledAsTheAI(t *testing.T) {
	x := newIsleTest(t)
	_, err := x.a.AddInterest(coretest.Street, 20)
	require.NoError(t, err)
	e := x.entryLike("crab", do.New[Crab](), coretest.StreetAt)
	x.step(&wire.EnterLocation{Entry: e})

	x.step(&wire.Passing{})
	x.update(sailor, e.DO, "Snap", coretest.Encode(t, "hey"))
	e.Version.N += 2
	x.step(&wire.EnterAI{Entry: e})
	x.step(&wire.Passing{Done: true})

	crab := x.a.Find(e.DO).(*CrabAI)
	require.Zero(t, crab.Mood)
	x.from(sailor, &wire.SendFields{DO: e.DO, Fields: coretest.Values(t, crab.Class(), "Snap", "hey")})
	require.NotZero(t, crab.Mood)
}

func TestPassWhoseStateFallsSilentHoldsUpNobodyForLong(t *testing.T) {
	x, _, crab := newCrab(t)
	x.step(&wire.Passing{Pass: 1, States: 1})
	x.update(sailor, crab.ID(), "Snap", coretest.Encode(t, "hey"))

	x.tick(2 * coretest.Second)
	require.Zero(t, crab.Mood)
	x.tick(coretest.Second)
	require.NotZero(t, crab.Mood)
}

func TestHandBackWaitsForUnansweredHandlers(t *testing.T) {
	x, _, crab := newCrab(t)
	x.update(sailor, crab.ID(), "Snap", coretest.Encode(t, "hey"))
	x.sends("set crab Mood")
	write := x.newest()

	x.step(&wire.AskHandBack{DO: crab.ID()})
	x.handOver(crab)
	x.sends()

	x.refuse(write, wire.CodeConflict)
	sent := x.a.TakeOutput()
	require.Len(t, sent, 2)
	require.IsType(t, &wire.PassEvents{}, sent[0].Body)
	require.Equal(t, &wire.HandedBack{DO: crab.ID()}, sent[1].Body)
}
