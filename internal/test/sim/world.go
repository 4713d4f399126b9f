package sim

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/uberdog/sessions"
	"github.com/otpd/otpd/wire"
)

// world is one simulated cluster.
type world struct {
	town       *town        // nil, except in RunTown
	dungeons   []*dungeon   // see Options.Dungeons
	spies      []do.ID      // see Options.Secrets
	leaks      *leaks       // nil without Options.Secrets
	swept      sweeps       // of dead AIs' objects
	befriended map[tie]bool // the objects that each session was ever meant to watch

	calendar
	dice
	trace
	opts  Options
	steps int

	net network
	servers
	tool       tool
	schema     *do.Schema // of the cluster: the game's, and more
	ais        []*process // by place; one that died is replaced
	keepers    keepers
	clients    []*player
	game       *do.Registry
	tickedGame *do.Registry // with tickedAvatarAI
	running    *actor       // the actor whose repository is running

	ids     []do.ID        // of everything that was made or is to be made, in this order
	stored  []do.ID        // what the database has
	erased  []do.ID        // objects whose row was deleted
	erasing map[do.ID]bool // objects whose row may have been deleted
	tied    map[tie]bool   // session objects
	places  map[do.ID]bool

	posts   []do.ID // of all that AIs put back
	lives   uint64  // of posts, in all
	living  map[do.ID]uint64
	coffers []*coffers
	diaries diaries

	policy  clientagent.InterestPolicy
	playing bool
	mild    bool // from the end of play on: no delays and no losses

	ledger   ledger
	watch    situations
	told     chronicle
	tellings tellings
	strides  strides
	trades   trades
	asks     asks
	departed departed
	doors    doors
	count    Counters

	established map[do.Channel]bool // with Early: the sessions that a login has tried to establish
}

// dice makes all random decisions of a run.
type dice struct {
	rand  *rand.Rand
	words uint64 // number of words that were made up
}

// tie is an object that was tied to the life of a session.
type tie struct {
	session do.Channel
	id      do.ID
}

// The size of a world.
const (
	partitions = 4
	aiCount    = 3
	agentCount = 2
)

// emptyWorld returns a world without a game and without servers.
func emptyWorld(seed uint64, opts Options) *world {
	w := &world{
		opts: opts, dice: dice{rand: rand.New(rand.NewPCG(seed, 0x6f747064))}, playing: true,
		tied:   map[tie]bool{},
		places: map[do.ID]bool{}, living: map[do.ID]uint64{},
	}
	w.now = epoch
	w.trace = trace{clock: &w.calendar, hash: sha256.New(), named: map[string]int{}, names: map[do.ID]string{gateID: "gate", sessions.ID(): "door"}}
	w.swept = sweeps{ordered: map[do.Channel]int64{}, objects: map[do.ID]bool{}}
	w.net = network{w: w, table: messagedirector.NewTable(seed), lost: map[*participant]*wire.LinkLost{}}
	w.established = map[do.Channel]bool{}
	w.servers.w, w.asks.w, w.ledger.w, w.watch.w, w.keepers.w, w.watch.present = w, w, w, w, w, map[do.ID]presence{}
	w.doors = doors{w: w, open: w.chance(50), visits: map[do.Channel]*visit{}, ended: map[do.Channel]*participant{}}
	w.told = chronicle{w: w, lands: map[do.ID]timeline[land]{}, stays: map[do.ID]timeline[do.Location]{}, died: map[do.ID]int64{}, moved: map[do.ID]do.Version{}}
	w.tellings = tellings{w: w, class: map[do.ID]*do.Class{}, list: map[slot][]string{}, owned: map[do.Channel]map[do.ID]bool{}, plans: map[planIn]bool{}}
	w.departed, w.strides = newDeparted(), strides{}
	w.diaries = diaries{w: w, stocked: map[do.ID]bool{}}
	w.erasing = map[do.ID]bool{}
	w.trades = trades{w: w, byTx: map[do.ID]*trade{}, byNumber: map[uint64]*trade{}, questions: map[question]*trade{}}
	w.tool = tool{world: w, wild: map[string][]wild{}, wildClass: map[do.ID]string{}}
	return w
}

func newWorld(seed uint64, opts Options) (*world, error) {
	w := emptyWorld(seed, opts)
	var err error
	if w.tickedGame, err = w.registry(true); err != nil {
		return nil, err
	}
	if w.game, err = w.registry(false); err != nil {
		return nil, err
	}
	if w.schema, err = do.ParseSchema([]byte(w.tool.grow(string(w.game.Schema().Text())))); err != nil {
		return nil, fmt.Errorf("sim: random schema: %w", err)
	}
	w.trace.schema = w.schema
	w.policy = pick(w, []clientagent.InterestPolicy{
		clientagent.InterestAny, clientagent.InterestAny, clientagent.InterestAny, clientagent.InterestVisible, clientagent.InterestPermitted,
	})
	if opts.Secrets {
		w.leaks = newLeaks(w)
	}
	if opts.Dungeons || opts.Secrets || opts.crowded() {
		w.policy, w.befriended = clientagent.InterestAny, map[tie]bool{}
	}
	w.tellings.bySerial = map[slot][]numberedValue{}
	w.tellings.drifted = map[uint32]bool{}
	w.drawShards(seed, opts.Shards)
	if err := w.build(); err != nil {
		return nil, fmt.Errorf("sim: build the cluster: %w", err)
	}
	return w, nil
}

