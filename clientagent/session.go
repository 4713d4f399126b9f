package clientagent

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// session is what the agent knows of one client, except for the connection. The session ends with the connection.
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

	will       will
	adopted    adoption
	arriving   bool // it came from another agent, and its view is not complete
	heard      heard
	versions   map[do.ID]do.Version // that it has heard of there: of what it owns, and while it is arriving of what it sees
	hookBefore *wire.AddPostRemove  // lastHook of that agent
	renamed    []renaming           // one for each ClientAliases that the client has not answered

	hooked   bool              // the game hears what becomes of it
	data     map[string]string // that the game keeps on it
	toldAway bool              // the AIs of what it owns were told that its client is away
	ended    bool              // it was removed from all tables

	latest []latestRef         // latest values for this session alone
	rates  map[rateKey]*bucket // fields of UberDOGs with rate=
	spent  map[rateKey]spent   // fields with rate= of objects that left

	schema     string     // fingerprint of the client's
	enters     bool       // the client accepts ClientEnters
	reads      wire.Reads // further optional frames that it accepts
	catchingUp bool       // it was paused, and is being shown its view
	missed     uint64     // events that it has missed while it was paused

	known        knownObjects
	owned        []*object // in the order in which it got them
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

	// For Explain.
	lostInterest *lostInterest // may be nil
	firstSchema  string        // fingerprint in a hello that was answered with the schema

	watchList *watchList // nil if it never owned an object with watch fields

	questions []question // ascending by time
	postponed []*opening // openings that wait until other questions are answered

	objects     []do.ID        // session objects, in the order in which they were added
	deleted     []do.ID        // session objects whose deletion ends the session
	postRemoves []wire.Message // messages to send when the session ends
	opened      []do.Channel

	unknownUntil int64 // until when writes may succeed whose outcome was reported as unknown
	calls        clientCalls
	ownerCalls   ownerCalls
	asked        []request // that are not answered, ascending by time
	lastAsked    uint32    // context of the last request
}

// closing says why a session ends with the current Step.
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
	if len(s.sessions.order) > 2*s.cfg.MaxSessions {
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
	s.sessions.byID[t.id] = t
	t.at = len(s.sessions.order)
	s.sessions.order = append(s.sessions.order, t)
	s.stats.SessionsOpened++
	return t
}

// sessionClosed handles the end of a connection. The session ends with it if the client cannot come back.
func (s *State) sessionClosed(b *wire.SessionClosed) {
	if t := s.sessions.byConnection(b.Session); t != nil {
		if b.Goodbye {
			t.drop()
		}
		s.loseCarrier(t, b.Reason)
	}
}

// eject ends the session at the end of this Step, and tells the client why. Only the first reason counts.
func (t *session) eject(reason wire.Reason, text string) {
	t.endWith(closing{set: true, reason: reason, text: text})
}

// drop ends the session at the end of this Step without telling the client (rule 97).
func (t *session) drop() { t.endWith(closing{set: true, silent: true}) }

func (t *session) endWith(c closing) {
	if t.closing.set {
		return
	}
	t.closing = c
	t.env.closing = append(t.env.closing, t)
}

// end removes a session. From then on nothing reaches it. Then calls to it are answered, its session objects are
// deleted, its interests are answered, and its post-removes are sent last (rule 104). Session ids are never reused, so
// late messages cannot reach another session.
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
	if t.adopted != adoptedNot || !t.will.first.IsZero() {
		s.admitSeekers(t)
	}
	for _, m := range t.lastInputs() {
		s.out.Send(m.To, m.From, m.Body)
	}
	s.forget(t)
	t.abandonOwnerCalls("the owner's session ended")
	s.deletions.deleteAll(t)
	s.interests.abandonInterests(t)
	s.openings.forgetQuestions(t)
	for _, m := range t.postRemoves {
		s.out.Send(m.To, m.From, m.Body)
	}
	s.hooks.tell(t, s.hooks.end, ended(t, t.closing.reason, t.closing.text))
	if len(t.objects)+len(t.postRemoves) > 0 || t.hooked || t.failsOver() { // last, or they would be lost with an agent that dies here
		s.control(&wire.ClearPostRemoves{Key: t.channel})
	}
	s.deletions.keep(t)
}

// forget removes a session from the tables.
func (s *State) forget(t *session) {
	t.ended = true
	if t.welcomed {
		s.sessions.welcomed--
	}
	s.sessions.remove(t)
	s.views.forgetSession(t)
	gone := append([]do.Channel{t.channel}, s.sessions.unbind(t)...)
	s.unlisten(gone...)
	s.waiting.drop(t)
	s.stats.SessionsClosed++
}
