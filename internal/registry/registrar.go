package registry

import "time"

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
	case q.Record == nil || !k.allows(q):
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
	case q.Record.Revision != n.Revision:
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
