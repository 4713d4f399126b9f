package registry

import (
	"fmt"
	"slices"
	"time"
)

const (
	// cutOff is the number of leases after which a process that cannot reach the others gives up.
	cutOff = 3
	// linkTime is how long a replaceable process may have no connection: twice what it takes to make a new one.
	linkTime = 200 * time.Millisecond
	// routeTime is the same for the connection between two daemons, and so for all processes behind the other one.
	routeTime = 1200 * time.Millisecond
	// deadTime is how long the registry remembers a dead daemon, which may only be cut off.
	deadTime = time.Hour
)

// renew renews this node's lease when that is due.
func (k *Keeper) renew() {
	if k.own.busy || k.now-k.asked < k.lease/6 {
		return
	}
	k.own.busy, k.asked = true, k.now
	rec := k.own.Record
	rec.Beat, rec.Hosts, rec.Vitals = rec.Beat+1, k.view.Hosts, k.view.Vitals
	k.ask(Request{Op: OpSwap, Record: &rec})
}

// tried notes the result of a renewal.
func (k *Keeper) tried(done bool, err error) {
	switch {
	case done:
		k.renewed, k.failing, k.failed = k.asked, false, 0
	case err == nil: // an earlier renewal has succeeded although its answer was lost, or this node is dead
		k.stale = true
		k.list()
		return
	default:
		k.failing = true
	}
	k.emit(Renewed{err})
	if err != nil {
		k.renew() // if it is due: after a reconnect the lease may not last until the next tick
	}
}

// judge declares nodes dead, and ends a process that is cut off.
func (k *Keeper) judge() {
	unheard, linkLimit := k.observe()
	switch {
	case k.own.Daemon:
	case k.failed >= cutOff*k.lease:
		k.emit(End{fmt.Errorf("lease not renewed: %w", ErrCut)})
	case unheard >= cutOff*k.lease:
		k.emit(End{fmt.Errorf("no answer from several others: %w", ErrCut)})
	}
	renews := k.now-k.renewed <= k.lease/2
	for _, n := range slices.Clone(k.nodes) {
		if !renews || unheard >= k.lease && k.keeps == 0 { // this node is probably the one that is cut off
			n.seen = k.now
		}
		if n == k.own || n.busy || !renews {
			continue
		}
		link, unlinked := k.view.Links[n.Node], k.now-n.linked
		switch {
		case n.State == Alive && link.Dropped:
			k.declare(n, true)
		case k.keeps != 0 && link.Closed && !link.Left && k.margin(k.connected) >= 0: // else a firewall may have cut this one off
			k.declare(n, true)
		case k.keeps != 0 && unlinked > linkLimit: // so that its successor need not wait for the end of a lease
			k.declare(n, true)
		case n.Daemon && unlinked > 2*routeTime && k.outranks(n): // both reach the registrar, but nothing passes between them
			k.declare(n, true)
		case k.now-n.seen >= k.lease, k.keeps != 0 && n.State == Alive && n.lapses != 0 && k.now >= n.lapses:
			k.expired(n, link)
		}
	}
}

// observe takes in the view. It returns for how long at least two living nodes have acknowledged nothing, since a single one proves
// nothing, and for how long a node may have no connection.
func (k *Keeper) observe() (unheard, linkLimit time.Duration) {
	var longest time.Duration
	for _, n := range k.nodes {
		link := k.view.Links[n.Node]
		if link.Connected || n == k.own || n.State != Alive || !k.own.Daemon || !n.Daemon && !n.Replaceable {
			n.linked = k.now
		} else if n.Daemon {
			k.rerouted = k.now + routeTime
		}
		if !link.Stalled || k.now-n.seen > k.lease/2 { // it may be dead
			n.acked = k.now
		}
		unheard, longest = max(unheard, min(longest, k.now-n.acked)), max(longest, k.now-n.acked)
	}
	if k.now < k.rerouted {
		return unheard, routeTime
	}
	return unheard, linkTime
}

func (k *Keeper) connected(n *node) bool { return n == k.own || k.view.Links[n.Node].Connected }

// outranks reports whether this daemon stays if only one of the two can: the one with a shard, or else the one that joined first.
func (k *Keeper) outranks(n *node) bool {
	if k.own.Hosts != n.Hosts {
		return k.own.Hosts
	}
	return k.own.Epoch < n.Epoch
}

// expired handles a node whose record has not changed for a lease.
func (k *Keeper) expired(n *node, link Link) {
	by := k.find(n.By)
	switch {
	case n.State == Left || n.Done:
		k.cleanUp(n, link)
	case n.State == Dead && by != nil && by != k.own && by.State == Alive: // that one is running the will
	case link.Will || !k.view.Synced || k.now-n.seen >= 3*k.lease: // a node that knows the whole will has two leases to be first
		k.declare(n, false)
	}
}

