package stateserver

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// State is everything a state server knows about its partitions. It does no I/O, reads no clock and starts no
// goroutine; Step is the only way in. It has one owner, the goroutine that runs Run.
type State struct {
	env

	schemas
	world
	lives    uint32 // incarnations given in this epoch
	nextIdle int64  // when to look for unused objects

	moves       moves     // objects on their way below another parent
	remotes     remotes   // parents and children in different States
	waits       waits     // messages that cannot be handled yet
	rows        rows      // what is written to the database
	requests    requests  // what else is asked of the database
	rewrite     rewrite   // rows that the database may have lost
	revivals    revivals  // active objects that lack the values of fields that have come back
	inactives   inactives // stored objects that are not in memory
	sets        fieldSets // changes of fields
	loans       loans     // fields whose steps go straight to the agents
	bundles     bundles   // changes of several objects
	withdrawals withdrawals
	uniques     uniques   // those with a value that the database has to accept first
	queries     queries   // questions about objects and zones
	calls       calls     // questions to AIs and owners
	roles       roles     // which process each role has
	passes      passings  // instances that their heirs are fetching
	handBacks   handBacks // objects whose last AI may still return calls and events
	images      Images    // let another State go on where this one ends
	restorer    restorer  // objects of an earlier daemon that wait for their AIs

	departures  departures  // objects of players who have left, which wait for their AI
	autoDeletes autoDeletes // objects that go when their last player has left
	paging      paging      // the zones of this State's parents that wake and sleep
	reads       zoneReads   // its part in those of all States
	awakeRows   awakeRows   // rows that have to wake their zones
	owners      owners      // whether the players in zones still play
	grids       grids       // the geometries with which cells are stored
	resets      resets      // sleeping zones whose rows are being removed
	capacity    capacity    // zones that are nearly full
	closures    closures    // objects that are about to go with these

	coordinator coordinator // of transactions
	participant participant // in transactions
	post        loopback    // between the two
}

// Counters count what happened since New, and what there is.
type Counters struct {
	Objects  uint64 // in memory
	Updates  uint64 // accepted sets and events
	Refused  uint64
	Skipped  uint64 // fields of a Create or Activate that are not kept in memory
	Parked   uint64 // messages that wait for an object
	Dirty    uint64 // objects with db fields to write
	WriteLag int64  // nanoseconds since the oldest unwritten change
	Writes   uint64 // rows written
	Lost     uint64 // writes that the database refused for good
	Calls    uint64 // calls that wait for their AI

	Zones       uint64 // of paged parents, that are not asleep. Another parent counts as one while its children are loaded or removed
	ZonesWaking uint64 // those that are being read, or wait for their turn
	Wakes       uint64 // zones that have opened
	WakeTime    int64  // nanoseconds that they have taken, together
}

// ErrUnexpected is wrapped by the error about a message that is no state server's business.
var ErrUnexpected = errors.New("unexpected message")

// director is where subscriptions go.
var director = do.Control(do.RoleDirector)

