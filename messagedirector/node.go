package messagedirector

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/wire"
)

// ErrEpochDead ends a node that its peers have declared dead, and all its participants: its will has been run and
// nobody takes anything from it any more. The process must connect again, as a new node.
var ErrEpochDead = registry.ErrDead

// ErrClosed ends a node that said goodbye.
var ErrClosed = errors.New("the node is closed")

// DaemonStopped wraps the ErrEpochDead or ErrCut that ends a node after its last daemon has shut down cleanly. The node did not fail.
type DaemonStopped struct{ cause error }

func (DaemonStopped) Error() string   { return "the daemon has shut down" }
func (e DaemonStopped) Unwrap() error { return e.cause }

// Node is a director's place in a cluster.
type Node struct {
	// Set before run, then read-only.
	bus
	director *Director
	config   NodeConfig
	leases   *nats.Conn // to the registry: renewals do not wait behind packets
	serves   Server     // the NATS server in this process; nil: there is none
	answer   func([]byte) []byte
	registry *registrar
	arbiter  Arbiter // nil: no other daemon can keep the registry
	url      string
	to       address  // what url says
	closing  []func() // called after the connection is closed, last first

	inbound *nats.Subscription // Set by begin.
	deaf    chan struct{}      // closed when no more packets come

	down atomic.Int64  // when the lease could not be renewed any more, nanoseconds after the director's start; 0: it can
	back chan struct{} // receives when the registry is connected again; capacity 1

	leads  atomic.Uint64 // see Leads
	silent atomic.Int64  // for how long nothing was heard of the registry

	onlyCopies atomic.Pointer[[]do.ID] // see ReportOnlyCopies

	elsewhere elsewhere
	orphaned  atomic.Bool // the last daemon among the peers has said goodbye, and no other has renewed the lease since; never set in a daemon

	work   sync.WaitGroup // the peers' writers, and the keeper's requests
	life   context.Context
	cancel context.CancelFunc // ends life
	ended  chan struct{}      // closed when the node has ended

	// Guarded by the director's mu.
	peers     []*peer                          // in the order in which they were met
	number    uint64                           // of the last change of subscriptions
	waits     []wait                           // in order of the questions
	listed    bool                             // the nodes that were in the registry at the start are known
	changed   chan struct{}                    // closed and replaced whenever Connect has to look again
	err       error                            // why the node ended
	left      bool                             // all peers have acknowledged the goodbye
	gone      map[do.ID]bool                   // nodes that died or said goodbye (true); they are never met again
	strangers map[do.ID]struct{}               // nodes that sent packets and are not in the registry yet
	estates   map[do.ID]map[uint64]postRemoves // wills of dead nodes that have not been run
	vacant    []do.Partition                   // that dead nodes hosted, and nobody has taken over
	refused   uint64                           // packets from nodes that are no peers
	syncs     uint64                           // the last BusSync
	leaving   []*transit                       // what is about to move to another node
	failovers []failover                       // shards that wait for a standby's promotion
	swaps     map[*Member]*wire.BusSync        // shards that are about to be swapped, and the news of that
	deaths    uint64                           // how many nodes were declared dead
	expels    uint64                           // how many nodes were too far behind
	vitals    registry.Vitals                  // of this node

	// Guarded by the director's mu, too. See follow.go.
	needed  map[do.ID]uint64                  // the parents that this node follows, with the period of their last use
	watched map[do.ID]map[do.Channel]struct{} // this node's subscriptions below each parent

	// Guarded by the director's mu, too. See heirs.go.
	revision uint64            // of the last will of a session
	buried   map[do.ID]*estate // of dead daemons
}

// wait is an answer that is sent once every node that hosts partitions has acknowledged a change of subscriptions.
type wait struct {
	participant *Participant
	to          do.Channel
	answer      *wire.ChannelsAdded
	number      uint64
	daemons     bool    // all daemons that are not behind have to, also those without partitions
	witnesses   []*peer // these daemons have to, however far they are behind
}

// ID is the node's name in the cluster, made for this epoch.
func (n *Node) ID() do.ID { return n.id }

// Epoch is greater than that of every node that joined before.
func (n *Node) Epoch() uint64 { return n.epoch }

// URL is what another process joins with. It contains the credential.
func (n *Node) URL() string { return n.url }

// RouteAddr is where the other daemons of the cluster connect with this one. It is empty if there can be none.
func (n *Node) RouteAddr() string {
	if n.serves == nil || n.serves.ClusterAddr() == nil {
		return ""
	}
	return n.serves.ClusterAddr().String()
}

// Done is closed when the node has ended.
func (n *Node) Done() <-chan struct{} { return n.ended }

