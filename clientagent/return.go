package clientagent

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/resend"
	"github.com/otpd/otpd/wire"
)

// A session outlives its carrier by Config.Linger if its client can come back. Meanwhile it is like the session of a client that
// does not read: output waits, and above Config.Backlog the session is paused. A client that comes back is sent all frames that
// it has not received, so its stream goes on without a gap, and the newest of the latest values.

// returning is what lets a client come back to its session.
type returning struct {
	keeps    bool          // frames are kept until the client acknowledges them: it can come back
	unread   resend.Buffer // these frames
	extra    int           // bytes that it may have beyond keptMost, for a large view
	resent   []byte        // frames to be sent first on a new carrier, before the rest of the stream
	awayFrom int64         // when the carrier was lost; 0: there is one
	tokens   tokens

	replaceable replaceable
}

// keptMost bounds the bytes that are kept for a client which reads but does not acknowledge, besides those that are no backlog.
// Beyond it the client cannot come back.
const keptMost = 16 << 20

// tokens are the hashes of the two tokens that a client may return with: the newest, and the one before it, because the frame
// with the newest may have been lost.
type tokens struct{ newest, before [sha256.Size]byte }

// issue makes token the newest one.
func (t *tokens) issue(token []byte) { t.newest = sha256.Sum256(token) }

// use reports whether token is valid. Using the newest one invalidates the one before.
func (t *tokens) use(token []byte) bool {
	sum := sha256.Sum256(token)
	if subtle.ConstantTimeCompare(sum[:], t.newest[:]) == 1 {
		t.before = t.newest
		return true
	}
	return subtle.ConstantTimeCompare(sum[:], t.before[:]) == 1
}

// offerReturn gives a client that was just welcomed its first token, if it reads that frame.
func (c *connection) offerReturn(reads wire.Reads) {
	if reads&wire.ReadsToken == 0 || !c.keeps || c.output.cfg.Linger < 0 {
		c.returning = returning{}
		return
	}
	c.tokens.issue(c.token)
	c.send(&wire.ClientToken{Token: c.token, Linger: uint32(c.output.cfg.Linger.Milliseconds())})
}

// keep keeps the stream that is being flushed, and puts the frames that are sent again in front of it.
func (c *connection) keep() {
	if !c.keeps {
		return
	}
	if c.unread.Len() <= keptMost/2 {
		c.extra = 0
	}
	c.extra = max(c.extra, c.allowed)
	c.keepStream()
	if len(c.resent) > 0 {
		c.out.Stream, c.resent = append(c.resent, c.out.Stream...), nil
	}
	if c.unread.Len() > keptMost+c.extra {
		c.returning = returning{}
	}
}

// away reports whether the client has no connection.
func (c *connection) away() bool { return c.awayFrom != 0 }

// loseCarrier leaves a session without a carrier until its client comes back, or ends it if the client cannot.
func (s *State) loseCarrier(t *session, why string) {
	if t.closing.set || t.ended {
		return
	}
	if !t.conn.keeps || t.state == wire.StateNew || t.waiting.asked != 0 {
		t.drop()
		t.closing.text = why
		return
	}
	s.cutCarrier(t)
	s.stats.Away++
}

// leaveCarrier has a session wait for its client.
func (s *State) leaveCarrier(t *session) {
	delete(s.sessions.returned, t.conn.carrier.id)
	t.conn.carrier.id, t.conn.awayFrom = do.ID{}, s.now
	t.conn.drained(0)
}

// quietAfter is after how long without a word a client counts as away for the AIs of what it owns, nanoseconds.
const quietAfter = int64(6e9)

// tellAway tells the AIs of what the session owns when its client goes away, and when it is back.
func (s *State) tellAway(t *session) {
	if s.now < t.expectedUntil && !t.toldAway {
		return
	}

	// A client that asks for a token sends regular heartbeats, also where sessions do not linger.
	regular := t.conn.keeps || (s.cfg.Linger < 0 && t.reads&wire.ReadsToken != 0)
	away := t.conn.away() || (regular && s.now-t.conn.heard > quietAfter)
	if away == t.toldAway || t.hooked && s.schema.current == nil { // without the schema the hook could not be sent
		return
	}
	t.toldAway = away
	t.changeWill()
	s.hooks.tell(t, s.hooks.presence, fields.AppendBool(nil, !away))
	for _, o := range t.owned {
		s.out.SendTo(do.ObjectChannel(o.id), t.channel, &wire.OwnerAway{DO: o.id, Away: away})
	}
}