// New returns a State without objects. It must be started.
func New(cfg Config) (*State, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &State{
		env: env{cfg: cfg.withDefaults(), self: do.ControlOf(do.RoleStateServer, cfg.Instance)},
	}
	s.level = wire.NewestLevel
	s.resting = make(map[do.Channel]*rest)
	s.turns = make(map[do.Channel]uint64)
	s.mail = mail{state: s, byID: make(map[do.ID][]keptMessage), loads: make(map[do.Channel]mailLoad)}
	s.kept = keptImages{env: &s.env, byID: make(map[do.ID]wire.Message)}
	s.handBacks = handBacks{state: s, able: make(map[do.Channel]bool), byID: make(map[do.ID]*handBack)}
	s.passes = passings{state: s, byHeir: make(map[do.Channel]*pass)}
	s.backlogs = make(map[do.Channel]*backlog)
	s.rows = newRows(&s.env, s)
	s.requests = requests{env: &s.env, open: make(map[uint32]*dbRequest)}
	s.rewrite = rewrite{world: &s.world, rows: &s.rows, waits: &s.waits, paging: &s.paging}
	s.world = newWorld(&s.env)
	s.schemas = schemas{env: &s.env, state: s}
	s.moves = newMoves(s)
	s.remotes = remotes{world: &s.world, state: s, awaited: make(map[do.ID]map[do.ID]struct{})}
	s.inactives = inactives{state: s}
	s.bundles = bundles{state: s}
	s.withheld = make(map[do.ID]*withheld)
	s.withdrawals = withdrawals{state: s, barriers: make(map[uint32]func(*wire.Outbox))}
	s.grids = grids{state: s, queued: make(map[do.ID]bool)}
	s.sets = fieldSets{env: &s.env, rows: &s.rows, grids: &s.grids, loans: &s.loans}
	s.loans = loans{env: &s.env, sets: &s.sets, waits: &s.waits, all: make(map[do.ID]*loan)}
	s.uniques = uniques{env: &s.env, state: s}
	s.queries = queries{world: &s.world, inactives: &s.inactives, participant: &s.participant}
	s.calls = calls{env: &s.env, state: s, open: make(map[callKey]*call)}
	s.causes = causes{env: &s.env, calls: &s.calls}
	s.roles = roles{state: s, all: make(map[do.Channel]*roleState), uberdogs: make(map[do.ID]*uberdog)}
	s.post = loopback{world: &s.world}
	s.participant = participant{
		env: &s.env, world: &s.world, post: &s.post, waits: &s.waits, schemas: &s.schemas, bundles: &s.bundles, sets: &s.sets, moves: &s.moves, rows: &s.rows,
		whole: s.wholeBundle, open: make(map[attempt]*part), questions: make(map[uint32]*part), writing: make(map[attempt]wire.Message),
	}
	s.coordinator = coordinator{
		env: &s.env, world: &s.world, post: &s.post, participant: &s.participant, moves: &s.moves, calls: &s.calls, births: births{env: &s.env, post: &s.post},
		open: make(map[uint32]*transaction), ranks: make(map[do.Partition]do.Partition),
	}
	s.images = Images{state: s}
	s.restorer = restorer{state: s}
	s.waits = waits{env: &s.env, world: &s.world, lines: make(map[do.ID]*line)}
	s.closures = closures{env: &s.env, byRoot: make(map[do.ID]*closure), byObject: make(map[do.ID][]*closure)}
	s.autoDeletes = autoDeletes{
		world: &s.world, waits: &s.waits, moves: &s.moves, closures: &s.closures, remove: s.removeUnused, roots: make(map[do.ID]*root),
	}
	s.autoDeletes.sleep = s.paging.sleep
	s.autoDeletes.searched = s.paging.searched
	s.autoDeletes.owners = &s.owners
	s.owners = owners{env: &s.env, bySession: map[do.Channel]*ownerRecord{}, byContext: map[uint32]*ownerRecord{}}
	s.awakeRows = awakeRows{
		world: &s.world, schemas: &s.schemas, post: &s.post, settled: s.reads.settled,
		carriers: make(map[do.ID]*carrier), changed: make(map[do.ID]bool),
	}
	s.paging = paging{world: &s.world, state: s, byID: make(map[do.ID]*zone), byParent: make(map[do.ID]map[do.Zone]*zone), askers: make(map[do.ID]do.Channel)}
	s.reads = zoneReads{world: &s.world, state: s, open: make(map[readKey]*zoneRead), byContext: make(map[uint32]*zoneRead), touched: make(map[do.ID]uint64)}
	s.reading, s.queries.paging = &s.reads, &s.paging
	s.resets = resets{
		env: &s.env, paging: &s.paging, autoDeletes: &s.autoDeletes, rows: &s.rows, schemas: &s.schemas,
		hash: s.coordinator.hash, tickets: make(map[do.Location]resetTicket),
	}
	s.capacity = capacity{
		world: &s.world, schemas: &s.schemas, paging: &s.paging,
		crowded: make(map[do.Location]struct{}), reports: make(map[do.Location]crowdReport),
	}
	s.departures = newDepartures(s)
	s.revivals = revivals{state: s, open: make(map[do.ID]*revival)}
	if cfg.Schema != nil {
		s.learn(cfg.Schema)
	}
	return s, nil
}