// Err says why the node ended: ErrEpochDead, ErrClosed; nil while it lives.
func (n *Node) Err() error {
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	return n.err
}

// tell tells a change of subscriptions to the peers that can use it. Called under the director's mu.
func (n *Node) tell(d Delta) {
	if d.IsEmpty() {
		return
	}
	n.noteOwn(d)

	for _, part := range d.parts(n.director.part) {
		n.number++
		for _, p := range n.peers {
			if share := p.share(part); !share.IsEmpty() {
				p.queue(n.change(share, false))
			}
		}
	}
}

// maxSubscriptions is the most channels or ranges in one packet, so that none keeps its receiver busy for long.
const maxSubscriptions = 1 << 16

// parts splits a change into at least one part, whose lists have at most size elements.
func (d Delta) parts(size int) []Delta {
	var out []Delta
	for {
		out = append(out, Delta{
			Add: first(&d.Add, size), Remove: first(&d.Remove, size),
			AddRanges: first(&d.AddRanges, size), RemoveRanges: first(&d.RemoveRanges, size),
		})
		if d.IsEmpty() {
			return out
		}
	}
}

// first removes the first elements of a list and returns them.
func first[T any](list *[]T, size int) []T {
	n := min(size, len(*list))
	head := (*list)[:n:n]
	*list = (*list)[n:]
	return head
}

func (n *Node) change(d Delta, whole bool) *wire.BusSubscribe {
	return &wire.BusSubscribe{
		Number: n.number, Whole: whole,
		AddChannels: d.Add, RemoveChannels: d.Remove, AddRanges: d.AddRanges, RemoveRanges: d.RemoveRanges,
	}
}

// queue appends a packet to the peer's queue. The writer sets its Source, so two peers must not share one.
func (p *peer) queue(packet wire.Packet) {
	p.member.inbox.putPacket(packet, baseWeight, new(clock))
}

// will tells the peers the post-removes that a member has under a key, even if there are none left. Called under the
// director's mu.
func (n *Node) will(m *Member, key do.Channel) {
	k := m.posts.keys[key]
	heirsOnly := n.revise(k)
	n.succeeded(m, willOf(m, key))

	for _, p := range n.peers {
		if !heirsOnly || n.inherits(p, &k.revised) {
			n.tellWill(p, m, key)
		}
	}
}

// tellWill tells one peer. In a cluster only daemons run the will of a daemon, so other processes need not know of its sessions.
func (n *Node) tellWill(p *peer, m *Member, key do.Channel) {
	if p.daemon || n.arbiter == nil || key.Kind != do.KindSession {
		p.queue(willOf(m, key))
	}
}

func willOf(m *Member, key do.Channel) *wire.BusWill {
	w := &wire.BusWill{Participant: m.order, Key: key}
	if k := m.posts.keys[key]; k != nil {
		w.Messages = slices.Clone(k.messages)
	}
	return w
}

// snapshot introduces this node to a peer: a hello, the wills of all participants, and all subscriptions. Called under the
// director's mu.
func (n *Node) snapshot(p *peer) {
	covered := n.director.table.Covered()
	n.greet(p, len(covered.AddRanges) > 0)
	for _, q := range n.director.participants {
		for _, key := range q.member.posts.sorted() {
			n.tellWill(p, q.member, key)
		}
	}
	parts := covered.parts(n.director.part)
	for i, part := range parts {
		p.queue(n.change(part, i == len(parts)-1))
	}
	for _, t := range slices.Concat(n.leaving, n.director.transits) {
		if t.from.IsZero() || t.from == n.id {
			p.queue(&wire.BusSync{Channels: t.channels})
		}
	}
	p.queue(&wire.BusSync{Number: n.syncs})
}

// needs reports whether the answer depends on a peer. One that has not sent all its subscriptions yet may host
// partitions.
func (w *wait) needs(p *peer) bool {
	switch {
	case p.hosts || !p.synced:
		return true
	case !w.daemons || !p.daemon || p.closed:
		return false
	default:
		return p.acked >= p.overdue || slices.Contains(w.witnesses, p)
	}
}

// await keeps an answer until every node that hosts partitions has acknowledged all changes so far. wills is nil unless
// the question is about post-removes. It returns false if nobody has to be waited for. Called under the director's mu.
func (n *Node) await(p *Participant, to do.Channel, answer *wire.ChannelsAdded, wills *wire.AddChannels) bool {
	w := wait{participant: p, to: to, answer: answer, daemons: wills != nil}
	if w.daemons { // an empty change, whose acknowledgement covers the wills before it
		w.witnesses = n.witnesses(p.member, wills.Wills)
		n.number++
		for _, q := range n.peers {
			if q.daemon || q.follows[allParents] { // no other node may host partitions
				q.queue(n.change(Delta{}, false))
			}
		}
	}

	w.number = n.number
	if n.acknowledged(&w) {
		return false
	}

	n.waits = append(n.waits, w)
	if w.daemons {
		time.AfterFunc(n.config.Lease/patiencesPerLease, func() { n.leaveBehind(w.number) })
	}
	return true
}

