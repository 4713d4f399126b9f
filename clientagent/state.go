package clientagent

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// State is everything that an agent knows. It does no I/O, reads no clock and starts no goroutine. All input comes
// through Step, and all output to clients leaves through Flush. It must be used by one goroutine at a time.
//
// State itself passes each message to the part that it concerns, and begins and ends sessions. Each part refers only to
// parts above it in this list, except for waiting and moving, which hold the whole State.
type State struct {
	env
	output      output
	schema      schemas
	sessions    sessions
	zones       zones
	objects     objects
	views       views
	openings    openings
	watching    watching
	permissions permissions
	interests   interests
	fanout      fanout
	requests    requests
	deletions   deletions
	logouts     logouts
	ejections   ejections
	waiting     waitingInputs

	draining wire.Drain // Until is 0 if the agent does not drain
	moving   moving
	seekers  []*session   // connections whose clients wait for their sessions
	unasked  []do.Channel // sessions that were adopted or have moved here since the last sweep

	invitations invitations

	sweepAt int64 // when deadlines are checked next
	swept   int   // number of sessions that were checked in this round
	unswept int   // sessions that the present sweep has yet to check

	logins lastLogins // since the last TakeLogins
}

// errRefused is wrapped by the errors that Step returns for messages that changed nothing.
var errRefused = errors.New("refused")

// New returns a State without sessions. Start must be called before Step.
func New(cfg Config) (*State, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &State{env: env{cfg: cfg, self: do.ControlOf(do.RoleClientAgent, cfg.Instance), needed: map[do.Channel]int{}}}
	e := &s.env
	e.wills.confirming = map[uint32][]wire.Message{}
	s.output = output{env: e, backlog: cfg.Backlog, feedLeast: 64}
	s.schema = schemas{env: e, uberdogs: map[do.ID]binding{}}
	s.sessions = sessions{env: e, byID: map[do.ID]*session{}, returned: map[do.ID]*session{}, channels: map[do.Channel][]*session{}}
	s.zones = zones{
		env: e, schema: &s.schema,
		byParent: map[do.ID]*zoneRules{}, subscribing: map[uint32]*zoneRules{}, asks: map[uint32]*zoneRules{},
	}
	s.objects = objects{env: e, schema: &s.schema, zones: &s.zones, byID: map[do.ID]*object{}, gaps: map[uint32]*object{}}
	s.views = views{env: e, objects: &s.objects, sessions: &s.sessions, zones: &s.zones, places: map[do.Location]*place{}}
	s.openings = openings{
		env: e, objects: &s.objects, views: &s.views, zones: &s.zones,
		waiting: map[uint32][]*place{}, byContext: map[uint32]*opening{}, questions: map[uint32]*session{},
	}
	s.watching = watching{env: e, zones: &s.zones, objects: &s.objects, views: &s.views, byID: map[do.ID]*watchedObject{}}
	s.permissions = permissions{env: e, schema: &s.schema, zones: &s.zones, objects: &s.objects}
	s.interests = interests{
		env: e, schema: &s.schema, sessions: &s.sessions, zones: &s.zones, objects: &s.objects, views: &s.views,
		openings: &s.openings, permissions: &s.permissions, watching: &s.watching,
	}
	s.fanout = fanout{env: e, output: &s.output, schema: &s.schema, sessions: &s.sessions, zones: &s.zones, objects: &s.objects}
	s.requests = requests{env: e, sessions: &s.sessions, zones: &s.zones, objects: &s.objects, permissions: &s.permissions}
	s.invitations = invitations{seats: map[do.ID]int64{}, asks: map[uint32]*session{}}
	s.deletions = deletions{env: e}
	s.logouts = logouts{env: e, requests: &s.requests, deletions: &s.deletions, byID: map[do.ID]*logout{}}
	s.ejections = ejections{env: e, sessions: &s.sessions}
	s.waiting.state, s.moving.state = s, s
	return s, nil
}

