package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// servers are the roles of the cluster. Each may die, and another one takes its place.
type servers struct {
	w          *world
	shards     [][]do.Partition // of each State
	single     bool             // one daemon has all servers: nothing moves, and no State dies alone
	states     []*shard
	agents     []*agent
	everyAgent []*agent // those that died, too
	db         *databaseRole
	backend    *witness // outlives the database role
	refusing   bool     // the backend takes no writes
	silence    int64    // until when it does not answer: see Options.Silences
	failover   failover
	down       bool   // there are no servers
	promoting  bool   // a standby is being promoted right now
	made       uint64 // States and agents
	statesLost int64  // when a State died or came last
}

// shard is one State with its shell.
type shard struct {
	*participant
	place int
	epoch uint32
	state *stateserver.State
	log   *stateserver.Log

	had map[uint64]uint64 // the number of each sender's last input since it was promoted; nil: it was not

	standby *standby
	moves   bool           // to its standby
	paused  bool           // for that
	inbox   []wire.Message // what comes meanwhile
}

// databaseRole is the database with its shell.
type databaseRole struct {
	*participant
	state *database.State
	out   wire.Outbox
}

// drawShards says which State has which partitions. Every other world is that of a single daemon with its default, one shard. The others
// are clusters, most of them with three shards.
func (sv *servers) drawShards(seed uint64, shards int) {
	if shards == 0 {
		sv.single = seed%2 == 0
		shards = [...]int{1, 3, 1, 3, 1, 2, 1, 3, 1, 1}[seed%10]
	}
	sv.shards = [][][]do.Partition{{{0, 1, 2, 3, 4}}, {{0, 1, 4}, {2, 3}}, {{0, 1}, {2, 3}, {4}}}[min(shards, 3)-1]
}

// build makes all servers, and lets the tool come.
func (sv *servers) build() error {
	w := sv.w
	if err := sv.buildDatabase(); err != nil {
		return err
	}
	for i := range sv.states {
		if err := sv.buildShard(i); err != nil {
			return err
		}
	}
	for i := range sv.agents {
		if err := sv.buildAgent(i); err != nil {
			return err
		}
	}
	w.tool.part = w.net.join("tool", true, func(wire.Message) {})
	w.net.route(w.tool.part, []wire.Message{{
		To: []do.Channel{do.Control(do.RoleDirector)}, From: toolChannel, Body: &wire.AddChannels{Channels: []do.Channel{toolChannel}},
	}})
	return nil
}

// buildDatabase makes the database role, over a backend that outlives it.
func (sv *servers) buildDatabase() error {
	w := sv.w
	state, err := database.New(database.Config{Partitions: partitions, Batch: 8, Workers: 2})
	if err != nil {
		return err
	}
	d := &databaseRole{state: state}
	name := "database"
	if w.count.DatabasesDied > 0 {
		name = fmt.Sprint("database.", w.count.DatabasesDied+1)
	}
	d.participant = w.net.join(name, false, func(m wire.Message) {
		_ = d.state.Step(m, &d.out) // refusals are answers
		sv.flushDatabase(d)
	})
	sv.db = d
	state.Start(&d.out)
	sv.flushDatabase(d)
	return nil
}

// flushDatabase sends the messages of the database role and runs its work, each piece after a random delay. Sometimes the
// backend fails before or after the work is done. The work that a role had started when it died may be done or not.
func (sv *servers) flushDatabase(d *databaseRole) {
	w := sv.w
	w.net.route(d.participant, d.out.Messages)
	d.out.Reset()
	for _, work := range d.state.Work() {
		takes, unanswered := w.town.strain(&work)
		w.after(max(takes, sv.silence-w.now)+w.delay()+w.within(8*ms), func() {
			ctx := context.Background()
			fails := unanswered || sv.unreliable() && w.rand.IntN(40) == 0
			if unanswered {
				sv.backend.Fail(database.ErrUnavailable)
			} else if fails && w.rand.IntN(4) == 0 {
				sv.backend.losesCommit = true
			} else if fails {
				w.count.DatabaseAway++
				if w.rand.IntN(2) == 0 {
					work.Run(ctx, sv.backend) // it was done, and its result is lost
				}
				sv.backend.Fail(database.ErrUnavailable)
			}
			if d.gone {
				sv.failover = failover{}
			}
			if d.gone && w.rand.IntN(2) == 0 {
				sv.backend.Fail(nil)
				sv.backend.losesCommit = false
				return
			}
			sv.refuseWrites()
			if !fails && !sv.refusing && work.Kind == database.WorkBatch {
				sv.failover.perhaps(sv, d)
			}
			m := work.Run(ctx, sv.backend)
			sv.backend.Fail(nil)
			sv.backend.losesCommit = false
			worked, _ := m.Body.(*wire.DBWorked)
			sv.failover.sure(d, !fails && !sv.refusing && work.Kind == database.WorkBatch && worked.Code == wire.CodeOK)
			if d.gone {
				return
			}
			w.steps++
			w.record("", "backend", d.name, m)
			_ = d.state.Step(m, &d.out)
			_ = d.state.Step(w.tickOf(d.participant), &d.out)
			sv.flushDatabase(d)
		})
	}
}