// patiencesPerLease sets how long a login waits for a daemon that it does not need: 200 ms by default.
const patiencesPerLease = 15

// leaveBehind has the peers that have not acknowledged a change count as behind, until they have.
func (n *Node) leaveBehind(number uint64) {
	n.locked(func() {
		for _, p := range n.peers {
			p.overdue = max(p.overdue, number)
		}
		n.settle()
	})
}

// acknowledged reports whether all peers on which an answer depends have applied the changes before its question.
func (n *Node) acknowledged(w *wait) bool {
	return !slices.ContainsFunc(n.peers, func(p *peer) bool { return p.acked < w.number && w.needs(p) })
}

// settle sends the answers that need not wait any more. Called under the director's mu when a peer has acknowledged something, joined
// or left.
func (n *Node) settle() {
	close(n.changed)
	n.changed = make(chan struct{})
	n.waits = slices.DeleteFunc(n.waits, func(w wait) bool {
		if !n.acknowledged(&w) {
			return false
		}
		w.participant.answer(w.to, w.answer)
		return true
	})
}

// forget drops the answers for a participant. Called under the director's mu.
func (n *Node) forget(p *Participant) {
	n.waits = slices.DeleteFunc(n.waits, func(w wait) bool { return w.participant == p })
}

// meet makes a living node a peer and introduces this node to it, unless it was a peer before and is gone.
// Called under the director's mu.
func (n *Node) meet(rec *registry.Record) {
	if _, gone := n.gone[rec.Node]; gone || n.err != nil {
		return
	}

	p := n.addPeer(rec)
	n.work.Go(p.write)
	n.log.Info("node joined", "node", p.id, "name", p.name, "epoch", p.epoch)
}

// addPeer returns a new peer, with this node's introduction in its queue. Called under the director's mu.
func (n *Node) addPeer(rec *registry.Record) *peer {
	d := n.director
	p := &peer{
		bus: &n.bus, id: rec.Node, epoch: rec.Epoch, name: rec.Name, daemon: rec.Daemon, subject: n.subject(rec.Node), replaceable: rec.Replaceable, line: newLine(),
		role: rec.Role, stop: make(chan struct{}), goodbyeAcked: make(chan struct{}), wake: make(chan struct{}, 1), wills: map[uint64]postRemoves{},
		adopters: map[do.Channel]adopter{}, program: wire.Program(rec.Program), follows: parents{allParents: true},
		beforeLevels: !rec.SharesTime, vitals: rec.Vitals,
	}
	if _, came := n.strangers[rec.Node]; came {
		delete(n.strangers, rec.Node)
		p.line.misses(n.now()) // earlier packets were refused
	}
	queue := newInbox(d.gate, d.config.PeerLimit/4, d.config.PeerLimit, d.start)
	queue.all = math.MaxInt // at the limit the peer ends, nobody is held back
	p.member = d.table.join(&Member{name: "node " + rec.Name, peer: true, inbox: queue})
	n.peers = append(n.peers, p)
	n.snapshot(p)
	return p
}

// part removes a peer with its subscriptions and tells all participants. Its packets are refused from now on. Called under the
// director's mu.
func (n *Node) part(p *peer, why string) {
	i := slices.Index(n.peers, p)
	if i < 0 {
		return
	}
	n.peers = slices.Delete(n.peers, i, i+1)
	n.listUnsure()
	n.gone[p.id] = false
	hostless := n.withoutHost(p.hosted)
	lost := minus(hostless, n.director.table.standsBy(func(m *Member) bool { return m != p.member }))
	states := slices.DeleteFunc(slices.Clone(p.services), func(c do.Channel) bool { return c.Kind != do.KindControl || c.Zone != do.RoleStateServer })
	n.vacant = append(n.vacant, minus(lost, n.vacant)...)
	n.director.transits = slices.DeleteFunc(n.director.transits, func(t *transit) bool {
		if t.from == p.id { // nobody waits for these sessions
			n.director.table.Leave(t.member)
		}
		return t.from == p.id
	})
	n.director.table.Leave(p.member)
	served := func(c do.Channel) bool {
		return len(n.director.table.exact.lookup(c)) > 0 && (c != databaseRole || p.owes == 0)
	}
	n.director.gate.release(&p.holds)
	p.member.inbox.fail(ErrLeft)
	close(p.stop)
	n.announce(&wire.LinkLost{Node: p.id, Epoch: p.epoch, Dead: !p.saved, Hosts: rangesOf(lost), Alone: slices.DeleteFunc(p.services, served)})
	if taken := minus(p.hosted, hostless); len(taken) > 0 {
		n.announce(&wire.LinkLost{Node: p.id, Epoch: p.epoch, Hosts: rangesOf(taken)})
	}
	n.awaitPromotion(&wire.LinkLost{Node: p.id, Epoch: p.epoch, Dead: !p.saved, Alone: states}, minus(hostless, lost))
	n.settle()
	n.log.Info("node gone", "node", p.id, "name", p.name, "epoch", p.epoch, "reason", why)
}

