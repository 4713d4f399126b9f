package messagedirector

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// garble sends a packet that cannot be decoded, because one of its messages has no recipient. Then it sends a good one.
func garble(from, to *Node, size int) {
	bad := wire.Message{Body: &wire.SchemaSet{Text: make([]byte, size)}}
	from.locked(func() {
		p := from.named(to.id)
		p.queue(&wire.BusBatch{Messages: []wire.Message{bad}})
		p.queue(&wire.BusBatch{Messages: []wire.Message{digest(7, zone20)}})
	})
}

// listener returns a participant that gets the good packet of garble, if that is not held back.
func listener(t *testing.T, n *Node) *Participant {
	p := n.director.Join("listener")
	settled(t, p, zone20)
	return p
}

func ends(t *testing.T, n *Node) error {
	t.Helper()
	select {
	case <-n.Done():
	case <-time.After(time.Minute):
		require.FailNow(t, "the link is still there")
	}
	return n.Err()
}

func onEachSize(t *testing.T, test func(t *testing.T, size int)) {
	t.Parallel()
	t.Run("whole", func(t *testing.T) { test(t, 1) })
	t.Run("in parts", func(t *testing.T) { test(t, 2*largest) })
}

func requireNothingSkipped(t *testing.T, p *Participant) {
	t.Helper()
	p.inbox.mu.Lock()
	defer p.inbox.mu.Unlock()
	for _, m := range p.inbox.messages {
		require.NotEqual(t, []do.Channel{zone20}, m.To, "a later packet was delivered")
	}
}

func TestGameThatSendsAnUndecodablePacketIsDeclaredDead(t *testing.T) {
	onEachSize(t, func(t *testing.T, size int) {
		for _, toDaemon := range []bool{true, false} {
			_, daemon := serve(t, time.Second)
			_, other := connect(t, daemon, "other")
			_, sender := connect(t, daemon, "sender")
			receiver := map[bool]*Node{true: daemon, false: other}[toDaemon]
			p := listener(t, receiver)

			garble(sender, receiver, size)
			require.ErrorIs(t, ends(t, sender), ErrEpochDead)
			require.NoError(t, daemon.Err())
			require.NoError(t, other.Err())
			requireNothingSkipped(t, p)
		}
	})
}

// A game must not be able to end a daemon. It ends its own link, as if it had been cut off, and so joins again.
func TestGameLeavesADaemonWhosePacketItCannotDecode(t *testing.T) {
	onEachSize(t, func(t *testing.T, size int) {
		_, daemon := serve(t, time.Second)
		_, game := connect(t, daemon, "game")
		listener(t, game)
		routed := game.director.Stats().Routed

		garble(daemon, game, size)
		err := ends(t, game)
		require.ErrorIs(t, err, ErrCut)
		require.ErrorContains(t, err, "cannot decode a packet of daemon")
		require.NoError(t, daemon.Err())
		require.Equal(t, routed, game.director.Stats().Routed, "a later packet was delivered")
	})
}

func TestDaemonThatSendsAnUndecodablePacketIsDeclaredDead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ count, from, to int }{
		"the leader of two":    {2, 0, 1},
		"to the leader of two": {2, 1, 0},
		"the leader of three":  {3, 0, 1},
		"beside the leader":    {3, 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := daemons(t, c.count)
			p := listener(t, all[c.to])

			garble(all[c.from], all[c.to], 1)
			require.ErrorIs(t, ends(t, all[c.from]), ErrEpochDead)
			for i, n := range all {
				if i != c.from {
					require.Eventually(t, func() bool { return len(n.director.Stats().Peers) == c.count-2 },
						time.Minute, 10*time.Millisecond)
					require.NoError(t, n.Err())
				}
			}
			requireNothingSkipped(t, p)
		})
	}
}

// Such bytes name no link. They are not acknowledged, so their sender has lost nothing.
func TestBytesWithoutASourceEndNoLink(t *testing.T) {
	n1, _, p1, p2 := pair(t)
	require.NoError(t, n1.conn.Publish(n1.subject(n1.id), []byte("noise")))
	works(t, p1, p2)
}

// A packet in parts is acknowledged before it is decoded. The next one may come before the game's node has ended.
func TestNoPacketIsTakenAfterAnUndecodableOne(t *testing.T) {
	daemon, game, _, _ := pair(t)
	require.NoError(t, game.inbound.Unsubscribe())
	<-game.deaf // the test is the reader now

	var p *peer
	game.locked(func() { p = game.named(daemon.id) })
	next := func() wire.Source {
		p.mu.Lock()
		defer p.mu.Unlock()
		return wire.Source{Node: daemon.id, Epoch: daemon.epoch, Seq: p.line.taken + 1}
	}

	in := &sending{router: router{table: game.director.table, local: true}, stamped: true}
	game.receive(wire.AppendPacket(nil, &wire.BusPart{Source: next(), Last: true, Bytes: []byte("noise")}), in)
	later := &wire.BusBatch{Source: next(), Messages: []wire.Message{digest(7, zone20)}}
	game.receive(wire.AppendPacket(nil, later), in)
	require.Equal(t, later.Source, next())
}