// unreliable reports whether the database fails at random.
func (sv *servers) unreliable() bool { return !sv.w.mild && (sv.w.town == nil || sv.w.town.rough) }

// refuseWrites sometimes makes the database read-only for a while.
func (sv *servers) refuseWrites() {
	w := sv.w
	if !sv.unreliable() || sv.refusing || w.rand.IntN(150) != 0 {
		return
	}
	w.count.DatabaseRefuses++
	sv.refusing = true
	sv.backend.Refuse([]error{database.ErrReadOnly, database.ErrFull}[w.rand.IntN(2)])
	w.after(w.within(3*second), sv.takeWrites)
}

func (sv *servers) takeWrites() {
	sv.refusing = false
	sv.backend.Refuse(nil)
}

// newID returns the id of a new State or agent.
func (sv *servers) newID() do.ID {
	sv.made++
	return do.WellKnown(10_000 + sv.made)
}

func (sv *servers) buildShard(i int) error {
	parts := sv.shards[i]
	sv.takeWrites() // a State starts only on a database that takes writes
	epoch, err := sv.backend.RaiseEpoch(context.Background(), parts)
	if err != nil {
		return err
	}
	id := sv.newID()
	state, err := stateserver.New(sv.configOf(id, parts, epoch))
	if err != nil {
		return err
	}
	w := sv.w
	s := &shard{place: i, epoch: epoch, state: state, log: stateserver.NewLog(state)}
	s.participant = w.net.join(w.name(id, fmt.Sprint("state", i+1, ".")), i > 0, func(m wire.Message) { sv.stepShard(s, m) })
	s.history, sv.states[i] = &history{arrived: map[uint64]uint64{}}, s
	s.log.Start()
	_ = s.log.Step(w.tickOf(s.participant))
	sv.flushShard(s)
	return nil
}

func (sv *servers) configOf(id do.ID, partitions []do.Partition, epoch uint32) stateserver.Config {
	return stateserver.Config{
		Instance: id, Partitions: partitions, Epoch: epoch, AnswerTimeout: 2 * time.Second, CallTimeout: 2 * time.Second, LastWord: 2 * time.Second,
		ReportInterval: sv.w.opts.ReportEvery,
	}
}

// stepShard passes one message to a State. It checks, for a sample of them, that a refused message changes nothing.
func (sv *servers) stepShard(s *shard, m wire.Message) {
	w := sv.w
	if s.paused {
		s.inbox = append(s.inbox, m)
		return
	}
	if s.log.Repeated(&m) {
		return
	}
	// The answer to a lone set of latest fields does not wait for its record. So a promoted standby may answer one again, but only once.
	each, tick := m.Body.(*wire.SetEach)
	set, ok := m.Body.(*wire.SetFields)
	inherited := s.had != nil && m.Stamp.Number > s.had[m.Stamp.Sender]
	if inherited {
		s.had[m.Stamp.Sender] = m.Stamp.Number
	}
	if m.Stamp.Number > s.history.arrived[m.Stamp.Sender] || m.Stamp.Sender == 0 || inherited && (ok && set.Latest || tick) {
		s.history.arrived[m.Stamp.Sender] = max(m.Stamp.Number, s.history.arrived[m.Stamp.Sender])
		w.ledger.arrived(s.participant, m)
	}
	if tick {
		w.countLane(s, m.From, each, inherited)
	}
	var before [32]byte
	watched := w.rand.IntN(16) == 0
	if watched {
		before = digestOf(s.state)
	}
	err := s.log.Step(m)
	if err != nil {
		w.count.Refused++
		if watched && before != digestOf(s.state) {
			w.problem("%s changed by a message that it refused: %v: %v", s.name, m, err)
		}
	}
	sv.flushShard(s)
}

