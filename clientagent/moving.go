package clientagent

import (
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/resend"
	"github.com/otpd/otpd/wire"
)

// The sessions of an agent that ends move to another one. First the shell has everything wait that is sent to them (see
// messagedirector.Participant.DepartFrom). Then nothing more is said in their name here, and once all that was said has arrived, their
// images go to the next agent, which loads again what they see. When it has them, the clients are sent there, and come back as after a
// lost connection.
//
// In a cluster either agent may die at any step, and the session still has exactly one:
//
//  1. The old agent makes the next one the first heir, and sends the images. It keeps them, and the clients' connections.
//  2. The next agent makes the old one the first heir, and answers when all daemons have these wills. It lets no client in yet.
//  3. The old agent confirms the answer, and sends the clients on. The next agent lets them in, and names its usual heirs.
//
// Before step 3 the old agent takes the sessions back if the next one refuses them or has ended. It never does so because of silence,
// since the next agent may have them: a daemon that stays silent is declared dead.

// moving are the sessions that are on their way to another agent.
type moving struct {
	state *State
	batch

	failure     error        // why the last batch has not moved
	held        []handedOver // connections of sessions that were taken back, and may move on in a moment
	heldUntil   int64
	leavesUntil int64      // until when this agent counts as leaving, because it was told to give sessions away
	unconfirmed []*session // that have moved here, and that the old agent may still take back
	claimed     []*session // that are to move to where their clients arrive
	unreached   uint64     // 1 + Stats.BytesIn when such sessions last moved
}

// batch is the sessions that move together.
type batch struct {
	order    wire.MoveSessions
	chosen   []*session         // until they are handed over
	sends    *wire.TakeSessions // until the other agent has them
	sent     bool
	context  uint32 // of TakeSessions; 0: nothing is on its way
	handed   []handedOver
	deadline int64
}

var (
	errTakesNone = errors.New("the other agent is gone, or is shutting down")
	errNoAnswer  = errors.New("the other agent has not answered")
)

// handedOver is a session that another agent has, or will have, and the connection that its client still has here.
type handedOver struct {
	channel do.Channel
	carrier do.ID
}

const (
	// takeWithin is how long the other agent may take to answer outside of a cluster, nanoseconds. After that the sessions end with this agent.
	takeWithin = int64(5e9)
	// holdFor is how long the clients of sessions that were taken back wait for another move, before they are told to return here.
	holdFor = int64(1e9)
	// leaveFor is how long an agent takes no sessions after it was told to give its own away.
	leaveFor = int64(10e9)
)

// followWithin is how long a client may take to read where its session is.
const followWithin = 10 * time.Second

// canReturnElsewhere reports whether the client will find its session at another agent.
func (t *session) canReturnElsewhere() bool {
	return t.conn.keeps && t.reads&wire.ReadsMoving != 0 && t.state != wire.StateNew && t.waiting.asked == 0 && !t.closing.set
}

// choose chooses the next sessions to move. They all belong to one worker of the other agent.
func (m *moving) choose(b *wire.MoveSessions) {
	s := m.state
	if m.context != 0 { // the last caller has stopped waiting
		m.failure = errNoAnswer
		return
	}
	m.order, m.chosen, m.failure = *b, nil, nil
	from, most := s.sessions.order, int(b.Most)
	switch {
	case b.Invited:
		from, most = s.takeVisited(b.To), MoveAtOnce
	case most == 0:
		from, most = m.takeClaimed(b.To), MoveAtOnce
	default:
		m.leave()
	}
	for _, t := range from {
		if !t.canMove() || len(m.chosen) == most {
			continue
		}

		worker := s.wills.workerFor(b.To, t.id)
		if len(m.chosen) == 0 {
			m.order.To = worker
		}
		if worker == m.order.To {
			m.chosen = append(m.chosen, t)
		}
	}
	if len(m.chosen) > 0 && !m.welcome() {
		m.chosen, m.failure = nil, errTakesNone
	}
}

func (t *session) canMove() bool {
	fits := t.conn.unread.Len()+len(t.conn.out.Stream) <= frameFields                                        // into one member of its image
	ready := t.adopted == adoptedNot && fits || t.adopted != adoptedNot && !t.arriving && t.claim.since != 0 // its client may not reach this heir
	return ready && t.canReturnElsewhere() && t.will.first.IsZero()
}

