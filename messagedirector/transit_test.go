package messagedirector

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Sessions move between nodes while everybody sends to them: their hosts get each message once, and those of each sender in order.
func TestMoveWithoutLoss(t *testing.T) {
	to := []do.Channel{do.Session(do.NewID(0, 1, 1)), do.Session(do.NewID(0, 1, 2))}
	all := daemons(t, 3)
	const moves = 6
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	add := []wire.Message{subscribe(to...)}
	host := all[0].director.Join("host 0")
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
		require.NoError(t, host.DepartFrom(ctx, to))
		take(host)
		require.NoError(t, host.Sync(ctx))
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

var moving = do.Session(do.NewID(0, 1, 1))

// What a node sends to sessions that were on their way when it joined is not lost either.
func TestNodeJoinsDuringMove(t *testing.T) {
	all := daemons(t, 2)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	old := all[0].director.Join("old host")
	old.Route([]wire.Message{subscribe(moving)})
	err := old.DepartFrom(ctx, []do.Channel{moving})
	require.NoError(t, err)

	_, late := connect(t, all[1], "late")
	late.director.Join("sender").Route([]wire.Message{digest(7, moving)})
	host := all[1].director.Join("next host")
	host.Route([]wire.Message{subscribe(moving)})
	require.Equal(t, []int{7}, numbers(next(t, host, 1)))
	old.Leave()
}

// A node that ends takes nothing with it that it keeps for sessions on their way, nor its post-removes.
func TestNodeEndsDuringMove(t *testing.T) {
	all := daemons(t, 2)
	d, ends := connect(t, all[1], "ends")
	old := all[0].director.Join("old host")
	old.Route([]wire.Message{subscribe(moving)})
	require.Eventually(t, func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return len(d.table.Lookup([]do.Channel{moving}, nil)) == 1
	}, time.Minute, time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := old.DepartFrom(ctx, []do.Channel{moving})
	require.NoError(t, err)

	p := d.Join("sender")
	p.Route([]wire.Message{digest(7, moving), control(&wire.AddPostRemove{Message: digest(8, moving)})})
	closed := make(chan error, 1)
	go func() { closed <- ends.Close(ctx) }()
	_, err = p.Inbox().Wait(ctx, new([]wire.Message))
	require.ErrorIs(t, err, ErrClosed)
	host := all[1].director.Join("next host")
	host.Route([]wire.Message{subscribe(moving)})
	require.Equal(t, []int{7, 8}, numbers(next(t, host, 3)[:2])) // then it hears that the node has gone
	require.NoError(t, <-closed)
	old.Leave()
}
