package messagedirector

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/tier"
	"github.com/otpd/otpd/wire"
)

// Partitions and sessions move between nodes while everybody sends to them: their hosts get each message once, and those of each sender
// in order.
func TestMoveWithoutLoss(t *testing.T) {
	t.Run("partitions", func(t *testing.T) {
		const partition = 3
		to := []do.Channel{do.ObjectChannel(do.NewID(partition, 1, 1)), do.ObjectChannel(do.NewID(partition, 1, 2)), allStates}
		moveAround(t, to, &wire.AddRanges{Ranges: []do.Range{do.PartitionRange(do.KindObject, partition)}},
			func(ctx context.Context, host *Participant) {
				partitions, err := host.Depart(ctx)
				require.NoError(t, err)
				require.Equal(t, []do.Partition{partition}, partitions)
			})
	})
	t.Run("sessions", func(t *testing.T) {
		both := []do.Channel{do.Session(do.NewID(0, 1, 1)), do.Session(do.NewID(0, 1, 2))}
		moveAround(t, both, &wire.AddChannels{Channels: both}, func(ctx context.Context, host *Participant) {
			require.NoError(t, host.DepartFrom(ctx, both))
		})
	})
}

// moveAround moves the host of some channels from node to node. own is how a host subscribes, and depart how it leaves.
func moveAround(t *testing.T, to []do.Channel, own wire.Body, depart func(ctx context.Context, host *Participant)) {
	all := daemons(t, 3)
	const moves = 6
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	add := []wire.Message{control(own)}
	hosts := 0
	if _, ok := own.(*wire.AddRanges); ok {
		hosts = 1
	}

	host := all[0].director.Join("host 0")
	if hosts > 0 {
		add = append(add, control(&wire.AddChannels{Channels: []do.Channel{allStates}}))
	}
	host.Route(add)
	for _, n := range all[1:] {
		require.Eventually(t, func() bool {
			n.director.mu.Lock()
			defer n.director.mu.Unlock()
			return !slices.ContainsFunc(to, func(c do.Channel) bool { return len(n.director.table.Lookup([]do.Channel{c}, nil)) != 1 })
		}, time.Minute, time.Millisecond)
	}
	var work sync.WaitGroup
	stop := make(chan struct{})
	sent := make([]int, len(all))
	for i, n := range all {
		p := n.director.Join("sender")
		work.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				var batch []wire.Message
				for range 10 {
					sent[i]++
					batch = append(batch, digest(sent[i]*len(all)+i, to[sent[i]%len(to)]))
				}
				p.Route(batch)
				time.Sleep(200 * time.Microsecond) // the hosts have to keep up
			}
		})
	}
	heard := make([]int, len(all))
	take := func(p *Participant) {
		var batch []wire.Message
		for ok := true; ok; {
			var err error
			ok, err = p.Inbox().Take(&batch)
			require.NoError(t, err)
			for _, m := range batch {
				n := number(m)
				heard[n%len(all)]++
				require.Equal(t, heard[n%len(all)], n/len(all), "of sender %d", n%len(all))
			}
		}
	}
	for move := range moves {
		depart(ctx, host)
		take(host)
		require.NoError(t, host.Sync(ctx))
		for _, n := range all {
			known, _ := n.Daemons()
			require.Len(t, slices.Concat(known[0].Hosts, known[1].Hosts, known[2].Hosts), hosts, "nobody takes it for vacant")
		}
		next := all[(move+1)%len(all)].director.Join("host")
		next.Route(add)
		host.Leave()
		host = next
	}
	close(stop)
	work.Wait()
	require.Eventually(t, func() bool {
		take(host)
		return heard[0] == sent[0] && heard[1] == sent[1] && heard[2] == sent[2]
	}, time.Minute, time.Millisecond)
	require.Positive(t, sent[0]*sent[1]*sent[2])
	for _, n := range all {
		require.Eventually(t, func() bool {
			n.director.mu.Lock()
			defer n.director.mu.Unlock()
			return len(n.director.transits) == 0
		}, time.Minute, time.Millisecond)
	}
}

// A session ends while it is on its way with another one, which gets all the same what was sent to it.
func TestSessionEndsDuringMove(t *testing.T) {
	all := daemons(t, 2)
	first, second := do.Session(do.NewID(0, 1, 1)), do.Session(do.NewID(0, 1, 2))
	old := all[0].director.Join("old host")
	old.Route([]wire.Message{control(&wire.AddChannels{Channels: []do.Channel{first, second}})})
	require.NoError(t, old.DepartFrom(t.Context(), []do.Channel{first, second}))
	all[0].director.Join("sender").Route([]wire.Message{digest(7, second)})
	host := all[1].director.Join("next host")
	host.Route([]wire.Message{control(&wire.AddChannels{Channels: []do.Channel{second}})})
	require.Equal(t, []int{7}, numbers(next(t, host, 1)))
}

// What a node sends to partitions that were on their way when it joined is not lost either.
func TestNodeJoinsDuringMove(t *testing.T) {
	all := daemons(t, 2)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	old := all[0].director.Join("old host")
	hosting(old)
	_, err := old.Depart(ctx)
	require.NoError(t, err)

	_, late := connect(t, all[1], "late")
	late.director.Join("sender").Route([]wire.Message{digest(7, do.ObjectChannel(do.NewID(1, 1, 1)))})
	host := all[1].director.Join("next host")
	hosting(host)
	require.Equal(t, []int{7}, numbers(next(t, host, 1)))
	old.Leave()
}