// Start subscribes the partitions and the service, and asks for the schema. It goes on with what a Replica has brought before.
func (s *State) Start(out *wire.Outbox) {
	ranges := make([]do.Range, len(s.cfg.Partitions))
	for i, p := range s.cfg.Partitions {
		ranges[i] = do.PartitionRange(do.KindObject, p)
	}
	out.SendTo(director, s.self, &wire.AddRanges{Ranges: ranges})
	out.SendTo(director, s.self, &wire.AddChannels{Channels: []do.Channel{do.Control(do.RoleStateServer), wire.ShardsChannel(), s.self}})
	if s.schema == nil {
		s.askSchema(out)
	}
	s.images.serve(out)
}

// Images are how another State goes on where this one ends.
func (s *State) Images() *Images { return &s.images }

// Channel is the State's own channel.
func (s *State) Channel() do.Channel { return s.self }

// Counters are the counts as of now.
func (s *State) Counters() Counters {
	c := s.counters
	c.Objects = uint64(len(s.objects))
	c.Calls = uint64(len(s.calls.open))
	c.Parked = uint64(s.waits.count)
	c.Dirty, c.WriteLag = s.rows.lag()
	c.Zones, c.ZonesWaking = uint64(len(s.paging.byID)), uint64(len(s.paging.queue)+s.paging.loading)
	return c
}

// Step applies m and appends what it causes to out, in the order in which it must be sent. An error means that m was
// refused and nothing changed; its one error reply is already in out, and the returned error is for log and metrics.
func (s *State) Step(m wire.Message, out *wire.Outbox) error {
	if s.deposed {
		return s.refuseAll(&m, out)
	}
	if s.observer != nil {
		s.observer.Begin(m, out)
	}
	err := s.step(&m, out)
	s.goOn(out)
	for s.hasPlaces && !s.deposed && (s.paging.step(out) || s.reads.step(out)) {
		s.goOn(out)
	}
	if len(s.revivals.left) > 0 && !s.deposed {
		s.revivals.step(out)
		s.goOn(out)
	}
	if len(s.rewrite.left) > 0 && !s.deposed {
		s.rewrite.step()
	}
	if len(s.passes.byHeir) > 0 && !s.deposed {
		s.passes.step(out)
	}
	s.grids.step(out)
	s.rows.flush(out)
	s.fresh = nil
	if s.observer != nil {
		s.observer.End()
	}
	return err
}

// step handles a message, or has it wait for its objects.
func (s *State) step(m *wire.Message, out *wire.Outbox) error {
	if s.cfg.IdleUnload > 0 {
		s.use(m)
	}
	if len(s.restorer.byAI) > 0 {
		s.restorer.hear(m, out)
	}
	if len(s.loans.all) > 0 {
		if b, ok := m.Body.(*wire.ReturnLoan); ok && s.loans.holds(b.DO) {
			return s.dispatch(m, out)
		}
		s.loans.holdFor(m, out)
	}
	if len(s.waits.lines) > 0 {
		word, own := s.waits.wordBefore(m)
		if own {
			s.waits.stillAsks(word, m, out)
		}
		if forWord := word != nil && !own; forWord || s.waits.mustWait(m) {
			return s.wait(m, forWord, out)
		}
	}
	return s.dispatch(m, out)
}

