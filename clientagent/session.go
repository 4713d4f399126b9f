package clientagent

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// session is what the agent knows of one client, except for the connection. A session outlives a lost connection
// for a while, so that the client can resume it.
type session struct {
	conn connection // first, so that its hot fields share cache lines
	env  *env

	id      do.ID
	number  uint64 // number of sessions that were opened before
	began   int64  // when it came to this agent
	at      int    // index in sessions.order
	named   uint64 // the last message that was addressed to it; see sessions.naming
	channel do.Channel

	welcomed bool // it is among sessions.welcomed
	state    wire.SessionState
	lowered  int64 // until when frames that need a login are excused (rule 105)
	offered  bool  // the client was sent the schema, and may say Hello again
	seeks    seeks
	claim    claim
	account  do.ID
	closing  closing
	ejection ejection

	will       will
	adopted    adoption
	arriving   bool // it came from another agent, and its view is not complete
	heard      heard
	versions   map[do.ID]do.Version // that it has heard of there: of what it owns, and while it is arriving of what it sees
	hookBefore *wire.AddPostRemove  // lastHook of that agent
	renamed    []renaming           // one for each ClientAliases that the client has not answered

	trip          trip
	recorder      *recorder // set once it was handed over to another agent
	gap           *gap      // set while it is handed over to this one
	expectedUntil int64     // until then its client is on its way here, and does not count as away

	hooked   bool              // the game hears what becomes of it
	data     map[string]string // that the game keeps on it
	toldAway bool              // the AIs of what it owns were told that its client is away
	ended    bool              // it was removed from all tables

	latest    []latestRef // latest values for this session alone
	ration    ration
	intervals sessionIntervals
	rates     map[rateKey]*bucket // fields of UberDOGs with rate=
	spent     map[rateKey]spent   // fields with rate= of objects that left

	schema     string     // fingerprint of the client's
	enters     bool       // the client accepts ClientEnters
	reads      wire.Reads // further optional frames that it accepts
	catchingUp bool       // it was paused, and is being shown its view
	missed     uint64     // events that it has missed while it was paused

	known        knownObjects
	owned        []*object         // in the order in which it got them
	ownedByID    map[do.ID]*object // the same; nil until they are more than fewOwned
	history      history
	lostRights   map[do.ID]int64  // until when the client is excused if it uses a lost right to an object
	excusedUntil int64            // the same for all objects
	lostList     []lostRight      // the same, ascending by time
	grants       map[do.ID]grant  // by object (rule 90)
	unacked      queue[toldAlias] // objects whose leave is not acknowledged, ascending by frame

	watches map[do.Location]*placeWatch
	handles []*handle            // ascending by number
	follows bool                 // an interest follows an object, or has done so
	autos   map[do.ID]uint16     // interests in auto zones, by object (rule 163)
	permits map[do.ID]permission // by parent
	waiting waitingInput
	early   earlyInput

	// For Explain.
	lostInterest *lostInterest // may be nil
	firstSchema  string        // fingerprint in a hello that was answered with the schema

	watchList *watchList // nil if it never owned an object with watch fields

	heldEvents []heldEvent // in their order

	questions  []question // ascending by time
	postponed  []*opening // openings that wait until other questions are answered
	wakesUntil int64      // see wakeEvery: the time that its holds have used up

	objects     []do.ID        // session objects, in the order in which they were added
	deleted     []do.ID        // session objects whose deletion ends the session
	postRemoves []wire.Message // messages to send when the session ends
	opened      []do.Channel

	unknownUntil int64 // until when writes may succeed whose outcome was reported as unknown
	calls        clientCalls
	ownerCalls   ownerCalls
	asked        []request // that are not answered, ascending by time
	lastAsked    uint32    // context of the last request
	receivers    receivers
}

// closing says why a session ends with the current Step, or after the wait of its ejection.
type closing struct {
	set    bool
	silent bool // the client is not told
	reason wire.Reason
	text   string
}

