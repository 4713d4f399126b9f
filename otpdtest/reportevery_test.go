package otpdtest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
)

// pace gives n inputs, one in each period, that lead back and forth within a cell. It returns the number of reports.
func (k *track) pace(n int, period time.Duration) (reports int) {
	for i := range n {
		before := k.in(k.watcher).Body.Input
		require.NoError(k.t, k.walker.Input([]Stick{{X: 1}, {X: -1}}[i/20%2]))
		k.walker.inputs++
		k.Advance(period)

		require.Equal(k.t, k.walker.inputs, k.seen().Input, "viewers get each step")
		require.LessOrEqual(k.t, time.Duration(k.unreported())*period, time.Second+period)
		if k.in(k.watcher).Body.Input != before {
			reports++
		}
	}
	return reports
}

func (k *track) unreported() int { return int(k.seen().Input - k.in(k.watcher).Body.Input) }

// briskly is a little below the rate of a Runner's inputs.
const briskly = 34 * time.Millisecond

func TestWalkerIsReportedOnceInEachInterval(t *testing.T) {
	t.Parallel()
	for _, period := range []time.Duration{briskly, 100 * time.Millisecond, 125 * time.Millisecond} {
		k := newTrack(t, ReportEvery(time.Second))
		require.Equal(t, 2, k.pace(5, period), "the step that asks for the loan, and the report that routes the inputs")
		require.Equal(t, 6, k.pace(int(6*time.Second/period), period), "a step every %v", period)
		k.requireAgreement()
	}
}

func TestJitterIsNoStop(t *testing.T) {
	t.Parallel()
	k := newTrack(t, ReportEvery(time.Second))
	k.pace(5, 100*time.Millisecond)

	stored := []uint32{k.in(k.watcher).Body.Input}
	for _, gap := range slices.Repeat([]time.Duration{60 * time.Millisecond, 140 * time.Millisecond}, 15) {
		require.NoError(t, k.walker.Input(Stick{X: 1}))
		k.Advance(gap)
		stored = append(stored, k.in(k.watcher).Body.Input)
	}
	require.Len(t, slices.Compact(stored), 1+3, "a report each second")
}

func TestStopIsReportedAtOnceDespiteALongInterval(t *testing.T) {
	t.Parallel()
	for period, within := range map[time.Duration]time.Duration{
		briskly:                100 * time.Millisecond,
		125 * time.Millisecond: 160 * time.Millisecond,
	} {
		k := newTrack(t, ReportEvery(time.Second))
		k.pace(13, period)
		require.Positive(t, k.unreported())

		k.Advance(within - period)
		require.Zero(t, k.unreported(), "a step every %v", period)
	}
}

func TestStopIsReportedWhileInputsKeepComing(t *testing.T) {
	t.Parallel()
	k := newTrack(t, ReportEvery(time.Second))
	k.pace(13, briskly)

	for i := range 20 {
		require.NoError(t, k.walker.Input(Stick{}))
		k.Advance(briskly)
		require.Equal(t, i > 0, k.seen().X == k.in(k.watcher).Body.X, "input %d", i)
	}
	require.Greater(t, k.unreported(), 10, "standing still costs no more than walking")
}

func TestCrashTakesBackOnlyTheStepsSinceAnotherChange(t *testing.T) {
	t.Parallel()
	k := newTrack(t, ReportEvery(time.Second))
	k.pace(13, briskly)
	require.NoError(t, k.walker.Input(Stick{Fire: true}))
	k.walker.inputs++
	k.Advance(briskly)
	require.Zero(t, k.unreported())

	shot := k.seen()
	k.pace(25, briskly)
	k.Kill("game")
	k.Advance(time.Second)
	require.Equal(t, shot, k.seen())

	k.startGame("next")
	k.Advance(time.Second)
	k.pace(5, briskly)
	k.requireAgreement()
	require.EqualValues(t, 1, k.walker.me.Shots)
}

// Steps go only to the location, so reports are all that confirms such a player's inputs.
func TestOwnerWithoutAViewCanKeepSteering(t *testing.T) {
	t.Parallel()
	k := newTrack(t, ReportEvery(time.Second))
	far := k.join("far", 80, 80, Link{RoundTrip: 100 * time.Millisecond})
	k.Do(far.c, func(context.Context) error { return far.view.Remove() })

	for i := range 120 {
		require.NoError(t, far.Input([]Stick{{X: 1}, {X: -1}}[i%2]))
		k.Advance(briskly)
	}
}

func TestMetricsCountTheStepsThatTakeTheBypass(t *testing.T) {
	t.Parallel()
	k := newTrack(t)
	k.pace(20, briskly)
	require.NoError(t, k.walker.Input(Stick{Fire: true})) // no plain step
	k.Advance(briskly)

	all := k.game.Metrics()
	for name, want := range map[string]float64{"otpd_ai_steps_total": 20, "otpd_ai_steps_bypassed_total": 19} {
		i := slices.IndexFunc(all, func(m ai.Metric) bool { return m.Name == name })
		require.GreaterOrEqual(t, i, 0, name)
		require.Equal(t, want, all[i].Value, name)
	}
}