// hasDaemon reports whether a daemon is among the peers. Called under the director's mu.
func (n *Node) hasDaemon() bool {
	return slices.ContainsFunc(n.peers, func(p *peer) bool { return p.daemon })
}

// named returns the peer of a node in any epoch. Called under the director's mu.
func (n *Node) named(node do.ID) *peer {
	i := slices.IndexFunc(n.peers, func(p *peer) bool { return p.id == node })
	if i < 0 {
		return nil
	}
	return n.peers[i]
}

// bury removes a dead peer and keeps its will until the registry says that it has been run. Called under the director's mu.
func (n *Node) bury(p *peer, why string) {
	n.deaths++
	n.orphan(p)
	n.part(p, why)
	n.failCalls(p)
	n.remember(p)
	if p.synced {
		n.estates[p.id] = p.wills
	}
}

// execute runs the will of a dead node: the post-removes of its participants, in the order in which they joined.
func (n *Node) execute(node do.ID, name string) {
	d := n.director
	d.mu.Lock()
	n.askForWills(node)
	wills, ok := n.estates[node]
	var messages []wire.Message
	for _, id := range slices.Sorted(maps.Keys(wills)) {
		posts := wills[id]
		messages = append(messages, d.bequeath(posts.all())...)
	}
	d.mu.Unlock()
	if !ok {
		n.log.Error("the cleanup actions of a dead process are unknown: delete its objects if they still exist", "node", node, "name", name)
	}
	sent := d.route(nil, messages)
	d.gone.merge(&sent.count)
	n.log.Info("will run", "node", node, "name", name, "messages", len(messages))
}

// locked calls f under the director's mu.
func (n *Node) locked(f func()) {
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	f()
}

// end ends this node. Called under the director's mu.
func (n *Node) end(cause error) {
	n.err = cmp.Or(n.err, cause)
	n.cancel()
}

// overflowed expels the peer whose queue is past its limit.
func (n *Node) overflowed(m *Member) {
	for _, p := range n.peers {
		if p.member == m {
			n.expel(p, "its queue exceeds the limit for one node")
			return
		}
	}
}

// bound expels the peers with the longest queues until all queues together are within PeersLimit. Called under the director's mu.
func (n *Node) bound() {
	for {
		var most *peer
		sum, least := 0, 0
		for _, p := range n.peers {
			size := p.stats().Queue.Bytes
			if sum += size; size > least {
				most, least = p, size
			}
		}
		if most == nil || sum <= n.director.config.PeersLimit {
			return
		}
		n.expel(most, "the queues of all nodes exceed their total limit")
	}
}

// tellCredit tells other nodes which of their senders have to wait and which may continue.
func (n *Node) tellCredit() {
	hold, free := n.director.gate.news()
	if len(hold)+len(free) == 0 {
		return
	}
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	for _, p := range n.peers {
		there := func(c do.Channel) bool { return !slices.Contains(n.director.table.exact.lookup(c), p.member) }
		b := &wire.BusCredit{Hold: slices.DeleteFunc(slices.Clone(hold), there), Free: slices.DeleteFunc(slices.Clone(free), there)}
		if len(b.Hold)+len(b.Free) > 0 {
			p.queue(b)
		}
	}
}

// expel ends a peer that is too far behind. Messages to it are lost, so its epoch has to end: the keeper declares it dead, and it
// joins again as a new node. Called under the director's mu.
func (n *Node) expel(p *peer, why string) {
	n.expels++
	n.log.Error("node is too far behind", "node", p.id, "name", p.name, "reason", why)
	n.bury(p, why)
}

// stats adds the peers and their counters. Called under the director's mu.
func (n *Node) stats(s *Stats) {
	s.Strange, s.Expelled, s.Dead = n.refused, n.expels, n.deaths
	for _, p := range n.peers {
		s.Peers = append(s.Peers, p.stats())
	}
}