func (sv *servers) buildAgent(i int) error {
	w := sv.w
	id := sv.newID()
	name := w.name(id, fmt.Sprint("agent", i+1, "."))
	a := &agent{born: w.now, w: w, place: i, id: id, heard: heardOf{w: w, stays: map[do.ID]heardAt{}}}
	cfg := clientagent.Config{
		Instance: id, Address: addr(i), Heartbeat: 4 * time.Second, OpeningTimeout: 1500 * time.Millisecond, History: 2 * time.Second,
		AliasRest: 300 * time.Millisecond, Interests: w.policy, RequestTimeout: 3 * time.Second, CallTimeout: 2 * time.Second,
		WriteStall: 2 * time.Second, Linger: 1500 * time.Millisecond, Behind: 4 << 10, Backlog: 2 << 10,
	}
	if w.town != nil {
		cfg = clientagent.Config{Instance: id, Address: addr(i), Daemon: nodeOf(len(w.net.all)), Linger: time.Duration(linger)}
		cfg.Interests = clientagent.InterestAny // the residents of forests and mines look into every zone
	}
	if w.opts.Handovers {
		cfg.Daemon = nodeOf(len(w.net.all))
	}
	if w.opts.Crowds {
		cfg.Budget, cfg.FindBudgets = i%2*wire.MinBudget, true
	}
	if w.opts.Beats {
		cfg.BeatAbove = 1
	}
	var err error
	if a.state, err = clientagent.New(cfg); err != nil {
		return err
	}
	a.conns, a.lines = map[do.ID]*conn{}, map[do.ID]*line{}
	a.participant = w.net.join(name, true, func(m wire.Message) {
		if w.town != nil {
			a.step(m)
			a.noteClaim(m)
			return
		}
		a.heard.observe(m)
		a.takes(m)
		judge := a.passesOn(m)
		a.step(m)
		judge()
		a.noteClaim(m)
		a.noteVisit(m)
	})
	if w.hasHeirs() {
		a.estate, a.cables = &estate{epochs: map[do.Channel]uint64{}}, map[do.ID]*cable{}
	}
	sv.agents[i], sv.everyAgent = a, append(sv.everyAgent, a)
	a.state.Start(&a.out)
	a.tick()
	return nil
}

func (sv *servers) tick() {
	w := sv.w
	for _, s := range sv.states {
		if s.gone {
			continue
		}
		if !s.paused {
			tick, next, held := w.tickOf(s.participant), s.state.Next(), s.log.Held()
			if _ = s.log.Step(tick); s.log.Held() > held && (next == 0 || next > s.latest) {
				w.problem("%s: a tick does what Next did not announce (%d)", s.name, next-w.now)
			}
		}
		sv.protect(s)
		sv.flushShard(s)
	}
	if !sv.db.gone {
		_ = sv.db.state.Step(w.tickOf(sv.db.participant), &sv.db.out)
		sv.flushDatabase(sv.db)
	}
	for _, a := range sv.agents {
		if !a.gone {
			a.tick()
		}
	}
}

// killAgent kills an agent and all its connections, and starts another one after a while. It never leaves the cluster without an
// agent.
func (sv *servers) killAgent(i int) {
	w := sv.w
	a := sv.agents[i]
	if a.gone || slices.ContainsFunc(sv.agents, func(other *agent) bool { return other.gone }) {
		return
	}
	w.count.AgentsDied++
	w.net.dies(a.participant, w.town.killed(a))
	for _, c := range w.clients {
		if c.line != nil && c.line.agent == a {
			c.line.breakDown()
		}
	}
	sv.replaceAgent(i)
}

// replaceAgent starts another agent after a while.
func (sv *servers) replaceAgent(i int) {
	sv.again(second, func() {
		if err := sv.buildAgent(i); err != nil {
			sv.w.problem("agent %d: %v", i+1, err)
		}
	})
}