// declare declares a node dead, or takes over from a winner that died. Exactly one node wins (rule 11).
func (k *Keeper) declare(n *node, certain bool) {
	rec := n.Record
	rec.State, rec.By, rec.Done = Dead, k.own.Node, false
	n.busy = true
	k.ask(Request{Op: OpSwap, Record: &rec, Certain: certain})
}

// execute has the will of a node run that this one has declared dead.
func (k *Keeper) execute(n *node, rec Record) {
	k.emit(RunWill{rec})
	rec.Done, n.busy = true, true
	k.ask(Request{Op: OpSwap, Record: &rec})
}

// cleanUp drops a node whose goodbye was lost, and removes its record ten leases after its end.
func (k *Keeper) cleanUp(n *node, link Link) {
	rec := n.Record
	switch {
	case k.now-n.changed >= 10*k.lease && (!n.Daemon || n.State == Left || k.now-n.changed >= deadTime):
		n.busy = true
		k.ask(Request{Op: OpRemove, Record: &rec})
	case link.Peer:
		rec.State, rec.Done = Dead, true
		k.emit(Seen{rec})
	}
}

// registrar is what a keeper needs while its copy of the registry is the original.
type registrar struct {
	keeps uint64 // in this term; 0: another node does
	epoch uint64 // the last one given
	// grace is when leases begin to run out again. Nobody could renew one while there was no registrar.
	grace time.Duration
}

// Keeps returns the term in which this node is the registrar, 0 if it is not.
func (k *Keeper) Keeps() (term uint64) { return k.keeps }

// keep makes this node the registrar.
func (k *Keeper) keep(term uint64) {
	k.keeps, k.term, k.heard = term, term, k.now
	k.at.Registrar, k.at.Term = k.own.Node, term
	k.grace = k.now + k.lease*2/3 // a renewal that went to the old registrar times out, and the next is due
	for _, n := range k.nodes {
		k.at.Revision, n.lapses, n.accused, n.barred = max(k.at.Revision, n.Revision), 0, false, 0
	}
	if k.arbiter {
		k.epoch = term << 32
	}
}

// resign ends this node's term as the registrar. Its successor has to hear of it soon, so a renewal is due.
func (k *Keeper) resign() {
	if k.keeps != 0 {
		k.keeps, k.asked = 0, k.now-k.lease
	}
}

// Serve carries out the request of another node. The answer is nil if this node is not the registrar. It is sent after the outputs.
func (k *Keeper) Serve(now time.Duration, q Request) (*Answer, []Output) {
	k.advance(now)
	if k.keeps == 0 || k.arbiter && q.Term > k.keeps && k.yield(q.Term) {
		return nil, k.outputs()
	}
	if q.Record != nil && q.Record.State == Alive { // also if it is refused: a registrar that wakes has renewed in its own copy first
		if n := k.find(q.Record.Node); n != nil {
			n.lapses = 0
		}
	}
	a := k.answer(q)
	return &a, k.outputs()
}

// Leave records that the registrar itself has said goodbye.
func (k *Keeper) Leave() Change {
	k.at.Revision++
	k.own.State, k.own.Revision = Left, k.at.Revision
	return Change{Position: k.at, Record: k.own.Record}
}

func (k *Keeper) answer(q Request) (a Answer) {
	switch {
	case q.Op == OpEpoch:
		k.epoch++
		a.Epoch = k.epoch
	case q.Op == OpList:
		for _, n := range k.nodes {
			if q.Record == nil || q.Record.Node == n.Node {
				a.Records = append(a.Records, n.Record)
			}
		}
	case q.Record == nil || k.reprieves(q) || !k.allows(q):
		a.Lost = true
	default:
		c := Change{Position: k.at, Record: *q.Record, Removed: q.Op == OpRemove}
		c.Revision++
		c.Record.Revision = c.Revision
		k.emit(c)
		k.change(c)
		a.Records = []Record{c.Record}
	}
	a.Position = k.at
	return a
}

// allows reports whether a record may be replaced.
func (k *Keeper) allows(q Request) bool {
	n, by := k.find(q.Record.Node), k.find(q.Record.By)
	switch {
	case n == nil:
		return q.Record.Revision == 0
	case q.Record.Revision != n.Revision, n.State == Dead && q.Record.State == Alive: // a former registrar has counted revisions, too
		return false
	case k.arbiter && n.Daemon && by != nil && !by.Daemon: // only daemons have the wills of sessions
		return false
	case n.State != Alive || q.Record.State != Dead:
		return true
	case by != nil && by.State != Alive, !q.Certain && k.now < k.grace, k.mayBeOutvoted():
		return false
	case n.Daemon:
		return k.confirmed() && k.now >= k.back && k.barred(n)
	case !q.Certain && k.grace != 0 && k.now < k.grace+k.lease/3: // it may have to connect to another daemon first, and nothing waits for its death
		return false
	}
	return k.confirmed() || k.margin(k.renews) > 0
}

// renews reports whether a node has renewed its lease lately.
func (k *Keeper) renews(n *node) bool { return n == k.own || k.now-n.changed < k.lease/2 }
