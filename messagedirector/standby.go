package messagedirector

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A shard fails over to its standby without a lost or doubled message, so nobody hears LinkLost. The director's part is:
//
//   - Each node gives the standby a copy of what it sends to the shard, and numbers its messages by sender.
//   - A shard numbers its own messages. A promoted standby sends some of them again, and inboxes or sessions drop those that they have had.
//   - The loss of a shard's host is announced only when no standby is left.

// number returns a copy of m with the next stamp of this sender. It is valid until the next call.
func (s *sending) number(m *wire.Message) *wire.Message {
	for s.stamp.Sender == 0 {
		s.stamp.Sender = rand.Uint64() >> 1
	}
	s.stamp.Number++
	s.scratch = *m
	s.scratch.Stamp = s.stamp
	return &s.scratch
}

// unhurried returns the receiver, if any, whose copy of m may wait for the next packet: the node of a standby, if m has latest values or a
// tick for a shard in this node. That shard's next record takes the copy along, within 100 ms. A packet for each round of inputs would cost
// more than all else that a standby needs.
func (s *sending) unhurried(m *wire.Message, found []*Member) *Member {
	if len(found) != 2 || found[0].peer || !found[1].peer || len(m.To) != 1 || m.To[0].Kind != do.KindObject {
		return nil
	}
	set, _ := m.Body.(*wire.SetFields)
	_, ends := m.Body.(*wire.TickEnd)
	if _, tick := m.Body.(*wire.SetEach); !tick && !ends && (set == nil || !set.Latest) ||
		!slices.Contains(s.router.table.exact.lookup(wire.StandbyChannel(m.To[0].ID.Partition())), found[1]) {
		return nil
	}
	return found[1]
}

// RouteStamped is Route for a shard that numbers its messages.
func (p *Participant) RouteStamped(messages []wire.Message) {
	p.stamped = true
	p.Route(messages)
	p.stamped = false
}

// Repeats finds the messages of shards that one receiver has had. The zero value has had none.
type Repeats struct{ last []wire.Stamp }

// LeftToSession reports whether a message is for one session alone. Inboxes pass it on with its stamp, even if it is repeated: the
// session may have moved, and only it knows what it has had.
func LeftToSession(m *wire.Message) bool { return len(m.To) == 1 && m.To[0].Kind == do.KindSession }

// Drops reports whether a message has come before, or was overtaken by one of its sender's successor. Otherwise it notes it.
func (r *Repeats) Drops(m *wire.Message) bool {
	s := m.Stamp
	if _, shard := s.Shard(); !shard || LeftToSession(m) {
		return false
	}
	for i := len(r.last) - 1; i >= 0; i-- { // the first ones are of shards that were lost
		if last := &r.last[i]; last.Sender == s.Sender {
			had := s.Number <= last.Number
			last.Number = max(last.Number, s.Number)
			return had
		}
	}
	r.last = append(r.last, s)
	return false
}

// standsBy returns the partitions of which one of some members is a standby, ascending.
func (t *Table) standsBy(is func(*Member) bool) (partitions []do.Partition) {
	for _, p := range t.backed {
		if slices.ContainsFunc(t.exact.lookup(wire.StandbyChannel(p)), is) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// failover has partitions that lack a host but have a standby, and what to announce if that is not promoted.
type failover struct {
	partitions []do.Partition
	lost       wire.LinkLost
}

// awaitPromotion delays the news that partitions are lost while they have a standby. Called under the director's mu.
func (n *Node) awaitPromotion(lost *wire.LinkLost, partitions []do.Partition) {
	n.failovers = append(n.failovers, failover{partitions, *lost})
	n.loseUnprotected()
}

// loseUnprotected ends the failovers that have no standby left. Called under the director's mu.
func (n *Node) loseUnprotected() {
	if len(n.failovers) > 0 {
		protected := n.director.table.standsBy(func(*Member) bool { return true })
		n.endFailovers(func(p do.Partition) bool { return !slices.Contains(protected, p) })
	}
}

// endFailovers announces that some of the partitions that wait for a promotion are lost.
func (n *Node) endFailovers(lost func(do.Partition) bool) {
	var left []failover
	for _, f := range n.failovers {
		waiting := slices.DeleteFunc(slices.Clone(f.partitions), lost)
		if gone := minus(f.partitions, waiting); len(gone) > 0 {
			b := f.lost
			b.Hosts = rangesOf(gone)
			b.Alone = slices.DeleteFunc(slices.Clone(b.Alone), func(c do.Channel) bool { return len(n.director.table.exact.lookup(c)) > 0 })
			n.vacant = join(n.vacant, gone)
			n.announce(&b)
		}
		if len(waiting) > 0 {
			left = append(left, failover{waiting, f.lost})
		}
	}
	n.failovers = left
}

// hostedBy is called before m subscribes to partitions. Their standby continues them; anybody else begins anew. Called under the
// director's mu.
func (n *Node) hostedBy(m *Member, partitions []do.Partition) {
	anew := minus(partitions, n.director.table.standsBy(func(o *Member) bool { return o == m }))
	promoted := minus(partitions, anew)
	for _, p := range n.peers {
		p.hosted = minus(p.hosted, promoted)
	}
	for i := range n.failovers {
		n.failovers[i].partitions = minus(n.failovers[i].partitions, promoted)
	}
	n.endFailovers(func(p do.Partition) bool { return slices.Contains(anew, p) })
}

// BeginSwap prepares the promotion of a standby while this participant still hosts the shard. When it returns, whatever was sent to the
// shard without a copy for the standby is in the participant's inbox. EndSwap must follow, also after an error.
func (p *Participant) BeginSwap(ctx context.Context) error {
	d := p.director
	d.mu.Lock()
	if n, partitions := d.node, partitionsOf(d.table.covers(p.member)); n != nil && len(partitions) > 0 {
		swap := &wire.BusSync{Leaves: partitions, Next: n.id}
		for _, q := range n.peers {
			if slices.Contains(d.table.exact.lookup(wire.StandbyChannel(partitions[0])), q.member) {
				swap.Next = q.id
			}
		}
		if n.swaps == nil {
			n.swaps = map[*Member]*wire.BusSync{}
		}
		n.swaps[p.member] = swap
	}
	d.mu.Unlock()
	return p.Sync(ctx)
}

// EndSwap ends what BeginSwap has begun. If swapped is true the participant hosts the shard no more, and the shard is lost unless a standby
// is promoted. Otherwise the participant goes on.
func (p *Participant) EndSwap(swapped bool) {
	d := p.director
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.node
	if n == nil || n.swaps[p.member] == nil {
		return
	}
	swap := n.swaps[p.member]
	delete(n.swaps, p.member)
	if !swapped {
		return
	}
	delta, _ := d.table.Apply(p.member, &wire.RemoveRanges{Ranges: rangesOf(swap.Leaves)}) // an error means that it has left already
	n.tell(delta)
	for _, q := range n.peers {
		q.queue(&wire.BusSync{Leaves: swap.Leaves, Next: swap.Next})
	}
	n.awaitPromotion(&wire.LinkLost{Node: n.id, Epoch: n.epoch, Dead: true}, n.withoutHost(swap.Leaves))
}

// swapped handles that a peer has ended a swap. Called under the director's mu.
func (n *Node) swapped(p *peer, partitions []do.Partition) {
	given := minus(partitions, minus(partitions, p.hosted))
	p.hosted = minus(p.hosted, given)
	n.awaitPromotion(&wire.LinkLost{Node: p.id, Epoch: p.epoch, Dead: true}, n.withoutHost(given))
}
