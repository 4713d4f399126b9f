package sim

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// An agent that ends gives its sessions to another one, some at a time, as clientagent.Agent.Move does it. Their clients follow. Each step
// can meet the death of one of the two agents, or links that are cut.

// handover is how one agent gives its sessions away.
type handover struct {
	w       *world
	old     *agent
	daemons int   // that had died when it began
	until   int64 // in a town: until when it waits for sessions that cannot move yet
	spared  bool  // there is no more trouble
	invited bool  // the sessions follow their avatars
}

// addr is where clients reach the agent at a place.
func addr(place int) string { return fmt.Sprint("agent", place+1) }

// endAgent has an agent end in order, and starts another one after a while.
func (w *world) endAgent(i int) {
	a := w.agents[i]
	if a.gone || a.ends {
		return
	}
	a.ends = true
	w.count.AgentsEnded++
	w.record("is to end", a.name, "", wire.Message{})
	h := &handover{w: w, old: a, daemons: w.count.DaemonsDied, until: w.now + 6*second}
	h.when(func() bool { return !a.moves }, func() { h.move(false) })
}

// next returns an agent that takes sessions, or nil.
func (h *handover) next() *agent {
	switch takers := slices.DeleteFunc(slices.Clone(h.w.agents), func(a *agent) bool { return a.gone || a.ends }); len(takers) {
	case 0:
		return nil
	case 1:
		return takers[0]
	default:
		return pick(h.w, takers)
	}
}

// move gives some sessions away, and then the others. When none is left, nobody is let in any more, and those go that came meanwhile.
func (h *handover) move(drained bool) {
	w, next := h.w, h.next()
	if next == nil {
		h.end()
		return
	}
	h.old.step(wire.Message{Body: &wire.MoveSessions{To: do.ControlOf(do.RoleClientAgent, next.id), Addr: addr(next.place), Most: 1 + w.rand.Uint32N(5)}})
	channels := h.old.state.Departing()
	switch {
	case len(channels) == 0 && drained && w.hasHeirs() && h.old.state.Stats().Sessions > 0 && w.now < h.until:
		// It was refused, or they have just come.
		again := w.now + 100*ms
		h.when(func() bool { return w.now >= again }, func() { h.move(true) })
		return
	case len(channels) == 0 && drained:
		h.end()
		return
	case len(channels) == 0:
		h.old.step(wire.Message{Body: &wire.Drain{Until: w.now + second, To: addr(next.place)}})
		h.move(true)
		return
	}
	h.send(next, channels, func() { h.move(drained) })
}

// send hands the sessions over that were chosen, and calls done when the next agent has them, or they are back.
func (h *handover) send(next *agent, channels []do.Channel, done func()) {
	w := h.w
	h.trouble(next)
	began := w.now
	t := w.net.departFrom(h.old.participant, channels)
	h.when(func() bool { return w.net.departed(t) }, func() {
		h.trouble(next)
		trips := map[*conn]*trip{} // the step ends those whose clients wait to be let in
		for _, n := range h.old.conns {
			trips[n] = n.written.trip
		}

		h.old.step(wire.Message{Body: &wire.SendSessions{}})
		for _, c := range channels {
			if n := h.old.conns[c.ID]; n != nil && h.invited {
				n.away = true
				n.written.trip = &trip{began: began, from: h.old, to: next}
			} else if n != nil {
				n.written.departs(began, trips[n])
			}
		}
		h.when(w.net.sync(h.old.participant), func() {
			h.old.step(wire.Message{Body: &wire.SendSessions{}})
			if w.hasHeirs() {
				h.trouble(next)
			}
			h.when(func() bool { return !h.old.state.HandsOver() }, done)
		})
	})
}

// noteClaim moves the sessions that another agent has claimed because their clients arrive there, as the agent's shell does.
func (a *agent) noteClaim(m wire.Message) {
	if _, ok := m.Body.(*wire.ClaimSession); !ok {
		return
	}
	w := a.w
	h := &handover{w: w, old: a, daemons: w.count.DaemonsDied, spared: w.town != nil && !w.town.rough}
	h.when(func() bool { return !a.moves && !a.ends }, func() {
		began := h.sendTo(m.From)
		if began && w.town != nil {
			w.town.met.Claims++
		}
	})
}

// sendTo begins to move the sessions that are due to go to an agent, and reports whether there are any.
func (h *handover) sendTo(to do.Channel) bool {
	a := h.old
	i := slices.IndexFunc(h.w.agents, func(b *agent) bool { return b.id == to.ID })
	if i < 0 {
		return false
	}

	a.step(wire.Message{Body: &wire.MoveSessions{To: to, Addr: addr(i), Invited: h.invited}})
	channels := a.state.Departing()
	if len(channels) == 0 {
		return false
	}

	a.moves = true
	h.send(h.w.agents[i], channels, func() { a.moves = false })
	return true
}