// leave withdraws this agent as an heir, so that the sessions which it gives away do not come back when the next agent dies.
func (m *moving) leave() {
	s := m.state
	left := s.leaves()
	if m.leavesUntil = s.now + leaveFor; !left {
		s.offer()
	}
}

// leaves reports whether this agent is about to end, and so takes no sessions.
func (s *State) leaves() bool { return s.draining.Until != 0 || s.now < s.moving.leavesUntil }

// welcome reports whether the other agent takes sessions, as far as is known here.
func (m *moving) welcome() bool {
	_, offers := m.state.wills.heirAt(m.order.To)
	return offers || !m.state.inCluster()
}

// channels returns the channels of the chosen sessions, and of their accounts if no other session needs them.
func (m *moving) channels() (all []do.Channel) {
	stays := func(t *session) bool { return !slices.Contains(m.chosen, t) }
	for _, t := range m.chosen {
		all = append(all, t.channel)
		account := do.Account(t.account)
		if !t.account.IsZero() && !slices.Contains(all, account) && !slices.ContainsFunc(m.state.sessions.channels[account], stays) {
			all = append(all, account)
		}
	}
	return all
}

// Departing returns the channels of the sessions that MoveSessions has chosen. They are to wait for the next agent before SendSessions.
func (s *State) Departing() []do.Channel { return s.moving.channels() }

// HandsOver reports whether another agent has still to take what SendSessions has sent.
func (s *State) HandsOver() bool { return s.moving.context != 0 }

// handOver forgets the chosen sessions, and the next time sends them to the other agent.
func (m *moving) handOver() {
	s := m.state
	m.deadline = s.now + takeWithin
	switch {
	case m.sent:
		return
	case m.sends != nil && !m.welcome():
		m.takeBack()
		return
	case m.sends != nil:
		s.out.SendTo(m.order.To, s.self, m.sends)
		m.sent = true
		return
	case len(m.chosen) == 0:
		return // it was given up
	}
	m.context = s.context()
	m.sends = &wire.TakeSessions{Context: m.context, Invited: m.order.Invited}
	for _, t := range m.chosen {
		s.closeGap(t)
		s.refuseAllEarly(t) // an image has no room for them
		if t.ended || t.closing.set {
			continue
		}
		if t.failsOver() {
			t.will.first = m.order.To
			s.control(&wire.AddPostRemove{Key: t.channel, Message: t.writeWill()})
		}
		m.sends.Sessions = append(m.sends.Sessions, m.image(t))
		m.handed = append(m.handed, handedOver{t.channel, m.carrierOf(t)})
		t.conn.closed = true
		for _, h := range t.handles {
			if h.op != nil {
				h.op.answered, h.op.asker = true, do.Channel{} // the other agent answers
			}
		}
		if m.order.Invited {
			s.startRecorder(t)
			continue
		}

		s.forget(t)
		s.interests.abandonInterests(t)
		s.openings.forgetQuestions(t)
	}
	m.chosen = nil
}

// carrierOf returns the connection on which the client of a session that moves is told where to go. Zero: there is none.
func (m *moving) carrierOf(t *session) do.ID {
	i := slices.IndexFunc(m.held, func(h handedOver) bool { return h.channel == t.channel })
	if i < 0 || !t.conn.away() {
		return t.conn.carrier.id
	}
	id := m.held[i].carrier
	m.held = slices.Delete(m.held, i, i+1)
	return id
}

// answers reports whether a message is the other agent's answer to TakeSessions.
func (m *moving) answers(answer *wire.Message, context uint32) bool {
	return m.sent && context == m.context && slices.Contains(answer.To, m.state.self)
}

// taken sends the clients to the other agent, which has their sessions now.
func (m *moving) taken() {
	s := m.state
	if s.inCluster() {
		s.out.SendTo(m.order.To, s.self, &wire.Done{Context: m.context, Of: m.sends.Type()})
	}
	if m.order.Most == 0 && !m.order.Invited {
		m.unreached = 1 + s.stats.BytesIn
	}
	m.sendOn(m.handed, m.order.Addr)
	m.batch, m.failure = batch{}, nil
}

