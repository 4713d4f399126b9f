package clientagent

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// In a cluster, a session outlives its agent. Its will, of which all daemons have a copy, has what the session is: account, state, orders,
// interests, owned objects and the hashes of its tokens. It has nothing that changes with each frame. What an heir does with it is further down.

// wills keeps the wills of sessions up to date.
type wills struct {
	heirs   []heir
	round   uint32 // counts the changes of heirs
	offered int64  // when this agent last offered to be an heir
	cutOff  bool   // this daemon does not reach them

	ended []do.Channel // the last agents whose wills were run

	changed    []*session                // whose wills are written at the end of this Step
	answers    []wire.Message            // to the orders of this Step
	confirming map[uint32][]wire.Message // the same until the wills are safe, by the context of that question
	ordered    []do.Channel              // the recipients of this Step's orders
}

// heir is an agent of another daemon, or one of its workers.
type heir struct {
	wire.OfferHeir
	channel do.Channel
}

// will is what a session knows of its will.
type will struct {
	epoch   uint64 // how many agents had the session before
	round   uint32 // of the heirs that it names
	changed bool   // it is among wills.changed
	late    bool   // it is written by the next sweep
	rate    bucket
	first   do.Channel // the other agent of a move that is not complete, which inherits before all heirs
}

const (
	// heirsMost is how many heirs a will names.
	heirsMost = 3
	// endedMost is how many agents are remembered that have ended. Each worker counts as one.
	endedMost = 256
	// offerEvery is how often an agent offers to be an heir, in nanoseconds.
	offerEvery = int64(1e9)
	// willsEachSecond limits how often a client has its will written by changing interests. Beyond it the will is up to a second old.
	willsEachSecond = 20
)

func (e *env) inCluster() bool { return !e.cfg.Daemon.IsZero() }

// writeOwnWill has the other agents told when this one has ended, ahead of the wills of its sessions. The key is that of a session, because
// AI processes get no copy of these.
func (s *State) writeOwnWill() {
	if s.inCluster() {
		last := wire.Message{To: []do.Channel{do.Control(do.RoleClientAgent)}, From: s.self, Body: &wire.OfferHeir{}}
		s.control(&wire.AddPostRemove{Key: do.Session(s.cfg.Instance), Message: last})
	}
}

// offer tells the other agents whether this one adopts sessions.
func (s *State) offer() {
	if !s.inCluster() {
		return
	}
	b := &wire.OfferHeir{Daemon: s.cfg.Daemon, Worker: uint8(s.cfg.Worker), Workers: uint8(s.cfg.Workers)}
	if !s.leaves() {
		b.Address = s.cfg.Address
	}
	s.wills.offered = s.now
	s.out.SendTo(do.Control(do.RoleClientAgent), s.self, b)
}

// offered takes in the offer of another agent, and answers one that is new.
func (s *State) offered(from do.Channel, b *wire.OfferHeir) {
	h := heir{*b, from}
	if !s.inCluster() || b.Daemon == s.cfg.Daemon || slices.Contains(s.wills.heirs, h) || slices.Contains(s.wills.ended, from) {
		return
	}
	s.wills.disinherit(func(h heir) bool { return h.channel == from })
	if b.Daemon.IsZero() {
		s.wills.ended = append(s.wills.ended[max(0, len(s.wills.ended)+1-endedMost):], from)
		s.agentEnded(from)
	}
	if b.Address != "" {
		s.wills.heirs = append(s.wills.heirs, h)
		s.wills.round++
		s.hurrySweeps()
		s.offer()
	}
}

func (w *wills) disinherit(gone func(heir) bool) {
	if slices.ContainsFunc(w.heirs, gone) {
		w.heirs = slices.DeleteFunc(w.heirs, gone)
		w.round++
	}
}

func (w *wills) heirAt(agent do.Channel) (heir, bool) {
	if i := slices.IndexFunc(w.heirs, func(h heir) bool { return h.channel == agent }); i >= 0 {
		return w.heirs[i], true
	}
	return heir{}, false
}

// heirsOf returns the heirs of a session. Each session has its own order, so that those of a dead agent are spread over all others.
func (w *wills) heirsOf(session do.ID) []heir {
	rank := func(h heir) uint64 {
		hi, lo := bits.Mul64(binary.LittleEndian.Uint64(session[8:])^binary.LittleEndian.Uint64(h.channel.ID[8:]), 0xa0761d6478bd642f)
		return hi ^ lo
	}
	all := slices.DeleteFunc(slices.Clone(w.heirs), func(h heir) bool { return !h.serves(session) })
	slices.SortFunc(all, func(a, b heir) int { return cmp.Compare(rank(a), rank(b)) })
	return all[:min(len(all), heirsMost)]
}