// sessionOpened starts a session for a new connection. If there are too many, it is ejected (reason 1). Config.MaxSessions is
// checked when the client says Hello: one that returns has its place already.
func (s *State) sessionOpened(b *wire.SessionOpened) error {
	if s.sessions.byID[b.Session] != nil || s.sessions.returned[b.Session] != nil {
		return fmt.Errorf("clientagent: open session %s: it is open: %w", b.Session, errRefused)
	}
	t := s.newSession(b.Session)
	t.conn.open(b)
	s.listen(t.channel)
	if len(s.sessions.order) > 2*s.cfg.sessionShare() {
		t.eject(wire.ReasonFull, fmt.Sprintf("too many connections: the limit is %d", 2*s.cfg.MaxSessions))
	}
	return nil
}

// newSession adds a session to the tables.
func (s *State) newSession(id do.ID) *session {
	t := &session{
		env: &s.env, id: id, number: s.stats.SessionsOpened, channel: do.Session(id),
		lostRights: map[do.ID]int64{},
		grants:     map[do.ID]grant{},
		watches:    map[do.Location]*placeWatch{},
	}
	t.began, t.conn.session, t.conn.output = s.now, t, &s.output
	t.updateRation()
	s.sessions.byID[t.id] = t
	t.at = len(s.sessions.order)
	s.sessions.order = append(s.sessions.order, t)
	s.stats.SessionsOpened++
	return t
}

// sessionClosed handles the end of a connection. The session ends with it if the client cannot come back.
func (s *State) sessionClosed(b *wire.SessionClosed) {
	t := s.sessions.byConnection(b.Session)
	if t == nil {
		return
	}
	t.endWait()
	if len(t.waiting.rules) > 0 && (b.Goodbye || !t.conn.keeps) { // it ends after the frames that wait
		t.waiting.bytes = wire.AppendFrame(t.waiting.bytes, &wire.ClientDisconnect{})
		return
	}

	if b.Goodbye {
		t.drop()
	}
	s.loseCarrier(t, b.Reason)
}

// eject ends the session at the end of this Step, and tells the client why. Only the first reason counts.
func (t *session) eject(reason wire.Reason, text string) {
	t.endWith(closing{set: true, reason: reason, text: text})
}

// inOwnTerms replaces a reason that the session's client does not know. It might log in again and again.
func (t *session) inOwnTerms(c closing) closing {
	if c.reason == wire.ReasonMaintenance && t.reads&wire.ReadsMaintenance == 0 {
		c.reason = wire.ReasonKicked
	}
	return c
}

// shutDown ends the session with its agent. A connection without a Hello may be for a session of another agent, and its
// client would take a ClientEject for the end of that. So it is only closed, and the client asks elsewhere.
func (t *session) shutDown(text string) {
	elsewhere := t.state == wire.StateNew && t.env.inCluster()
	t.endWith(closing{set: true, silent: elsewhere, reason: wire.ReasonShutdown, text: text})
}

// drop ends the session at the end of this Step without telling the client (rule 97).
func (t *session) drop() { t.endWith(closing{set: true, silent: true}) }

func (t *session) endWith(c closing) {
	t.endWait()
	if t.closing.set || t.recorder != nil {
		return
	}
	t.closing = t.inOwnTerms(c)
	t.env.closing = append(t.env.closing, t)
}

// end removes a session. From then on nothing reaches it. Then calls to it are answered, its session objects are
// deleted, its interests are answered, and its post-removes are sent last (rule 104). Session ids are never reused, so
// late messages cannot reach another session. The deletions and post-removes may have to wait: see logouts.go.
func (s *State) end(t *session) {
	if !t.closing.silent {
		s.stats.eject(t.closing.reason)
	}
	if t.waiting.asked != 0 {
		t.conn.beginAnew() // the client has heard nothing of its session, and gets the reason alone
	}
	t.conn.close(&t.closing)
	t.conn.out.Sought = t.seeks.ask != nil
	s.sessions.rememberReason(t)
	s.sessions.ends.add(t)
	if t.adopted != adoptedNot || !t.will.first.IsZero() || t.gap != nil {
		s.admitSeekers(t)
	}

	waits := s.logouts.begin(t)
	if !waits {
		s.sendAll(t.lastInputs())
	}
	s.forget(t)
	t.abandonOwnerCalls("the owner's session ended")
	if !waits {
		s.deletions.deleteAll(t)
	}
	s.interests.abandonInterests(t)
	s.openings.forgetQuestions(t)
	if !waits {
		s.sendAll(t.postRemoves)
	}
	s.hooks.tell(t, s.hooks.end, ended(t, t.closing.reason, t.closing.text))
	if waits {
		return
	}

	if len(t.objects)+len(t.postRemoves) > 0 || t.hooked || t.failsOver() { // last, or they would be lost with an agent that dies here
		s.control(&wire.ClearPostRemoves{Key: t.channel})
	}
	s.deletions.keep(t)
}