func (m *moving) sendOn(all []handedOver, addr string) {
	s := m.state
	s.output.cutAll(all, wire.AppendFrame(nil, &wire.ClientMoving{To: addr}), refusal(&s.draining))
}

// takeBack goes on with the sessions that the other agent does not have, and will never have.
func (m *moving) takeBack() {
	s, images := m.state, m.sends.Sessions
	m.held, m.heldUntil = append(m.held, m.handed...), s.now+holdFor
	m.batch, m.failure = batch{}, errTakesNone
	for i := range images {
		images[i].Stream.Epoch++ // past that of a will which the other agent has left
		if images[i].Reads&wire.ReadsHeirs == 0 {
			s.control(&wire.ClearPostRemoves{Key: do.Session(images[i].Session)}) // its orders add them again
		}
	}
	for _, t := range m.reviveAll(images) {
		s.admitSeekers(t)
	}
}

// agentEnded settles the moves to and from another agent that has ended.
func (m *moving) agentEnded(agent do.Channel) {
	if m.sends != nil && m.order.To == agent {
		m.takeBack()
	}
	m.confirm(agent)
}

// confirm lets the clients of the sessions in that an agent has given up for good.
func (m *moving) confirm(old do.Channel) {
	var confirmed []*session
	m.unconfirmed = slices.DeleteFunc(m.unconfirmed, func(t *session) bool {
		if t.will.first == old && !t.ended {
			confirmed = append(confirmed, t)
		}
		return t.will.first == old
	})
	for _, t := range confirmed {
		t.will.first = do.Channel{}
		t.changeWill()
		m.state.admitSeekers(t)
	}
}

// onItsWay reports whether a session is among those that this agent may still take back.
func (m *moving) onItsWay(id do.ID) bool {
	return slices.ContainsFunc(m.handed, func(h handedOver) bool { return h.channel.ID == id })
}

// sweep calls the clients of sessions that were taken back. Outside of a cluster nobody says that an agent has ended, so there it gives up
// sessions that the other agent does not take. They end with this agent.
func (m *moving) sweep() {
	s := m.state
	if len(m.held) > 0 && s.now > m.heldUntil {
		m.sendOn(m.held, s.cfg.Address)
		m.held = nil
	}
	if m.context != 0 && s.now > m.deadline && !s.inCluster() {
		s.output.cutAll(m.handed, nil, refusal(&s.draining))
		m.batch, m.failure = batch{}, errNoAnswer
	}
}

// letGo closes the connections that wait for a move, because this agent ends. The wills give what is on its way to the other agent.
func (m *moving) letGo() {
	s := m.state
	m.sendOn(m.handed, m.order.Addr)
	s.output.cutAll(m.held, nil, refusal(&s.draining))
	m.batch, m.held = batch{}, nil
}

// cutAll closes the connections of sessions that were handed over, after a last frame.
func (q *output) cutAll(all []handedOver, last []byte, text string) {
	for _, h := range all {
		if !h.carrier.IsZero() {
			q.cuts = append(q.cuts, Out{
				Session: h.carrier, Of: h.channel.ID, Stream: slices.Clone(last), Close: true, Reason: wire.ReasonShutdown, Text: text, Linger: followWithin, GoesOn: true,
			})
		}
	}
}

// essence returns what a session is apart from its streams, requests and objects.
func (t *session) essence() wire.SessionImage {
	i := wire.SessionImage{
		Session: t.id, Account: t.account, State: t.state, Schema: []byte(t.schema), Enters: t.enters, Reads: t.reads,
		Missed: t.missed, LastCall: t.ownerCalls.last, Orders: t.orders(), Hooked: t.hooked,
		Stream: wire.StreamImage{
			Tokens: slices.Concat(t.conn.tokens.newest[:], t.conn.tokens.before[:]), Away: t.toldAway, LastAsked: t.lastAsked, Epoch: t.will.epoch,
		},
	}
	for _, h := range t.handles {
		i.Interests = append(i.Interests, t.interestImage(h))
	}
	return i
}

