package sim

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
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
	case len(channels) == 0 && drained && w.town != nil && h.old.state.Stats().Sessions > 0 && w.now < h.until: // it was refused, or they have just come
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
		for _, c := range channels {
			if n := h.old.conns[c.ID]; n != nil {
				n.written.departs(began)
			}
		}
		h.old.step(wire.Message{Body: &wire.SendSessions{}})
		h.when(w.net.sync(h.old.participant), func() {
			h.old.step(wire.Message{Body: &wire.SendSessions{}})
			if w.town != nil {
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
	h := &handover{w: w, old: a, daemons: w.count.DaemonsDied, spared: !w.town.rough}
	h.when(func() bool { return !a.moves && !a.ends }, func() {
		i := slices.IndexFunc(w.agents, func(b *agent) bool { return b.id == m.From.ID })
		if i < 0 {
			return
		}
		a.step(wire.Message{Body: &wire.MoveSessions{To: m.From, Addr: addr(i)}})
		if channels := a.state.Departing(); len(channels) > 0 {
			a.moves = true
			w.town.met.Claims++
			h.send(w.agents[i], channels, func() { a.moves = false })
		}
	})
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
	w.after(w.within(8*ms), func() {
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
	b, ok := m.Body.(*wire.TakeSessions)
	if !ok {
		return
	}
	for i := range b.Sessions {
		for _, c := range a.w.clients {
			if n := c.conn; n != nil && n.session == b.Sessions[i].Session {
				a.w.count.SessionsMoved++
				delete(n.agent.conns, n.session)
				n.agent, n.moved, a.conns[n.session] = a, true, n
			}
		}
	}
}

// departs forgets what the session need not hear of its zones, because it has begun to move.
func (v *written) departs(began int64) {
	v.c.away = true
	clear(v.since)
	v.due = slices.DeleteFunc(v.due, func(d due) bool { return d.at >= began })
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
