package messagedirector

import (
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/wire"
)

// peer is another node: a member of the table whose inbox is the queue for that node.
type peer struct {
	// Set before run, then read-only.
	bus          *bus
	id           do.ID
	epoch        uint64
	name         string
	role         string // see NodeConfig
	program      wire.Program
	daemon       bool // it serves a bus
	beforeLevels bool // it is older than 0.7.0, and has to be refused
	subject      string
	member       *Member
	stop         chan struct{} // closed when the writer must end
	goodbyeAcked chan struct{} // closed when the peer has acknowledged this node's goodbye
	wake         chan struct{} // capacity 1: the writer has something to do besides the queue

	scratch []byte // Owned by write. Packets are encoded here, so that their bytes are allocated once.

	// Guarded by the director's mu.
	speaks      wire.Level             // the newest level that it reads; 0: it has not said hello
	acked       uint64                 // the last change of this node's subscriptions that it has applied
	told        bool                   // it has acknowledged a change, so it knows this node
	synced      bool                   // all its subscriptions and its will have come
	closed      bool                   // its port is: it runs no will any more, although it may not be declared dead while the database is away
	hosts       bool                   // it hosts partitions, or is their standby
	hosted      []do.Partition         // that it hosts, or has hosted without handing them on: a node that ends unsubscribes first
	saved       bool                   // it was one of several daemons, and ended in order: an AI keeps its objects until the next host says what it has
	services    []do.Channel           // its roles and UberDOGs, past ones too
	adopters    map[do.Channel]adopter // of its sessions, before this node has heard of its death
	replaceable bool                   // see NodeConfig
	wills       map[uint64]postRemoves // by participant: what to route if it dies
	holds       holds                  // senders that are held here because of it
	answered    uint64                 // the last BusSync that it has answered
	owes        uint64                 // the BusSync that follows the last request to its database role; 0: it owes no answers of that role
	had         uint64                 // the last packet that it had acknowledged at the last tick
	vitals      registry.Vitals        // as it has last reported them

	// Guarded by the director's mu, too. See follow.go.
	follows parents // below which it is told this node's subscriptions
	knownAt uint64  // the BusSync with whose answer this node has all of its subscriptions

	// Guarded by the director's mu, too. See heirs.go.
	revision uint64 // the highest of the wills of its sessions that have come
	overdue  uint64 // it is behind until it has acknowledged this change of subscriptions
	executed bool   // another daemon runs its will, so later changes would not count, and are not acknowledged

	// Owned by the reader.
	pieces []byte // of a packet that comes in parts
	broken bool   // a packet could not be decoded, so no later one is taken

	mu sync.Mutex
	// Guarded by mu.
	line    *line
	parting bool // the goodbye is sent, nothing follows it
}

// PeerStats are the measures of the link to another node.
type PeerStats struct {
	Node  do.ID
	Name  string
	Role  string // see NodeConfig
	Epoch uint64
	Queue InboxStats // including packets that are not acknowledged
	Lost  uint64     // how often something had to be sent again

	Program wire.Program // see NodeConfig
	Speaks  wire.Level   // the newest level that it reads; 0 until its hello is accepted
}

func (p *peer) stats() PeerStats {
	s := PeerStats{Node: p.id, Name: p.name, Role: p.role, Program: p.program, Epoch: p.epoch, Queue: p.member.inbox.Stats()}
	s.Speaks = p.speaks
	p.mu.Lock()
	defer p.mu.Unlock()
	s.Queue.Bytes += p.line.bytes
	s.Lost = p.line.resends
	return s
}

// ring wakes the writer.
func (p *peer) ring() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// hears books a packet and reports whether it is the next one in the peer's order.
func (p *peer) hears(packet wire.Packet, size int, now time.Duration) (next bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	src, l := packet.Origin(), p.line
	busy := l.acknowledged(src.Taken)
	if beat, ok := packet.(*wire.BusBeat); ok {
		l.hears(beat, now)
		busy = busy || beat.Again
	} else {
		next = l.takes(src.Seq, size, now)
	}
	if p.parting && len(l.kept) == 0 {
		p.parting = false
		close(p.goodbyeAcked)
	}
	if busy || l.answer || l.taken == l.told+1 { // the first one to acknowledge: the writer has to set its timer
		p.ring()
	}
	return next
}

// stalled reports whether packets wait for the peer, and it has acknowledged none since the last call. Called under the director's mu.
func (p *peer) stalled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	had := p.had
	p.had = p.line.acked
	return p.had == had && had < p.line.last()
}

// taken returns the number of the last packet that the peer has acknowledged.
func (p *peer) taken() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.line.acked
}

