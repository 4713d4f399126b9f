package messagedirector

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The sessions of a dead daemon are orphans until agents of other daemons adopt them by their wills (wire.AdoptSession). Orders that the
// dead daemon has not acknowledged, and those that are sent meanwhile, wait for the heir. Otherwise a session would outlive a kick.

// orphans takes the place of a dead daemon for the channels of its sessions and their accounts.
type orphans struct {
	member *Member
	orders map[do.Channel][]wire.Message // taken from the member's inbox
	had    map[do.Channel]bool           // the sessions that nobody has adopted
}

// inherited is the participant under which a peer has the wills of sessions that it is about to adopt.
const inherited = math.MaxUint64

// adoption returns the will among the post-removes of a key, nil if they are ordinary ones.
func adoption(messages []wire.Message) *wire.AdoptSession {
	if len(messages) == 0 {
		return nil
	}
	b, _ := messages[0].Body.(*wire.AdoptSession)
	return b
}

// heir returns the first living recipient of a will, nil if there is none. Called under the director's mu.
func (d *Director) heir(will *wire.Message) (*Member, do.Channel) {
	for _, c := range will.To {
		if members := d.table.exact.lookup(c); len(members) > 0 {
			return members[0], c
		}
	}
	return nil, do.Channel{}
}

// bequeath returns what to route for some post-removes. Called under the director's mu.
func (d *Director) bequeath(posts []wire.Message) (out []wire.Message) {
	for _, m := range posts {
		b, ok := m.Body.(*wire.AdoptSession)
		if !ok {
			out = append(out, m)
			continue
		}
		switch heir, to := d.heir(&m); {
		case slices.ContainsFunc(d.table.exact.lookup(do.Session(b.Session.Session)), func(m *Member) bool { return !m.moving }):
			// another agent has the session
		case heir == nil:
			out = append(out, b.Otherwise...)
		default:
			m.To = []do.Channel{to}
			out = append(out, m)
		}
	}
	return out
}

// orphan keeps the orders for the sessions of a daemon that is about to be buried. Called under the director's mu.
func (n *Node) orphan(p *peer) {
	if !p.daemon || n.arbiter == nil && !slices.ContainsFunc(n.peers, func(q *peer) bool { return q.daemon && q != p }) {
		return
	}
	d := n.director
	o := &orphans{orders: map[do.Channel][]wire.Message{}, had: map[do.Channel]bool{}}
	o.member = d.table.join(&Member{name: "orphans", peer: true, moving: true, inbox: newInbox(d.gate, d.config.HighWater, d.config.Limit, d.start)})
	for _, posts := range p.wills {
		for key, k := range posts.keys {
			if adoption(k.messages) != nil {
				o.had[key] = true
				n.entail(p, key, k.messages)
			}
		}
	}
	patience := n.config.Lease
	if n.serves == nil { // only daemons have the wills, so this node also waits for sessions that nobody adopts
		patience /= 3
	}
	takeOver := func(m *Member) {
		for _, c := range m.sorted() {
			if _, adopted := p.adopters[c]; adopted || c.Kind == do.KindSession && n.serves == nil { // the will of one that is adopted is gone
				o.had[c] = true
			}
			if o.had[c] || c.Kind == do.KindAccount {
				d.table.handOverChannel(m, o.member, c)
			}
		}
	}
	takeOver(p.member)
	o.keep(p.unacknowledged())
	for _, t := range d.transits {
		if t.from == p.id { // these sessions were about to move
			takeOver(t.member)
			o.collect(t.member)
		}
	}
	for session, by := range p.adopters {
		o.give(session, by)
	}
	d.orphans = append(d.orphans, o)
	time.AfterFunc(patience, func() { d.abandon(o) })
}

// entail adds the will of a dead peer's session to those of its heir, until that has written its own: the heir may be dead, too.
func (n *Node) entail(dead *peer, key do.Channel, will []wire.Message) {
	heir, _ := n.director.heir(&will[0])
	for _, q := range n.peers {
		if q.member == heir && q != dead {
			q.keep(&wire.BusWill{Participant: inherited, Key: key, Messages: will})
		}
	}
}

// unacknowledged returns the messages that the peer may not have received.
func (p *peer) unacknowledged() (all []wire.Message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.line.kept {
		packet, _ := wire.DecodePacket(b) // this node has encoded it
		if batch, ok := packet.(*wire.BusBatch); ok {
			all = append(all, batch.Messages...)
		}
	}
	in := p.member.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	return append(all, in.messages...)
}

// keep sorts out the orders. They can be repeated, unlike events and calls, and the heir loads the view again.
func (o *orphans) keep(messages []wire.Message) {
	for _, m := range messages {
		if _, isCall := m.Body.(*wire.Call); m.Body.Facts().Kind != wire.Request || isCall {
			continue
		}
		for _, c := range m.To {
			if o.had[c] || c.Kind == do.KindAccount {
				o.orders[c] = append(o.orders[c], m)
			}
		}
	}
}

// collect takes what was sent to a member since the last time.
func (o *orphans) collect(m *Member) {
	var batch []wire.Message
	_, _ = m.inbox.Take(&batch) // an overflow was logged
	o.keep(batch)
}

// adopter is a member that has subscribed to a session, and to its account if that is not zero.
type adopter struct {
	member  *Member
	account do.Channel
}

// adopted notes the sessions to which a member subscribes. An agent names each one before its account. Called under the director's mu.
func (d *Director) adopted(m *Member, body wire.Body) {
	add, ok := body.(*wire.AddChannels)
	if !ok || d.node == nil {
		return
	}
	for i, c := range add.Channels {
		if c.Kind != do.KindSession {
			continue
		}
		by := adopter{member: m}
		if i+1 < len(add.Channels) && add.Channels[i+1].Kind == do.KindAccount {
			by.account = add.Channels[i+1]
		}
		for _, o := range d.orphans {
			o.give(c, by)
		}
		for _, p := range d.node.peers {
			if _, has := p.member.channels[c]; has && p.daemon && p.member != m { // the heir may be heard before the registry
				p.adopters[c] = by
			}
		}
	}
}

// give sends the orders for a session to its heir. Those for the account go to that session alone, since a kick must not hit the login that
// has caused it.
func (o *orphans) give(session do.Channel, to adopter) {
	if !o.had[session] {
		return
	}
	o.collect(o.member)
	delete(o.had, session)
	for _, order := range slices.Concat(o.orders[session], o.orders[to.account]) {
		order.To = []do.Channel{session}
		to.member.inbox.put(&order, baseWeight, new(clock), nil)
	}
}

// abandon answers the orders for the sessions that nobody has adopted.
func (d *Director) abandon(o *orphans) {
	var answers []wire.Message
	d.mu.Lock()
	d.orphans = slices.DeleteFunc(d.orphans, func(x *orphans) bool { return x == o })
	d.table.Leave(o.member)
	o.collect(o.member)
	for _, c := range slices.SortedFunc(maps.Keys(o.had), do.Channel.Compare) {
		for _, m := range o.orders[c] {
			if answer, ok := Nobody(&m); ok {
				answers = append(answers, answer)
			}
		}
	}
	d.mu.Unlock()
	d.gone.merge(&d.route(nil, answers).count)
}
