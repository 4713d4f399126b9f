package clientagent

import (
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// load measures a second with so many frames for so many sessions.
func (p *pace) load(now time.Time, frames, sessions int) time.Time {
	seen := make([]uint64, sessions)
	owed := p.frames
	for range time.Second / paceWindow {
		now = now.Add(paceWindow)
		owed += uint64(frames / int(time.Second/paceWindow))
		for i := range seen {
			seen[i] = p.flushing(seen[i])
		}
		p.measure(now, owed, false)
	}
	return now
}

func testPace() pace {
	p := newPace(0)
	p.atOnce, p.packets, p.latest = flushAtOnce, flushPackets, flushLatest // as on two cores
	return p
}

func TestFlushFollowsTheLoad(t *testing.T) {
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		frames, sessions int
		least, most      time.Duration
	}{
		{100, 2, 0, 0},
		{10_000, 50, 0, 0},
		{24_500, 50, latestWait, latestWait}, // only latest values wait
		{200_000, 100, 6 * time.Millisecond, 7 * time.Millisecond},
		{510_000, 160, flushShort, flushShort},
		{800_000, 200, flushShort, flushShort},
		{3_200_000, 400, 20 * time.Millisecond, 20 * time.Millisecond},
		{200_000, 2, 0, 200 * time.Microsecond},                     // two sessions with many frames need few packets
		{40_000, 200, 19 * time.Millisecond, 21 * time.Millisecond}, // each session gets a frame every 5 ms
		{40_000, 400, flushMost, flushMost},                         // every 10 ms
		{400_000, 4000, flushMost, flushMost},
	} {
		p := testPace()
		now = p.load(now, c.frames, c.sessions)
		require.GreaterOrEqual(t, p.interval(), c.least, c)
		require.LessOrEqual(t, p.interval(), c.most, c)
	}
}

func TestFlushCalmsDownAfterALoad(t *testing.T) {
	p := testPace()
	now := p.load(time.Unix(1000, 0), 200_000, 100)
	require.False(t, p.onlyLatest())
	now = p.load(now, 24_500, 100)
	require.True(t, p.onlyLatest())
	require.Equal(t, latestWait, p.interval())
	now = p.load(now, 9_000, 100)
	require.Zero(t, p.interval())

	now = p.load(now, 200_000, 100)
	require.Positive(t, p.interval())
	now = now.Add(time.Minute)
	p.measure(now, p.frames+100, false)
	require.Zero(t, p.interval(), "it was idle")
}

// With some load, latest values are gathered, and everything else is flushed at once.
func TestOnlyLatestValuesWait(t *testing.T) {
	s, _ := crowd(t, 2, 2)
	moves, speaks := movementOf(s, 0, true), movementOf(s, 1, false)
	begin := time.Unix(1000, 0)
	a := &Agent{state: s, peers: map[do.ID]*peer{}, pace: testPace(), flushed: begin}
	a.pace.began, a.pace.rate, a.pace.gather = begin, 20_000, latestWait
	for _, c := range []struct {
		at   time.Duration
		next func() wire.Message
		wait time.Duration
	}{
		{1 * time.Millisecond, moves, 7 * time.Millisecond},
		{2 * time.Millisecond, speaks, 0}, // the latest value goes with it
		{3 * time.Millisecond, moves, 5 * time.Millisecond},
		{8 * time.Millisecond, moves, 0},
		{9 * time.Millisecond, moves, 7 * time.Millisecond},
		{30 * time.Millisecond, moves, 0},
	} {
		require.NoError(t, s.Step(c.next(), &a.out))
		require.Equal(t, c.wait, a.flush(begin.Add(c.at)), c.at)
		require.Equal(t, c.wait > 0, s.Dirty(), c.at)
	}
}

func TestFlushSlots(t *testing.T) {
	p := testPace()
	step, slots := p.step()
	require.Zero(t, step)
	require.Equal(t, 1, slots)
	p.load(time.Unix(1000, 0), 200_000, 100)
	step, slots = p.step()
	require.Equal(t, 3, slots)
	require.InDelta(t, 2.2, step.Seconds()*1e3, 0.1)
}