// image returns all that another agent needs in order to go on with a session.
func (m *moving) image(t *session) wire.SessionImage {
	s := m.state
	if t.adopted != adoptedNot { // its client counts the frames of a dead agent, so the next agent adopts it, too
		t.abandonOwnerCalls("the owner's session moved")
		i := t.writeWill().Body.(*wire.AdoptSession).Session
		i.Stream.Heard = t.heard
		return i
	}
	c, asked := &t.conn, s.requests.images(t) // which may refuse some
	c.unread.Add(c.out.Stream, c.sent)
	unread, acked := c.unread.All()
	i := t.essence()
	i.Asked, i.Stream.Received, i.Stream.Sent, i.Stream.Acked, i.Stream.Unread = asked, c.received, c.sent, acked, slices.Clone(unread)
	i.Stream.Heard = t.heard
	for _, k := range t.known.sorted() {
		if o := k.o; k.told {
			known := wire.KnownImage{Alias: o.alias, DO: o.id, Class: o.number, Declared: k.declared, Owned: k.owned, Seen: k.shownInView()}
			known.Version = later(o.version, t.versions[o.id])
			if k.owned {
				known.Location, known.Party, known.Direct = o.location, o.party, o.direct
			}
			i.Known = append(i.Known, known)
		}
	}
	for _, names := range t.renamed {
		i.Stream.Renamed = append(i.Stream.Renamed, names.frame())
	}
	for _, call := range t.ownerCalls.open {
		i.Calls = append(i.Calls, wire.CalledImage{
			Call: call.id, Context: call.context, Caller: call.caller, DO: call.do, Field: call.field.Number, Until: call.deadline,
		})
	}
	return i
}

func (t *session) interestImage(h *handle) wire.InterestImage {
	i := wire.InterestImage{Handle: h.number, Parent: h.parent, Zones: h.zones, Auto: h.number >= serverHandles && t.autos[h.parent] == h.number}
	if h.follow != nil {
		i.Follows, i.Outer = h.follow.id, uint8(h.follow.outer)
	}
	if op := h.op; op != nil && !op.answered {
		i.Context, i.Asker, i.Asked = op.context, op.asker, op.askerCtx
	}
	return i
}

// orders returns the orders of the cluster that have made the session what it is.
func (t *session) orders() (all []wire.Message) {
	add := func(b wire.Body) { all = append(all, wire.Message{To: []do.Channel{t.channel}, Body: b}) }
	if last := t.lastHook(); last != nil {
		add(last)
	}
	for _, parent := range slices.SortedFunc(maps.Keys(t.permits), do.ID.Compare) {
		add(&wire.PermitInterest{Parent: parent, Zones: t.permits[parent].zones, All: t.permits[parent].all})
	}
	for _, id := range slices.SortedFunc(maps.Keys(t.grants), do.ID.Compare) {
		add(&wire.SetFieldsSendable{DO: id, Fields: t.grants[id]})
	}
	for _, id := range t.objects {
		add(&wire.AddSessionObject{DO: id})
	}
	for _, m := range t.postRemoves {
		add(&wire.SessionPostRemove{Message: m})
	}
	for _, c := range t.opened {
		add(&wire.OpenChannel{Channel: c})
	}
	if t.ration.given > 0 {
		add(&wire.SetBudget{Bytes: uint32(t.ration.given)})
	}
	for _, name := range slices.Sorted(maps.Keys(t.data)) {
		add(&wire.SetSessionData{Name: name, Value: t.data[name]})
	}
	return all
}

// take takes over sessions of another agent.
func (m *moving) take(asked *wire.Message, b *wire.TakeSessions) {
	s := m.state
	done := &wire.Done{Context: b.Context}
	switch {
	case !s.inCluster():
		m.reviveAll(b.Sessions)
		s.out.SendTo(asked.From, s.self, done)
	case s.leaves():
		s.out.SendTo(asked.From, s.self, &wire.Failed{Context: b.Context, Of: b.Type(), Code: wire.CodeAway, Text: "shutting down"})
	case slices.Contains(s.wills.ended, asked.From): // its wills have overtaken this message
	default:
		var recorder do.Channel
		if b.Invited {
			recorder = asked.From
		}
		for _, t := range m.reviveFrom(recorder, b.Sessions) {
			t.will.first = asked.From
			m.unconfirmed = append(m.unconfirmed, t)
		}
		s.wills.ordered = append(s.wills.ordered, s.self)
		s.wills.answers = append(s.wills.answers, wire.Message{To: []do.Channel{asked.From}, From: s.self, Body: done})
	}
}