// when goes on once something is true, unless the old agent has died before.
func (h *handover) when(is func() bool, next func()) {
	h.w.when(func() bool { return !h.old.gone && h.daemons == h.w.count.DaemonsDied }, is, next)
}

// trouble lets one of the agents die now and then, or be cut off for a while.
func (h *handover) trouble(next *agent) {
	w := h.w
	percent, deadly := 15, 50
	if w.town != nil {
		percent, deadly = 40, 85
	}
	if w.opts.Calm || !w.playing || h.spared || !w.chance(percent) {
		return
	}
	h.spared = w.town != nil && !w.town.rough
	a := pick(w, []*agent{h.old, next})
	delay := 8 * ms
	if h.invited {
		delay = 100 * ms // until the record has come
	}
	w.after(w.within(delay), func() {
		switch {
		case a.gone:
		case w.chance(deadly):
			w.count.MoversDied++
			w.killAgent(a.place)
		default:
			w.net.cut(a.participant, w.net.all, w.within(400*ms))
		}
	})
}

// end ends the agent with the sessions that could not move.
func (h *handover) end() {
	a := h.old
	a.step(wire.Message{To: []do.Channel{do.AllClients()}, Body: &wire.Eject{Reason: wire.ReasonShutdown, Text: "shutting down"}})
	a.state.EndLogouts(&a.out)
	a.flush()
	h.w.net.leave(a.participant)
	h.w.replaceAgent(a.place)
	h.w.after(3*second, func() { // connections that it had not accepted yet end with its process
		for _, c := range h.w.clients {
			if l := c.line; l != nil && l.agent == a && !l.closed {
				l.breakDown()
			}
		}
	})
}

// takes notes the sessions that reach an agent.
func (a *agent) takes(m wire.Message) {
	if b, ok := m.Body.(*wire.Handover); ok {
		a.w.count.Recorded += len(b.Missed)
	}

	b, ok := m.Body.(*wire.TakeSessions)
	if !ok || a.w.hasHeirs() { // then it may refuse them, so noteArrivals decides
		return
	}
	for i := range b.Sessions {
		for _, c := range a.w.clients {
			if n := c.conn; n != nil && n.session == b.Sessions[i].Session {
				n.arriveAt(a)
			}
		}
	}
}

func (c *conn) arriveAt(a *agent) {
	if c.agent == a {
		return
	}

	a.w.count.SessionsMoved++
	delete(c.agent.conns, c.session)
	c.agent, c.moved, a.conns[c.session] = a, true, c
	c.away = true
}

// departs forgets the events that a session need not hear, because they are sent or repeated after it has begun to move.
// cutShort is the handover that the session was still in, or nil.
func (v *written) departs(began int64, cutShort *trip) {
	v.c.away = true
	v.oldNews = v.c.w.count.News
	if cutShort != nil {
		began = cutShort.began - arriving
	}
	v.forgetDue(began)
}

// forgetDue forgets the events from some time on, until the session is shown their objects again.
func (v *written) forgetDue(began int64) {
	clear(v.since)
	v.listens = false
	v.due = slices.DeleteFunc(v.due, func(d due) bool { return max(d.at, d.from.pause.promoted) >= began })
}

// renamed gives what is known by alias the aliases of another agent.
func renamed[T any](old map[uint32]T, f *wire.ClientAliases) map[uint32]T {
	all := make(map[uint32]T, len(f.Aliases)/2)
	for pair := range slices.Chunk(f.Aliases, 2) {
		if x, ok := old[pair[0]]; ok {
			all[pair[1]] = x
		}
	}
	return all
}

// transit stands in the routing table for the host of sessions that move. The old host still gets what was sent before its
// sender heard that it leaves. Everything after that waits at the sender for the next host.
type transit struct {
	*participant
	old      *participant
	sessions []do.Channel
	left     map[*participant]bool // these have heard that the old host leaves
	answered map[*participant]bool // everything that they had sent before has arrived there
	kept     []waiting
}

// waiting is a message that waits at its sender.
type waiting struct {
	from    *participant
	message wire.Message
	encoded []byte
	will    bool // the post-remove of a dead participant, which others keep
}

// departFrom begins to keep what is sent to some channels of a participant.
func (n *network) departFrom(old *participant, channels []do.Channel) *transit {
	t := &transit{participant: n.join("moving", true, nil), old: old, sessions: channels, left: map[*participant]bool{}, answered: map[*participant]bool{}}
	t.gone = true // nobody talks to it
	n.subscribe(old, &wire.RemoveChannels{Channels: channels})
	n.subscribe(t.participant, &wire.AddChannels{Channels: channels})
	n.transits = append(n.transits, t)
	for _, q := range n.all {
		if q == old || q.gone {
			continue
		}
		n.book(n.link(old, q), n.w.now, func() {
			t.left[q] = true
			n.book(n.link(q, old), n.w.now, func() { t.answered[q] = true })
		})
	}
	return t
}

