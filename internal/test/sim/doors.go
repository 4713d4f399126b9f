package sim

import (
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/uberdog/sessions"
	"github.com/otpd/otpd/wire"
)

// In every other world the game decides who comes in, and hears of sessions (package sessions). The AIs serve that side by side. Nobody is
// in without a yes, and nobody is refused without a reason for long. Who said yes hears of one end, and that the client is away and back by turns.

// doors is what the AIs said and heard of all sessions.
type doors struct {
	w      *world
	open   bool // everybody comes in unasked
	visits map[do.Channel]*visit
	order  []do.Channel
	ended  map[do.Channel]*participant // the agent that has said so, which may be before the game is asked
	last   *player                     // who came when all was quiet
}

// visit is a session of which the game was asked.
type visit struct {
	yes, no bool
	by      *participant // who decided
	heard   map[*participant]*heardVisit
}

// heardVisit is what one participant has heard of a session.
type heardVisit struct {
	away  bool
	sure  bool // it has heard of the client before
	ended int
}

type doorUD struct {
	sessions.Sessions
	p *actor
}

// serveDoor lets the AI decide about clients, too.
func (a *process) serveDoor() error {
	if a.w.doors.open {
		return nil
	}
	d := do.New[doorUD]()
	d.p = &a.actor
	return a.ai.Serve(sessions.ID(), d)
}

// OnConnect lets most clients in, sometimes after a while.
func (x *doorUD) OnConnect(ctx context.Context, _ sessions.Client) (map[string]string, error) {
	w, a, session := x.p.w, x.p.process, aicore.CallerOf(ctx).Channel
	v := w.doors.visits[session]
	if v == nil {
		v = &visit{heard: map[*participant]*heardVisit{}}
		w.doors.visits[session] = v
		w.doors.order = append(w.doors.order, session)
	}
	if v.yes || v.no {
		w.problem("%s is asked about %s again", a.name, w.nameOf(session.ID))
	}
	v.by = a.part // with a daemon that dies while it decides, the session does, too
	if w.chance(30) {
		if err := a.sleep(ctx, w.rand.Uint32N(200)); err != nil {
			return nil, err
		}
	}
	v.no = w.playing && w.chance(8)
	if v.yes = !v.no; v.no {
		return nil, sessions.Refuse(501, "not today")
	}
	return map[string]string{"by": a.name}, nil
}

// hears returns what the AI has heard of the session.
func (x *doorUD) hears(ctx context.Context) (*heardVisit, do.Channel) {
	w, session := x.p.w, aicore.CallerOf(ctx).Channel
	v := w.doors.visits[session]
	if v == nil {
		return &heardVisit{}, session // who was asked died with the question
	}
	h := v.heard[x.p.process.part]
	if h == nil {
		h = &heardVisit{sure: v.by == x.p.process.part}
		v.heard[x.p.process.part] = h
	}
	if h.ended > 0 {
		w.problem("%s hears of %s after its end", x.p.name, w.nameOf(session.ID))
	}
	return h, session
}

// OnPresence ends a session whose client is away now and then.
func (x *doorUD) OnPresence(ctx context.Context, there bool) error {
	h, session := x.hears(ctx)
	if h.sure && h.away != there {
		x.p.w.problem("%s hears twice that %s is there: %t", x.p.name, x.p.w.nameOf(session.ID), there)
	}
	h.away, h.sure = !there, true
	x.p.w.count.PresenceHeard++
	if !there && x.p.w.playing && x.p.w.chance(10) {
		return x.p.process.ai.Send(session, &wire.Eject{Reason: wire.ReasonKicked, Text: "too long"})
	}
	return nil
}

// OnEnd hears of each session once.
func (x *doorUD) OnEnd(ctx context.Context, _ sessions.Ended) {
	h, _ := x.hears(ctx)
	h.ended++
	x.p.w.count.EndsHeard++
}

// observe notes who says that a session has ended.
func (d *doors) observe(from *participant, m wire.Message) {
	b, ok := m.Body.(*wire.SendFields)
	if !ok || b.DO != sessions.ID() {
		return
	}
	if _, ended := b.Fields.Get(d.w.game.Schema().Class("Sessions").FieldByName("End").Number); ended {
		d.ended[m.From] = from
	}
}

// welcomes checks that a client that is let in may come in.
func (d *doors) welcomes(c *conn) {
	if v := d.visits[do.Session(c.session)]; !d.open && (v == nil || !v.yes) {
		d.w.problem("%s lets %s in, without a yes of the game", c.agent.name, c.who.name)
	}
}

// knock lets one more client come when all is quiet.
func (d *doors) knock() {
	if slices.ContainsFunc(d.w.agents, func(a *agent) bool { return a.gone || a.ends || d.w.now-a.born < second }) {
		d.w.after(second, d.knock)
		return
	}
	for _, a := range d.w.ais {
		if a == nil || !a.ai.Ready() {
			return
		}
	}
	for _, c := range d.w.clients {
		if c.client == nil {
			d.last = c
			c.come()
			return
		}
	}
}

// judgeDoors compares what AIs have heard with the sessions that are there.
func (w *world) judgeDoors() {
	d := &w.doors
	if d.last != nil && (d.last.client == nil || !d.last.client.Ready()) {
		w.problem("nobody lets %s in", d.last.name)
	}
	here := map[do.Channel]bool{}
	for _, c := range w.clients {
		if c.client != nil {
			here[do.Session(c.conn.session)] = true
		}
	}
	for _, session := range d.order {
		v := d.visits[session]
		if !v.yes || v.by.gone {
			continue
		}
		want, ended := 1, 0
		if here[session] {
			want = 0
		}
		if h := v.heard[v.by]; h != nil {
			ended = h.ended
		}
		if ended == 0 && w.net.lost[d.ended[session]] != nil {
			continue // the word was on its way when that agent died
		}
		if ended != want {
			w.problem("%s let %s in, and has heard of %d ends, not %d", v.by.name, w.nameOf(session.ID), ended, want)
		}
	}
}
