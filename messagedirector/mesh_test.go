package messagedirector

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/wire"
)

// mesh is a cluster of real directors on one goroutine, without NATS or a registry. The test decides when each packet
// arrives, and when each node hears of a death.
type mesh struct {
	t     *testing.T
	rand  *rand.Rand
	nodes []*meshNode
	links []*meshLink
}

// meshNode is a daemon with one participant.
type meshNode struct {
	*Participant
	node    *Node
	packets int  // that it has received
	deaf    bool // packets to it are held up
	dead    bool
}

// meshLink is one direction between two nodes.
type meshLink struct {
	from, to *meshNode
	peer     *peer // of from
	out      outgoing
	stalled  bool
}

// newMesh returns nodes that have met. Their first packets are still on their way.
func newMesh(t *testing.T, seed uint64, count int) *mesh {
	w := &mesh{t: t, rand: rand.New(rand.NewPCG(seed, 0))}
	for range count {
		d := newDirector(t)
		n, err := d.newNode("nats://token@127.0.0.1:1", NodeConfig{Lease: time.Hour}, do.ID{}) // it never dials
		require.NoError(t, err)
		n.arbiter = &memoryArbiter{}
		n.locked(n.attach)
		w.nodes = append(w.nodes, &meshNode{Participant: d.Join("participant"), node: n})
	}

	for _, from := range w.nodes {
		for _, to := range w.nodes {
			if from != to {
				p := from.node.addPeer(&registry.Record{Node: to.node.id, Daemon: true})
				w.links = append(w.links, &meshLink{from: from, to: to, peer: p})
			}
		}
	}
	return w
}

// carry delivers the next packet of a link, and reports whether there was one.
func (w *mesh) carry(l *meshLink) bool {
	if l.stalled || l.to.deaf || l.to.dead || l.from.dead {
		return false
	}

	packet := l.out.next()
	if packet == nil {
		_, _ = l.out.take(l.peer.member.inbox) // an error means that the peer is buried
		packet = l.out.next()
	}
	if packet == nil {
		return false
	}

	data := l.peer.encode(packet)
	l.peer.keepSent(data, false)
	l.to.packets++
	l.to.node.receive(data, &sending{router: router{table: l.to.director.table, local: true}, stamped: true})
	return true
}

// stir delivers the next packet of about half of the links.
func (w *mesh) stir() {
	for range len(w.links) * 2 / 3 {
		w.carry(w.links[w.rand.IntN(len(w.links))])
	}
}

// settle delivers all packets that are not held up.
func (w *mesh) settle() {
	for busy := true; busy; {
		busy = false
		for _, l := range w.links {
			if w.carry(l) {
				busy = true
			}
		}
	}
}

func (w *mesh) link(from, to *meshNode) *meshLink {
	return w.links[slices.IndexFunc(w.links, func(l *meshLink) bool { return l.from == from && l.to == to })]
}

// kill ends a node with the packets that it has not delivered, and has all others bury it.
func (w *mesh) kill(victim *meshNode) {
	victim.dead = true
	for _, n := range w.nodes {
		n.bury(victim)
	}
}

func (n *meshNode) bury(victim *meshNode) {
	n.node.locked(func() {
		if p := n.node.named(victim.node.id); p != nil {
			n.node.bury(p, "killed")
		}
	})
}

func (n *meshNode) route(messages ...wire.Message) { n.Route(messages) }

// packetsTo returns how many packets f causes for a node.
func (w *mesh) packetsTo(n *meshNode, f func()) int {
	w.settle()
	before := n.packets
	f()
	w.settle()
	return n.packets - before
}