// join appends the elements that are not in the list yet.
func join[T comparable](list, more []T) []T {
	for _, r := range more {
		if !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	return list
}

// succeeded drops the post-removes that others hold for a session that has moved: to a member of this node, or to a peer if that is nil.
// Otherwise the death of its former node would end the session, or bring it back after its end. Called under the director's mu.
func (n *Node) succeeded(to *Member, w *wire.BusWill) {
	if w.Key.Kind != do.KindSession || len(w.Messages) == 0 {
		return
	}
	for _, q := range n.director.participants {
		if q.member != to {
			q.member.posts.supersede(w)
		}
	}
	for posts := range n.copies {
		posts.supersede(w)
	}
}

// keep stores the post-removes that a participant of the peer has under one key.
func (p *peer) keep(w *wire.BusWill) {
	posts := p.wills[w.Participant]
	posts.replace(w.Key, w.Messages)
	if len(posts.keys) == 0 {
		delete(p.wills, w.Participant)
		return
	}
	p.wills[w.Participant] = posts
}

// The most that a line has on its way before it waits for acknowledgements. This bounds what is sent again after a broken
// connection, and a slow node fills no queue in between.
const (
	windowBytes   = 8 << 20
	windowPackets = 4096
)

// The times of a line.
const (
	ackDelay = 10 * time.Millisecond  // before an acknowledgement is sent on its own
	askEvery = 250 * time.Millisecond // between two questions for acknowledgements
	gapEvery = time.Second            // before a missing packet is reported again
)

// line is one link to another node. Every packet arrives once and in order, over any number of broken connections: packets to the
// peer are numbered and kept until they are acknowledged, and of those from the peer only the next one is taken. It is pure:
// times are readings of this process's monotonic clock.
type line struct {
	// To the peer.
	kept    [][]byte      // packets from number acked+1 on
	bytes   int           // of kept
	acked   uint64        // the last packet that the peer has acknowledged
	next    uint64        // the next packet for the connection; earlier ones are on their way
	asked   time.Duration // when the last packet or question was sent
	asks    bool          // ask for an acknowledgement at once
	resends uint64        // how often something had to be sent again

	// From the peer.
	taken  uint64        // the last packet that was taken
	told   uint64        // the last packet that was acknowledged
	came   time.Duration // when the first packet after told came
	size   int           // bytes that came after told
	answer bool          // acknowledge at once
	missed time.Duration // when a missing packet was last reported, 0 if none is missing
}

func newLine() *line { return &line{next: 1} }

// last returns the number of the newest packet.
func (l *line) last() uint64 { return l.acked + uint64(len(l.kept)) }

// add keeps a packet and gives it the number last()+1.
func (l *line) add(b []byte) {
	l.kept = append(l.kept, b)
	l.bytes += len(b)
}

// room reports whether more packets may be on their way.
func (l *line) room() bool { return l.bytes < windowBytes && len(l.kept) < windowPackets }

// pending returns the next packet for the connection, nil if there is none.
func (l *line) pending() []byte {
	if l.next > l.last() {
		return nil
	}
	return l.kept[l.next-l.acked-1]
}

// handed notes whether a pending packet was sent, unless it has been acknowledged or has to be sent again meanwhile.
func (l *line) handed(number uint64, ok bool, now time.Duration) {
	if ok && l.next == number {
		l.next++
	}
	l.asked = now
}

// acknowledged drops the packets up to a number. It reports whether there were any.
func (l *line) acknowledged(taken uint64) bool {
	if taken <= l.acked || taken > l.last() {
		return false
	}
	n := taken - l.acked
	for i, b := range l.kept[:n] {
		l.bytes -= len(b)
		l.kept[i] = nil
	}
	l.kept = l.kept[n:]
	l.acked = taken
	l.next = max(l.next, taken+1)
	return true
}

// again has all unacknowledged packets sent again.
func (l *line) again() {
	if l.next > l.acked+1 {
		l.next = l.acked + 1
		if l.acked > 0 { // else the peer did not know this node yet
			l.resends++
		}
	}
}

// takes reports whether a packet is the next one, and books it.
func (l *line) takes(seq uint64, size int, now time.Duration) bool {
	switch {
	case seq <= l.taken:
		l.answer = true // the acknowledgement was lost
		return false
	case seq > l.taken+1:
		l.misses(now)
		return false
	}
	if l.taken == l.told {
		l.came = now
	}
	l.taken, l.missed = seq, 0
	l.size += size
	l.answer = l.answer || l.size >= windowBytes/8 || l.taken-l.told >= windowPackets/8
	return true
}

// misses notes that a packet is missing.
func (l *line) misses(now time.Duration) {
	if l.missed == 0 || now-l.missed >= gapEvery {
		l.missed, l.answer = -1, true
	}
}

// hears handles a beat of the peer.
func (l *line) hears(b *wire.BusBeat, now time.Duration) {
	l.answer = l.answer || b.Ask
	if b.Source.Seq > l.taken {
		l.misses(now)
	}
	if b.Again {
		l.again()
	}
}

// beat returns the beat to send now, nil if none is due.
func (l *line) beat(now time.Duration) *wire.BusBeat {
	ask := l.asks || l.acked < l.last() && now-l.asked >= askEvery
	if !ask && !l.answer && (l.told == l.taken || now-l.came < ackDelay) {
		return nil
	}
	b := &wire.BusBeat{Source: wire.Source{Seq: l.next - 1}, Ask: ask, Again: l.missed < 0}
	if l.missed < 0 {
		l.missed = max(now, 1)
	}
	if ask {
		l.asks, l.asked = false, now
	}
	l.answer = false
	return b
}

// says returns what to acknowledge with a packet that is sent now.
func (l *line) says() (taken uint64) {
	l.told, l.size = l.taken, 0
	return l.taken
}

// due returns how long beat need not be called, or a negative number if only an event can make a beat due.
func (l *line) due(now time.Duration) time.Duration {
	wait := time.Duration(-1)
	if l.told < l.taken {
		wait = max(0, l.came+ackDelay-now)
	}
	if l.acked < l.last() {
		ask := max(0, l.asked+askEvery-now)
		if wait < 0 || ask < wait {
			wait = ask
		}
	}
	return wait
}
