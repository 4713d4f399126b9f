package worldtime

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	start = int64(1.8e18)
	year  = 365 * 24 * time.Hour
)

// process has a wall clock that is off by some time.
type process struct {
	*Clock
	ran, off time.Duration
	news     []News
}

func boot(off time.Duration) *process {
	return &process{Clock: New(Reading{Wall: start + int64(off)}), off: off}
}

// pass lets time pass, and returns how far the world is ahead of the true time.
func (p *process) pass(d time.Duration) time.Duration {
	p.ran += d
	now, news := p.Read(Reading{start + int64(p.ran+p.off), p.ran})
	if news != (News{}) {
		p.news = append(p.news, news)
	}
	return time.Duration(now-start) - p.ran
}

func (p *process) set(off time.Duration) time.Duration {
	p.off = off
	return p.pass(0)
}

func TestJumpHasToLast(t *testing.T) {
	p := boot(0)
	require.Zero(t, p.set(time.Hour))
	require.Zero(t, p.pass(Patience-1))
	require.Zero(t, p.set(year))
	require.Zero(t, p.pass(Patience-1), "another jump waits anew")
	require.Equal(t, year, p.pass(1))
	require.Equal(t, []News{{Jumped: time.Hour}, {Jumped: year - time.Hour}, {Followed: year}}, p.news)
}

func TestSameJumpWaitsAnew(t *testing.T) {
	p := boot(0)
	p.set(year)
	p.pass(Patience)
	require.Equal(t, year, p.set(2*year), "after it was followed")

	p.Leads = false
	p.pass(Patience)
	p.Leads = true
	require.Equal(t, year, p.pass(1), "after another process has led")
}

func TestSmallJumpsAreFollowedAtOnce(t *testing.T) {
	p := boot(0)
	require.Equal(t, Tolerance, p.set(Tolerance))
	require.Equal(t, 2*Tolerance, p.set(2*Tolerance))
}

func TestWorldGivesBackLittleTime(t *testing.T) {
	p := boot(MaxBack)
	p.set(0)
	require.Equal(t, MaxBack, p.pass(Patience-1))
	require.Equal(t, MaxBack/2, p.pass(MaxBack))
	require.Zero(t, p.pass(MaxBack))

	p = boot(year)
	p.set(0)
	for range 3 {
		require.Equal(t, year, p.pass(Patience), "at full speed")
	}
	require.Equal(t, []News{{Jumped: -year}, {Stranded: year}}, p.news)
}

func TestEagerClockFollowsOnlyForward(t *testing.T) {
	p := boot(0)
	p.Eager, p.Others = true, []time.Duration{year, year}
	require.Equal(t, year, p.set(year))
	require.Equal(t, year, p.pass(time.Second), "old reports do not count twice")

	p.Others = nil
	p.set(0)
	require.Equal(t, year, p.pass(time.Minute))
}

func TestMostDaemonsDecide(t *testing.T) {
	for _, c := range []struct {
		clocks []time.Duration // the leader's first
		want   time.Duration
	}{
		{[]time.Duration{year, 0}, 0},
		{[]time.Duration{0, -MaxBack}, 0},
		{[]time.Duration{year, 0, 0}, 0},
		{[]time.Duration{year, time.Hour}, time.Hour},
		{[]time.Duration{0, year, year}, year},
		{[]time.Duration{year, -MaxBack, -year}, -MaxBack},
	} {
		p := boot(0)
		p.Others = c.clocks[1:]
		p.set(c.clocks[0])
		require.Equal(t, c.want, p.pass(Patience), "%v", c.clocks)
	}
}

func TestRestart(t *testing.T) {
	waiting := Memo{Now: start, Ahead: year}
	for name, c := range map[string]struct {
		memo      Memo
		off, want time.Duration
	}{
		"during a jump":        {waiting, year + time.Minute, time.Minute},
		"after its correction": {waiting, time.Minute, time.Minute},
		"when it has lasted":   {waiting, year + Patience, year + Patience},
		"after a long pause":   {Memo{Now: start}, year, year},
		"of a stranded world":  {Memo{Now: start + int64(year), Ahead: -year}, 0, 0},
	} {
		p := boot(c.off)
		p.Resume(c.memo)
		require.Equal(t, c.want, p.pass(time.Second), name)
	}
}

func TestClockThatIsSetAfterBootIsFollowed(t *testing.T) {
	p := boot(-year)
	require.Equal(t, year, p.Resume(Memo{Now: start}))
	require.Zero(t, p.set(0))
	require.Zero(t, p.set(year), "only once")

	p = boot(-year)
	p.Resume(Memo{Now: start})
	p.pass(Patience)
	require.Equal(t, -year, p.set(0), "only soon")
}

func TestOldAnswerDoesNotUndoAStep(t *testing.T) {
	leader, p := boot(0), boot(0)
	leader.Eager, p.Leads = true, false
	old := leader.Report()
	leader.set(year)
	p.pass(1)
	p.Overhear(leader.Report())

	require.NoError(t, p.Hear(old, 0))
	require.ErrorIs(t, p.Hear(old, 1), ErrAhead)
	require.Equal(t, year-1, p.pass(0))
}

func anyOffset(r *rand.Rand) time.Duration {
	sizes := []time.Duration{0, 10 * time.Second, MaxBack, time.Hour, year}
	return sizes[r.IntN(len(sizes))] * time.Duration(1-2*r.IntN(2))
}

func TestSlipsChangeNothing(t *testing.T) {
	for seed := range uint64(200) {
		r, p := rand.New(rand.NewPCG(seed, 0)), boot(0)
		for range 50 {
			if off := anyOffset(r); off != p.off {
				p.news = nil
				want := []News{{Jumped: off - p.off}}
				require.Zero(t, p.set(off), "seed %d", seed)
				require.Zero(t, p.pass(time.Duration(r.Int64N(int64(Patience)))), "seed %d", seed)
				require.Equal(t, want, p.news, "seed %d", seed)
			}
		}
	}
}

// Clocks jump, answers are slow, processes restart and the lead moves.
func TestProcessesStayTogether(t *testing.T) {
	followed := 0
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		leader, other := boot(0), boot(0)
		other.Leads = false
		pass := func(limit time.Duration) {
			d := time.Duration(r.Int64N(int64(limit)))
			for _, p := range []*process{leader, other} {
				before := p.now
				p.pass(d)
				require.GreaterOrEqual(t, p.now-before, int64(d/2), "seed %d", seed)
			}
		}

		for range 5000 {
			event := r.IntN(500)
			switch event {
			case 0:
				leader.set(anyOffset(r))
			case 1:
				other.set(anyOffset(r))
			case 2:
				leader, other = other, leader
				leader.Leads, other.Leads = true, false
			case 3:
				other.Clock = New(other.last)
				other.Leads = false
			}

			pass(time.Second)
			asked := other.ran
			pass(300 * time.Millisecond)
			report, steps := leader.Report(), len(leader.news)
			pass(300 * time.Millisecond)

			if event == 3 {
				other.Join(report, asked)
			}
			require.NoError(t, other.Hear(report, asked), "seed %d", seed)
			if len(leader.news) > steps {
				other.Overhear(leader.Report())
				followed++
			}
			require.InDelta(t, 0, leader.now-other.now, float64(Tolerance+time.Second), "seed %d", seed)
		}
	}
	require.Positive(t, followed)
}