// A node that ends takes nothing with it that it keeps for partitions on their way. Its farewells are part of that: they delete objects
// there.
func TestNodeEndsDuringMove(t *testing.T) {
	all := daemons(t, 2)
	d, ends := connect(t, all[1], "ends")
	old := all[0].director.Join("old host")
	hosting(old)
	object := do.ObjectChannel(do.NewID(1, 1, 1))
	require.Eventually(t, func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return len(d.table.Lookup([]do.Channel{object}, nil)) == 1
	}, time.Minute, time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := old.Depart(ctx)
	require.NoError(t, err)

	p := d.Join("sender")
	p.Route([]wire.Message{digest(7, object), control(&wire.AddPostRemove{Message: digest(8, object)})})
	closed := make(chan error, 1)
	go func() { closed <- ends.Close(ctx) }()
	_, err = p.Inbox().Wait(ctx, new([]wire.Message))
	require.ErrorIs(t, err, ErrClosed)
	host := all[1].director.Join("next host")
	hosting(host)
	require.Equal(t, []int{7, 8}, numbers(next(t, host, 3)[:2])) // then it hears that the node has gone
	require.NoError(t, <-closed)
	old.Leave()
}

// Two hosts move at the same time. What one has said to the other goes with it, and its successor says it: from where it was it could come
// behind what the successor says. What others have said stays where it is.
func TestHostsMoveTogether(t *testing.T) {
	all := daemons(t, 2)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	old := all[0].director.Join("old host")
	hosting(old)
	_, err := old.Depart(ctx)
	require.NoError(t, err)

	object, friend := do.ObjectChannel(do.NewID(1, 1, 1)), do.AI(do.WellKnown(7))
	listener, other, moves := all[0].director.Join("listener"), all[0].director.Join("other"), all[0].director.Join("moves, too")
	listener.Route([]wire.Message{control(&wire.AddChannels{Channels: []do.Channel{friend}})})
	other.Route([]wire.Message{digest(1, object)})
	moves.Route([]wire.Message{digest(2, object, friend), digest(3, allStates)})
	unsaid := moves.TakeBack()
	require.Equal(t, []int{2, 3}, numbers(unsaid))
	require.Equal(t, []do.Channel{object}, unsaid[0].To, "the listener has it")
	require.Equal(t, []do.Channel{do.PartitionChannel(1)}, unsaid[1].To)
	require.Equal(t, []int{2}, numbers(next(t, listener, 1)))
	require.Empty(t, moves.TakeBack())

	successor, host := all[1].director.Join("successor"), all[1].director.Join("next host")
	successor.Route(append(unsaid, digest(4, object)))
	hosting(host)
	got := numbers(next(t, host, 4))
	require.Contains(t, got, 1)
	require.Equal(t, []int{2, 3, 4}, slices.DeleteFunc(got, func(n int) bool { return n == 1 }))
	old.Leave()
}

// The next host of a partition dies, and no word of its own has reached the others. It may have served some node all the same. So everybody
// takes the partition for vacant, and hears that its host has changed when somebody begins with it anew.
func TestNextHostDiesUnheard(t *testing.T) {
	tier.Integration(t)
	all := daemons(t, 4)
	giver, taker, heir := all[0], all[3], all[1]
	old := giver.director.Join("old host")
	hosting(old)
	_, err := old.Depart(t.Context())
	require.NoError(t, err)
	require.True(t, giver.Entrust(1, taker.ID()))
	old.Leave()
	_, late := connect(t, all[2], "joins meanwhile")
	living := append(all[:3:3], late)
	var listeners []*Participant
	for _, n := range living {
		listeners = append(listeners, n.director.Join("listener"))
	}

	kill(taker)
	for i, n := range living {
		require.Equal(t, taker.ID(), next(t, listeners[i], 1)[0].Body.(*wire.LinkLost).Node)
		known, _ := n.Daemons()
		for _, d := range known {
			require.Empty(t, d.Hosts)
		}
	}
	require.False(t, giver.Entrust(1, giver.ID()), "it must not go on with what it had")
	hosting(heir.director.Join("next host"))
	for _, p := range listeners {
		require.Equal(t, &wire.LinkLost{Node: heir.ID(), Epoch: heir.Epoch(), Hosts: rangesOf([]do.Partition{1})}, next(t, p, 1)[0].Body)
	}
}

// A partition that was taken back, or that its next host never got, does not die with that one.
func TestPartitionThatStaysOutlivesNextHost(t *testing.T) {
	all := daemons(t, 3)
	giver, taker := all[0], all[2]
	old := giver.director.Join("old host")
	hosting(old)
	_, err := old.Depart(t.Context())
	require.NoError(t, err)
	require.True(t, giver.Entrust(1, taker.ID()))
	require.True(t, giver.Entrust(1, giver.ID()))
	require.NoError(t, old.Sync(t.Context()))
	old.Leave()
	own, other := giver.director.Join("listener"), all[1].director.Join("listener")

	kill(taker)
	next(t, own, 1)
	next(t, other, 1)
	require.False(t, giver.Entrust(1, taker.ID()))
	for _, n := range all[:2] {
		known, _ := n.Daemons()
		require.Equal(t, []do.Partition{1}, known[slices.IndexFunc(known, func(d DaemonInfo) bool { return d.ID == giver.ID() })].Hosts)
	}
}
