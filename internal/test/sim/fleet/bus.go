package fleet

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/internal/registry"
)

// bus is what a director knows of the others. A link between two daemons is lossless or dead, as in package messagedirector.
type bus struct {
	peers    []*peer // those that are gone, too
	listed   bool
	transits map[int]*transit // by shard
}

type peer struct {
	*process
	left, dropped bool
	synced        bool
	has           placement.Daemon
	queue         []func(from *peer) // packets to it, each of which runs there
	sending       bool
	answered      int // the last sync
}

// transit is a shard that a daemon has given up.
type transit struct{ from, next do.ID }

// pingTime is how long a connection outlives silence.
const pingTime = 2500 * ms

func (q *peer) living() bool { return !q.left && !q.dropped }

func (p *process) peer(id do.ID) *peer {
	if i := slices.IndexFunc(p.peers, func(q *peer) bool { return q.id == id }); i >= 0 {
		return p.peers[i]
	}
	return nil
}

// connected reports whether a connection is open, which it may be although nothing passes.
func (p *process) connected(o *process) bool {
	now := p.f.now
	broken := func(x period) bool { return x.from+pingTime < now && now < x.to+x.to%second } // it takes a while to make a new one
	return !o.gone && o.machine.daemon != nil && p.machine.daemon != nil && !broken(p.machine.cuts[o.machine.index]) && !broken(o.stop)
}

func (p *process) seen(rec registry.Record) {
	switch q := p.peer(rec.Node); {
	case q == nil && rec.State == registry.Alive:
		q = &peer{process: p.f.find(rec.Node)}
		if p.peers = append(p.peers, q); p.placer != nil && q.placer != nil {
			p.introduce(q)
		}
	case q != nil && q.living() && rec.State == registry.Dead:
		q.dropped = true
		p.loseEntrusted()
	}
}

func (p *process) links() registry.View {
	v := registry.View{Links: map[do.ID]registry.Link{}, Synced: true, Hosts: p.placer != nil && len(p.view().Daemons[0].Shards) > 0}
	for _, q := range p.peers {
		v.Links[q.id] = registry.Link{Peer: q.living(), Connected: p.connected(q.process), Will: true, Left: q.left, Dropped: q.dropped}
	}
	return v
}

func (p *process) view() placement.View {
	v := placement.View{Daemons: []placement.Daemon{p.status()}, Complete: p.listed, Term: p.keeper.Leads()}
	for _, q := range p.daemonPeers() {
		q.has.ID = q.id
		v.Daemons, v.Complete = append(v.Daemons, q.has), v.Complete && q.synced
	}
	for i := range v.Daemons {
		d := &v.Daemons[i]
		for n := range p.f.shards {
			if t := p.transits[n]; t != nil && t.from == d.ID {
				d.Shards = append(slices.Clip(d.Shards), n)
			}
		}
	}
	return v
}

func (p *process) daemonPeers() []*peer {
	return slices.DeleteFunc(slices.Clone(p.peers), func(q *peer) bool { return q.placer == nil || !q.living() })
}

// post sends a packet.
func (p *process) post(q *peer, packet func(from *peer)) {
	q.queue = append(q.queue, packet)
	p.flush(q, p.f.delay())
}

func (p *process) flush(q *peer, after time.Duration) {
	if q.sending || len(q.queue) == 0 || !q.living() {
		return
	}
	q.sending = true
	p.later(after, func() {
		q.sending = false
		from := q.peer(p.id)
		if from == nil || !from.living() || !p.reaches(q.process) || q.stands() {
			p.flush(q, 100*ms)
			return
		}
		packet := q.queue[0]
		q.queue = q.queue[1:]
		packet(from)
		p.flush(q, p.f.delay()/4)
	})
}

// introduce sends a daemon all that this one has, and what it has given up.
func (p *process) introduce(q *peer) {
	p.tell(q)
	for n := range p.f.shards {
		if t := p.transits[n]; t != nil && t.from == p.id {
			p.post(q, departs(q, n, t.next))
		}
	}
	p.post(q, func(from *peer) { from.synced = true })
	p.ask(q)
}

// tell sends a daemon the subscriptions of this one.
func (p *process) tell(q *peer) {
	has := p.status()
	p.post(q, func(from *peer) {
		for _, n := range has.Shards {
			if !slices.Contains(from.has.Shards, n) {
				delete(q.transits, n)
			}
		}
		from.has = has
	})
}

func (p *process) tellAll() {
	for _, q := range p.daemonPeers() {
		p.tell(q)
	}
}

// departs is the packet that a shard is given up, and to whom it goes if that is known.
func departs(q *peer, shard int, next do.ID) func(*peer) {
	return func(from *peer) {
		from.has.Shards = slices.DeleteFunc(slices.Clone(from.has.Shards), func(n int) bool { return n == shard })
		if !slices.ContainsFunc(q.view().Daemons, func(d placement.Daemon) bool { return slices.Contains(d.Shards, shard) }) {
			q.transits[shard] = &transit{from: from.id}
		}
		q.entrusted(from.id, shard, next)
	}
}

func (p *process) entrusted(from do.ID, shard int, next do.ID) {
	if t := p.transits[shard]; t != nil && t.from == from {
		t.next = next
		p.loseEntrusted()
	}
}

// loseEntrusted makes shards vacant whose next host has died.
func (p *process) loseEntrusted() {
	for _, t := range p.transits {
		if q := p.peer(t.next); q != nil && q.dropped {
			t.from = t.next
		}
	}
}

func (p *process) ask(q *peer) {
	number := p.syncs
	p.post(q, func(from *peer) { q.post(from, func(from *peer) { from.answered = number }) })
}

// sync calls done when all that was sent has arrived, or the time is over.
func (p *process) sync(limit time.Duration, done func(error)) {
	p.syncs++
	for _, q := range p.daemonPeers() {
		p.ask(q)
	}
	number, until := p.syncs, p.f.now+limit
	var look func()
	look = func() {
		switch {
		case !slices.ContainsFunc(p.daemonPeers(), func(q *peer) bool { return q.answered < number }):
			done(nil)
		case p.f.now > until:
			done(errAway)
		default:
			p.later(min(50*ms, ms+(p.f.now+limit-until)/4), look)
		}
	}
	p.later(0, look)
}

// goodbye leaves the cluster in order.
func (p *process) goodbye() {
	peers := p.daemonPeers()
	for _, q := range peers {
		p.post(q, func(from *peer) { from.left = true })
	}
	until := p.f.now + 2*second
	p.every(5*ms, func() {
		heard := !slices.ContainsFunc(peers, func(q *peer) bool { return q.living() && len(q.queue) > 0 })
		if !heard && p.f.now < until {
			return
		}
		if left := p.keeper.Own(); heard && p.keeper.Keeps() != 0 {
			p.publish(p.keeper.Leave())
		} else if left.State = registry.Left; heard {
			p.request(registry.Request{Op: registry.OpSwap, Record: &left})
		}
		p.f.db.leave(p)
		p.die()
	})
}
