package aicore

import (
	"context"
	"reflect"
	"sync/atomic"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// State is the engine of an AI process: its objects, the game's handlers, and what it has asked the cluster. It is
// driven by Step and Tick, and TakeOutput returns what it wants to send. It does no I/O, reads no clock and starts no
// goroutine that runs beside it, so it works in a simulation as well as in a process. Its owner is the loop.
type State struct {
	env
	ac AIConfig

	// Its place in the cluster. Embedded parts have methods that games call.
	clusterLink
	role
	schemas  schemaSync
	trial    trial
	pool     pool
	reloads  reloads
	restorer restorer

	ready         bool // the schema is known
	onReady       []func()
	earlyMessages []wire.Message // wait for the schema, or for Begin
	asksLevel     bool           // the timer of awaitLevel is set

	StateLosses uint64        // how often a State may have ended with changes that it had not written
	ObjectsLost atomic.Uint64 // see lose; any goroutine may read it

	// Objects.
	creations
	takeovers
	Arrivals repository.Arrivals
	view     zoneView
	attached uint64 // number of Go objects so far

	LinksLost       int // of the objects in doubt, those whose link was lost
	inheritedDoubts int // the sum of doubt.inherited
	deletions       int // objects that this side is deleting, or whose parent was deleted

	// Indexes of objects.
	byType    index[reflect.Type]        // those with a Go object
	found     map[reflect.Type][]*Object // results of ofType since byType has changed, by its type
	listings  repository.Listings
	byZone    index[do.Location] // those in view, by their confirmed location
	near      near
	crossings crossings
	grids
	farGrids farGrids
	reveals  reveals

	// Stored objects that are loaded on demand.
	loads      map[loadRequest]*load
	loadFields loadFields

	// Zones that sleep.
	Zones  zones
	Waking waking
	parked parkedHandlers

	// Inputs, and the fast paths of steps.
	inputs playerInputs
	lane   lane
	loans  loans

	// Handlers.
	handlers
	turns         turns
	Limits        Limits
	middleware    Middleware // nil: there is none
	Spare         []*Handler // to be used again
	InTransaction bool       // the function of a transaction runs
	strays        strays
	variables     tracking.Snapshot // of the behaviours that the running handler has used: see starts.go
	Isolation     Isolation
	overload      overload

	// Ticks.
	spreads    []*spread
	ticked     []*Object // memory for sendTick
	TickCounts TickCounts

	// What is sent.
	transactions
	Builder     fields.MapBuilder
	ordinary    []repository.FieldValue // of Builder: see splitOrdinary
	Writes      writes
	followUps   followUps
	lastWrites  lastWrites
	unstored    unstored
	rowLoads    rowLoads
	substitutes substitutes

	// Work that leaves or arrives.
	leaving   leaving
	sessions  sessions
	transits  transits
	handBacks handBacks
	releases  releases
	draining  draining
	inherited inheritance
	arrivals  arrivals

	// Help for the game's author and for operators.
	retryLog retryLog
	mistakes mistakes

	// Packages on top of the engine.
	features []Feature
	courier  Courier
}

// New makes the engine of an AI. Start makes it join.
func New(cfg Config, ac AIConfig) *State {
	if cfg.Side == do.SideAny {
		cfg.Side = do.SideAI
	}
	if cfg.Timeout <= 0 {
		cfg.Timeout = repository.DefaultTimeout
	}
	if cfg.Report == nil {
		cfg.Report = func(error) {}
	}

	s := &State{env: env{Config: cfg}, ac: ac, courier: noCourier{}}
	s.initCluster()
	s.initObjects()
	s.initHandlers()
	s.initWrites()
	s.wireParts()
	return s
}

func (s *State) initCluster() {
	s.clusterLink = clusterLink{
		channel: do.AI(s.ac.Instance), uberdogs: make(map[do.ID]*Object), routes: make(map[do.ID]*route),
	}
	s.Shards.Ask = s.askShards
	s.schemas.s, s.trial.s, s.pool.s, s.reloads.s = s, s, s, s
	s.inherited.s, s.arrivals.s = s, s

	s.role = role{s: s, process: s.channel, early: make(map[do.ID][]wire.Message)}
	if s.ac.Role != "" {
		s.role.ai = RoleChannel(s.ac.Role)
		// Late answers to the process before are not for this one.
		s.Requests.Last = uint32(s.Config.Random()) & repository.MaxContext
	}
}

func (s *State) initObjects() {
	s.Objects = make(map[do.ID]*Object)
	s.Arrivals = make(repository.Arrivals)
	s.creations.s = s
	s.loads = make(map[loadRequest]*load)
	s.takeovers = takeovers{s: s, byRoot: make(map[do.ID]*takeover)}
	s.view = zoneView{
		watchesBelow: make(map[do.ID]*ordered.Set[*Watch]), openings: newOpenings(),
		s: s, watched: make(map[do.Location]*watched), watchedBelow: make(map[do.ID]int),
	}

	s.byType, s.found = make(index[reflect.Type]), make(map[reflect.Type][]*Object)
	s.listings = repository.NewListings(s.Config.Registry)
	s.byZone, s.places = make(index[do.Location]), make(places)
	s.SharedGrids, s.farGrids.byParent = make(map[do.ID]do.Grid), make(map[do.ID]*farGrid)
}

func (s *State) initHandlers() {
	cfg := &s.Config
	s.Scheduler.Init(&s.Timers, loop.Config{
		Timeout: cfg.Timeout, Dev: cfg.Dev, Now: cfg.Now, OnMachine: cfg.OnMachine, Around: s.health.run,
	})
	s.Scheduler.HoldBack = s.HoldBack

	s.strays = strays{s: s, classes: make(map[string]bool), changedByTicks: make(map[string]bool)}
	s.mistakes = mistakes{s: s, warned: make(map[*binding.Behaviour]bool)}
	s.health.env, s.handlers.s, s.Isolation.s = &s.env, s, s
	s.advised = make(map[string]bool)
}

func (s *State) initWrites() {
	s.Requests.Open = make(map[uint32]any)
	s.Writes = writes{s: s, held: make(objectSet), rows: make(map[do.ID]*Object)}
	s.turns.lines = make(map[line][]*Handler)

	s.transactions = transactions{
		s: s, parts: make(map[do.ID][]*transactionPart), requests: make(map[uint32]*transaction),
	}
	s.lastWrites = lastWrites{s: s, byID: make(map[do.ID]*objectWrites), words: make(map[do.ID]do.Version)}
	s.unstored, s.substitutes = make(unstored), make(substitutes)
}

// wireParts tells each part which others it uses.
func (s *State) wireParts() {
	e, link, handlers := &s.env, &s.clusterLink, &s.handlers
	s.grids.env = e

	s.Zones = zones{
		env: e, link: link, role: &s.role, grids: &s.grids, handlers: handlers, parked: &s.parked,
		byParent: make(map[do.ID]*parentZones), classes: zoneClasses{spawned: make(map[string]bool)},
	}
	s.Waking = waking{env: e, Zones: &s.Zones, parked: &s.parked, spills: make(spills)}
	s.parked = parkedHandlers{
		env: e, Zones: &s.Zones, Waking: &s.Waking, turns: &s.turns, byKey: make(map[any]map[*parking]struct{}),
	}

	s.loadFields = loadFields{
		env: e, link: link, load: s.loadThen,
		holders: make(objectSet), changed: make(objectSet), targets: make(map[do.ID]*loadTarget),
	}

	s.inputs = playerInputs{env: e, link: link, handlers: handlers, transits: &s.transits}
	s.lane = lane{env: e, link: link, reloads: &s.reloads, Writes: &s.Writes, loans: &s.loans}
	s.loans = loans{env: e, link: link, reloads: &s.reloads, role: &s.role, lane: &s.lane, all: make(objectSet)}

	s.leaving = leaving{
		env: e, link: link, role: &s.role, handlers: handlers, Zones: &s.Zones, Waking: &s.Waking,
		transits: &s.transits, sessions: &s.sessions, any: hasLeaveHook(s.Config.Registry, s.Config.Side),
	}
	s.sessions = sessions{env: e, link: link, Writes: &s.Writes, bySession: make(map[do.Channel]*sessionWork)}
	s.transits = transits{env: e, link: link, view: &s.view, byParent: make(index[do.ID])}
	s.handBacks = handBacks{env: e, link: link, role: &s.role, Writes: &s.Writes, keeps: s.ac.Keep}
	s.draining = draining{env: e, Writes: &s.Writes, handBacks: &s.handBacks}
	s.releases = releases{
		env: e, link: link, draining: &s.draining, transits: &s.transits, lane: &s.lane, loans: &s.loans,
		byTop: make(map[do.ID]*release),
	}
}

// Next returns when Tick has to be called at the latest, unix nanoseconds, or 0.
func (s *State) Next() int64 { return s.Scheduler.Next() }

// Do runs fn as a handler whose context is derived from parent, unless that has ended. done, if not nil, is called with
// the handler's error at its end.
func (s *State) Do(parent context.Context, fn func(ctx context.Context) error, done func(error)) {
	s.do(parent, &Handler{Task: fn, After: done})
}

// do is Do for a handler that has its Task, and may have After, a cause and a starter.
func (s *State) do(parent context.Context, a *Handler) {
	err := parent.Err() // the caller has given up
	if s.Scheduler.Closed.Load() {
		err = loop.ErrClosed
	}
	if err != nil {
		if a.After != nil {
			a.After(err)
		}
		return
	}

	s.loans.reportAll() // a step may have started it, and must not be made again after a crash
	a.What, a.routine.Parent = repository.TaskName, parent
	a.AtStart = parent.Value(atStartKey{}) != nil
	s.Spawn(a)
	s.Scheduler.Drain()
}

type atStartKey struct{}

// AtStart returns a parent for Do that sets Handler.AtStart.
func AtStart() context.Context { return context.WithValue(context.Background(), atStartKey{}, true) }

// handlers lets parts start handlers without reaching the State.
type handlers struct{ s *State }

// Spawn queues a handler.
func (hs *handlers) Spawn(a *Handler) { hs.s.Scheduler.Enqueue(hs.admit(a)) }

// admit gives a handler its number, and returns its start.
func (hs *handlers) admit(a *Handler) loop.Runnable {
	s := hs.s
	a.s = s
	a.routine.Unhurried = a.Unhurried
	start := s.Scheduler.Admit(&a.routine, a)
	a.joinParts()
	return start
}

// closeHandlers ends all waits with ErrClosed, and their handlers with that. Handlers that have not begun do not run.
func (s *State) closeHandlers() {
	var doubted []loop.Runnable
	for _, o := range s.Sorted() {
		if o.Doubt != nil {
			doubted = append(doubted, o.Doubt.Queue...)
			o.Doubt.Queue = nil
		}
	}
	left := append(s.Scheduler.Close(), doubted...)
	s.parked.close()
	for _, r := range left {
		if a := handlerAt(r.Start); a != nil && a.After != nil {
			a.After(loop.ErrClosed)
		}
	}
	s.loans.giveBackAll()
	s.Timers = loop.Timers{}
	s.lane.bookAll()
	for _, w := range repository.RequestsOf[*Write](&s.Requests) {
		run, done := w.Run, w.Done
		w.Run, w.Done = nil, nil // a settled write has none
		err := repository.ClosedError(w.Delivery)
		for _, f := range done {
			f(err)
		}
		if run != nil {
			run.dropStarts(&run.starts)
		}
		if run != nil && run.After != nil {
			run.After(err)
		}
	}
}

// Find returns the Go object of id, or nil if it is not here, not generated yet, or has none.
func (s *State) Find(id do.ID) any {
	o := s.Objects[id]
	if o == nil {
		s.transits.missParent(id)
		return nil
	}
	if o.Instance == nil || o.hidden() || (o.s.transits.hideFromTick(o) && !s.running().uses(o)) {
		return nil
	}
	o.use()
	return o.Instance.Target()
}

// FindAll returns the Go objects for which want returns true, in the order of their ids. It looks at all objects, so it
// is for tests.
func (s *State) FindAll(want func(target any) bool) []any { return useAll(s.Sorted(), want) }

// FindAll returns the Go objects that are listed as a *T, in the order of their ids. Objects of other types cost
// nothing.
func FindAll[T any](s *State) []*T {
	t := reflect.TypeFor[T]()
	list, ok := s.found[t] // a game loop asks in each tick
	if !ok {
		list = ofType[T](s)
		s.found[t] = list
	} else {
		checkList[T](s)
	}
	s.noteListing()
	return useAs[T](list)
}

// useAs is useAll for objects that do.As returns as a *T.
func useAs[T any](list []*Object) []*T {
	var all []*T
	for _, o := range list {
		if !o.findable() || o.hidden() {
			continue
		}
		if all == nil {
			all = make([]*T, 0, len(list))
		}
		o.use()
		t, _ := do.As[T](o.Instance.Target())
		all = append(all, t)
	}
	return all
}

// findable reports whether the object has a Go object that the game may find, unless it is hidden.
func (o *Object) findable() bool {
	return !o.Gone && o.Instance != nil && !o.UberDOG && !o.s.transits.hideFromTick(o)
}

// useAll returns the Go objects of a list that the game may find and wants, and adds them to the running handler.
func useAll(list []*Object, want func(target any) bool) (out []any) {
	for _, o := range list {
		if !o.findable() || !want(o.Instance.Target()) || o.hidden() {
			continue
		}
		o.use()
		out = append(out, o.Instance.Target())
	}
	return out
}

// StepCounts counts steps. Any goroutine may read the result.
func (s *State) StepCounts() *StepCounts { return &s.lane.StepCounts }

// Len returns the number of objects.
func (s *State) Len() int { return len(s.Objects) }

// Quiet reports whether no write is open, no object is in doubt, and no handler waits.
func (s *State) Quiet() bool {
	return s.Writes.AllAnswered() && s.Doubts == 0 && !s.IsSuspended(func(*Handler) bool { return true })
}

// Runs reports whether this side is the AI of an object. For a tick it is not while the object is in transit.
func (s *State) Runs(id do.ID) bool { return s.runs(id) && !s.transits.hideFromTick(s.Objects[id]) }

// Owns reports whether this side owns an object.
func (s *State) Owns(id do.ID) bool {
	o := s.Objects[id]
	return o != nil && o.Owned
}
