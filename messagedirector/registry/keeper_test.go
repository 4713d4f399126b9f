package registry

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// The simulation in internal/test/sim/fleet runs many keepers together. These are the rules of a single one.

const lease = 3 * time.Second

// rig drives a keeper. Its registrar and its arbiter answer at once.
type rig struct {
	t         *testing.T
	k         *Keeper
	now       time.Duration
	registrar *Keeper // nil: nobody answers
	verdict   Verdict
	view      View
	out       []Output
}

// newLeader returns the first daemon of a cluster.
func newLeader(t *testing.T) *rig {
	own := Record{Node: do.WellKnown(9), State: Alive, Daemon: true}
	r := &rig{t: t, k: NewKeeper(Config{Own: own, Lease: lease, Arbiter: true, Election: 1}), verdict: Verdict{Election: 1}}
	r.view.Links = map[do.ID]Link{}
	return r
}

// enter adds a node to the registry of a leader.
func (r *rig) enter(number uint64, daemon bool) Record {
	rec := Record{Node: do.WellKnown(number), State: Alive, Daemon: daemon, Epoch: r.serve(Request{Op: OpEpoch}).Epoch}
	r.view.Links[rec.Node] = Link{Connected: true, Will: true}
	return r.serve(Request{Op: OpSwap, Record: &rec}).Records[0]
}

// follower returns the rig of a node that joins a leader.
func (r *rig) follower(number uint64, daemon bool) *rig {
	f := &rig{t: r.t, k: NewKeeper(Config{Own: r.enter(number, daemon), Lease: lease, Arbiter: daemon}), registrar: r.k, view: r.view}
	f.view.Links[r.k.Own().Node] = Link{Connected: true}
	f.run(0)
	return f
}

func (r *rig) serve(q Request) *Answer {
	a, out := r.k.Serve(r.now, q)
	r.carryOut(out)
	return a
}

func (r *rig) carryOut(outputs []Output) {
	for _, o := range outputs {
		switch r.out = append(r.out, o); o := o.(type) {
		case Claim, Hold:
			r.carryOut(r.k.Step(r.now, r.verdict))
		case Request:
			result := Result{Request: o, Err: errors.New("no answer")}
			if r.registrar != nil {
				a, _ := r.registrar.Serve(r.registrar.now, o)
				result.Answer, result.Err = *a, nil
			}
			r.carryOut(r.k.Step(r.now, result))
		}
	}
}

// run lets time pass, and returns the nodes that the keeper has declared dead.
func (r *rig) run(d time.Duration) (dead []do.ID) {
	r.out = nil
	for end := r.now + d; ; r.now += r.k.Every() {
		if r.carryOut(r.k.Tick(r.now, r.view)); r.now >= end {
			break
		}
	}
	for _, will := range all[RunWill](r.out) {
		dead = append(dead, will.Node)
	}
	return dead
}

func all[T any](outputs []Output) (found []T) {
	for _, o := range outputs {
		if t, ok := o.(T); ok {
			found = append(found, t)
		}
	}
	return found
}

func TestRule11LeaseRunsOut(t *testing.T) {
	r := newLeader(t)
	silent, renews := r.enter(2, false), r.enter(3, false)
	require.Empty(t, r.run(lease-time.Second/4))
	r.serve(Request{Op: OpSwap, Record: &renews})
	require.Equal(t, []do.ID{silent.Node}, r.run(time.Second))
	r.run(12 * lease)
	require.Len(t, r.serve(Request{Op: OpList}).Records, 1, "nothing is left of nodes that have ended")
}

func TestRule11NodeThatWasStoppedJudgesNobody(t *testing.T) {
	r := newLeader(t)
	r.enter(2, false)
	require.Empty(t, r.run(2*time.Second))
	r.now += 5 * time.Second
	require.Empty(t, r.run(lease-time.Second/4))
	require.Len(t, r.run(time.Second), 1)
}