// Start subscribes to the agent's channels and asks for the schema.
func (s *State) Start(out *wire.Outbox) {
	s.out = out
	s.listen(s.self, do.Control(do.RoleClientAgent), do.AllClients())
	s.schema.ask()
	s.writeOwnWill()
	s.offer()
	s.out = nil
}

// Step handles m and appends the resulting messages to out, in the order in which they must be sent. Output to clients
// waits for Flush. An error means that m was refused and changed nothing. The error reply is already in out.
func (s *State) Step(m wire.Message, out *wire.Outbox) error {
	if s.repeated(&m) {
		return nil
	}
	s.out, s.stamp = out, m.Stamp
	s.seq++
	err := s.step(&m)
	s.settleAreas()
	s.settle()
	s.output.beat.checkSteps()
	s.out = nil
	return err
}

// step passes a message to the part that it concerns.
func (s *State) step(m *wire.Message) error {
	if len(s.logouts.byID) > 0 && s.logouts.takeAnswer(m) {
		return nil
	}

	switch b := m.Body.(type) {
	// From the agent's shell.
	case *wire.Tick:
		s.tick(b.Unix)
	case *wire.SessionOpened:
		return s.sessionOpened(b)
	case *wire.SessionFrames:
		return s.sessionFrames(b)
	case *wire.SessionClosed:
		s.sessionClosed(b)
	case *wire.SessionDrained:
		s.sessionDrained(b)
	case *wire.Drain:
		s.drain(b)
	case *wire.CutOff:
		s.cutOff(b.Is)
	case *wire.Mute:
		s.mute(b)
	case *wire.Maintenance:
		s.maintain(b)
	case *wire.MoveSessions:
		s.moving.choose(b)
	case *wire.SendSessions:
		s.moving.handOver()
	case *wire.LocalAIs:
		s.setLocalAIs(b.AIs)
	case *wire.AgentSynced:
		s.handovers.synced(int(b.Waits))

	// From other agents.
	case *wire.TakeSessions:
		s.takeSessions(m.From, b)
	case *wire.Handover:
		s.handover(m.From, b)
	case *wire.AdoptSession:
		s.moving.adopt(b)
	case *wire.OfferHeir:
		s.offered(m.From, b)
	case *wire.ClaimSession:
		s.moving.claim(m, b)
	case *wire.Ejected:
		s.sessions.learnReason(b)

	// From the director and the database.
	case *wire.ChannelsAdded:
		s.channelsAdded(b)
	case *wire.LinkLost:
		s.linkLost(b)
	case *wire.SchemaRecord:
		return s.schemaRecord(b)

	// About objects that sessions see or own.
	case *wire.Update:
		s.views.beforeUpdate(b)
		s.fanout.update(m, b)
		if serials.Told(b) {
			s.views.followSerial(b)
		}
	case *wire.Steps:
		if b.Stored {
			s.fanout.storedSteps(m, b)
		} else {
			s.showSteps(m, b)
		}
	case *wire.RouteInputs:
		s.requests.routeInputs(m, b)
	case *wire.SlowSteps:
		s.slowSteps(b)
	case *wire.InputsWait:
		s.inputsWait(m, b)
	case *wire.TickEnd:
		s.tickEnd(b)
	case *wire.SendFields:
		s.handovers.recordForGroups(m)
		s.fanout.directed(m, b.DO, b.Fields)
	case *wire.HoldEvent:
		s.watching.holdEvent(m, b)
	case *wire.Secrecy:
		s.objects.noteSecrecy(b)
	case *wire.EnterLocation:
		s.views.enterLocation(&b.Entry)
	case *wire.ChangingLocation:
		s.views.changingLocation(m, b)
	case *wire.Deleted:
		s.deleted(b)
	case *wire.EnterOwner:
		s.views.enterOwner(m, &b.Entry)
	case *wire.ChangingOwner:
		s.views.changingOwner(m, b)
	case *wire.Call:
		s.callOwner(m, b)

	// Replies to the agent's own questions.
	case *wire.ZonesObjects:
		s.openings.zonesObjects(b)
	case *wire.ZoneEntries:
		s.zoneEntries(b)

	// Replies to requests of clients.
	case *wire.Done:
		switch {
		case b.Of == (*wire.TakeSessions)(nil).Type():
			s.moving.confirm(m.From)
		case s.moving.answers(m, b.Context):
			s.moving.taken()
		default:
			s.requests.answeredDone(m, b)
		}
	case *wire.Failed:
		if s.moving.answers(m, b.Context) {
			s.moving.takeBack()
			return nil
		}
		s.failed(m, b)
	case *wire.NetworkAddress:
		s.sought(m, b.Context, b.Agent)
	case *wire.GetFieldsResp:
		s.requests.answeredFields(m, b)
	case *wire.CallReply:
		if !s.waiting.answeredConnect(m, b) {
			s.requests.answeredCall(m, b)
		}
		if b.Code != wire.CodeOK {
			s.loginFailed(s.sessions.addressed(m.To))
		}

	// Orders of the cluster for sessions.
	case *wire.SetState:
		return s.sessions.each(m, func(t *session) { s.setState(t, b.State) })
	case *wire.SetClientID:
		return s.sessions.each(m, func(t *session) { s.setClientID(t, b.Account) })
	case *wire.Eject:
		if b.Reason == wire.ReasonShutdown && m.From.IsZero() { // only this agent ends
			return s.sessions.each(m, func(t *session) { t.shutDown(b.Text) })
		}
		s.handovers.recordForGroups(m)
		return s.ejections.order(m, closing{set: true, reason: b.Reason, text: b.Text})
	case *wire.Drop:
		s.handovers.recordForGroups(m)
		return s.ejections.order(m, closing{set: true, silent: true})
	case *wire.Announce:
		s.handovers.recordForGroups(m)
		s.announce(m, b)
	case *wire.DeclareObject:
		return s.declare(m, b)
	case *wire.UndeclareObject:
		return s.sessions.each(m, func(t *session) { s.undeclare(t, b.DO) })
	case *wire.AddSessionObject:
		return s.sessions.each(m, func(t *session) { s.addSessionObject(t, b.DO) })
	case *wire.RemoveSessionObject:
		return s.sessions.each(m, func(t *session) { s.removeSessionObject(t, b.DO) })
	case *wire.SetFieldsSendable:
		return s.sessions.each(m, func(t *session) { t.setSendable(b.DO, b.Fields) })
	case *wire.OpenChannel:
		return s.sessions.each(m, func(t *session) { s.openChannel(t, b.Channel) })
	case *wire.CloseChannel:
		return s.sessions.each(m, func(t *session) { s.closeChannel(t, b.Channel) })
	case *wire.SessionPostRemove:
		return s.sessions.each(m, func(t *session) { t.addPostRemove(b.Message) })
	case *wire.ClearSessionPostRemoves:
		return s.sessions.each(m, func(t *session) { t.clearPostRemoves() })
	case *wire.GetNetworkAddress:
		s.networkAddress(m, b)
	case *wire.SetSessionData:
		return s.setData(m, b)
	case *wire.SetBudget:
		return s.sessions.each(m, func(t *session) { t.setBudget(b.Bytes) })
	case *wire.GetSessionData:
		return s.getData(m, b)
	case *wire.SessionInterest:
		return s.interests.serverInterest(m, b)
	case *wire.RemoveSessionInterest:
		return s.interests.removeServerInterest(m, b)
	case *wire.SessionFollow:
		return s.interests.sessionFollow(m, b)
	case *wire.PermitInterest:
		return s.sessions.each(m, func(t *session) {
			t.permit(b)
			s.interests.notePermissions(t)
		})

	// Other messages on the children channels of parents.
	case *wire.WakeChildren:
		if r := s.zones.byParent[b.Parent]; r != nil && (r.known || r.asked != 0) {
			s.zones.ask(r)
		}
	case *wire.DeleteChildren, *wire.ChangingAI:

	// Clients cannot see whether an object in memory has a row.
	case *wire.DeleteDisk:

	default:
		return fmt.Errorf("clientagent: %s from %s: %w", m.Body.Type(), m.From, errRefused)
	}
	return nil
}

