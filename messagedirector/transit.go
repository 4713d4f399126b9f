package messagedirector

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The channels of sessions move from one node to another without a lost, doubled or overtaken message:
//
//  1. The old host tells all nodes that it leaves. From then on each node keeps what is sent there.
//  2. It waits until everything that was sent before has arrived, and handles that.
//  3. It waits until everything that it has sent has arrived, so that nothing of the new host overtakes it.
//  4. It hands the sessions over.
//  5. The new host subscribes. What was kept is sent to it, ahead of everything newer.

// transit takes the place of the old host of what moves together.
type transit struct {
	member   *Member
	from     do.ID // the node of the old host
	channels []do.Channel
}

// here reports whether an addition to somebody's subscriptions covers the sessions that move, as far as they have not ended meanwhile.
func (t *transit) here(channels []do.Channel) bool {
	return slices.ContainsFunc(channels, func(c do.Channel) bool { return c.Kind == do.KindSession && slices.Contains(t.channels, c) })
}

// spareLogin addresses a kick of an account to the session that has moved, if another session has got the account meanwhile: that may
// be the login which has caused the kick. An agent names each session before its account.
func (t *transit) spareLogin(m *wire.Message) {
	if _, kick := m.Body.(*wire.Eject); !kick || len(m.To) != 1 || m.To[0].Kind != do.KindAccount {
		return
	}
	if _, kept := t.member.channels[m.To[0]]; kept {
		return
	}
	if i := slices.Index(t.channels, m.To[0]); i > 0 {
		m.To = []do.Channel{t.channels[i-1]}
	}
}

// ErrAlone says that there is no other node to which sessions could move.
var ErrAlone = errors.New("there is no other node")

// DepartFrom ends the subscription to some channels, so that a participant on another node can have them. When it returns, everything that
// was sent to them before is in the participant's inbox, and what is sent from now on waits for the next host. After an error the
// participant still has them.
func (p *Participant) DepartFrom(ctx context.Context, channels []do.Channel) error {
	d := p.director
	d.mu.Lock()
	n := d.node
	d.mu.Unlock()
	if n == nil {
		return fmt.Errorf("messagedirector: depart: %w", ErrAlone)
	}
	t := &transit{channels: channels}
	err := n.sync(ctx, t)
	d.still(func() {
		n.leaving = slices.DeleteFunc(n.leaving, func(o *transit) bool { return o == t })
		if err != nil {
			n.tell(Delta{Add: t.channels}) // the others send what they have kept
			return
		}
		t.from = n.id
		d.leave(p.member, t)
	})
	return err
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

// deliverTime is how long Deliver waits for sessions. Those that have ended on their way never arrive.
const deliverTime = 200 * time.Millisecond

// Deliver is Sync, but first waits a moment until this node keeps nothing for sessions that move.
func (p *Participant) Deliver(ctx context.Context) error {
	p.director.mu.Lock()
	n := p.director.node
	p.director.mu.Unlock()
	if n != nil {
		moment, cancel := context.WithTimeout(ctx, deliverTime)
		defer cancel()
		n.passOn(moment)
	}
	return p.Sync(ctx)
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
func (d *Director) leave(m *Member, t *transit) {
	if len(t.channels) == 0 {
		return
	}
	inbox := newInbox(d.gate, d.config.HighWater, d.config.Limit, d.start)
	inbox.delays = true
	t.member = d.table.join(&Member{name: "on the move", peer: true, moving: true, inbox: inbox})
	for _, c := range t.channels {
		d.table.handOverChannel(m, t.member, c)
	}
	if len(t.member.channels) == 0 {
		d.table.Leave(t.member)
		return
	}
	d.transits = append(d.transits, t)
}

// change applies a control message of m. If m becomes the host of what is on the move, it first gets what was kept for it. Called under
// the director's mu.
func (d *Director) change(m *Member, body wire.Body) (Delta, error) {
	defer d.adopted(m, body)
	if b, ok := body.(*wire.AddRanges); ok && d.node != nil && check(b) == nil {
		d.node.hostedBy(m, partitionsOf(b.Ranges))
	}
	b, ok := body.(*wire.AddChannels)
	if !ok || len(d.transits) == 0 {
		return d.table.Apply(m, body)
	}
	if d.node != nil {
		defer d.node.settle()
	}
	var arrived []*transit
	d.transits = slices.DeleteFunc(d.transits, func(t *transit) bool {
		if !t.here(b.Channels) {
			return false
		}
		arrived = append(arrived, t)
		t.member.inbox.forward(m.inbox, t.spareLogin)
		return true
	})
	delta, err := d.table.Apply(m, body) // which takes the place of the transits
	for _, t := range arrived {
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
	if len(leaves.channels) > 0 {
		n.leaving = append(n.leaving, leaves)
	}
	for _, p := range n.peers {
		p.queue(&wire.BusSync{Number: number, Channels: leaves.channels})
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
	switch {
	case !q.Next.IsZero():
		n.swapped(p, q.Leaves)
	case q.Answer:
		p.answered = max(p.answered, q.Number)
		n.listUnsure()
		n.settle()
	default:
		n.director.leave(p.member, &transit{from: p.id, channels: q.Channels})
		p.queue(&wire.BusSync{Number: q.Number, Answer: true})
	}
}