func (n *network) subscribe(p *participant, changes ...wire.Body) {
	for _, change := range changes {
		if _, err := n.table.Apply(p.member, change); err != nil {
			n.w.problem("director: %v", err)
		}
	}
}

// departed reports whether everything that was not kept is with the old host.
func (n *network) departed(t *transit) bool {
	return !slices.ContainsFunc(n.all[:t.index], func(q *participant) bool {
		return q != t.old && !t.answered[q] && (!q.gone || len(n.link(q, t.old).queue) > 0)
	})
}

// pass carries a message to a receiver, or keeps it if that is on its way to another node.
func (n *network) pass(from, to *participant, w waiting) {
	i := slices.IndexFunc(n.transits, func(t *transit) bool { return t.participant == to })
	if i < 0 {
		n.carry(from, to, w.message, w.encoded)
		return
	}
	t := n.transits[i]
	if from != t.old && !from.gone && !t.left[from] && from.index < t.index {
		n.carry(from, t.old, w.message, w.encoded)
		return
	}
	n.w.count.Kept++
	if !messagedirector.LeftToSession(&w.message) {
		w.message.Stamp = wire.Stamp{} // later messages of its sender overtake it
		w.encoded = wire.AppendMessage(nil, &w.message)
	}
	t.kept = append(t.kept, w)
}

// here reports whether a participant has what moves.
func (n *network) here(t *transit, p *participant) bool {
	return slices.ContainsFunc(t.sessions, func(c do.Channel) bool {
		return c.Kind == do.KindSession && slices.Contains(n.table.Lookup([]do.Channel{c}, nil), p.member)
	})
}

// strand forgets the sessions of a dead participant that were on their way, and what was kept for them.
func (n *network) strand(p *participant) {
	n.transits = slices.DeleteFunc(n.transits, func(t *transit) bool {
		if t.old == p {
			n.table.Leave(t.member)
		}
		return t.old == p
	})
}

// hosts gives a new host of sessions what was kept for them. Each sender hears of it at another time, and sends everything
// newer behind that.
func (n *network) hosts(p *participant) {
	n.transits = slices.DeleteFunc(n.transits, func(t *transit) bool {
		if !n.here(t, p) {
			return false
		}
		n.table.Leave(t.member)
		t.spareLogins()
		for _, q := range n.all {
			if !q.gone && q != p {
				l := n.link(q, p)
				l.cut = n.w.now + n.w.delay()
				l.down = max(l.down, n.link(q, t.old).down)
			}
		}
		for _, k := range t.kept {
			lost := n.lost[k.from]
			dead := lost != nil && (k.from.far || len(lost.Hosts) > 0) && !k.will // and what it kept, too; who ends in order waits
			if !dead && slices.Contains(n.table.Receivers(&k.message, nil), p.member) {
				n.carry(k.from, p, k.message, k.encoded)
			}
		}
		return true
	})
}

// spareLogins addresses the kicks of an account to the session that has moved, so that they miss a later login.
func (t *transit) spareLogins() {
	for i := range t.kept {
		k := &t.kept[i]
		if _, kick := k.message.Body.(*wire.Eject); kick && k.message.To[0].Kind == do.KindAccount {
			k.message.To = []do.Channel{t.sessions[slices.Index(t.sessions, k.message.To[0])-1]}
			k.encoded = wire.AppendMessage(nil, &k.message)
		}
	}
}

// keeps reports whether something that a participant has sent waits for sessions that move.
func (n *network) keeps(p *participant) bool {
	return slices.ContainsFunc(n.transits, func(t *transit) bool {
		return slices.ContainsFunc(t.kept, func(k waiting) bool { return k.from == p })
	})
}

// delivered is sync, but first waits up to 200 ms until nothing of the participant is kept.
func (n *network) delivered(p *participant) (arrived func() bool) {
	var synced func() bool
	until := n.w.now + 200*ms
	return func() bool {
		if synced == nil && (!n.keeps(p) || n.w.now > until) {
			synced = n.sync(p)
		}
		return synced != nil && synced()
	}
}

// keepsWillOf reports whether something that is on the move has yet to get the will of a participant.
func (n *network) keepsWillOf(p *participant) bool {
	return slices.ContainsFunc(n.transits, func(t *transit) bool {
		return slices.ContainsFunc(t.kept, func(k waiting) bool { return k.will && k.from == p })
	})
}

// retire ends a participant that has handed everything over.
func (n *network) retire(p *participant) {
	_, p.will = n.table.Leave(p.member)
	p.gone = true
	n.runWill(p)
}

// What the directors of a cluster do for the sessions of a dead agent (messagedirector/orphans.go): each will goes to
// its first living heir, and orders that the agent has not received wait for that heir.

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