func TestRule11NodeThatCannotRenewJudgesNobody(t *testing.T) {
	leader := newLeader(t)
	leader.enter(2, false)
	r := leader.follower(3, false)
	r.registrar = nil
	r.run(2 * lease)
	r.registrar = leader.k
	require.Empty(t, r.run(lease-time.Second/2))
	require.Contains(t, r.run(2*time.Second), do.WellKnown(2))

	r = newLeader(t).follower(3, false)
	r.registrar = nil
	r.run(4 * lease)
	require.ErrorIs(t, all[End](r.out)[0].Err, ErrCut)
}

func TestRegistryComparesAndSets(t *testing.T) {
	r := newLeader(t)
	first := r.enter(2, false)
	renewed := r.serve(Request{Op: OpSwap, Record: &first}).Records[0]
	for _, op := range []Op{OpSwap, OpRemove} {
		require.True(t, r.serve(Request{Op: op}).Lost)
		for _, revision := range []uint64{0, first.Revision, renewed.Revision + 1} {
			require.True(t, r.serve(Request{Op: op, Record: &Record{Node: first.Node, Revision: revision}}).Lost)
		}
	}
	require.Equal(t, []Record{renewed}, r.serve(Request{Op: OpList, Record: &first}).Records)
}

// A registrar that is cut off counts revisions on its own, so its record may have the revision at which its successor declared it dead.
func TestDeadNodeCannotRenew(t *testing.T) {
	r := newLeader(t)
	rec := r.enter(2, false)
	rec.State, rec.By = Dead, r.k.Own().Node
	dead := r.serve(Request{Op: OpSwap, Record: &rec, Certain: true}).Records[0]
	rec.State, rec.By, rec.Revision = Alive, do.ID{}, dead.Revision
	require.True(t, r.serve(Request{Op: OpSwap, Record: &rec}).Lost)
	require.Equal(t, []Record{dead}, r.serve(Request{Op: OpList, Record: &rec}).Records)
}

// Nobody can renew a lease while there is no registrar. After two daemons have died in a row, that can be a whole lease, which an AI
// process would hold against the last daemon.
func TestNoLeaseRunsOutRightAfterATakeover(t *testing.T) {
	leader := newLeader(t)
	one, other := leader.enter(2, false), leader.enter(3, false)
	r := leader.follower(4, true)
	r.registrar, r.verdict = nil, Verdict{Election: 2}
	r.run(Silence)
	require.EqualValues(t, 2, r.k.Leads())
	dies := func(rec Record, certain bool) bool {
		rec.State = Dead
		return !r.serve(Request{Op: OpSwap, Record: &rec, Certain: certain}).Lost
	}
	require.False(t, dies(one, false))
	require.True(t, dies(other, true), "a closed connection is proof at any time")
	require.Contains(t, r.run(lease), one.Node)
}

func TestLostChangesAreNoticed(t *testing.T) {
	leader := newLeader(t)
	gone := leader.enter(2, false)
	r := leader.follower(3, false)
	leader.serve(Request{Op: OpRemove, Record: &gone})
	lost, heard := leader.enter(4, false), leader.enter(5, false)
	changes := all[Change](leader.out)
	r.out = nil
	r.carryOut(r.k.Step(r.now, changes[len(changes)-1]))
	require.Equal(t, []Seen{{lost}, {heard}}, all[Seen](r.out))
	require.Equal(t, []Forget{{gone.Node}}, all[Forget](r.out))
}

// A daemon that has lost the registry to one that it does not hear is probably cut off. It does not have it back as soon as a busy machine
// keeps the other one from saying that it lives. It waits with a shard, and ends without one.
func TestBeatenDaemonIsPatient(t *testing.T) {
	r := newLeader(t)
	r.verdict, r.view.Hosts = Verdict{}, true
	r.run(10 * lease)
	require.Zero(t, r.k.Keeps())
	require.Equal(t, Claim{Patience: patienceBeaten}, all[Claim](r.out)[0])
	require.Empty(t, all[End](r.out))
	r.view.Hosts = false
	r.run(0)
	require.ErrorIs(t, all[End](r.out)[0].Err, ErrCut)
}