// cutCarrier has the carrier of a session closed. The session goes on.
func (s *State) cutCarrier(t *session) {
	if t.conn.away() {
		return
	}
	s.output.cuts = append(s.output.cuts, Out{Session: t.conn.carrier.id, Of: t.id, Close: true, GoesOn: true})
	s.leaveCarrier(t)
}

// checkAway ends a session whose client does not come back in time.
func (s *State) checkAway(t *session) {
	if s.now-t.conn.awayFrom > int64(s.cfg.Linger) {
		t.drop()
		t.closing.text = "the client did not come back within " + s.cfg.Linger.Round(time.Second).String()
	}
}

// comeBack handles ClientReturn, the first frame on the carrier of x. The client's session moves to that carrier, and x, which
// was made for it, ends.
func (s *State) comeBack(x *session, f *wire.ClientReturn) {
	t := s.sessions.byID[f.Session]
	if t == nil && s.seek(x, f) {
		return
	}
	if t != nil && t.adopted == adoptedTold && sha256.Sum256(f.Token) == t.conn.tokens.newest {
		t.adopted = adoptedNot
	}
	if t == nil || x.offered || !t.conn.keeps || t.closing.set || !t.conn.tokens.use(f.Token) {
		reason, text := s.sessions.reasonFor(f.Session)
		x.eject(reason, text)
		return
	}
	if f.Anew && len(f.Schema) > 0 && string(f.Schema) != t.schema {
		t.drop()
		x.eject(wire.ReasonSchema, "the session had another schema")
		return
	}
	if last := s.toHeir(t); last != nil {
		s.redirect(x, t.id, last)
		return
	}
	if (t.adopted != adoptedNot && t.arriving) || !t.will.first.IsZero() || t.gap != nil {
		s.await(x, f)
		return
	}
	var answer wire.Frame = &wire.ClientReturned{Token: x.conn.token, Frames: t.conn.received + t.waiting.frames()}
	frames := f.Frames
	switch {
	case f.Anew:
		t.adopted = adoptedNot
		s.forgetTold(t)
	case t.adopted != adoptedNot:
		t.adopted, answer, frames = adoptedTold, &wire.ClientAdopted{Token: x.conn.token, Objects: t.kept()}, 0
		t.excusedUntil = s.now + int64(s.cfg.History)
	}
	missed, err := t.conn.unread.After(frames)
	if err != nil {
		x.eject(wire.ReasonNoSession, err.Error())
		return
	}
	s.cutCarrier(t)
	c := &t.conn
	c.tokens.issue(x.conn.token)
	t.claim = claim{}
	t.expectedUntil = 0
	t.changeWill()
	c.resent = append(wire.AppendFrame(nil, answer), missed...)
	c.drained(0)
	c.allow(&c.repaired, len(c.resent))
	c.heard, c.progress, c.awayFrom = s.now, s.now, 0
	c.spoke()
	s.objects.acknowledged(t, frames)
	s.dissolve(x)
	s.carry(t, x.conn.carrier)
	t.forgetBases()
	t.replaceBatches(f.Frames)
	s.stats.Returns++
	if f.Anew {
		s.tellAgain(t)
	}
}

// seeks is the question of a client for a session that is not here.
type seeks struct {
	ask     *wire.ClientReturn
	context uint32 // of the question to whoever has it; 0: there is none
}

// seek asks for a session that is not here: it may have moved while its client was away, or the client came by an address of several agents.
// It returns false if the session has ended here, or is asked for already.
func (s *State) seek(x *session, f *wire.ClientReturn) bool {
	if reason, _ := s.sessions.reasonFor(f.Session); s.cfg.Address == "" || x.seeks.context != 0 || reason != wire.ReasonNoSession {
		return false
	}
	s.await(x, f)
	if s.inCluster() && !s.leaves() {
		sum := sha256.Sum256(f.Token)
		s.out.SendTo(do.Session(f.Session), s.self, &wire.ClaimSession{Token: sum[:]})
	}
	s.askWhere(x)
	return true
}

