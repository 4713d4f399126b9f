package sim

import (
	"slices"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// agent is a client agent and what surrounds it in a process.
type agent struct {
	*participant
	w     *world
	place int
	born  int64
	id    do.ID
	ends  bool // it gives its sessions away
	state *clientagent.State
	out   wire.Outbox
	conns map[do.ID]*conn // by session; only looked up
	lines map[do.ID]*line // only looked up
	heard heardOf

	moves   bool // it hands over sessions that another agent has claimed, or that follow their avatars
	syncing bool // a round trip for its State's waits is under way

	// In a town.
	cables      map[do.ID]*cable // only looked up
	unreachable int64            // until when no player reaches it
}

// conn is a session of a client with an agent. It may use several connections, one after the other.
type conn struct {
	w        *world
	agent    *agent
	who      *player
	session  do.ID
	line     *line // the last on which an agent has let the client in
	over     bool  // the agent has ended it
	away     bool  // there is no connection to the client now
	moved    bool  // to another agent
	attacked bool  // attack sent frames that the client's repository does not know of

	view    view    // what the client was told
	written written // what the agent wrote, including frames under way
	rights  rights
}

// repaired is how long views may be wrong after the death of a State: the time of a repeated opening.
const repaired = 2500 * ms

// astray reports whether the agent may have used outdated information since a certain time, because messages reached it late or wait
// for the agent that gets its sessions, or because its view was not repaired yet after the death of a State.
func (a *agent) astray(since int64) bool {
	return a.disturbed(since) ||
		slices.ContainsFunc(a.w.net.transits, func(t *transit) bool { return t.old == a.participant })
}

// disturbed is astray without the moves of sessions.
func (a *agent) disturbed(since int64) bool {
	return a.late > since-arriving || a.w.statesLost > since-repaired
}

// step passes a message to the agent and sends the results.
func (a *agent) step(m wire.Message) {
	_ = a.state.Step(m, &a.out) // refusals are answers
	if u, ok := m.Body.(*wire.Update); ok && u.Latest && m.From.Kind == do.KindAI {
		return // it may be part of a tick; if not, it leaves with the next flush
	}
	a.flush()
}

func (a *agent) tick() {
	for _, b := range a.state.Backlogged() {
		unread := uint32(0)
		if l := a.lines[b.Session]; l != nil {
			unread = l.unread
		}
		_ = a.state.Step(wire.Message{Body: &wire.SessionDrained{Session: b.Session, Pending: unread}}, &a.out)
	}
	_ = a.state.Step(a.w.tickOf(a.participant), &a.out)
	a.flush()
}

// flush sends messages to the cluster, and bytes to clients.
func (a *agent) flush() {
	if a.w.opts.Handovers {
		a.noteArrivals()
	}
	a.w.net.route(a.participant, a.out.Messages)
	a.out.Reset()
	a.serveWaits()

	write := func(o *clientagent.Out) {
		if o.Rest > 0 {
			a.w.count.Rests++
		}
		if l := a.lines[o.Session]; l != nil {
			l.write(o)
		} else if c := a.cables[o.Session]; c != nil {
			c.write(o)
		}
	}
	if a.state.Ticked() {
		a.state.FlushPart(&wire.Flush{Ticked: true}, write)
	}
	a.state.Flush(write)
}

// begin starts a session when a client has said hello.
func (c *player) begin(l *line) *conn {
	n := &conn{w: c.w, agent: l.agent, who: c, session: l.id, rights: rights{permits: map[do.ID][]permit{}, grants: map[do.ID]bool{}}}
	n.view, n.written = newView(n), newWritten(n)
	n.line = l
	c.leaveSession()
	c.conn, l.agent.conns[l.id] = n, n
	c.entering, c.sight = false, newSight()
	c.permitted, c.granted = map[do.ID]permit{}, map[do.ID]bool{}
	return n
}

// leaveSession forgets the session that the client had.
func (c *player) leaveSession() {
	if c.conn != nil {
		delete(c.conn.agent.conns, c.conn.session)
		c.conn = nil
	}
}

// frames records the frames in b.
func (t *trace) frames(note, from, to string, b []byte) {
	for _, f := range framesOf(b) {
		t.recordFrame(note, from, to, f)
	}
}

// framesOf returns the frames in b, up to the first that is short or bad.
func framesOf(b []byte) (all []wire.Frame) {
	for f, n, err := wire.NextFrame(b); err == nil; f, n, err = wire.NextFrame(b) {
		all, b = append(all, f), b[n:]
	}
	return all
}

// heardOf is where things are as one agent last heard it. What a DONE says holds by that at least.
type heardOf struct {
	w     *world
	stays map[do.ID]heardAt // only looked up
}

type heardAt struct {
	version do.Version
	at      do.Location
}

// observe takes in what reaches the agent.
func (h *heardOf) observe(m wire.Message) {
	for _, e := range entriesOf(m.Body) {
		h.note(e.DO, e.Version, e.Location)
	}
	switch b := m.Body.(type) {
	case *wire.ChangingLocation:
		h.note(b.DO, b.Version, b.New)
	case *wire.Deleted:
		h.note(b.DO, b.Version, do.Location{})
	case *wire.TakeSessions: // the other agent may have heard more than a promoted standby repeats
		for i := range b.Sessions {
			for _, k := range b.Sessions[i].Known {
				if k.Owned {
					h.note(k.DO, k.Version, k.Location)
				}
			}
		}
	case *wire.ZoneEntries:
		for _, l := range b.Gone {
			if l.Version.IsZero() { // there is no such object
				h.stays[l.DO] = heardAt{version: h.stays[l.DO].version}
			}
		}
	}
}

func (h *heardOf) note(id do.ID, v do.Version, at do.Location) {
	if v.Compare(h.stays[id].version) > 0 {
		h.stays[id] = heardAt{v, at}
	}
}

// where and land make it a scene. A land counts once its change has reached every agent.
func (h *heardOf) where(id do.ID) do.Location { return h.stays[id].at }

func (h *heardOf) land(parent do.ID) land {
	s := steady{c: &h.w.told}
	if l := s.land(parent); s.moved < h.w.now-arriving {
		return l
	}
	return land{}
}