// build makes the servers, then lets AIs and clients come.
func (w *world) build() error {
	w.backend = &witness{Memory: database.NewMemory(), w: w}
	w.backend.Constrain(w.constraint)
	w.states, w.agents = make([]*shard, len(w.shards)), make([]*agent, agentCount)
	if err := w.servers.build(); err != nil {
		return err
	}
	w.trace.names[toolChannel.ID] = "tool"
	for i := range aiCount {
		w.ais = append(w.ais, nil)
		w.after(w.within(50*ms)+80*ms, func() { w.startAI(i) })
	}
	w.keepers.build()
	w.tool.offerSchema()
	for i := range 8 + w.rand.IntN(9) {
		c := &player{actor: actor{w: w, place: i, name: fmt.Sprint("client", i+1)}}
		c.player = c
		w.clients = append(w.clients, c)
		if !w.opts.Payments {
			w.after(300*ms+w.within(second), func() { c.dial() })
		}
	}
	w.every(25*ms, w.servers.tick)
	w.every(25*ms, w.tickRepositories)

	rarer := int64(1)
	if w.opts.Handovers {
		rarer = 3 // or few sessions would live long enough
		w.every(700*ms, w.placeAIs)
	}
	if !w.single {
		w.every(rarer*500*ms, w.moveSome)
	}
	if !w.opts.Calm {
		w.every(rarer*450*ms/int64(w.opts.Rough), w.disturb)
		w.every(rarer*150*ms/int64(w.opts.Rough), w.breakLine)
	}
	return nil
}

// every calls f repeatedly, at slightly varying intervals, until the world ends.
func (w *world) every(d int64, f func()) {
	w.after(d/2+w.within(d), func() {
		f()
		w.every(d, f)
	})
}

// tickOf is a tick of the participant's clock.
func (w *world) tickOf(p *participant) wire.Message {
	p.latest = max(p.latest, w.now+p.skew)
	return wire.Message{Body: &wire.Tick{Unix: w.now + p.skew}}
}

func (w *world) tickRepositories() {
	for _, a := range w.ais {
		if a != nil {
			a.run(func() { a.ai.Tick(w.now + a.part.skew) })
		}
	}
	w.keepers.tick()
	for _, c := range w.clients {
		if c.client != nil && c.busy <= w.now {
			c.run(func() { c.client.Tick(w.now) })
			c.afterInput()
			c.stayConnected()
		}
	}
}

// within returns a random duration below most.
func (d *dice) within(most int64) int64 { return d.rand.Int64N(most) }

// chance returns true with a probability of percent/100.
func (d *dice) chance(percent int) bool { return d.rand.IntN(100) < percent }

// delay returns a random delay for a message: usually below a few milliseconds, sometimes long.
func (w *world) delay() int64 {
	switch n := w.rand.IntN(100); {
	case w.mild || n < 60:
		return 50_000 + w.within(ms)
	case n < 96:
		return w.within(8 * ms)
	}
	return w.within(80 * ms)
}

// play runs the world until there were enough steps.
func (w *world) play() {
	for w.steps < w.opts.Steps && len(w.problems) == 0 {
		w.step()
	}
	w.playing, w.mild = false, true
}

// quietFor is how long the world runs after the actors have stopped: longer than every timeout.
const (
	quietFor       = 17 * second
	afterwordAfter = 3 * second
)

// calm lets the world come to rest.
func (w *world) calm() {
	w.after(afterwordAfter, w.afterword)
	w.after(afterwordAfter, w.doors.knock)
	for end := w.now + quietFor; w.now < end && len(w.problems) == 0; {
		w.step()
	}
	for n := 0; n < 3000 && (w.net.underWay() > 0 || w.asking() || w.writing()) && len(w.problems) == 0; n++ {
		w.step() // a process that waits for a role asks now and then, and so does a player whom nobody lets in
	}
}

// asking reports whether a client waits for an answer. In a new session it asks again and again for interests whose parent is missing.
func (w *world) asking() bool {
	opening := func(h *clientcore.Handle) bool {
		done, _ := h.Done()
		return !done && !h.Closed()
	}
	return slices.ContainsFunc(w.clients, func(c *player) bool {
		return c.client != nil && (!c.client.Quiet() || slices.ContainsFunc(c.client.Handles(), opening))
	})
}

// writing reports whether the database has something to write.
func (w *world) writing() bool { return !w.servers.db.state.Idle() }

// processes returns the AIs and the keepers; one that died is nil.
func (w *world) processes() []*process { return slices.Concat(w.ais, w.keepers.list[:]) }

// close closes the repositories, so that no coroutine is left behind.
func (w *world) close() {
	w.playing = false
	for _, a := range w.processes() {
		if a != nil {
			a.generated = -1
			a.run(func() { a.ai.Close() })
		}
	}
	for _, c := range w.clients {
		if c.client != nil {
			c.run(func() { c.client.Close() })
		}
	}
}

// counters returns the counters of the world, together with those of its agents.
func (w *world) counters() Counters {
	c := w.count
	for _, a := range w.everyAgent {
		s := a.state.Stats()
		c.AliasesReused += int(s.AliasesReused)
		c.Repairs += int(s.Repairs + s.Gaps)
		c.Pauses += int(s.Pauses)
		c.Beats += int(s.BeatFlushes)
		c.OverBudget += int(s.OverBudget)
		c.HandedOver += int(s.Followed)
		c.Returns += int(s.Returns)
		for _, e := range s.Ejects {
			c.Ejects += int(e.Count)
		}
		if s.Panics > 0 {
			w.problem("%s caught a panic: %s", a.name, s.LastPanic)
		}
	}
	return c
}