// await has a client wait for its session, which this agent may be about to adopt.
func (s *State) await(x *session, f *wire.ClientReturn) {
	ask := *f
	ask.Token, ask.Schema = slices.Clone(f.Token), slices.Clone(f.Schema)
	x.seeks = seeks{ask: &ask}
	s.seekers = slices.DeleteFunc(s.seekers, func(o *session) bool { return o == x || o.closing.set })
	s.seekers = append(s.seekers, x)
}

func (s *State) askWhere(x *session) {
	x.seeks.context = s.context()
	s.out.SendTo(do.Session(x.seeks.ask.Session), x.channel, &wire.GetNetworkAddress{Context: x.seeks.context})
}

// askWhereAgain asks for sessions that a lost process may have had.
func (s *State) askWhereAgain() {
	for _, x := range s.sessions.order {
		if x.seeks.context != 0 {
			s.askWhere(x)
		}
	}
}

// sought sends the client of x to the agent that has its session, at addr. Empty: none has it.
func (s *State) sought(m *wire.Message, context uint32, addr string) {
	x := s.sessions.addressed(m.To)
	if x == nil || context == 0 || x.seeks.context != context || x.closing.set {
		return
	}
	if x.seeks.context = 0; s.sessions.byID[x.seeks.ask.Session] != nil {
		s.comeBack(x, x.seeks.ask)
		return
	}
	if addr == "" {
		x.eject(s.sessions.reasonFor(x.seeks.ask.Session))
		return
	}
	s.redirect(x, x.seeks.ask.Session, wire.AppendFrame(nil, &wire.ClientMoving{To: addr}))
}

// redirect closes the connection of x after the frame that says where a session is.
func (s *State) redirect(x *session, id do.ID, moving []byte) {
	s.output.cutAll([]handedOver{{do.Session(id), x.conn.carrier.id}}, moving, "the session is at another agent")
	s.dissolve(x)
}

// forgetTold begins the agent's stream again, for a client that has nothing of it. The client's interests close: who asks anew
// shall not find old ones.
func (s *State) forgetTold(t *session) {
	for _, h := range slices.Clone(t.handles) {
		if h.number < serverHandles {
			s.interests.removeInterest(&operation{t: t, answered: true}, h.number)
		}
	}
	t.abandonOwnerCalls("the owner's session restarted")
	s.objects.acknowledged(t, t.conn.sent)
	t.conn.beginAnew()
	t.renamed = nil
	t.early.frames = nil
	t.intervals.complete = false
}

// tellSession tells a client the state of its session, and the objects that are declared to it.
func (s *State) tellSession(t *session) {
	s.schema.tellChange(t)
	t.conn.send(&wire.ClientState{State: t.state, Account: t.account})
	for _, k := range t.known.sorted() {
		for i := range k.in {
			k.in[i].hasSerial = false // the client counts from the beginning
		}
		k.lingers = false
		if k.declared {
			t.conn.send(&wire.ClientDeclare{Alias: k.o.alias, DO: k.o.id, Class: k.o.number})
		}
	}
}

// tellAgain tells a client what its session has without its interests.
func (s *State) tellAgain(t *session) {
	s.tellSession(t)
	for _, h := range t.handles {
		t.conn.send(&wire.ClientInterestOpened{Handle: h.number, Parent: h.parent, Zones: h.zones})
		if h.follow != nil && !h.follow.toldParent.IsZero() {
			t.conn.send(&wire.ClientGround{Parent: h.follow.toldParent, Grid: h.follow.toldGrid})
		}
	}
	s.interests.showAgain(t)
}

// carry puts a session onto another carrier.
func (s *State) carry(t *session, to carrier) {
	if t.conn.datagrams {
		s.output.datagrams--
	}
	if to.datagrams {
		s.output.datagrams++
	}
	if to.datagrams && !t.conn.datagrams {
		t.streamWaiting()
	}
	to.lossy = to.lossy || t.conn.lossy
	t.conn.carrier = to
	t.conn.gauge = gauge{}
	t.updateRation()
	t.conn.out.Session, t.conn.out.Of = to.id, t.id
	s.sessions.returned[to.id] = t
	t.conn.markDirty()
}

// dissolve forgets a session that was never welcomed, because its carrier belongs to another one.
func (s *State) dissolve(x *session) {
	x.closing = closing{set: true, silent: true}
	x.conn.closed, x.ended = true, true
	if x.conn.datagrams {
		s.output.datagrams--
	}
	s.sessions.remove(x)
	s.unlisten(x.channel)
	s.stats.SessionsClosed++
}