// cutOff sends all clients away while this daemon does not reach the others. Sessions that nobody will adopt end.
func (s *State) cutOff(is bool) {
	s.wills.cutOff = is
	for _, t := range s.sessions.order {
		switch last := s.toHeir(t); {
		case !is:
		case t.state == wire.StateNew: // its client may be waiting for a session that will be adopted, and would take an eject for its end
		case last == nil:
			t.eject(wire.ReasonShutdown, "this server is cut off from the others")
		case !t.conn.away():
			s.output.cutAll([]handedOver{{t.channel, t.conn.carrier.id}}, last, "")
			s.leaveCarrier(t)
		}
	}
}

// toHeir returns the frame that sends a client to its heir, or nil if it is to stay, or has none.
func (s *State) toHeir(t *session) []byte {
	if !s.wills.cutOff || !t.failsOver() || !t.canReturnElsewhere() {
		return nil
	}

	heirs := s.wills.heirsOf(t.id)
	if len(heirs) == 0 {
		return nil
	}
	return wire.AppendFrame(nil, &wire.ClientMoving{To: heirs[0].Address})
}

// failsOver reports whether the session's post-removes are part of a will.
func (t *session) failsOver() bool { return t.reads&wire.ReadsHeirs != 0 && t.env.inCluster() }

// changeWill has the will written at the end of the Step.
func (t *session) changeWill() {
	if t.failsOver() && !t.will.changed {
		t.will.changed = true
		t.env.wills.changed = append(t.env.wills.changed, t)
	}
}

// changeInterests is changeWill for what a client can do as often as it likes.
func (t *session) changeInterests() {
	switch {
	case !t.failsOver() || t.will.changed:
	case t.will.rate.take(1, willsEachSecond, 2*willsEachSecond, t.env.now):
		t.changeWill()
	default:
		t.will.late = true
		t.env.hurrySweeps()
	}
}

// sweepWill writes a will that is late, or names other heirs than there are.
func (t *session) sweepWill() {
	if t.will.late || t.will.round != t.env.wills.round && t.canReturnElsewhere() {
		t.changeWill()
	}
}

// acknowledge answers an order of the cluster, in the name of its first recipient, when other daemons have what it did
// to the wills. So no failover undoes a kick or a revocation that was acknowledged. Only for a session that goes on
// may the director leave out a daemon that is behind.
func (e *env) acknowledge(to do.Channel, b wire.Body, recipients ...do.Channel) {
	from := recipients[0]
	if len(e.wills.heirs) == 0 {
		e.out.SendTo(to, from, b)
		return
	}

	e.wills.ordered = append(e.wills.ordered, recipients...)
	e.wills.answers = append(e.wills.answers, wire.Message{To: []do.Channel{to}, From: from, Body: b})
}

// writeWills ends a Step.
func (s *State) writeWills() {
	w := &s.wills
	for _, t := range w.changed {
		if t.will.changed, t.will.late = false, false; !t.ended {
			s.control(&wire.AddPostRemove{Key: t.channel, Message: t.writeWill()})
		}
	}
	clear(w.changed)
	w.changed = w.changed[:0]
	if len(w.answers) > 0 {
		context := s.context()
		w.confirming[context], w.answers = w.answers, nil
		s.control(&wire.AddChannels{Context: context, Wills: w.ordered})
		w.ordered = nil
	}
}

// confirmed sends the answers that have waited for the other daemons.
func (s *State) confirmed(context uint32) {
	for _, m := range s.wills.confirming[context] {
		s.out.Send(m.To, m.From, m.Body)
	}
	delete(s.wills.confirming, context)
}

