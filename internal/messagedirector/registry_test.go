package messagedirector

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// ask has a registrar carry out a request that must succeed.
func ask(t *testing.T, r *registrar, op registryOp, rec record) record {
	t.Helper()
	a, change := r.answer(&registryRequest{Op: op, Record: &rec})
	require.False(t, a.Lost)
	require.Equal(t, a.Revision, change.Revision)
	return *a.Records[0]
}

func TestRegistryComparesAndSets(t *testing.T) {
	r := newRegistrar(nil, "test", 1, nil)
	id := do.NewID(0, 1, 1)
	first := ask(t, r, opSwap, record{Node: id, State: stateAlive})
	renewed := ask(t, r, opSwap, first)
	for _, op := range []registryOp{opSwap, opRemove} {
		for _, revision := range []uint64{0, first.Revision, renewed.Revision + 1} {
			a, change := r.answer(&registryRequest{Op: op, Record: &record{Node: id, Revision: revision}})
			require.True(t, a.Lost)
			require.Nil(t, change)
		}
	}
	list, _ := r.answer(&registryRequest{Op: opList})
	require.Equal(t, []*record{&renewed}, list.Records)
}

// Nobody can renew a lease while there is no registrar. After two daemons have died in a row, that can be a whole lease, which an AI
// process would hold against the last daemon.
func TestNoLeaseRunsOutRightAfterATakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known := []*record{
			{Node: do.NewID(0, 1, 1), State: stateAlive, Revision: 1},
			{Node: do.NewID(0, 1, 2), State: stateAlive, Revision: 2},
		}
		r := newRegistrar(nil, "test", 3, known)
		r.graceEnds = time.Now().Add(2 * time.Second)
		dies := func(rec record, certain bool) bool {
			rec.State = stateDead
			a, _ := r.answer(&registryRequest{Op: opSwap, Record: &rec, Certain: certain})
			return !a.Lost
		}
		require.False(t, dies(*known[0], false))
		require.True(t, dies(*known[1], true), "a closed connection is proof at any time")
		time.Sleep(2 * time.Second)
		require.True(t, dies(*known[0], false))
	})
}

// Processes come and go for as long as the bus runs: nothing is left of one that was forgotten.
func TestRecordsLeaveNothingBehind(t *testing.T) {
	r := newRegistrar(nil, "test", 1, nil)
	rec := ask(t, r, opSwap, record{Node: do.NewID(0, 1, 1), State: stateLeft})
	ask(t, r, opRemove, rec)
	require.Empty(t, r.records)
}

// A watcher misses no change, even if the message about it is lost.
func TestWatcherNoticesLostChanges(t *testing.T) {
	_, n := serve(t, time.Minute)
	r := newRegistrar(n.leases, "test", 1, nil)
	require.NoError(t, r.start())
	access := &registry{conn: n.leases, cluster: "test"}
	gone := ask(t, r, opSwap, record{Node: do.NewID(0, 1, 1)})
	w, err := access.watch(t.Context())
	require.NoError(t, err)
	require.Equal(t, gone, *(<-w.updates).Record)
	require.Nil(t, <-w.updates, "the end of the list")

	ask(t, r, opRemove, gone) // nobody is told of this, nor of the next
	lost := ask(t, r, opSwap, record{Node: do.NewID(0, 1, 2)})
	heard := &record{Node: do.NewID(0, 1, 3)}
	require.NoError(t, access.swap(t.Context(), heard))
	changes := []registryChange{*<-w.updates, *<-w.updates, *<-w.updates}
	require.ElementsMatch(t, []registryChange{{Term: 1, Record: &gone, Removed: true}, {Term: 1, Record: &lost}, {Term: 1, Record: heard}}, changes)
}