// settle ends the sessions that were ejected during the Step. It cannot be done earlier, because loops over viewers may
// be running.
func (s *State) settle() {
	for i := 0; i < len(s.loaded); i++ {
		s.moving.arrived(s.loaded[i])
	}
	clear(s.loaded)
	s.loaded = s.loaded[:0]
	for i := 0; i < len(s.closing); i++ {
		s.end(s.closing[i])
	}
	clear(s.closing)
	s.closing = s.closing[:0]
	s.watching.settle() // of the sessions that have ended
	s.tellIntervals()
	s.objects.unpinAll()
	s.writeWills()
}

// sweepEvery is the time between two checks of deadlines, in nanoseconds.
const sweepEvery = int64(50e6)

// tick sets the time and does what is due.
func (s *State) tick(unix int64) {
	if unix <= s.now {
		return
	}
	if step := unix - s.now; step > stallFrom {
		s.output.stalled += step
	}
	s.now = unix
	s.fanout.repeatLatest()
	s.output.ticks.releaseAcks(unix)
	s.output.ticks.endRides(unix)
	s.output.retryRationed()
	s.output.beat.tick(&s.cfg, unix)
	if unix < s.sweepAt {
		s.sweepSessions(int(int64(s.sweepShare()) * (s.sweepAt - unix) / sweepEvery))
		return
	}
	s.sweepAt = unix + sweepEvery
	s.openings.sweep()
	s.zones.sweep()
	s.views.sweepMoving()
	s.beginSweep()
	s.moving.sweep()
	s.sweepHandovers()
	s.ejections.expire()
	s.logouts.expire(unix)
	s.deletions.sweep()
	s.askAdopted()
	if unix-s.wills.offered >= offerEvery {
		s.offer()
	}
	if s.schema.current == nil {
		s.schema.ask()
	}
}

