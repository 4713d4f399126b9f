package clientagent

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestBeatFollowsTheRateOfInputs(t *testing.T) {
	var b beat
	cfg, now := Config{BeatAbove: DefaultBeatAbove}, int64(0)
	periodAfter := func(players, rate int) time.Duration {
		for range players * rate {
			b.noteInput(new(object), &do.Field{Rate: float64(rate)}, now)
		}
		now += int64(time.Second)
		b.tick(&cfg, now)
		return time.Duration(b.period)
	}

	require.Zero(t, periodAfter(66, 30))
	require.Equal(t, time.Second/30, periodAfter(67, 30))
	require.Equal(t, time.Second/30, periodAfter(34, 30), "it does not switch back and forth")
	require.Zero(t, periodAfter(33, 30))
	require.Equal(t, 50*time.Millisecond, periodAfter(1000, 5))

	b.noteTick(wire.Phase{Step: 10e6, Due: now}, now)
	require.Equal(t, 50*time.Millisecond, periodAfter(100, 30))
	require.False(t, b.holds, "output leaves with the tick")
	require.Equal(t, time.Second/30, periodAfter(100, 30), "the ticks have ended")
	require.True(t, b.holds)

	cfg.Beat = MaxBeat
	require.Equal(t, MaxBeat, periodAfter(100, 30))
	cfg.BeatAbove = 0
	require.Zero(t, periodAfter(1000, 30))
}

// However long the reading takes, each part of a tick has exactly one beat, shortly before it.
func TestEachPartOfATickHasOneBeat(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		step := rapid.Int64Range(5e6, 45e6).Draw(t, "step")
		due := rapid.Int64Range(1e18, 2e18).Draw(t, "due")
		b, r := beat{period: autoBeatMost}, reading{next: due}

		for range 50 {
			b.noteTick(wire.Phase{Step: uint32(step), Due: due}, due)
			late := rapid.Int64Range(0, 1e6).Draw(t, "late")
			r.plan(&b, r.next+late, time.Duration(rapid.Int64Range(0, 2e6).Draw(t, "took")))

			due += step
			require.GreaterOrEqual(t, due-r.next, int64(leadLeast))
			require.LessOrEqual(t, due-r.next, int64(4e6))
			require.Len(t, b.loops, 1)
		}
	})
}

func TestBeatsServeSeveralGameLoops(t *testing.T) {
	b := beat{period: 50e6}
	b.noteTick(wire.Phase{Step: 100e6, Due: 1010e6}, 0)
	b.noteTick(wire.Phase{Step: 100e6, Due: 1030e6}, 0)
	b.noteTick(wire.Phase{Parts: 10, Step: 5e6}, 0) // it takes no inputs

	at := int64(1000e6)
	for _, want := range []int64{1008e6, 1028e6, 1078e6, 1108e6} {
		at = b.next(at, 2e6)
		require.Equal(t, want, at)
	}
}

func TestBeatingAgentSweepsFewSessionsExceptInAFailover(t *testing.T) {
	s, _ := fanned(t, 100)
	require.Equal(t, 100, s.sweepShare())

	s.output.beat.period = autoBeatMost
	require.Equal(t, sweepFew, s.sweepShare())

	s.hurrySweeps()
	require.Equal(t, 100, s.sweepShare())
}

// setBeat gives the agent a beat whatever its load is, or ends that with 0.
func (w *world) setBeat(period time.Duration) {
	w.agent.carryOut(func() {
		b := &w.agent.state.output.beat
		b.period = int64(period)
		b.holds = period != 0
		b.windowAt = math.MaxInt64
	})
}

func TestInputWaitsForOneBeat(t *testing.T) {
	const period = 40 * time.Millisecond
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := w.join()
		ping := func() time.Duration {
			synctest.Wait()
			begin := time.Now()
			w.write(p.conn, &wire.ClientPing{})
			wait[*wire.ClientPong](p)
			return time.Since(begin)
		}

		w.setBeat(period)
		require.LessOrEqual(t, ping(), period)
		require.Equal(t, period, ping())
		time.Sleep(period / 4)
		require.Equal(t, period*3/4, ping())

		w.tell(do.AllClients(), w.event(1))
		begin := time.Now()
		wait[*wire.ClientUpdate](p)
		require.Zero(t, time.Since(begin), "an event does not wait")

		w.setBeat(0)
		require.Zero(t, ping())
	})
}

func TestTickWaitsOnlyForABeatThatIsLate(t *testing.T) {
	const step = 20 * time.Millisecond
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		w.join()
		d, at := w.agent.cfg.Director, do.Location{Parent: w.street, Zone: 20}
		phase := wire.Phase{Step: uint32(step), Due: d.Now().UnixNano()}
		w.tell(do.At(at), &wire.TickEnd{Locations: []do.Location{at}, Phase: phase})
		w.setBeat(MaxBeat)

		time.Sleep(step)
		require.False(t, d.AgentsGoFirst())

		go w.agent.carryOut(func() { time.Sleep(step + step/4) })
		time.Sleep(step)
		require.True(t, d.AgentsGoFirst(), "the agent is busy")

		time.Sleep(step / 2)
		require.False(t, d.AgentsGoFirst())

		w.setBeat(0)
		time.Sleep(2 * step)
		require.False(t, d.AgentsGoFirst(), "the beat has ended")
	})
}

// Clients come, talk and go on real sockets while the beat starts and stops. The agent ends with a parked poller.
func TestNothingIsLostWhenTheBeatStartsAndStops(t *testing.T) {
	w := newWorld(t, nil)
	var players []*player

	for round := range int64(21) {
		w.setBeat([]time.Duration{MinBeat, MinBeat, 0, MinBeat, 0}[round%5])
		w.web = round%2 == 0
		players = append(players, w.join())

		for _, p := range players {
			w.write(p.conn, &wire.ClientPing{T1: round})
		}
		for _, p := range players {
			require.Equal(t, round, wait[*wire.ClientPong](p).T1)
		}

		if len(players) > 3 {
			require.NoError(t, players[0].conn.Close(0, ""))
			players = players[1:]
		}
	}

	var beats uint64
	w.agent.carryOut(func() { beats = w.agent.state.stats.Beats })
	require.Positive(t, beats)
}

func TestBeatWaitsTwoPeriodsForAGameThatIsBehind(t *testing.T) {
	b, o := beat{period: 30e6, holds: true}, new(object)
	b.noteInput(new(object), new(do.Field), 0)
	b.noteInput(o, new(do.Field), 0)
	require.False(t, b.waitedEnough(59e6))
	require.True(t, b.waitedEnough(60e6))

	o.version.N++
	require.True(t, b.waitedEnough(30e6))
}

func TestOutputWaitsForASpreadTickOf15Hz(t *testing.T) {
	s, ids := fanned(t, 1)
	c := &s.sessions.byID[ids[0]].conn

	s.output.ticks.notePart(c, wire.Phase{Parts: 2, Step: uint32(time.Second / 30)})
	require.True(t, c.rides())
}
