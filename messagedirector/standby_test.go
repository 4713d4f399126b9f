package messagedirector

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func ofShard(to do.Channel, numbers ...int) (list []wire.Message) {
	for _, n := range numbers {
		m := digest(n, to)
		m.Stamp = wire.Stamp{Sender: wire.ShardSender(1, do.WellKnown(1)), Number: uint64(n)}
		list = append(list, m)
	}
	return list
}

// An AI process that has joined again would otherwise handle a call twice.
func TestRepeatsAreDroppedAfterARejoin(t *testing.T) {
	daemon, bus := serve(t, 10*time.Second)
	shard, ai := daemon.Join("shard"), do.AI(do.WellKnown(7))
	hosting(shard)
	d, node := connect(t, bus, "ai")
	before := d.Join("ai")
	settled(t, before, ai)
	shard.RouteStamped(ofShard(ai, 1, 2))
	require.Equal(t, []int{1, 2}, numbers(next(t, before, 2)))

	node.Abandon()
	node, err := d.Connect(t.Context(), bus.URL(), NodeConfig{Name: "ai", Lease: 10 * time.Second, After: node.ID()})
	require.NoError(t, err)
	defer node.Abandon()
	after := d.Join("ai")
	settled(t, after, ai)
	shard.RouteStamped(ofShard(ai, 1, 2, 3))
	require.Equal(t, []int{3}, numbers(next(t, after, 1)))
}

// The next agent's inbox may have had later messages of the shard, and its session tells repeated ones by their stamps.
func TestMessagesForOneSessionKeepTheirStampsDuringAMove(t *testing.T) {
	all := daemons(t, 2)
	shard, old, host := all[0].director.Join("shard"), all[0].director.Join("old host"), all[1].director.Join("next host")
	other := do.AI(do.WellKnown(7))
	hosting(shard)
	settled(t, host, other)
	old.Route([]wire.Message{subscribe(moving)})
	require.NoError(t, old.DepartFrom(t.Context(), []do.Channel{moving}))
	kept := ofShard(moving, 1)
	shard.RouteStamped(append(kept, ofShard(other, 2)...))
	require.Equal(t, []int{2}, numbers(next(t, host, 1)))
	host.Route([]wire.Message{subscribe(moving)})
	require.Equal(t, kept[0].Stamp, next(t, host, 1)[0].Stamp)
}

// Senders look a shard up while its standby is promoted. They must find it as the one or the other.
func TestPromotedStandbyMissesNoMessage(t *testing.T) {
	type shard struct {
		table   *Table
		standby *Member
	}
	var now atomic.Pointer[shard]
	var missed atomic.Int32
	var senders sync.WaitGroup
	to, role := []do.Channel{do.ObjectChannel(do.NewID(1, 1, 1))}, []do.Channel{wire.StandbyChannel(1)}
	apply := func(s *shard, b wire.Body) {
		_, err := s.table.Apply(s.standby, b)
		require.NoError(t, err)
	}
	send := func() {
		var r router
		for s := now.Load(); s != nil; s = now.Load() {
			if r.table = s.table; len(r.find(to, nil)) != 1 {
				missed.Add(1)
			}
		}
	}
	for i := range 20_000 {
		s := &shard{table: NewTable(1)}
		s.standby = s.table.Join("standby")
		apply(s, &wire.AddChannels{Channels: role})
		now.Store(s)
		if i < 4 {
			senders.Go(send)
		}
		apply(s, &wire.AddRanges{Ranges: []do.Range{do.PartitionRange(do.KindObject, 1)}})
		apply(s, &wire.RemoveChannels{Channels: role})
	}
	now.Store(nil)
	senders.Wait()
	require.Zero(t, missed.Load())
}

// The copies of a round of inputs would otherwise take a packet of their own.
func TestCopiesOfLatestValuesWaitForTheNextPacket(t *testing.T) {
	d := newDirector(t)
	shard, agent, standby := d.Join("shard"), d.Join("agent"), d.Join("standby")
	hosting(shard)
	standby.Route([]wire.Message{subscribe(wire.StandbyChannel(1))})
	standby.member.peer = true
	defer func() { standby.member.peer = false }()
	wakes := func(b wire.Body) bool {
		agent.Route([]wire.Message{{To: []do.Channel{do.ObjectChannel(do.NewID(1, 1, 1))}, Body: b}})
		select {
		case <-standby.Inbox().Wake():
			return true
		default:
			return false
		}
	}
	require.False(t, wakes(&wire.SetFields{Latest: true}))
	require.False(t, wakes(&wire.SetEach{}))
	require.True(t, wakes(&wire.SetFields{}))
	require.Len(t, next(t, standby, 3), 3)
	require.Len(t, next(t, shard, 3), 3)
	require.False(t, wakes(&wire.SetFields{Latest: true, Fields: make([]byte, unhurriedMost)}))
	require.True(t, wakes(&wire.SetFields{Latest: true}), "too much waits")
}