// dispatch handles a message that need not wait.
func (s *State) dispatch(m *wire.Message, out *wire.Outbox) error {
	s.handles(m.From, m.Body)
	s.rows.tiePlaced()
	switch b := m.Body.(type) {
	// Fields.
	case *wire.SetFields:
		if b.IsBarrier() && m.From.Kind == do.KindSession {
			return s.departures.passBarrier(m, b, out)
		}
		return s.setFields(m, b, out)
	case *wire.SetEach:
		s.setEach(m, b, out)
	case *wire.TickEnd:
		out.SendTo(do.Control(do.RoleClientAgent), s.self, b)
	case *wire.ReturnLoan:
		s.loans.returned(m.From, b, out)
	case *wire.Bundle:
		return s.bundles.handle(m, b, out)
	case *wire.ChannelsAdded:
		s.withdrawals.agentsHave(b, out)
	case *wire.AskShard:
		out.SendTo(m.From, s.self, &wire.Shard{
			Protocol: uint64(s.level), Partitions: s.cfg.Partitions, Reasons: !s.cfg.NoDatabase,
		})
	case *wire.GetField:
		return s.queries.getField(m, b, out)
	case *wire.GetFields:
		return s.queries.getFields(m, b, out)
	case *wire.GetAll:
		return s.queries.getAll(m, b, out)
	case *wire.DeleteFields:
		return s.deleteFields(m, b, out)

	// Life.
	case *wire.Create:
		return s.create(m, b, out)
	case *wire.Activate:
		return s.inactives.activate(m, b, out)
	case *wire.GetClass:
		return s.queries.getClass(m, b, out)
	case *wire.GetActivated:
		return s.queries.getActivated(m, b, out)
	case *wire.Unload:
		return s.unload(m, b, out)
	case *wire.DeleteRAM:
		return s.deleteRAM(m, b, out)
	case *wire.DeleteDisk:
		if b.Context == 0 && !slices.Contains(m.To, do.ObjectChannel(b.DO)) {
			return nil // told to an audience that this State shares
		}
		return s.deleteDisk(m, b, out)
	case *wire.DeleteChildren:
		return s.deleteChildren(m, b, out)
	case *wire.DeleteZones:
		return s.deleteZones(m, b, out)
	case *wire.DeleteAIObjects:
		return s.deleteAIObjects(m, b, out)
	case *wire.FindPlayers:
		s.autoDeletes.find(m, b, out)
	case *wire.PlayersFound:
		s.autoDeletes.answered(b, out)
	case *wire.KeepOpen:
		s.closures.keepOpen(b.Root)

	// Place.
	case *wire.SetLocation:
		return s.setLocation(m, b, out)
	case *wire.GetLocation:
		return s.queries.getLocation(m, b, out)
	case *wire.ChangingLocation:
		s.remotes.childMoved(b, out)
	case *wire.LocationAck:
		s.remotes.listed(m, b, out)
	case *wire.WakeChildren:
		s.remotes.parentCreated(b, out)
	case *wire.LinkLost:
		s.ownerChanged(b, out)
	case *wire.ChildrenHere:
		s.remotes.childrenReported(m, b, out)
	case *wire.ChildrenKnown:
		s.remotes.childrenKnown(m, b, out)
	case *wire.AskChildren:
		s.remotes.childrenAsked(b, out)
	case *wire.Probe:
		s.moves.probe(b, out)
	case *wire.Probed:
		s.moves.probed(b, out)

	// Zones that wake and sleep.
	case *wire.HoldZones:
		if b.Why == wire.ForPlayer && len(b.Zones) == 0 {
			s.autoDeletes.keep(b.Parent)
		} else {
			s.paging.hold(m.From, b, out)
		}
	case *wire.AskHeldZones:
		s.paging.askHeld(m.From, b, out)
	case *wire.NetworkAddress:
		s.owners.answered(b.Context, false)
	case *wire.PageZone:
		s.reads.handle(m, b, out)
	case *wire.ZonePaged:
		s.paging.answered(b, out)
	case *wire.ZoneState:
		s.paging.afterHook(s.paging.byID[b.DO], out)
	case *wire.DBFound:
		if !s.awakeRows.asked(b.Context) {
			return s.reads.found(b, out)
		}
		s.awakeRows.found(b, out)
	case *wire.AwaitRows:
		s.rows.awaitRows(m, b, out)
	case *wire.SurveyZones:
		return s.resets.survey(m, b, out)
	case *wire.FlushPlaces:
		s.resets.flush(m, b, out)
	case *wire.ZoneCrowded:
		s.capacity.reported(b)

	// AI and owner.
	case *wire.SetAI:
		return s.setAI(m, b, out)
	case *wire.ClaimObject:
		return s.claimObject(m, b, out)
	case *wire.PassEvents:
		s.passEvents(b, out)
	case *wire.HandsBack:
		s.handBacks.announced(m.From, b, out)
	case *wire.HandedBack:
		s.handBacks.answered(b, out)
	case *wire.GetAI:
		return s.queries.getAI(m, b, out)
	case *wire.GetAIResp:
		s.remotes.parentsAI(m, b, out)
	case *wire.ChangingAI:
		s.remotes.parentChangedAI(m, b, out)
	case *wire.SetOwner:
		return s.setOwner(m, b, out)
	case *wire.GetOwner:
		return s.queries.getOwner(m, b, out)
	case *wire.OwnerAway:
		s.ownerAway(m, b, out)
	case *wire.LeaveHook:
		s.departures.hook(m.From, b)
	case *wire.AskLeave:
		s.departures.giveUp(b, out)
	case *wire.LastWord:
		s.waits.wordSaid(b)
	case *wire.AskAIEntered:
		s.sayEntered(b.Root, b.DOs, b.AI, out)
	case *wire.AskHeld:
		s.askHeld(m, b, out)
	case *wire.TakeRole:
		return s.roles.take(m, b, out)
	case *wire.LeaveRole:
		s.roles.leave(m, b, out)
	case *wire.ServeUberDOG:
		s.roles.serve(m, b, out)
	case *wire.Unserved:
		s.roles.unserved(b, out)
	case *wire.KeepRole:
		s.roles.keep(b)
	case *wire.BeginAI:
		s.beginAI(m, b, out)
	case *wire.RestAI:
		s.restAI(m, b, out)
	case *wire.WakeAI:
		s.wakeAI(m, b, out)
	case *wire.PoolLoad:
		s.roles.reported(m.From, b, out)
	case *wire.PickAI:
		return s.roles.pick(m, b.Pool, nil, out)
	case *wire.PickSeats:
		return s.roles.pick(m, b.Pool, b.Visitors, out)
	case *wire.PoolClasses:
		s.roles.reportedClasses(m.From, b)
	case *wire.SeatSaved:
		s.roles.noteSaved(b.AI)
	case *wire.PassAI:
		s.passes.passRest(b, out)
	case *wire.ListTrees:
		s.listTrees(b, out)
	case *wire.Trees:
		s.roles.listed(b, out)
	case *wire.ReleaseTrees:
		s.roles.released(m.From, b, out)
	case *wire.PassTrees:
		s.passes.begin(b, out)

	// Questions about zones.
	case *wire.GetZonesObjects:
		return s.queries.getZonesObjects(m, b, out)
	case *wire.AskEntries:
		return s.queries.askEntries(m, b, out)
	case *wire.GetChildren:
		return s.queries.getChildren(m, b, out)
	case *wire.GetZonesCount:
		return s.queries.getZonesCount(m, b, out)
	case *wire.GetChildCount:
		return s.queries.getChildCount(m, b, out)
	case *wire.GetActiveZones:
		return s.queries.getActiveZones(m, b, out)

	// Calls.
	case *wire.Call:
		return s.calls.forward(m, b, out)

	// The two-phase commit.
	case *wire.DBTransact:
		return s.coordinator.begin(m, out)
	case *wire.Prepare:
		s.participant.prepare(m, false, out)
	case *wire.Vote:
		s.coordinator.voted(m, b, out)
	case *wire.Decision:
		s.participant.decided(m, b, out)
	case *wire.DecisionDone:
		s.coordinator.applied(m, b, out)
	case *wire.AskDecision:
		if b.Coordinator == s.self {
			s.coordinator.asked(m, b, out)
		} else {
			s.participant.asked(m, b, out)
		}
	case *wire.DecisionHeard:
		s.participant.heard(b, out)

	// What another State knew.
	case *wire.Replica:
		return s.images.take(b, out)

	// Time, the level, the schema, and the database's answers.
	case *wire.Tick:
		s.tick(b.Unix, out)
	case *wire.LevelIs:
		s.level = b.Level
	case *wire.JournalIs:
		s.rows.journalFailed = b.Failed
	case *wire.SchemaRecord:
		return s.schemaRecord(b, out)
	case *wire.DBWentBack:
		s.rewrite.begin()
		s.grids.reviewAll()
	case *wire.DBObject, *wire.DBDecided, *wire.DBCommitted, *wire.DBWritten, *wire.Done, *wire.Failed:
		if slices.Contains(m.To, s.self) {
			return s.answer(b, out)
		}
		if m.From == database && slices.Contains(m.To, do.Control(do.RoleStateServer)) {
			s.rows.heardOfOutage(b)
		}

	default:
		return s.unexpected(m, out)
	}
	return nil
}