// killState kills a State and all objects of its partitions, and starts another one after a while. Only one State is missing at
// a time.
func (sv *servers) killState(i int) {
	switch {
	case sv.single:
		sv.killDaemon()
	case !sv.lacksState():
		sv.loseState(i)
	}
}

func (sv *servers) lacksState() bool {
	return slices.ContainsFunc(sv.states, func(s *shard) bool { return s.gone })
}

// killMachine kills what one daemon of several may have: up to two States, and the database role.
func (sv *servers) killMachine() {
	w := sv.w
	if sv.lacksState() {
		return
	}
	if len(sv.states) == 1 && w.chance(50) {
		sv.killState(0)
		return
	}
	for _, i := range w.rand.Perm(len(sv.states))[:w.rand.IntN(len(sv.states))] {
		sv.loseState(i)
	}
	if w.chance(60) {
		sv.killDatabase()
	}
}

func (sv *servers) loseState(i int) {
	w, s := sv.w, sv.states[i]
	if s.protected() && w.chance(40) {
		sv.failOver(s)
		return
	}
	if s.standby != nil {
		w.net.retire(s.standby.participant)
	}
	w.count.StatesDied++
	w.diaries.noteUnwritten(s)
	w.net.kill(s.participant)
	for _, id := range slices.Concat(w.ids, w.posts, w.spies) {
		if slices.Contains(sv.shards[i], id.Partition()) {
			w.told.gone(id)
			delete(w.watch.present, id)
		}
	}
	sv.statesLost = w.now
	sv.again(second, func() {
		if err := sv.buildShard(i); err != nil {
			w.problem("state %d: %v", i+1, err)
			return
		}
		sv.statesLost = w.now
		w.net.came(sv.states[i].participant)
	})
}

// killDatabase kills the database role, and starts another one with the same backend after a while.
func (sv *servers) killDatabase() {
	w := sv.w
	if sv.db.gone {
		return
	}
	w.count.DatabasesDied++
	w.count.TradesInDoubt += w.trades.open()
	w.net.kill(sv.db.participant)
	sv.again(400*ms, func() {
		if err := sv.buildDatabase(); err != nil {
			w.problem("database: %v", err)
		}
	})
}

// killDaemon kills all servers and the director at once, like the death of the only daemon of a cluster. Post-removes are lost.
// After a while another daemon starts with the same database, which AIs notice sooner or later.
func (sv *servers) killDaemon() {
	w := sv.w
	if sv.down {
		return
	}
	w.count.DaemonsDied++
	w.count.StatesDied += len(sv.states)
	w.count.AgentsDied += len(sv.agents)
	w.count.DatabasesDied++
	w.count.TradesInDoubt += w.trades.open()
	sv.down = true
	w.record("the daemon dies", "", "", wire.Message{})
	for _, p := range w.net.all {
		if !p.gone {
			w.net.silence(p, 0)
		}
	}
	for _, p := range w.net.all {
		p.gone, p.will = true, nil
	}
	for _, s := range sv.states {
		w.diaries.noteUnwritten(s)
	}
	w.net.table, w.net.transits, w.net.orphans = messagedirector.NewTable(w.rand.Uint64()), nil, nil
	for _, id := range slices.Concat(w.ids, w.posts, w.spies) {
		w.told.gone(id)
		delete(w.watch.present, id)
	}
	w.watch.openings, w.tool.wilds = nil, nil
	clear(w.departed.tied)
	for _, c := range w.clients {
		if c.line != nil {
			c.line.breakDown()
		}
	}
	for _, a := range w.processes() {
		if a != nil {
			old := a.part
			w.after(w.within(600*ms), a.away)
			w.after(w.within(second), func() { a.joinAgain(old) })
		}
	}
	w.after(w.within(800*ms), func() {
		sv.down = false
		if err := sv.build(); err != nil {
			w.problem("daemon: %v", err)
		}
	})
}

// again starts a server after a while, unless the whole daemon dies before.
func (sv *servers) again(d int64, build func()) {
	w := sv.w
	daemons := w.count.DaemonsDied
	w.after(w.within(d), func() {
		if w.count.DaemonsDied == daemons {
			build()
		}
	})
}