// env is what the parts of a State share: the configuration, the current Step, and the counters.
type env struct {
	cfg      Config
	self     do.Channel // where replies to the agent's own requests go
	now      int64      // Unix nanoseconds, from the last Tick
	seq      uint64     // number of the current Step
	stamp    wire.Stamp // of its message
	heard    heard      // by this agent. A will has none, so an adopted session begins with it
	out      *wire.Outbox
	contexts uint32     // last context that was used
	closing  []*session // sessions that were ejected or dropped in this Step
	loaded   []*session // sessions from another agent for which an interest was loaded in this Step
	hurried  int64      // until when: see hurrySweeps
	stats    Stats
	wills    wills
	hooks    hooks // what the game wants to hear of sessions

	restrictions restrictions
	handovers    handovers
	intervals    agentIntervals
	hints        hints

	beforeDecode func(b []byte) // hook for tests; may be nil

	needed map[do.Channel]int // number of users of each channel that the agent is subscribed to
}

// control sends a message to the director, which handles it at this place in the outbox.
func (e *env) control(b wire.Body) {
	e.out.SendTo(do.Control(do.RoleDirector), e.self, b)
}

// need counts a user of c, and reports whether it is the first. Then the agent has to subscribe to c.
func (e *env) need(c do.Channel) (first bool) {
	e.needed[c]++
	return e.needed[c] == 1
}

// listen counts a user of each channel, and subscribes to them.
func (e *env) listen(channels ...do.Channel) {
	for _, c := range channels {
		e.need(c)
	}
	e.control(&wire.AddChannels{Channels: channels})
}