// answer handles an answer to the State's own channel: mostly from the database. Answers to an object,
// to a child's question for its parent's AI, say, have contexts of their own.
func (s *State) answer(b wire.Body, out *wire.Outbox) error {
	if s.coordinator.databaseAnswered(b, out) || s.participant.databaseAnswered(b, out) ||
		s.awakeRows.databaseAnswered(b, out) {
		return nil
	}
	switch b := b.(type) {
	case *wire.DBObject:
		s.databaseLoaded(b, out)
	case *wire.DBWritten:
		return s.databaseWrote(b, out)
	case *wire.Done:
		if s.grids.awaits(b.Context) {
			return s.grids.answered(wire.CodeOK, "", out)
		}
		s.databaseDone(b, out)
	case *wire.Failed:
		if s.grids.awaits(b.Context) {
			return s.grids.answered(b.Code, b.Text, out)
		}
		switch b.Of {
		case wire.TypeDBSelect:
			return s.reads.refused(b)
		case new(wire.GetNetworkAddress).Type():
			s.owners.answered(b.Context, b.Code == wire.CodeGone)
		case new(wire.TakeRole).Type():
			s.roles.nobody(b.Context, out)
		default:
			return s.databaseRefused(b, out)
		}
	}
	return nil
}

// tick does what is due at the time.
func (s *State) tick(now int64, out *wire.Outbox) {
	s.now = max(s.now, now)
	if s.images.partial {
		return
	}
	s.announceLoose(out)
	s.loans.sweep(out)
	s.roles.expire(out)
	s.calls.expire(out)
	s.handBacks.expire(out)
	s.expireRequests(out)
	s.grids.expire(out)
	s.moves.expire(out)
	s.coordinator.expire(out)
	s.participant.expire(out)
	s.waits.expire(&s.rows)
	s.departures.tick(out)
	s.refusals.sweep(s.now, s.waits.lines, s.note)
	s.restorer.expire()
	s.unloadIdle(out)
	if s.images.serves {
		s.autoDeletes.tick(out)
		s.paging.tick(out)
		s.awakeRows.tick(out)
		s.owners.ask(out)
		s.resets.tick()
		s.capacity.tick(out)
	}
	s.rows.tick(out)
	if s.asked != 0 && s.now-s.askedAt >= schemaRetry {
		s.askSchema(out)
	}
}

