package placement

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// trio is three cores without shards to place, on a perfect bus. The first one leads, and has the database role.
type trio struct {
	now      time.Duration
	cores    []*Core
	daemons  []Daemon
	answered []time.Duration // when the database last answered each
	leader   int
	term     uint64
	starts   []int // the daemons that have started the role since the beginning
	reports  []Reach
}

// answers says whether the database answers a daemon at a time since the beginning of a run.
type answers func(daemon int, at time.Duration) bool

func allBut(lost ...int) answers {
	return func(daemon int, _ time.Duration) bool { return !slices.Contains(lost, daemon) }
}

func newTrio(t *testing.T, takesRole ...bool) *trio {
	w := &trio{term: 1, answered: make([]time.Duration, 3)}
	for i := range 3 {
		id := do.WellKnown(uint64(i + 1))
		w.cores = append(w.cores, New(Config{Self: id, Shards: 1, Database: len(takesRole) == 0 || takesRole[i]}))
		w.daemons = append(w.daemons, Daemon{ID: id, Connected: true})
	}
	w.run(time.Minute, allBut())
	require.Equal(t, []int{0}, w.starts)
	w.starts = nil
	return w
}

func (w *trio) run(lasts time.Duration, answers answers) {
	for began := w.now; w.now < began+lasts; {
		w.now += TickEvery
		for i := range w.daemons {
			if answers(i, w.now-began) {
				w.answered[i] = w.now
			}
			w.daemons[i].Doubts = w.now-w.answered[i] >= DoubtTime
		}
		for i := range w.cores {
			w.step(i, nil)
		}
	}
}

func (w *trio) step(i int, in Input) {
	v := View{Daemons: slices.Clone(w.daemons), Complete: true}
	if i == w.leader {
		v.Term = w.term
	}
	for _, o := range w.cores[i].Step(w.now, v, in) {
		switch o := o.(type) {
		case Offer:
			w.daemons[i].Takes = o
		case Message:
			w.step(slices.IndexFunc(w.daemons, func(d Daemon) bool { return d.ID == o.Peer }), Message{w.daemons[i].ID, o.Order})
		case Work:
			if w.daemons[i].Database = o.Op == StartDatabase; o.Op == StartDatabase {
				w.starts = append(w.starts, i)
			}
			w.step(i, Done{Work: o})
		case Abdicate:
			next := func(d Daemon) bool { return !d.Doubts && d.Distance <= w.daemons[w.holder()].Distance }
			w.leader, w.term = slices.IndexFunc(w.daemons, next), w.term+1
		case Reach:
			if i == 2 {
				w.reports = append(w.reports, o)
			}
		}
	}
}

func (w *trio) holder() int {
	return slices.IndexFunc(w.daemons, func(d Daemon) bool { return d.Database })
}

func TestRoleAndLeadLeaveADaemonThatLosesTheDatabase(t *testing.T) {
	for name, c := range map[string]struct {
		lost               []int
		leader             int
		holder, nextLeader int
	}{
		"the holder":             {lost: []int{0}, leader: 2, holder: 1, nextLeader: 2},
		"the holder, that leads": {lost: []int{0}, holder: 1, nextLeader: 1},
		"the next one, too":      {lost: []int{0, 1}, holder: 2, nextLeader: 2},
		"only the leader":        {lost: []int{1}, leader: 1},
		"a daemon with neither":  {lost: []int{1}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTrio(t)
			w.leader = c.leader
			w.run(LostTime-TickEvery, allBut(c.lost...))
			require.Equal(t, []int{0, c.leader}, []int{w.holder(), w.leader}, "too early")
			w.run(4*TickEvery, allBut(c.lost...))
			require.Equal(t, []int{c.holder, c.nextLeader}, []int{w.holder(), w.leader})
			w.run(time.Minute, allBut(c.lost...))
			w.run(time.Minute, allBut())
			require.Equal(t, []int{c.holder, c.nextLeader}, []int{w.holder(), w.leader}, "nothing moves back")
			require.LessOrEqual(t, len(w.starts), 1)
			require.Len(t, w.reports, 2)
			require.Equal(t, []int{len(c.lost), 3 - len(c.lost), 0}, []int{len(w.reports[0].Lost), len(w.reports[0].Reached), len(w.reports[1].Lost)})
		})
	}
}

func TestNothingMovesUnlessAnotherDaemonDoesBetter(t *testing.T) {
	const s = time.Second
	for name, answers := range map[string]answers{
		"away for all":                allBut(0, 1, 2),
		"away for the holder first":   func(d int, at time.Duration) bool { return d != 0 && at < 2*s },
		"back for the holder last":    func(d int, at time.Duration) bool { return at > 25*s || d != 0 && at > 20*s },
		"slow for the holder":         func(d int, at time.Duration) bool { return d != 0 || at%(3500*ms) == 0 },
		"slow, and worst for it":      func(d int, at time.Duration) bool { return at%(10*s) == 0 || d != 0 && at%(1500*ms) == 0 },
		"the others' routes flap too": func(d int, at time.Duration) bool { return d != 0 && at%(6*s) > 4*s },
	} {
		t.Run(name, func(t *testing.T) {
			w := newTrio(t)
			w.run(time.Minute, answers)
			require.Empty(t, w.starts)
			require.Equal(t, []int{0, 0}, []int{w.holder(), w.leader})
		})
	}
}