// If even the longest interval causes too many packets, sessions that have only latest values are skipped in some
// flushes.
func TestLatestValuesAloneTakeTurns(t *testing.T) {
	for _, c := range []struct{ frames, sessions, turns int }{
		{24_500, 50, 1},
		{800_000, 200, 1},
		{3_200_000, 400, 1},
		{9_000_000, 1500, 2},
		{60_000, 1500, 1}, // it would not save packets
		{90_000_000, 5000, turnsMost},
	} {
		p := testPace()
		p.load(time.Unix(1000, 0), c.frames, c.sessions)
		require.Equal(t, c.turns, p.turns(), c)
	}
}

func TestFlushWaitsLongerWhileTheMachineIsBehind(t *testing.T) {
	p := newPace(8 * time.Millisecond)
	now := time.Unix(1000, 0)
	late := func(by time.Duration) {
		p.due = now
		now = now.Add(by)
		p.flushed(now)
	}
	late(time.Millisecond)
	require.Zero(t, p.interval(), "a timer is never quite in time")
	for range 10 {
		late(20 * time.Millisecond)
	}
	require.Equal(t, 8*time.Millisecond, p.interval(), "the machine is behind, and the bound was set")
	for range 100 {
		late(0)
	}
	require.Zero(t, p.interval(), "and is so no more")

	p.flushed(now.Add(time.Hour))
	require.Zero(t, p.interval(), "nothing was due")
}

// An agent that was stopped flushes in parts, and reads between them. After a quiet time, everything leaves at once.
func TestLateOutputLeavesInParts(t *testing.T) {
	for _, owed := range []bool{false, true} {
		s, _ := fanned(t, 100)
		now := time.Unix(1000, 0)
		a := &Agent{state: s, peers: map[do.ID]*peer{}, pace: testPace(), flushed: now.Add(-time.Second), owes: owed}
		a.pace.gather, a.pace.rate, a.pace.began = flushMost, 1e6, now
		require.Equal(t, owed, a.late(now) > 0)
		require.NoError(t, s.Step(movement(s, false)(), &a.out))
		a.flush(now)
		require.Equal(t, owed, s.Dirty())
	}
}

func TestLoadOfAnAgentThatIsLate(t *testing.T) {
	p := testPace()
	now := p.load(time.Unix(1000, 0), 200_000, 100)
	before := p.rate
	p.measure(now.Add(time.Second), p.frames+10, true)
	require.Equal(t, before, p.rate, "it took less than there was")
	p.measure(now.Add(2*time.Second), p.frames+10, false)
	require.Less(t, p.rate, before)
}

// Timers are late, by up to a millisecond each. That does not add up to a longer interval.
func TestLateTimersDoNotSlowFlushesDown(t *testing.T) {
	s, _ := fanned(t, 2)
	now, flushes := time.Unix(1000, 0), 0
	a := &Agent{state: s, peers: map[do.ID]*peer{}, pace: testPace(), flushed: now}
	a.cfg.Record = func(wire.Message) { flushes++ }
	a.pace.gather, a.pace.rate, a.pace.began = flushMost, 1e6, now
	next := movement(s, false)
	for begin := now; now.Sub(begin) < flushMost; now = now.Add(time.Millisecond) {
		require.NoError(t, s.Step(next(), &a.out))
		now = now.Add(a.flush(now))
	}
	require.InDelta(t, flushMost/flushSlot, flushes, 2)
}

func TestInputIsGatheredOnlyWhileThereIsMuch(t *testing.T) {
	var p inputPace
	now := time.Unix(1, 0)
	restAt := func(perSecond int) (rest time.Duration) {
		for range 3 {
			now = now.Add(paceWindow)
			rest = p.after(perSecond/int(time.Second/paceWindow), now)
		}
		return rest
	}
	require.Zero(t, restAt(inputAtOnce/2))
	require.Equal(t, inputRest, restAt(inputAtOnce*2*runtime.GOMAXPROCS(0)))
	require.Zero(t, restAt(inputAtOnce/2))
}
