package messagedirector

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Partitions, and the channels of sessions, move from one node to another without a lost, doubled or overtaken message:
//
//  1. The old host tells all nodes that it leaves. From then on each node keeps what is sent there.
//  2. It waits until everything that was sent before has arrived, and handles that.
//  3. It waits until everything that it has sent has arrived, so that nothing of the new host overtakes it. What its node
//     keeps for others that move at the same time, the new host sends.
//  4. It hands the objects or sessions over. Of partitions it first tells all nodes who gets them: see Entrust.
//  5. The new host subscribes. What was kept is sent to it, ahead of everything newer.
//
// What is said to all state servers goes the same way as what is sent to partitions.

// allStates is where all state servers listen.
var allStates = do.Control(do.RoleStateServer)

// transit takes the place of the old host of what moves together.
type transit struct {
	member     *Member
	from       do.ID // the node of the old host
	next       do.ID // the node to which it has entrusted the partitions
	partitions []do.Partition
	channels   []do.Channel

	departs *Member // on the node of the old host: that host
	number  uint64  // of the BusSync that told so
}

// here reports whether an addition to somebody's subscriptions covers all that moves: of sessions, those that have not ended meanwhile.
func (t *transit) here(partitions []do.Partition, channels []do.Channel) bool {
	return len(minus(t.partitions, partitions)) == 0 && (len(t.channels) == 0 || slices.ContainsFunc(channels, func(c do.Channel) bool {
		return c.Kind == do.KindSession && slices.Contains(t.channels, c)
	}))
}

// ErrAlone says that there is no other node to which partitions could move.
var ErrAlone = errors.New("there is no other node")

// Depart ends the subscription to the partitions that the participant hosts, so that one on another node can host them. When it returns,
// everything that was sent to them before is in the participant's inbox, and what is sent from now on waits for the next host. After
// an error the participant still hosts them.
func (p *Participant) Depart(ctx context.Context) ([]do.Partition, error) {
	d := p.director
	d.mu.Lock()
	partitions := partitionsOf(d.table.covers(p.member))
	d.mu.Unlock()
	return partitions, p.depart(ctx, &transit{partitions: partitions, departs: p.member})
}

// DepartFrom does the same for some of the channels to which the participant is subscribed.
func (p *Participant) DepartFrom(ctx context.Context, channels []do.Channel) error {
	return p.depart(ctx, &transit{channels: channels})
}

func (p *Participant) depart(ctx context.Context, t *transit) error {
	d := p.director
	d.mu.Lock()
	n := d.node
	d.mu.Unlock()
	if n == nil {
		return fmt.Errorf("messagedirector: depart: %w", ErrAlone)
	}
	err := n.sync(ctx, t)
	d.still(func() {
		n.leaving = slices.DeleteFunc(n.leaving, func(o *transit) bool { return o == t })
		if err != nil {
			for _, q := range n.peers {
				q.past = slices.DeleteFunc(slices.Clone(q.past), func(m *Member) bool { return m == t.departs })
			}
			n.tell(Delta{AddRanges: rangesOf(t.partitions), Add: t.channels}) // the others send what they have kept
			return
		}
		t.from = n.id
		n.tell(d.leave(p.member, t))
	})
	return err
}

// Entrust tells all nodes that a partition that has departed from this node goes to another one, or with this node's id that it stays. It
// reports false if that node is gone, or if the partition is not this node's any more.
//
// If the other node dies from then on, the partition is lost with it. It may have served some nodes without a word having reached
// others, so they cannot tell by themselves whether the next host continues what they know.
func (n *Node) Entrust(p do.Partition, to do.ID) bool {
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	t := n.director.transitOf(n.id, p)
	if t == nil || to != n.id && n.named(to) == nil {
		return false
	}
	t.next = to
	for _, q := range n.peers {
		q.queue(&wire.BusSync{Leaves: t.partitions, Next: to})
	}
	return true
}

// transitOf returns the transit of a partition that a node has given up, nil if there is none. Called under the director's mu.
func (d *Director) transitOf(from do.ID, p do.Partition) *transit {
	for _, t := range d.transits {
		if t.from == from && slices.Contains(t.partitions, p) {
			return t
		}
	}
	return nil
}

// loseEntrusted makes partitions vacant whose next host has died before this node heard of their arrival. Called under the director's mu.
func (n *Node) loseEntrusted() {
	for _, t := range n.director.transits {
		if left, gone := n.gone[t.next]; gone && !left && t.from != t.next {
			t.from = t.next
			n.vacant = append(n.vacant, minus(t.partitions, n.vacant)...)
		}
	}
}

// TakeBack returns what the participant has sent to others that are on the move, and they do not get it. Its successor on another node is
// to send it, before anything else.
func (p *Participant) TakeBack() (all []wire.Message) {
	p.director.mu.Lock()
	defer p.director.mu.Unlock()
	for _, t := range p.director.transits {
		for _, m := range t.member.inbox.takeBack(p.member) {
			m.To = p.director.table.Served(t.member, m.To)
			all = append(all, m)
		}
	}
	return all
}

// Sync returns when everything that this node has sent to others is in the inboxes there.
func (p *Participant) Sync(ctx context.Context) error {
	p.director.mu.Lock()
	n := p.director.node
	p.director.mu.Unlock()
	if n == nil {
		return nil
	}
	p.director.still(func() {}) // a message that is being routed here has reached all of its queues
	return n.sync(ctx, &transit{})
}

// still calls f under the director's mu while no participant routes anything. So each batch uses either what f changes or what it leaves.
func (d *Director) still(f func()) {
	for done := false; !done; {
		d.mu.Lock()
		senders := slices.Clone(d.participants)
		d.mu.Unlock()
		for _, q := range senders {
			q.routing.Lock()
		}
		d.mu.Lock()
		if done = slices.Equal(senders, d.participants); done {
			f()
		}
		d.mu.Unlock()
		for _, q := range senders {
			q.routing.Unlock()
		}
	}
}