// reviveAll makes sessions from their images, and loads their views. Those without a stream are adopted.
func (m *moving) reviveAll(images []wire.SessionImage) []*session {
	return m.reviveFrom(do.Channel{}, images)
}

// reviveFrom is reviveAll with the agent that records what the sessions miss, which may be zero.
func (m *moving) reviveFrom(recorder do.Channel, images []wire.SessionImage) (all []*session) {
	s := m.state
	var channels []do.Channel
	for i := range images {
		t, own := m.revive(&images[i])
		if images[i].Stream.Sent > 0 {
			m.reviveStream(t, &images[i])
			if !recorder.IsZero() {
				s.openGap(t, &images[i], recorder)
			}
		} else {
			t.adopted = adoptedOwned
			t.env.hurrySweeps()
			for _, o := range t.owned {
				o.owner.awaited = true // a standby that takes over repeats events and calls which the client may have heard, before the entry
			}
			s.tellSession(t)
		}
		all, channels = append(all, t), append(channels, own...)
	}
	s.listen(channels...) // all at once: then what has waited for them comes
	for i, t := range all {
		m.resumeView(t, &images[i])
		s.unasked = append(s.unasked, t.channel)
	}
	return all
}

// revive makes a session from its image, and returns the channels to which it listens.
func (m *moving) revive(i *wire.SessionImage) (*session, []do.Channel) {
	s := m.state
	s.stopRecorder(i.Session) // its handover has failed
	t := s.newSession(i.Session)
	t.state, t.schema, t.enters, t.reads, t.missed, t.welcomed = i.State, string(i.Schema), i.Enters, i.Reads, i.Missed, true
	t.toldAway, t.heard, t.versions = i.Stream.Away, slices.Clone(i.Stream.Heard), make(map[do.ID]do.Version, len(i.Known))
	t.hooked, t.will.epoch, t.lastAsked, t.ownerCalls.last = i.Hooked, i.Stream.Epoch+1, i.Stream.LastAsked, i.LastCall
	t.excusedUntil = s.now + int64(s.cfg.History)
	t.changeWill()
	s.sessions.welcomed++
	t.conn.revive(&i.Stream)
	channels := []do.Channel{t.channel}
	if t.account = i.Account; !t.account.IsZero() && s.sessions.join(t, do.Account(t.account)) {
		channels = append(channels, do.Account(t.account))
	}
	for _, x := range i.Known {
		o := s.objects.get(x.DO, x.Class)
		k := s.objects.know(t, o)
		k.told, k.seen, k.declared = true, x.Seen, x.Declared
		if !x.Version.IsZero() {
			t.versions[x.DO] = x.Version
		}
		if x.Owned {
			o.direct = later(o.direct, x.Direct)
			if o.location.IsZero() {
				s.zones.setLocation(o, x.Location)
			}
			if o.version.IsZero() { // nobody here has heard of it
				o.party = x.Party
			}
			if o.owner == nil {
				s.objects.setOwner(o, k)
			}
		}
	}
	return t, channels
}

// reviveStream continues what refers to the aliases of the agent before.
func (m *moving) reviveStream(t *session, i *wire.SessionImage) {
	s := m.state
	names := make(renaming, len(i.Known))
	for _, x := range i.Known {
		names[x.Alias] = s.objects.byID[x.DO].alias
	}
	for _, before := range i.Stream.Renamed {
		t.renamed = append(t.renamed, names.after(before.Aliases))
	}
	t.renamed = append(t.renamed, names)
	aliases := names.frame()
	t.conn.send(&aliases)
	s.requests.revive(t, i.Asked, names)
	for _, c := range i.Calls {
		if o := s.objects.byID[c.DO]; o != nil && o.class != nil && o.class.Field(c.Field) != nil {
			t.ownerCalls.open = append(t.ownerCalls.open, ownerCall{
				id: c.Call, context: c.Context, caller: c.Caller, do: c.DO, field: o.class.Field(c.Field), deadline: c.Until,
			})
		}
	}
}

// renaming has the present aliases by those that the client uses until it answers ClientAliases.
type renaming map[uint32]uint32

func (r renaming) frame() (f wire.ClientAliases) {
	for _, old := range slices.Sorted(maps.Keys(r)) {
		f.Aliases = append(f.Aliases, old, r[old])
	}
	return f
}