// writeWill returns the will, and tells the client of new heirs.
func (t *session) writeWill() wire.Message {
	b := &wire.AdoptSession{Session: t.essence(), Otherwise: append(t.lastInputs(), t.lastMessages()...)}
	for _, slot := range t.known.slots { // sorting a large view would cost more than all the rest
		if k := slot.known; k != nil && (k.owned || k.declared) {
			b.Session.Known = append(b.Session.Known, wire.KnownImage{DO: k.o.id, Class: k.o.number, Declared: k.declared, Owned: k.owned})
		}
	}
	for i := range b.Session.Interests {
		b.Session.Interests[i].Context = 0 // the client asks again
	}
	m := wire.Message{To: []do.Channel{t.env.self}, From: t.channel, Body: b} // a message needs a recipient, and this last one is dead by then
	if !t.canReturnElsewhere() || t.closing.set {
		return m
	}
	told := &wire.ClientHeirs{}
	for _, h := range t.env.wills.heirsOf(t.id) {
		m.To, told.To = slices.Insert(m.To, len(told.To), h.channel), append(told.To, h.Address)
	}
	if !t.will.first.IsZero() {
		m.To = slices.Insert(m.To, 0, t.will.first)
	}
	if round := t.env.wills.round; t.will.round != round {
		t.will.round = round
		if own := t.env.cfg.Address; own != "" && len(told.To) > 0 {
			told.To = append(told.To, own) // for a client that cutOff has sent to an heir which turns out to be the dead one
		}
		t.conn.send(told)
	}
	return m
}

// An heir takes the session of a dead agent like one that has moved, and whose client is away. But the streams are lost with that agent. So
// the heir loads the view into a new stream, and lets the client return when that is complete.

// adoption is how far the client of an adopted session has come.
type adoption uint8

const (
	adoptedNot    adoption = iota // the client counts the frames of this agent
	adoptedOwned                  // the objects that the session owns are being loaded
	adoptedUntold                 // the client has not returned yet
	adoptedTold                   // it has, but may not have heard the answer
)

// A will does not have the newest numbers of requests and of calls to the owner. The heir skips so many, so that late answers match nothing.
const (
	skipRequests = 1 << 28
	skipCalls    = 1 << 24
)

// adopt takes over the session of a dead agent.
func (m *moving) adopt(b *wire.AdoptSession) {
	s, i := m.state, b.Session
	if s.sessions.byID[i.Session] != nil || m.onItsWay(i.Session) {
		return // a will may be run twice, and that of a session which was taken back is void
	}
	if heirs := s.wills.heirsOf(i.Session); s.leaves() && len(heirs) > 0 { // the session would end here
		s.out.SendTo(heirs[0].channel, do.Session(i.Session), b)
		return
	}
	i.Stream.LastAsked, i.LastCall = i.Stream.LastAsked+skipRequests, i.LastCall+skipCalls
	i.Stream.Heard = s.heard
	m.reviveAll([]wire.SessionImage{i})
	s.stats.Adopted++
}

// askAdopted asks for objects that sessions were given while they had no agent, or whose entry was lost with a shard's owner while they moved.
// States search all their objects for the answer, so one question is for many sessions.
func (s *State) askAdopted() {
	if len(s.unasked) > 0 {
		s.out.SendTo(do.Control(do.RoleStateServer), s.self, &wire.AskHeld{Owners: s.unasked})
		s.unasked = nil
	}
}

// located reports whether the agent knows where the objects are that a session owns. A will does not say, so the interests that follow
// them are complete only if they are opened again then.
func (s *State) located(t *session) bool {
	if t.adopted != adoptedOwned {
		return true
	}
	if slices.ContainsFunc(t.owned, func(o *object) bool { return o.asked != 0 }) {
		return false
	}
	t.adopted = adoptedUntold
	for _, h := range slices.Clone(t.handles) {
		if h.follow != nil && h.op == nil && !t.closing.set {
			s.interests.follow(&operation{t: t, answered: true}, h.number, h.follow.id, h.follow.outer)
		}
	}
	return true
}

// admitSeekers answers the clients that wait for a session: its view is complete, or it has ended.
func (s *State) admitSeekers(t *session) {
	var waiting []*session
	s.seekers = slices.DeleteFunc(s.seekers, func(x *session) bool {
		if x.seeks.ask.Session == t.id && !x.closing.set {
			waiting = append(waiting, x)
			return true
		}
		return x.closing.set
	})
	for _, x := range waiting {
		if t.closing.set {
			x.eject(s.sessions.reasonFor(t.id))
		} else {
			s.comeBack(x, x.seeks.ask)
		}
	}
}

// kept returns the objects that the client has when it has read its stream.
func (t *session) kept() (all []wire.KeptObject) {
	for _, k := range t.known.sorted() {
		if k.told {
			all = append(all, wire.KeptObject{DO: k.o.id, Alias: k.o.alias, Seen: k.shownInView(), Owned: k.owned, Declared: k.declared})
		}
	}
	return all
}
