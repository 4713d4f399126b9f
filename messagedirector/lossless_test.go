package messagedirector

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/wire"
)

// count takes digests from p, which must come in order from 0 on, each once, until there are n. Nobody may tell of a loss.
func count(t *testing.T, p *Participant, n int) {
	t.Helper()
	at := 0
	until(t, p, func(m wire.Message) bool {
		b, ok := m.Body.(*wire.Tick)
		require.True(t, ok, "%v", m)
		require.Equal(t, int64(at), b.Unix)
		at++
		return at == n
	})
}

// Connections break again and again, on both sides, while messages pass in both directions.
func TestBrokenConnectionsLoseNothing(t *testing.T) {
	tier.Integration(t)
	n1, n2, p1, p2 := pairFor(t, longLease)
	const rounds, each = 12, 500
	var work sync.WaitGroup
	for _, p := range []*Participant{p1, p2} {
		work.Go(func() {
			for i := range rounds * each {
				p.Route([]wire.Message{digest(i, zone20)})
			}
		})
	}
	for i := range rounds {
		require.NoError(t, []*Node{n1, n2}[i%2].conn.ForceReconnect())
		time.Sleep(3 * time.Millisecond) // some of it is under way
	}
	count(t, p1, rounds*each)
	count(t, p2, rounds*each)
	work.Wait()
}

// swallow loses what is sent to a node while f runs.
func swallow(t *testing.T, n *Node, f func()) {
	t.Helper()
	require.NoError(t, n.inbound.Unsubscribe())
	<-n.deaf
	require.NoError(t, n.conn.FlushTimeout(time.Minute))
	f()
	require.NoError(t, n.listen())
}

// sent waits until all that waits for the peers of a node is with the bus.
func sent(t *testing.T, n *Node) {
	t.Helper()
	require.Eventually(t, func() bool {
		n.director.mu.Lock()
		defer n.director.mu.Unlock()
		return !slices.ContainsFunc(n.peers, func(p *peer) bool {
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.member.inbox.Stats().Depth > 0 || p.line.pending() != nil
		})
	}, time.Minute, time.Millisecond)
	require.NoError(t, n.conn.FlushTimeout(time.Minute))
}

// keepsDigest reports whether a digest is among the packets that the only peer of a node has not acknowledged.
func keepsDigest(n *Node) bool {
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	p := n.peers[0]
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.line.kept, func(b []byte) bool {
		packet, _ := wire.DecodePacket(b)
		batch, ok := packet.(*wire.BusBatch)
		return ok && slices.ContainsFunc(batch.Messages, func(m wire.Message) bool { _, ok := m.Body.(*wire.Tick); return ok })
	})
}

// Nothing comes behind the last packet that would show a hole.
func TestLostLastPacketIsFound(t *testing.T) {
	n1, n2, p1, p2 := pairFor(t, longLease)
	swallow(t, n2, func() {
		p1.Route([]wire.Message{digest(0, zone20)})
		// While the writer encodes it, it is neither in the inbox nor on the line.
		require.Eventually(t, func() bool { return keepsDigest(n1) }, time.Minute, time.Millisecond)
		sent(t, n1)
	})
	count(t, p2, 1)
	require.EqualValues(t, 1, n1.director.Stats().Peers[0].Lost)
	swallow(t, n1, func() { // the acknowledgement
		p1.Route([]wire.Message{digest(0, zone20)})
		count(t, p2, 1)
		sent(t, n2)
	})
	require.Eventually(t, func() bool { return n1.director.Stats().Peers[0].Queue.Bytes == 0 }, time.Minute, time.Millisecond)
}

// A node that does not read for a moment misses nothing, however many packets come meanwhile.
func TestManySmallPacketsWait(t *testing.T) {
	tier.Long(t)
	n1, n2, p1, p2 := pairFor(t, longLease)
	const many = 80_000
	n2.director.mu.Lock()
	for i := range many {
		p1.Route([]wire.Message{digest(i, zone20)})
		if i%8 == 0 { // so that there are many packets
			n1.director.mu.Lock()
			n1.peers[0].queue(&wire.BusAck{})
			n1.director.mu.Unlock()
		}
	}
	n2.director.mu.Unlock()
	count(t, p2, many)
}

// relay is the way of a process to the bus, over which connections can die silently.
type relay struct {
	listener net.Listener
	to       string
	pause    time.Duration // for each 64 KiB that a connection carries
	mu       sync.Mutex
	dead     chan struct{} // closed when what there is dies
	work     sync.WaitGroup
}

func newRelay(t *testing.T, to string, pause time.Duration) *relay {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	r := &relay{listener: l, to: to, pause: pause, dead: make(chan struct{})}
	r.work.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			r.carry(c)
		}
	})
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		r.work.Wait()
	})
	return r
}

// carry passes on what comes on a connection, until it dies: then nothing passes any more, and nobody is told.
func (r *relay) carry(near net.Conn) {
	far, err := net.Dial("tcp", r.to)
	if err != nil {
		_ = near.Close()
		return
	}
	r.mu.Lock()
	dead := r.dead
	r.mu.Unlock()
	for _, way := range [][2]net.Conn{{near, far}, {far, near}} {
		r.work.Go(func() {
			defer func() { _, _ = near.Close(), far.Close() }()
			b := make([]byte, 64<<10)
			for {
				n, err := way[0].Read(b)
				if err != nil {
					return
				}
				select {
				case <-dead:
					_, _ = io.Copy(io.Discard, way[0])
					return
				default:
				}
				time.Sleep(r.pause * time.Duration(n) / time.Duration(len(b))) // the way is as slow as that
				if _, err := way[1].Write(b[:n]); err != nil {
					return
				}
			}
		})
	}
}