func TestRoleMovesIfTheDatabaseIsBackOnlyForOthers(t *testing.T) {
	w := newTrio(t)
	w.run(time.Minute, allBut(0, 1, 2))
	require.Len(t, w.reports, 1)
	require.Empty(t, w.reports[0].Reached)
	w.run(steadyTime+4*TickEvery, allBut(0, 1))
	require.Equal(t, []int{2}, w.starts)
}

func TestRoleStaysWithoutASuccessor(t *testing.T) {
	w := newTrio(t, true, false, true)
	w.daemons[2].Connected = false // what it has said last may be out of date
	w.run(time.Minute, allBut(0))
	require.Empty(t, w.starts)
	require.Equal(t, []int{0, 1}, []int{w.holder(), w.leader})
}

func TestStalledDaemonKeepsTheRole(t *testing.T) {
	w := newTrio(t)
	w.run(2*time.Second, allBut(0))
	w.now += 10 * time.Second
	w.run(time.Second, allBut(0))
	require.Empty(t, w.starts)
}

// away runs with the daemons at some round trips from the database, in milliseconds.
func (w *trio) away(lasts time.Duration, trips ...time.Duration) {
	for i, trip := range trips {
		w.daemons[i].Distance = Distance(trip * ms)
	}
	w.run(lasts, allBut())
}

func TestRoleGoesToADaemonThatIsMuchNearer(t *testing.T) {
	for holder, all := range map[int][][]time.Duration{
		0: {{1, 1, 300}, {45, 1, 1}, {300, 300, 300}, {200, 199, 100}, {2000, 300, 300}},
		1: {{50, 24, 1}, {399, 1, 1}, {400, 1, 1}, {300, 90, 90}},
		2: {{300, 300, 1}, {400, 400, 1}, {300, 60, 1}},
	} {
		for _, trips := range all {
			w := newTrio(t)
			w.away(farTime-TickEvery, trips...)
			require.Empty(t, w.starts, "too early: %d", trips)
			w.away(4*TickEvery, trips...)
			require.Equal(t, holder, w.holder(), "%d", trips)
			w.away(time.Minute, trips...)
			w.away(time.Minute, 1, 1, 1)
			leader := 0
			if trips[0] >= 400 {
				leader = holder
			}
			require.Equal(t, []int{holder, leader}, []int{w.holder(), w.leader}, "%d", trips)
			require.LessOrEqual(t, len(w.starts), 1, "%d", trips)
		}
	}
}

func TestRoleStaysWhileDistancesWaver(t *testing.T) {
	w := newTrio(t)
	for range 10 { // the holder is the first to notice that the database is slow, and the last that it is quick
		w.away(2*time.Second, 300, 1, 1)
		w.away(2*time.Second, 300, 300, 300)
		w.away(2*time.Second, 300, 1, 1)
		w.away(time.Second, 1, 1, 1)
	}
	w.daemons[0].Distance = MaxDistance
	w.run(time.Minute, allBut(1, 2)) // they were near when it last answered them
	require.Empty(t, w.starts)
}

func TestDaemonThatMayBeDeadIsNotReportedAsLost(t *testing.T) {
	w := newTrio(t)
	w.run(time.Minute, allBut(0, 1, 2))
	w.daemons[1].Connected = false
	w.run(time.Minute, allBut(1))
	require.Empty(t, w.reports[len(w.reports)-1].Lost)
}

// What is known of a daemon is forgotten when it leaves the view. If it comes back, it has to prove again that it reaches the database.
func TestDaemonThatComesBackIsNoSuccessorAtOnce(t *testing.T) {
	w := newTrio(t, true, false, true)
	third := w.daemons[2]
	w.daemons, w.cores = w.daemons[:2], w.cores[:2]
	w.leader = 1
	w.run(2*LostTime, allBut(0))
	w.daemons, w.cores = append(w.daemons, third), append(w.cores, New(Config{Self: third.ID, Shards: 1, Database: true}))
	w.run(steadyTime-TickEvery, allBut(0))
	require.Empty(t, w.starts)
	w.run(4*TickEvery, allBut(0))
	require.Equal(t, []int{2}, w.starts)
}

// A daemon stands still while the database is away for all, so it cannot say that it has doubts, too.
func TestRoleStaysWhenADaemonReturnsFromAStall(t *testing.T) {
	w := newTrio(t)
	w.daemons[1].Connected = false
	w.run(10*time.Second, allBut(0, 2))

	w.daemons[1].Connected = true
	w.run(10*time.Second, allBut(0, 1, 2))
	require.Empty(t, w.starts)
	require.True(t, w.daemons[0].Database)
}