// unexpected refuses requests that are no state server's business. Other messages are ignored: they are for an audience that the State
// happens to share.
func (s *State) unexpected(m *wire.Message, out *wire.Outbox) error {
	if m.Body == nil {
		return fmt.Errorf("stateserver: message without body from %v: %w", m.From, ErrUnexpected)
	}
	if m.Body.Facts().Kind != wire.Request {
		return nil
	}
	err := s.fail(requestOf(m), wire.CodeMalformed, "not for a state server", out)
	return fmt.Errorf("%w: %w", err, ErrUnexpected)
}

// Next returns when the State needs its next Tick, in Unix nanoseconds. It is 0 if nothing is due.
func (s *State) Next() int64 {
	next := int64(0)
	at := func(t int64) {
		if next == 0 || t < next {
			next = max(t, 1)
		}
	}
	for _, t := range [...]int64{s.rows.due(), s.requests.due(), s.grids.due(), s.passes.due()} {
		if t != 0 {
			at(t)
		}
	}
	if s.calls.deadlines.Len() > 0 {
		at(s.calls.deadlines.First().deadline)
	}
	if replies := &s.rows.replies; replies.Len() > 0 && !s.images.partial {
		at(replies.At(replies.First()))
	}
	if ends := &s.roles.ends; ends.Len() > 0 {
		at(ends.At(ends.First()))
	}
	if due := &s.handBacks.due; due.Len() > 0 && !s.images.partial {
		at(due.At(due.First()))
	}
	if len(s.loose.jumped) > 0 {
		at(s.now)
	}
	if len(s.loans.all) > 0 {
		at(s.loans.sweepAt)
	}
	if s.restorer.until != 0 {
		at(s.restorer.until)
	}
	if s.roles.again != 0 {
		at(s.roles.again)
	}
	if len(s.moves.order) > 0 {
		at(s.moves.order[0].until)
	}
	if due := &s.coordinator.due; due.Len() > 0 {
		at(due.At(due.First()))
	}
	if due := &s.participant.due; due.Len() > 0 {
		at(due.At(due.First()))
	}
	if due := &s.autoDeletes.due; due.Len() > 0 && s.images.serves && !s.images.partial {
		at(due.At(due.First()))
	}
	if due := &s.paging.due; due.Len() > 0 {
		at(max(due.At(due.First()), s.paging.repeatAt))
	}
	if len(s.capacity.crowded) > 0 && s.images.serves && !s.images.partial && !s.deposed {
		at(s.capacity.reportAt)
	}
	if len(s.reads.idle) >= longIdle {
		at(s.reads.lookAt)
	}
	if s.hasPlaces && !s.reads.scanned && s.images.serves && !s.images.partial {
		at(s.reads.scanAt)
	}
	if s.awakeRows.wanted() && s.images.serves && !s.images.partial {
		at(s.awakeRows.due())
	}
	if len(s.owners.toAsk) > 0 && s.hasPlaces && s.images.serves && !s.images.partial {
		at(s.now)
	}
	if later := &s.rows.later; later.Len() > 0 {
		at(later.At(later.First()))
	}
	if s.asked != 0 {
		at(s.askedAt + schemaRetry)
	}
	if s.cfg.IdleUnload > 0 && len(s.rows.all) > 0 {
		at(s.nextIdle)
	}
	if due := &s.departures.due; due.Len() > 0 && !s.images.partial {
		at(due.At(due.First()))
	}
	if words := &s.waits.words; words.Len() > 0 {
		at(words.At(words.First()))
	}
	return next
}

// Written reports whether nothing waits to be written, and no answer is awaited from the database.
func (s *State) Written() bool { return s.rows.unsaved+len(s.requests.open) == 0 }

// Idle reports whether nothing waits to be written, and no answer about writes is awaited from the database, an AI or another
// State.
func (s *State) Idle() bool {
	awaited := s.waits.words.Len() + len(s.departures.byID) + len(s.coordinator.open) + len(s.participant.open)
	return s.Written() && awaited == 0
}
