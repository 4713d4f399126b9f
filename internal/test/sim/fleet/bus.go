package fleet

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/messagedirector/registry"
)

// bus is what a director knows of the others. A link between two daemons is lossless or dead, as in package messagedirector.
type bus struct {
	peers  []*peer // those that are gone, too
	listed bool
}

type peer struct {
	*process
	left, dropped bool
	synced        bool
	watched       bool // its record says that it is alive. The shell probes no other port
	has           placement.Daemon
	queue         []func(from *peer) // packets to it, each of which runs there
	sending       bool
	answered      int    // the last sync
	clogged       period // packets to it wait, although the connection is open
}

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
	cut := p.machine.cuts[o.machine.index]
	if cut.from = min(cut.from, o.machine.cuts[p.machine.index].from); p.f.resets {
		cut.from -= pingTime
	}
	return !o.gone && o.machine.daemon != nil && p.machine.daemon != nil && !broken(cut) && !broken(o.stop)
}

// closed reports whether the port of another daemon refuses connections: its process has ended, or a firewall says so.
func (p *process) closed(o *process) bool {
	if p.placer == nil || o.placer == nil || p.connected(o) {
		return false
	}
	if p.machine.cuts[o.machine.index].touches(p.f.now, p.f.now) {
		return p.f.rejects
	}
	return o.gone && o.machine.daemon == nil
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
	}

	if q := p.peer(rec.Node); q != nil {
		q.watched = rec.State == registry.Alive
	}
}

func (p *process) links() registry.View {
	v := registry.View{Links: map[do.ID]registry.Link{}, Synced: true, Hosts: p.placer != nil && len(p.view().Daemons[0].Shards) > 0}
	for _, q := range p.peers {
		v.Links[q.id] = registry.Link{
			Peer: q.living(), Connected: p.connected(q.process), Closed: q.watched && p.closed(q.process),
			Will: true, Left: q.left, Dropped: q.dropped,
		}
	}
	if p.placer == nil {
		return v
	}

	for _, id := range p.view().OnlyCopies() {
		o, link := p.f.find(id), v.Links[id]
		link.OnlyCopy = true
		link.Unreachable = !link.Connected && (!p.reaches(o) || !o.reaches(p))
		v.Links[id] = link
	}
	return v
}

func (p *process) view() placement.View {
	v := placement.View{Daemons: []placement.Daemon{p.status()}, Complete: p.listed, Term: p.keeper.Leads(), Cut: p.keeper.Silent() > lease}
	for _, q := range p.daemonPeers() {
		q.has.ID, q.has.Connected = q.id, p.connected(q.process)
		v.Daemons, v.Complete = append(v.Daemons, q.has), v.Complete && q.synced
	}
	for n, s := range p.states {
		if s != nil && s.waits && len(s.unacked) > 0 && p.f.now-s.unacked[0] > placement.MaxLag {
			v.Behind = append(v.Behind, n)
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
		if from == nil || !from.living() || !p.reaches(q.process) || q.stands() || q.clogged.touches(p.f.now, p.f.now) {
			p.flush(q, 100*ms)
			return
		}
		packet := q.queue[0]
		q.queue = q.queue[1:]
		packet(from)
		p.flush(q, p.f.delay()/4)
	})
}

// introduce sends a daemon all that this one has.
func (p *process) introduce(q *peer) {
	p.tell(q)
	p.post(q, func(from *peer) { from.synced = true })
	p.ask(q)
}

// tell sends a daemon the subscriptions of this one.
func (p *process) tell(q *peer) {
	has := p.status()
	p.post(q, func(from *peer) { from.has = has })
}

func (p *process) tellAll() {
	for _, q := range p.daemonPeers() {
		p.tell(q)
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