// frames is how many frames wait that count.
func (w *waitingInput) frames() (n uint64) {
	for b := w.bytes; len(b) > 0; {
		size, err := fields.Skip(b)
		if err != nil {
			break
		}
		if counts(b) {
			n++
		}
		b = b[size:]
	}
	return n
}

// unheard is the reason why a session ended, for a client that has missed it and wants to come back.
type unheard struct {
	id     do.ID
	reason wire.Reason
	text   string
	until  int64
}

// unheardMost is how many of these reasons are kept.
const unheardMost = 1024

// rememberReason keeps the reason for the end of a session whose client is away. It also keeps every final reason: the connection may
// close before a busy client has read it, and one that is told of no session logs in again.
func (ss *sessions) rememberReason(t *session) {
	c := &t.closing
	if c.silent {
		return
	}

	final := t.conn.keeps && c.reason.Info().Advice == wire.AdviceStay
	if t.conn.away() || final {
		ss.unheard = ss.appendReason(ss.unheard, t.id, c.reason, c.text)
	}
	if final && ss.inCluster() { // before the session unsubscribes, which tells the other daemons that it is gone
		agents := do.Control(do.RoleClientAgent)
		ss.out.SendTo(agents, agents, &wire.Ejected{Session: t.id, Reason: c.reason, Text: c.text})
	}
}

// learnReason keeps a final reason of any agent, because a client dials several and asks the first one that answers.
func (ss *sessions) learnReason(b *wire.Ejected) {
	if workerOf(b.Session, ss.cfg.Workers) == ss.cfg.Worker {
		ss.ejected = ss.appendReason(ss.ejected, b.Session, b.Reason, b.Text)
	}
}

// appendReason adds a reason to a list, and drops those that have expired or do not fit.
func (ss *sessions) appendReason(list []unheard, id do.ID, reason wire.Reason, text string) []unheard {
	for len(list) > 0 && (list[0].until < ss.now || len(list) == unheardMost) {
		list = list[1:]
	}
	return append(list, unheard{id, reason, text, ss.now + int64(ss.cfg.Linger)})
}

// reasonFor is what a client is told that cannot come back to a session.
func (ss *sessions) reasonFor(id do.ID) (wire.Reason, string) {
	if t := ss.byID[id]; t != nil && t.closing.set && !t.closing.silent {
		return t.closing.reason, t.closing.text
	}

	for _, list := range [][]unheard{ss.unheard, ss.ejected} {
		for _, u := range list {
			if u.id == id {
				return u.reason, u.text
			}
		}
	}
	return wire.ReasonNoSession, fmt.Sprintf("session %s is over, or the token was replaced by a newer one", id)
}

// Batches of latest values are most of a stream, and worthless when a client comes back. So empty batches are kept in their place, which
// leaves the count of frames right, and a client that has missed some is sent the newest values.

// replaceable is what a connection knows of the batches on its stream.
type replaceable struct {
	batches []batchSpan // in out.Stream, ascending
	upTo    uint64      // frames up to the last batch that was not kept
}

type batchSpan struct {
	from, to int    // bytes
	frames   int    // in the span
	sent     uint64 // frames up to its end
}

var emptyBatch = wire.AppendFrame(nil, &wire.ClientLatestBatch{})

// noteBatches records that the stream has got n batches from an offset on.
func (c *connection) noteBatches(from, n int) {
	r := &c.replaceable
	switch {
	case !c.keeps || len(c.out.Stream) == from:
	case n == 0: // the last one has grown
		r.batches[len(r.batches)-1].to = len(c.out.Stream)
	default:
		r.batches = append(r.batches, batchSpan{from, len(c.out.Stream), n, c.sent})
	}
}

// keepStream adds out.Stream to the unread frames, without the values of its batches.
func (c *connection) keepStream() {
	r, at := &c.replaceable, 0
	for _, b := range r.batches {
		sent := b.sent - uint64(b.frames)
		c.unread.Add(c.out.Stream[at:b.from], sent)
		for ; sent < b.sent; sent++ {
			c.unread.Add(emptyBatch, sent+1)
		}
		at, r.upTo = b.to, b.sent
	}
	c.unread.Add(c.out.Stream[at:], c.sent)
	r.batches = r.batches[:0]
}