// after returns what becomes of earlier aliases, whose pairs lead to those that r replaces.
func (r renaming) after(pairs []uint32) renaming {
	all := renaming{}
	for pair := range slices.Chunk(pairs, 2) {
		if alias, ok := r[pair[1]]; ok {
			all[pair[0]] = alias
		}
	}
	return all
}

// revive continues the stream of another agent.
func (c *connection) revive(i *wire.StreamImage) {
	now := c.output.now
	copy(c.tokens.newest[:], i.Tokens)
	copy(c.tokens.before[:], i.Tokens[min(sha256.Size, len(i.Tokens)):])
	c.keeps, c.heard, c.progress, c.ackedAt, c.awayFrom = true, now, now, now, now
	c.received, c.acknowledged, c.sent = i.Received, i.Received, i.Sent
	c.unread = resend.From(i.Unread, i.Acked, i.Sent)
	c.frames = bucket{tokens: float64(2 * c.output.cfg.Frames), at: now}
	c.bytes = bucket{tokens: float64(2 * c.output.cfg.Bytes), at: now}
}

// resumeView carries out the orders that a session had, and loads what it sees and owns.
func (m *moving) resumeView(t *session, i *wire.SessionImage) {
	s := m.state
	for _, m := range i.Orders {
		if last, ok := m.Body.(*wire.AddPostRemove); ok {
			t.hookBefore = last
			continue
		}
		_ = s.step(&m) // it was accepted before
	}
	if t.hooked {
		t.mirrorPostRemoves()
	}
	for _, x := range i.Known {
		if o := s.objects.byID[x.DO]; x.Owned && !o.ownedBy(t) { // another session here has got it since, unless its State says otherwise
			t.conn.send(&wire.ClientLeaveOwner{Alias: o.alias, Reason: wire.LeaveMoved})
			s.out.SendTo(do.ObjectChannel(o.id), s.self, &wire.AskHeld{Owners: []do.Channel{t.channel}, DOs: []do.ID{o.id}})
			s.objects.release(s.objects.know(t, o), false)
		}
	}
	for _, o := range t.owned {
		s.views.askOwner(o)
		s.views.askEntry(o) // it may have gone while the session was on its way
	}
	s.watching.expect(t)
	for _, x := range i.Interests {
		op := &operation{t: t, context: x.Context, asker: x.Asker, askerCtx: x.Asked, answered: x.Context == 0 && x.Asker.IsZero()}
		switch {
		case x.Auto: // opened again when its object comes into view
			t.conn.send(&wire.ClientInterestOpened{Handle: x.Handle, Parent: x.Parent, Zones: x.Zones, Closed: true})
		case !x.Follows.IsZero():
			s.interests.follow(op, x.Handle, x.Follows, int(x.Outer))
			s.zones.movedObjects = append(s.zones.movedObjects, movedObject{t, x.Follows}) // it may have got another owner
		default:
			s.interests.addInterest(op, x.Handle, x.Parent, x.Zones)
		}
	}
	s.interests.notePermissions(t) // the agent before may have allowed more
	t.arriving = true
	s.loaded = append(s.loaded, t) // there may be no interests
}

// arrived takes from the client what it does not see any more, when the view of a session that has moved is complete.
func (m *moving) arrived(t *session) {
	s := m.state
	if !t.arriving || t.ended || !s.located(t) || t.watchList.loading() || slices.ContainsFunc(t.handles, func(h *handle) bool { return h.op != nil }) {
		return
	}
	t.arriving = false
	versions := t.versions
	t.versions = nil
	for _, k := range t.known.sorted() {
		if v, ok := versions[k.o.id]; ok && k.owned { // its entry may still be on its way
			if t.versions == nil {
				t.versions = map[do.ID]do.Version{}
			}
			t.versions[k.o.id] = v
		}
		if k.seen && k.owned && slices.Contains(t.objects, k.o.id) {
			k.lingers = true
		} else if k.seen {
			t.conn.leave(k.o.alias, wire.LeaveMoved)
		}
		k.seen = false
		s.objects.release(k, false)
	}
	s.requests.giveUp(t, (*request).hasReply)
	if t.gap != nil {
		s.askMissed(t)
	}
	if t.adopted != adoptedNot {
		t.conn.send(&wire.ClientCaughtUp{})
		s.admitSeekers(t)
	}
}