// die ends all connections that there are; new ones work.
func (r *relay) die() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.dead)
	r.dead = make(chan struct{})
}

// far is a node that joined over the relay.
func (r *relay) far(t *testing.T, n *Node) (*Participant, *Node) {
	t.Helper()
	d := newLoggingDirector(t, "far")
	url := strings.Replace(n.URL(), n.to.hosts, r.listener.Addr().String(), 1)
	m, err := d.Connect(t.Context(), url, NodeConfig{Name: "far", Lease: n.config.Lease})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, m.Close(context.Background())) })
	return d.Join("far"), m
}

// A firewall forgets a process's connections: nobody hears of it, and the process lives on.
func TestSilentlyDeadConnectionsCostNothing(t *testing.T) {
	tier.Long(t)
	d, n := serve(t, DefaultLease)
	p1 := d.Join("one")
	hosting(p1)
	p1.Route([]wire.Message{subscribe(zone20)})
	r := newRelay(t, n.to.hosts, 0)
	p2, _ := r.far(t, n)
	settled(t, p2, zone20)
	const many = 400
	var work sync.WaitGroup
	for _, p := range []*Participant{p1, p2} {
		work.Go(func() {
			for i := range many {
				if i == many/4 {
					r.die()
				}
				p.Route([]wire.Message{digest(i, zone20)})
				time.Sleep(10 * time.Millisecond) // longer than the lease in all
			}
		})
	}
	count(t, p1, many)
	count(t, p2, many)
	work.Wait()
}

// A healthy process that is sent more than its connection carries in a lease keeps it.
func TestBacklogDoesNotCostTheLease(t *testing.T) {
	tier.Long(t)
	d, n := serve(t, time.Second)
	p1 := d.Join("one")
	hosting(p1)
	p2, m := newRelay(t, n.to.hosts, 15*time.Millisecond).far(t, n) // 4 MiB a second
	settled(t, p2, zone20)
	const many = 12
	for range many {
		p1.Route([]wire.Message{{To: []do.Channel{zone20}, Body: &wire.SchemaRecord{Text: make([]byte, 1<<20)}}})
	}
	for range many {
		require.IsType(t, &wire.SchemaRecord{}, next(t, p2, 1)[0].Body)
	}
	require.NoError(t, m.Err())
}

// A node that several living ones do not answer is the one that is not heard: it ends, and declares nobody dead.
func TestWhoSeveralDoNotAnswerEndsItself(t *testing.T) {
	tier.Integration(t)
	_, n := serve(t, 300*time.Millisecond)
	_, deaf := connect(t, n, "deaf")
	_, alone := connect(t, n, "alone")
	for _, m := range []*Node{n, deaf} {
		require.NoError(t, m.inbound.Unsubscribe())
	}
	alone.director.Join("a").Route([]wire.Message{subscribe(do.Group(street))}) // all are told, unlike of a zone
	require.Eventually(t, func() bool { return alone.Err() != nil }, time.Minute, time.Millisecond)
	require.ErrorIs(t, alone.Err(), ErrCut)
	require.NoError(t, n.Err())
	rec, err := n.registry.get(t.Context(), n.id)
	require.NoError(t, err)
	require.Equal(t, registry.Alive, rec.State)
}

// A node that is too far behind is dead in its epoch, and joins as a new node.
func TestWhoIsTooFarBehindIsDead(t *testing.T) {
	n1, n2, p1, p2 := pair(t)
	p2.Route([]wire.Message{control(&wire.AddPostRemove{Message: digest(5, zone20)})})
	works(t, p1, p2)
	n1.director.mu.Lock()
	q := n1.peers[0].member.inbox
	n1.director.mu.Unlock()
	q.mu.Lock()
	q.high, q.limit = 1, 2 // the next message is too much
	q.mu.Unlock()
	p1.Route([]wire.Message{digest(1, zone20)})
	lost := false
	until(t, p1, func(m wire.Message) bool { // both may be in one batch
		lost = lost || linkLost(n2, true)(m)
		b, ok := m.Body.(*wire.Tick)
		return lost && ok && b.Unix == 5
	})
	<-n2.Done()
	require.ErrorIs(t, n2.Err(), ErrEpochDead)
	require.EqualValues(t, 1, n1.director.Stats().Expelled)
}

// One bound is for all peers: the one that is furthest behind has to go.
func TestWhoIsFurthestBehindGoesFirst(t *testing.T) {
	d, n := serve(t, 3*time.Second)
	p := d.Join("sender")
	hosting(p)
	var nodes []*Node
	for i, name := range []string{"a", "b"} {
		d2, m := connect(t, n, name)
		settled(t, d2.Join(name), do.Group(do.WellKnown(uint64(i+1))))
		nodes = append(nodes, m)
	}
	large := func(group, size int) wire.Message {
		return wire.Message{To: []do.Channel{do.Group(do.WellKnown(uint64(group)))}, Body: &wire.SchemaRecord{Text: make([]byte, size)}}
	}
	d.mu.Lock()
	d.config.PeersLimit = 4 << 20
	d.mu.Unlock()
	expelled := func() bool {
		for _, m := range nodes { // they take nothing
			m.director.mu.Lock()
			defer m.director.mu.Unlock()
		}
		p.Route([]wire.Message{large(1, 1<<20), large(2, 4<<20), large(2, 1<<20)})
		for range 200 {
			if d.Stats().Expelled > 0 {
				return true
			}
			time.Sleep(10 * time.Millisecond) // it is looked at with the next tick
		}
		return false
	}()
	require.True(t, expelled)
	<-nodes[1].Done()
	require.ErrorIs(t, nodes[1].Err(), ErrEpochDead)
	require.NoError(t, nodes[0].Err())
	require.EqualValues(t, 1, d.Stats().Expelled)
}