// While nobody answers its renewals, a daemon holds no time against others. The registrar that has fallen silent is the exception.
func TestLeaseOfASilentRegistrarDoesNotBeginAgain(t *testing.T) {
	for _, wakes := range []bool{false, true} {
		leader := newLeader(t)
		old := leader.k.Own()
		r := leader.follower(2, true)
		r.view.Links[old.Node] = Link{Connected: true, Will: true}
		r.registrar = nil
		require.Empty(t, r.run(2*Silence)) // the arbiter refuses
		r.verdict = Verdict{Election: 2}
		require.Empty(t, r.run(lease*2/3-Silence/4))
		if old.Revision = 1000; wakes {
			require.True(t, r.serve(Request{Op: OpSwap, Record: &old}).Lost)
			require.Empty(t, r.run(Silence*3/4))
		} else {
			require.Equal(t, []do.ID{old.Node}, r.run(Silence*3/4))
		}
	}
}

// A leader that is cut off from most daemons lets them replace it first. If they do not, they have died, and it goes on alone.
func TestLeaderOfAMinorityWaitsForAnElection(t *testing.T) {
	for name, deaf := range map[string]time.Duration{"closed": 0, "deaf": lease} {
		t.Run(name, func(t *testing.T) {
			r := newLeader(t)
			one, other, ai := r.enter(2, true), r.enter(3, true), r.enter(4, false)
			require.Empty(t, r.run(deaf), "the others hear it until the connections close")
			r.view.Links[one.Node], r.view.Links[other.Node] = Link{Will: true}, Link{Will: true}
			require.Empty(t, r.run(Silence+ArbiterTime))
			require.ElementsMatch(t, []do.ID{one.Node, other.Node, ai.Node}, r.run(lease/2))
		})
	}
}

func TestDaemonIsBarredBeforeItIsDeclaredDead(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		r := newLeader(t)
		other := r.enter(2, true).Node
		r.run(holdEvery / 2)
		if r.view.Links[other] = (Link{Will: true, Closed: true}); replaced { // since the last Hold
			r.verdict = Verdict{}
		}
		dead := r.run(r.k.Every())
		require.Contains(t, all[Hold](r.out), Hold{1, []do.ID{other}})
		if replaced {
			require.Empty(t, append(dead, r.run(lease/2)...))
			continue
		}
		require.Equal(t, []do.ID{other}, dead, "half of the daemons are no minority")
		delete(r.view.Links, other)
		r.run(holdEvery)
		require.Equal(t, []do.ID{other}, all[Hold](r.out)[0].Bars, "it stays barred")
	}
}

func TestOldestDaemonSucceedsALeaderThatHasLeft(t *testing.T) {
	leader := newLeader(t)
	oldest, younger := leader.follower(2, true), leader.follower(3, true)
	old := leader.k.Own().Node

	claims := func(r *rig, link Link) bool {
		r.registrar, r.verdict = nil, Verdict{Election: 2}
		r.view.Links[old] = link
		r.run(Silence / 4)
		return len(all[Claim](r.out)) > 0
	}
	require.False(t, claims(oldest, Link{Left: true, Connected: true}), "it may be waiting for acknowledgements")
	require.False(t, claims(younger, Link{Left: true}))
	require.True(t, claims(oldest, Link{Left: true}))
}

func TestWinnerOfAnElectionIsHeardAtOnce(t *testing.T) {
	leader := newLeader(t)
	winner, loser := leader.follower(2, true), leader.follower(3, true)
	winner.registrar, loser.registrar = nil, nil
	winner.run(Silence)
	loser.run(Silence)

	// Its last renewal has gone to the old leader, and gets no answer.
	winner.k.own.busy, winner.verdict = true, Verdict{Election: 2}
	winner.run(claimEvery)
	for _, c := range all[Change](winner.out) {
		loser.carryOut(loser.k.Step(loser.now, c))
	}

	loser.run(Silence / 2)
	require.Empty(t, all[Claim](loser.out))
}