// forget removes a session from the tables.
func (s *State) forget(t *session) {
	t.ended = true
	s.views.forgetSession(t)
	s.detach(t)
}

// detach is the part of forget that leaves the session its view.
func (s *State) detach(t *session) {
	if t.welcomed {
		s.sessions.welcomed--
	}
	s.sessions.remove(t)
	gone := append([]do.Channel{t.channel}, s.sessions.unbind(t)...)
	s.unlisten(gone...)
	s.waiting.drop(t)
	t.early = earlyInput{}
	s.stats.SessionsClosed++
}

// keptMostData is how many bytes a session keeps for the game.
const keptMostData = 16 << 10

// setData keeps a value of the game on the addressed sessions.
func (s *State) setData(m *wire.Message, b *wire.SetSessionData) error {
	if t := s.sessions.addressed(m.To); t != nil {
		size := len(b.Name) + len(b.Value)
		for name, value := range t.data {
			if name != b.Name {
				size += len(name) + len(value)
			}
		}
		if size > keptMostData {
			s.out.SendTo(m.From, s.self, &wire.Failed{
				Context: b.Context, Of: m.Body.Type(), Code: wire.CodeConstraint, Text: fmt.Sprintf("a session keeps at most %d bytes", keptMostData),
			})
			return fmt.Errorf("clientagent: session %s: data of %d bytes: %w", t.id, size, errRefused)
		}
	}
	return s.sessions.each(m, func(t *session) {
		t.keep(b.Name, b.Value)
		if t.hooked {
			t.mirrorPostRemoves()
		}
	})
}

// getData answers with what the first addressed session keeps.
func (s *State) getData(m *wire.Message, b *wire.GetSessionData) error {
	done := false
	return s.sessions.eachSession(m, func(t *session) {
		if !done {
			done = true
			s.out.SendTo(m.From, t.channel, &wire.SessionData{Context: b.Context, Data: fields.AppendTexts(nil, t.data)})
		}
	})
}

// keep keeps a text of the game, or removes it if it is empty.
func (t *session) keep(name, text string) {
	if t.data == nil {
		t.data = map[string]string{}
	}
	if t.data[name] = text; text == "" {
		delete(t.data, name)
	}
}

// sessions has all sessions, and finds those that a message is addressed to or comes from.
type sessions struct {
	*env
	byID     map[do.ID]*session
	returned map[do.ID]*session        // sessions whose clients came back, by their present connections
	unheard  []unheard                 // by time
	ejected  []unheard                 // the final reasons of the whole cluster, by time
	ends     ends                      // for operators
	order    []*session                // in any order; each session knows its index
	welcomed int                       // how many of them have said Hello
	channels map[do.Channel][]*session // sessions that listen to a channel: that of their account, or one to which the cluster makes them listen
	targets  []*session                // result of addressees
	naming   uint64                    // number of calls of addressees; marks the sessions found by the last one
}

// byConnection returns the session of a connection, or nil if it has none any more. A session has the id of its first connection.
func (ss *sessions) byConnection(id do.ID) *session {
	if t := ss.byID[id]; t != nil && t.conn.carrier.id == id {
		return t
	}
	return ss.returned[id]
}