// unlisten removes a user of each channel, and unsubscribes from channels without users.
func (e *env) unlisten(channels ...do.Channel) {
	var silent []do.Channel
	for _, c := range channels {
		if e.needed[c]--; e.needed[c] == 0 {
			delete(e.needed, c)
			silent = append(silent, c)
		}
	}
	if len(silent) > 0 {
		e.control(&wire.RemoveChannels{Channels: silent})
	}
}

// context returns a new context for a request of the agent's own.
func (e *env) context() uint32 {
	e.contexts++
	e.contexts = cmp.Or(e.contexts, 1)
	return e.contexts
}

const (
	// sweepSome is the least number of sessions or requests that a sweep checks.
	sweepSome = 256
	// sweepRound is the number of sweeps that check all of them. Their deadlines are seconds away, so that is often
	// enough.
	sweepRound = 16
	// sweepFew replaces sweepSome in an agent that is busy enough to work in beats.
	sweepFew = 16
)

// sweepShare returns how many sessions one sweep checks.
func (s *State) sweepShare() int {
	n, least := len(s.sessions.order), sweepSome
	if s.output.beat.period != 0 && s.now >= s.hurried {
		least = sweepFew
	}
	return min(n, max(least, n/sweepRound))
}

// hurrySweeps keeps the next round of sweeps at full speed, because a failover depends on it.
func (e *env) hurrySweeps() { e.hurried = e.now + sweepRound*sweepEvery }

// beginSweep ends the last sweep of sessions, and begins the next. If there are many it is spread over the ticks to come: each session may
// need a packet, and players would wait for hundreds of them.
func (s *State) beginSweep() {
	s.sweepSessions(0)
	n := len(s.sessions.order)
	s.unswept = s.sweepShare()
	if n <= sweepSome {
		s.sweepSessions(0)
	}
}

// sweepSessions checks the deadlines of the next sessions, until so many of the sweep are left.
func (s *State) sweepSessions(left int) {
	for s.unswept = min(s.unswept, len(s.sessions.order)); s.unswept > left; s.unswept-- {
		if s.swept >= len(s.sessions.order) {
			s.swept = 0
		}
		t := s.sessions.order[s.swept]
		s.swept++
		s.interests.sweepFollows(t)
		s.watching.sweep(t)
		s.sweepSession(t)
	}
}

// sweepSession checks the deadlines of one session.
func (s *State) sweepSession(t *session) {
	switch {
	case t.conn.away():
		s.checkAway(t)
	case t.conn.keeps && t.conn.silent():
		s.loseCarrier(t, "no sign of life")
	default:
		t.conn.checkAlive(t.state != wire.StateNew)
	}
	if s.restrictions.maintenance.shutsOut(t.account, t.state) {
		t.turnAway()
	}
	s.waiting.sweepAsked(t)
	s.sweepEarly(t)
	s.tellAway(t)
	t.sweepWill()
	s.sweepTrip(t)
	if t.adopted == adoptedOwned {
		s.loaded = append(s.loaded, t) // another session may have got what it waits for
		s.hurrySweeps()
	}
	if t.unacked.len() > s.cfg.Backlog/leastLeave {
		t.eject(wire.ReasonSlow, fmt.Sprintf("the client is not acknowledging objects that left: more than %d objects", s.cfg.Backlog/leastLeave))
	}
	t.conn.checkHeld()
	s.interests.resume(t)
	if !t.conn.away() {
		t.conn.acknowledge(lateHeartbeat)
		t.conn.sendAcks()
	}
	s.openings.sweepQuestions(t)
	t.forgetFormer()
	t.expireHeldEvents()
	t.endBudgetIntervals()
	t.forgetOwnerCalls()
	t.receivers.sweep(s.now)
	s.requests.giveUp(t, func(q *request) bool { return q.deadline <= s.now })
}

// leastLeave is the least size of a ClientLeave in bytes. A backlog cannot contain more than Backlog/leastLeave of
// them. So a client with more unacknowledged leaves has read some and does not say so.
const leastLeave = 4