// inBatchMost is longer than a value can wait for a slow client. An older value was acknowledged, or has been replaced by an entry so long
// ago that the client could take its serial for a new one.
const inBatchMost = 5 * time.Minute

// replaceBatches schedules the newest values for a client that has received so many frames, if it has missed a batch.
func (t *session) replaceBatches(received uint64) {
	undecodable := t.readsSmall() && len(t.conn.replaceable.batches) > 0 // not flushed yet, and their bases are gone
	if received >= t.conn.replaceable.upTo && !undecodable {
		return
	}
	since := t.env.now - int64(inBatchMost+t.env.cfg.Linger)
	for _, k := range t.known.sorted() {
		for i := 0; k.holds() && i < len(k.o.latest); i++ {
			lf := &k.o.latest[i]
			if f := k.o.class.Field(lf.number); f != nil && f.Keywords.Audience().Any(fields.Views) && lf.at >= since {
				k.mark(i)
				k.streamed |= 1 << i
			}
		}
	}
}

// A client that comes to another agent is sent to the one with its session. If it comes to another one again instead, it cannot reach
// this one, although the daemons reach each other. Then the session moves to where the client is.

// claim is what a session knows of its client's visits to other agents, since that was last let in here.
type claim struct {
	since int64      // the first visit; 0: there was none
	by    do.Channel // the agent to which the session is to move; zero: it stays
}

const (
	// followFor is how long a client has for following a redirect, nanoseconds. It dials several agents at once, so an earlier visit proves nothing.
	followFor = int64(1e9)
	// claimTime is how long the move of claimed sessions may take.
	claimTime = 10 * time.Second
)

// claim notes that the client of a session has come to another agent.
func (m *moving) claim(asked *wire.Message, b *wire.ClaimSession) {
	s := m.state
	t := s.sessions.addressed(asked.To)
	if t == nil || subtle.ConstantTimeCompare(b.Token, t.conn.tokens.newest[:])|subtle.ConstantTimeCompare(b.Token, t.conn.tokens.before[:]) == 0 {
		return
	}
	_, takes := s.wills.heirAt(asked.From)
	switch {
	case t.claim.since == 0:
		t.claim.since = s.now
	case s.now-t.claim.since >= followFor && takes && t.canMove() && m.context == 0:
		if t.claim.by.IsZero() {
			m.claimed = append(m.claimed, t)
		}
		t.claim.by = asked.From
	}
}

// nextClaim returns the order that moves some of the claimed sessions, or nil if there are none.
func (m *moving) nextClaim() *wire.MoveSessions {
	if len(m.claimed) == 0 {
		return nil
	}
	to := m.claimed[0].claim.by
	h, _ := m.state.wills.heirAt(to) // or else choose refuses it
	return &wire.MoveSessions{To: to, Addr: h.Address}
}

// takeClaimed returns the sessions that an agent has claimed. Those that do not move now have to be claimed again.
func (m *moving) takeClaimed(by do.Channel) (all []*session) {
	m.claimed = slices.DeleteFunc(m.claimed, func(t *session) bool {
		if t.claim.by != by {
			return t.claim.by.IsZero() // its client has returned
		}
		if t.claim.by = (do.Channel{}); !t.ended {
			all = append(all, t)
		}
		return true
	})
	return all
}

// unreachable is Stats.Unreachable. One player's trouble passes with the next word of any other.
func (m *moving) unreachable() bool { return m.unreached > m.state.stats.BytesIn }

// moveClaimed begins to move sessions that other agents have claimed, unless a move is under way.
func (a *Agent) moveClaimed(ctx context.Context) {
	order := a.state.moving.nextClaim()
	if order == nil || a.state.HandsOver() || !a.moves.TryLock() {
		return
	}
	a.wg.Go(func() {
		defer a.moves.Unlock()
		ctx, cancel := context.WithTimeout(ctx, claimTime)
		defer cancel()
		switch n, err := a.move(ctx, order); {
		case err != nil:
			a.log.Warn("players cannot reach this daemon, and their sessions have not moved", "address", a.cfg.Address, "to", order.Addr, "err", err)
		case n > 0:
			a.log.Warn("players cannot reach this daemon, so their sessions go to one that they reach: either it has stalled, or the route to its public address is broken",
				"address", a.cfg.Address, "to", order.Addr, "sessions", n)
		}
	})
}