// addressees returns the sessions to which a message is addressed. Sessions that have not said Hello are left out of
// messages to all clients, unless the message ends them (rule 85). The slice is valid until the next call.
func (ss *sessions) addressees(m *wire.Message) []*session {
	clear(ss.targets)
	ss.targets = ss.targets[:0]
	ss.naming++
	ends := m.Body.Type() == wire.TypeEject || m.Body.Type() == wire.TypeDrop
	for _, c := range m.To {
		switch c.Kind {
		case do.KindSession:
			ss.target(ss.byID[c.ID])
		case do.KindAllClients:
			for _, t := range ss.order {
				if ends || t.state != wire.StateNew {
					ss.target(t)
				}
			}
		}
		for _, t := range ss.channels[c] {
			ss.target(t)
		}
	}
	return ss.targets
}

func (ss *sessions) target(t *session) {
	if t != nil && t.named != ss.naming {
		t.named = ss.naming
		ss.targets = append(ss.targets, t)
	}
}

// addressed returns the first session in to, or nil.
func (ss *sessions) addressed(to []do.Channel) *session {
	for _, c := range to {
		if c.Kind == do.KindSession {
			if t := ss.byID[c.ID]; t != nil {
				return t
			}
		}
	}
	return nil
}

// sender returns the session that has sent a message, or nil. A session that was told that the outcome of a write is
// unknown is left out for a while: if the write succeeds after all, the session must get the value like any other.
func (ss *sessions) sender(m *wire.Message) *session {
	if m.From.Kind != do.KindSession {
		return nil
	}
	t := ss.byID[m.From.ID]
	if t != nil && t.unknownUntil > ss.now {
		return nil
	}
	return t
}

// eachSession calls f for each addressed session. If there is none, it refuses the request.
func (ss *sessions) eachSession(m *wire.Message, f func(*session)) error {
	all := slices.Clone(ss.addressees(m))
	if len(all) == 0 {
		ss.out.SendTo(m.From, ss.self, &wire.Failed{Context: m.Body.Facts().Context, Of: m.Body.Type(), Code: wire.CodeGone, Text: "no such session"})
		return fmt.Errorf("clientagent: %s: no such session: %w", m.Body.Type(), errRefused)
	}
	for _, t := range all {
		f(t)
	}
	return nil
}

// each is eachSession for requests that are answered by Done.
func (ss *sessions) each(m *wire.Message, f func(*session)) error {
	if err := ss.eachSession(m, func(t *session) { f(t); t.changeWill() }); err != nil {
		return err
	}
	if context := m.Body.Facts().Context; context != 0 {
		ss.acknowledge(m.From, &wire.Done{Context: context, Of: m.Body.Type()}, m.To...)
	}
	return nil
}

// remove takes a session out of the tables.
func (ss *sessions) remove(t *session) {
	delete(ss.byID, t.id)
	delete(ss.returned, t.conn.carrier.id)
	last := len(ss.order) - 1
	ss.order[t.at] = ss.order[last]
	ss.order[t.at].at = t.at
	ss.order[last] = nil
	ss.order = ss.order[:last]
}

// unbind removes a session from its account and channels, and returns the channels that no session uses any more.
func (ss *sessions) unbind(t *session) []do.Channel {
	var silent []do.Channel
	if !t.account.IsZero() && ss.leave(t, do.Account(t.account)) {
		silent = append(silent, do.Account(t.account))
	}
	for _, c := range t.opened {
		if ss.leave(t, c) {
			silent = append(silent, c)
		}
	}
	return silent
}

// join makes t listen to c, and reports whether it is the first session that does.
func (ss *sessions) join(t *session, c do.Channel) (first bool) {
	ss.channels[c] = append(ss.channels[c], t)
	return len(ss.channels[c]) == 1
}

// leave undoes join, and reports whether t was the last session that listened to c.
func (ss *sessions) leave(t *session, c do.Channel) (last bool) {
	i := slices.Index(ss.channels[c], t)
	ss.channels[c] = slices.Delete(ss.channels[c], i, i+1)
	if last = len(ss.channels[c]) == 0; last {
		delete(ss.channels, c)
	}
	return last
}
