package messagedirector

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/registry"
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
	subject      string
	member       *Member
	stop         chan struct{} // closed when the writer must end
	goodbyeAcked chan struct{} // closed when the peer has acknowledged this node's goodbye
	wake         chan struct{} // capacity 1: the writer has something to do besides the queue

	scratch []byte // Owned by write. Packets are encoded here, so that their bytes are allocated once.

	// Guarded by the director's mu.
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

	pieces []byte // Owned by the reader: of a packet that comes in parts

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
}

func (p *peer) stats() PeerStats {
	s := PeerStats{Node: p.id, Name: p.name, Role: p.role, Program: p.program, Epoch: p.epoch, Queue: p.member.inbox.Stats()}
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

// succeeded drops the post-removes that other nodes hold for a session that has moved to a peer. Otherwise the death of its former
// node would end the session. Called under the director's mu.
func (n *Node) succeeded(w *wire.BusWill) {
	if w.Key.Kind != do.KindSession || len(w.Messages) == 0 {
		return
	}
	for _, q := range n.director.participants {
		q.member.posts.supersede(w)
	}
	wills := slices.Collect(maps.Values(n.estates))
	for _, q := range n.peers {
		wills = append(wills, q.wills)
	}
	for _, will := range wills {
		for _, posts := range will {
			posts.supersede(w)
		}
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
