package sim

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// What the directors of a cluster do for the sessions of a dead agent (internal/messagedirector/orphans.go): each will goes to its first
// living heir, and orders that the agent has not received wait for that heir.

// lease is how long a silent process counts as alive.
const lease = 3 * second

// estate is what the other nodes know of an agent.
type estate struct {
	epochs map[do.Channel]uint64 // of its wills; only looked up
	orders []*waiting            // that it has not received
}

// expect notes a message that is on its way to the agent, until received is called. e may be nil.
func (e *estate) expect(from *participant, m wire.Message) (received func()) {
	_, isCall := m.Body.(*wire.Call)
	if e == nil || isCall || m.Body.Facts().Kind != wire.Request || m.To[0].Kind != do.KindSession && m.To[0].Kind != do.KindAccount {
		return func() {}
	}
	order := &waiting{from: from, message: m}
	e.orders = append(e.orders, order)
	return func() { e.orders = slices.DeleteFunc(e.orders, func(o *waiting) bool { return o == order }) }
}

// supersede drops the post-removes that other agents have for a session, unless they are of a later epoch.
func (n *network) supersede(by *participant, b *wire.AddPostRemove) {
	var epoch uint64
	if will, ok := b.Message.Body.(*wire.AdoptSession); ok {
		epoch = will.Session.Stream.Epoch
		by.estate.epochs[b.Key] = epoch
	}
	for _, a := range n.w.everyAgent {
		if a.participant != by && n.lost[a.participant] == nil && (a.estate == nil || a.estate.epochs[b.Key] <= epoch) {
			n.subscribe(a.participant, &wire.ClearPostRemoves{Key: b.Key})
		}
	}
}

// agentOf returns the agent that subscribes to a channel, or nil. It may have died unnoticed.
func (n *network) agentOf(c do.Channel) *agent {
	members := n.table.Lookup([]do.Channel{c}, nil)
	if i := slices.IndexFunc(n.w.everyAgent, func(a *agent) bool { return slices.Contains(members, a.member) }); i >= 0 {
		return n.w.everyAgent[i]
	}
	return nil
}

// bequeath returns what to route for some post-removes.
func (n *network) bequeath(posts []wire.Message) (out []wire.Message) {
	for _, m := range posts {
		will, ok := m.Body.(*wire.AdoptSession)
		if !ok {
			out = append(out, m)
			continue
		}
		switch i := slices.IndexFunc(m.To, func(c do.Channel) bool { return n.agentOf(c) != nil }); {
		case n.agentOf(do.Session(will.Session.Session)) != nil:
		case i < 0:
			out = append(out, will.Otherwise...)
		default:
			heir, key := n.agentOf(m.To[i]), do.Session(will.Session.Session) // it may be dead, too, so the will is among its own for now
			heir.estate.epochs[key] = will.Session.Stream.Epoch
			n.subscribe(heir.participant, &wire.AddPostRemove{Key: key, Message: m})
			m.To = []do.Channel{m.To[i]}
			out = append(out, m)
		}
	}
	return out
}

// orphans takes the place of a dead agent for the channels of its sessions and their accounts. Its estate has the orders for them.
type orphans struct {
	*participant
	sessions []do.Channel // that nobody has adopted yet
}

// orphan keeps the orders for the sessions of an agent that has just been declared dead. posts are its post-removes.
func (n *network) orphan(p *participant, posts []wire.Message) {
	if p.estate == nil {
		return
	}
	o := &orphans{participant: n.join("orphans", true, nil)}
	o.gone, o.estate = true, p.estate
	for _, t := range n.transits {
		if t.old != p {
			continue
		}
		for _, k := range t.kept {
			o.estate.expect(k.from, k.message)
		}
	}
	for _, m := range posts {
		will, ok := m.Body.(*wire.AdoptSession)
		if !ok || n.agentOf(do.Session(will.Session.Session)) != nil {
			continue
		}
		channels := []do.Channel{do.Session(will.Session.Session)}
		if o.sessions = append(o.sessions, channels[0]); !will.Session.Account.IsZero() {
			channels = append(channels, do.Account(will.Session.Account))
		}
		n.subscribe(o.participant, &wire.AddChannels{Channels: channels})
	}
	n.orphans = append(n.orphans, o)
	n.w.after(lease, func() {
		i := slices.Index(n.orphans, o)
		if i < 0 {
			return // all daemons have died
		}
		n.orphans = slices.Delete(n.orphans, i, i+1)
		n.table.Leave(o.member)
		for _, k := range o.estate.orders {
			if answer, ok := messagedirector.Nobody(&k.message); ok && slices.Contains(o.sessions, k.message.To[0]) {
				n.carry(k.from, k.from, answer, nil)
			}
		}
	})
}

// adopted gives an agent the orders for the orphans to which it has subscribed. It names each session before its account.
func (n *network) adopted(heir *participant, channels []do.Channel) {
	for _, o := range n.orphans {
		for i, session := range channels {
			if !slices.Contains(o.sessions, session) {
				continue
			}
			own := channels[i : i+1]
			if i+1 < len(channels) && channels[i+1].Kind == do.KindAccount {
				own = channels[i : i+2]
			}
			o.sessions = slices.DeleteFunc(o.sessions, func(c do.Channel) bool { return c == session })
			n.subscribe(o.participant, &wire.RemoveChannels{Channels: own})
			for _, k := range o.estate.orders {
				if m := k.message; slices.Contains(own, m.To[0]) && n.lost[k.from] == nil {
					m.To, m.Stamp = []do.Channel{session}, wire.Stamp{}
					n.carry(k.from, heir, m, nil)
				}
			}
		}
	}
}