// leave has messages for what m hosted wait for another host, unless there is one already. Called by still.
func (d *Director) leave(m *Member, t *transit) (delta Delta) {
	if len(t.partitions)+len(t.channels) == 0 {
		return delta
	}
	inbox := newInbox(d.gate, d.config.HighWater, d.config.Limit, d.start)
	inbox.moving, inbox.plain = true, true
	t.member = d.table.join(&Member{name: "on the move", peer: true, moving: true, inbox: inbox})
	for _, r := range rangesOf(t.partitions) {
		d.table.handOver(m, t.member, r)
	}
	for _, c := range t.channels {
		d.table.handOverChannel(m, t.member, c)
	}
	t.partitions = partitionsOf(d.table.covers(t.member))
	if len(t.partitions)+len(t.member.channels) == 0 {
		d.table.Leave(t.member)
		return delta
	}
	d.transits = append(d.transits, t)
	if len(t.partitions) > 0 {
		d.table.add(t.member, allStates, &delta)
		if !m.peer { // another node may have other state servers
			d.table.remove(m, allStates, &delta)
		}
	}
	return delta
}

// change applies a control message of m. If m becomes the host of what is on the move, it first gets what was kept for it. Called under
// the director's mu.
func (d *Director) change(m *Member, body wire.Body) (Delta, error) {
	var partitions []do.Partition
	var channels []do.Channel
	if b, ok := body.(*wire.AddRanges); ok && d.node != nil && check(b) == nil {
		d.node.hostedBy(m, partitionsOf(b.Ranges))
	}
	if len(d.transits) > 0 {
		switch b := body.(type) {
		case *wire.AddRanges:
			partitions = partitionsOf(b.Ranges)
		case *wire.AddChannels:
			channels = b.Channels
		}
	}
	if len(partitions)+len(channels) == 0 {
		return d.table.Apply(m, body)
	}
	if d.node != nil {
		defer d.node.settle()
	}
	var arrived []*transit
	d.transits = slices.DeleteFunc(d.transits, func(t *transit) bool {
		if !t.here(partitions, channels) {
			return false
		}
		arrived = append(arrived, t)
		if !t.member.inbox.forward(m.inbox, t.partitions) && d.node != nil {
			d.node.vacant = append(d.node.vacant, t.partitions...) // something was lost
		}
		return true
	})
	delta, err := d.table.Apply(m, body) // which takes the place of the transits
	for _, t := range arrived {
		if len(t.partitions) > 0 {
			d.table.succeed(t.member, m, allStates, &delta) // at once, so that it misses nothing
		}
		d.table.Leave(t.member)
	}
	return delta, err
}

// passOn waits until the next hosts of all that is on the move have what this node keeps for them. Like meetAll it waits for one lease at
// most: a host that has not come by then has died.
func (n *Node) passOn(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.config.Lease)
	defer cancel()
	d := n.director
	for {
		d.mu.Lock()
		keeps := slices.ContainsFunc(d.transits, func(t *transit) bool { return t.member.inbox.Stats().Depth > 0 })
		changed := n.changed
		d.mu.Unlock()
		if !keeps {
			return
		}
		select {
		case <-changed:
		case <-n.ended:
			return
		case <-ctx.Done():
			return
		}
	}
}

// sync returns when all peers have answered a BusSync. leaves is what this node hosts no more.
func (n *Node) sync(ctx context.Context, leaves *transit) error {
	d := n.director
	d.mu.Lock()
	n.syncs++
	number := n.syncs
	if leaves.number = number; len(leaves.partitions)+len(leaves.channels) > 0 {
		n.leaving = append(n.leaving, leaves)
	}
	for _, p := range n.peers {
		p.queue(&wire.BusSync{Number: number, Leaves: leaves.partitions, Channels: leaves.channels})
	}
	d.mu.Unlock()
	for {
		d.mu.Lock()
		behind := slices.ContainsFunc(n.peers, func(p *peer) bool { return p.answered < number })
		changed, err := n.changed, n.err
		d.mu.Unlock()
		if !behind || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("messagedirector: other nodes have not answered: %w", ctx.Err())
		}
	}
}

// asked handles a BusSync. Called under the director's mu, for a question by still.
func (n *Node) asked(p *peer, q *wire.BusSync) {
	if !q.Next.IsZero() && len(q.Leaves) > 0 && n.director.transitOf(p.id, q.Leaves[0]) == nil {
		given := minus(q.Leaves, minus(q.Leaves, p.hosted))
		p.hosted = minus(p.hosted, given)
		n.awaitPromotion(&wire.LinkLost{Node: p.id, Epoch: p.epoch, Dead: true}, n.withoutHost(given))
		return
	}
	if !q.Next.IsZero() {
		for _, partition := range q.Leaves {
			if t := n.director.transitOf(p.id, partition); t != nil {
				t.next = q.Next
			}
		}
		n.loseEntrusted()
		return
	}
	if !q.Answer {
		p.hosted = minus(p.hosted, q.Leaves)
		n.director.leave(p.member, &transit{from: p.id, partitions: q.Leaves, channels: q.Channels})
		p.queue(&wire.BusSync{Number: q.Number, Answer: true})
		return
	}
	for _, t := range n.leaving {
		if t.departs != nil && p.answered < t.number && t.number <= q.Number {
			p.past = append(slices.DeleteFunc(slices.Clone(p.past), func(m *Member) bool { return m.left }), t.departs)
		}
	}
	p.answered = max(p.answered, q.Number)
	n.settle()
}
