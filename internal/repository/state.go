package repository

import (
	"context"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/wire"
)

// Config configures a State. It is read once.
type Config struct {
	// Registry has the game's classes and behaviours, and Side selects among the behaviours. Objects of unknown classes are
	// kept as values, without a Go object.
	Registry *do.Registry
	Side     do.Side
	// Random is the source of ids. It must be set where objects are created.
	Random func() uint64
	// Report receives errors that nobody waits for: of handlers, refused sets, and malformed values.
	Report func(err error)
	// Advise receives advice, most of it only in dev mode.
	Advise func(Advice)
	// Explain receives, in dev mode, why a handler runs again, with attributes for a log. nil: nobody is told.
	Explain func(text string, attrs ...any)
	// Timeout limits calls and requests whose context has no deadline. 0: 10 s.
	Timeout time.Duration
	// Recover makes a panic of a game's handler the handler's error (AIs). Otherwise it is not caught.
	Recover bool
	// Dev checks that objects are used on the loop only.
	Dev bool
	// Heard, if set, receives events of objects before their handlers run.
	Heard func(h Heard)
	// Now is the loop's clock. With it, deadlines of contexts from elsewhere are converted. nil: they are used as they are.
	Now func() int64
	// OnMachine converts a deadline by Now for libraries, which compare it with time.Now. nil: it is used as it is.
	OnMachine func(deadline int64) time.Time
	// Stopwatch returns the real time since some moment, to find slow handlers. Only Health depends on it. nil: none are found.
	Stopwatch func() time.Duration
	// Writing reports whether the output of an earlier tick is still being written on the processor that the next one needs. That one then
	// waits: otherwise ticks that nobody gets would take the time from those that somebody does. nil: never.
	Writing func() bool
	// PartLeast is how many objects are worth a part of a spread tick. 0: 250.
	PartLeast int
	// AlwaysSkims makes visits behave as they do once thousands have left large fields alone. Only tests set it.
	AlwaysSkims bool
	// Borrowing says when an AI sends the steps of an object straight to the agents.
	Borrowing Borrowing
}

// State is a repository without I/O: its objects, the requests that it has sent, and the game's handlers. It reads no clock
// and starts no goroutine that runs beside it. Its owner is the loop. AI and Client embed it and connect it to the outside:
// an AI exchanges messages with a director, a Client frames with an agent.
type State struct {
	loop.Timers
	Config        Config
	port          port
	ClusterSchema *do.Schema
	Objects       map[do.ID]*Object
	Limits        Limits // an AI's
	Builder       fields.MapBuilder
	ordinary      []FieldValue // of Builder: see splitOrdinary

	StateLosses uint64 // how often a State may have ended with changes that it had not written

	// Indexes of objects.
	byType    index[reflect.Type]        // those with a Go object
	found     map[reflect.Type][]*Object // results of ofType since byType has changed, by its type
	listings  Listings
	byZone    index[do.Location] // those that an AI sees, by their confirmed location
	places    places
	zones     map[do.ID]*parentZones // of those parents that have any which are not awake
	transits  index[do.ID]           // those in transit by themselves, by their parent
	near      near
	crossings crossings
	lastGrid  parsedGrid
	reveals   reveals

	SharedGrids map[do.ID]do.Grid // of the maps of which this AI has taken cells

	// Zones that sleep.
	hasPaged    atomic.Bool // it has run a paged parent; any goroutine may read it
	parked      parkedHandlers
	spills      spills
	halfSeen    halfSeen
	zoneClasses zoneClasses

	// Handlers.
	Scheduler     loop.Scheduler
	middleware    Middleware  // nil: there is none
	Spare         []*Handler  // to be used again
	spareInputs   []*inputRun // the same
	handlers      uint64      // number of handlers that began
	attached      uint64      // number of Go objects so far
	Arrivals      Arrivals
	Doubts        int  // objects in doubt
	LinksLost     int  // of these, objects whose link was lost
	inherited     int  // the sum of doubt.inherited
	deletions     int  // objects that this side is deleting, or whose parent was deleted
	InTransaction bool // the function of a transaction runs
	strays        strays
	variables     tracking.Snapshot // of the behaviours that the running handler has used: see starts.go
	inCallback    bool              // see callBack

	// Work that leaves.
	sessions  sessionsWork
	undecided []*Handler         // in no order: see handback.go
	releases  map[do.ID]*release // by their tops
	windDown  windDown
	cutOffAt  uint64 // the number of the last handler when the cluster was last lost

	spreads    []*spread
	ticked     []*Object  // memory for sendTick
	Phase      wire.Phase // of the running part of a spread tick, if agents are to gather its output
	TickCounts TickCounts
	StepCounts StepCounts
	// ParentsLoading counts the parents that are not paged and still lack children. It can be read on any goroutine.
	ParentsLoading atomic.Int64
	health         health
	Isolation      Isolation
	overload       overload
	retryLog       retryLog
	advised        map[string]bool
	warned         throttle.Limiter // of warnSeldom, by text

	// What was sent.
	Requests   Requests
	Writes     writes
	Shards     Shards // an AI's
	followUps  followUps
	leaveHooks leaveHooks
	LastWriter lastWriter // nil on clients

	MessageSender messagekind.Sender // the same
}

// port is what a State needs of the AI or Client around it.
type port interface {
	// SendWrite sends a write, which its answer will settle.
	SendWrite(w *Write)
	// SendCall sends a call of a field of o. Its answer goes to State.answer.
	SendCall(context uint32, o *Object, f *do.Field, arg []byte, deadline int64) error
	// Delivery says how far a message to a channel gets if it is sent now.
	Delivery(to do.Channel) loop.Delivery
	// AnswerCall answers a call from somebody else.
	AnswerCall(in *Incoming, reply wire.CallReply)
}

// Setup initializes what AI and Client have in common.
func (s *State) Setup(cfg Config, p port) {
	if cfg.Timeout <= 0 {
		cfg.Timeout = DefaultTimeout
	}
	if cfg.Report == nil {
		cfg.Report = func(error) {}
	}
	s.Config, s.port = cfg, p
	s.Objects, s.zones = make(map[do.ID]*Object), make(map[do.ID]*parentZones)
	s.byType, s.byZone = make(index[reflect.Type]), make(index[do.Location])
	s.Writes.held, s.Writes.rows = make(objectSet), make(map[do.ID]*Object)
	s.Writes.loans = loans{s: s, all: make(objectSet)}
	s.Writes.loans.port, _ = p.(borrower)
	s.Writes.turns.lines = make(map[line][]*Handler)
	s.leaveHooks.any = hasLeaveHook(cfg.Registry, cfg.Side)
	s.places, s.found = make(places), make(map[reflect.Type][]*Object)
	s.listings, s.advised = NewListings(cfg.Registry), make(map[string]bool)
	s.spills = make(spills)
	s.sessions.bySession = make(map[do.Channel]*sessionWork)
	s.parked = make(parkedHandlers)
	s.zoneClasses.spawned = make(map[string]bool)
	s.transits = make(index[do.ID])
	s.strays.classes, s.strays.changedByTicks = make(map[string]bool), make(map[string]bool)
	s.Requests.Open = make(map[uint32]any)
	s.Arrivals = make(Arrivals)
	s.health.s = s
	s.Isolation.s = s
	s.strays.s, s.Writes.s = s, s
	s.Writes.lanePort, _ = p.(laneSender)
	s.Scheduler.Init(&s.Timers, loop.Config{
		Timeout: cfg.Timeout, Dev: cfg.Dev, Now: cfg.Now, OnMachine: cfg.OnMachine, Around: s.health.run,
	})
}

// Schema returns the cluster's schema, nil before it is known.
func (s *State) Schema() *do.Schema { return s.ClusterSchema }

// Report passes on an error that nobody waits for.
func (s *State) Report(err error) {
	s.health.reported(err)
	s.callBack(s.Config.Report, err)
}

// Next returns when Tick has to be called at the latest, unix nanoseconds, or 0.
func (s *State) Next() int64 { return s.Scheduler.Next() }

// Do runs fn as a handler whose context is derived from parent, unless that has ended. done, if not nil, is called with the
// handler's error at its end.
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

	s.Writes.loans.reportAll() // a step may have started it, and must not be made again after a crash
	a.What, a.routine.Parent = TaskName, parent
	a.AtStart = parent.Value(atStartKey{}) != nil
	s.Spawn(a)
	s.Scheduler.Drain()
}

type atStartKey struct{}

// AtStart returns a parent for Do that sets Handler.AtStart.
func AtStart() context.Context { return context.WithValue(context.Background(), atStartKey{}, true) }

// Spawn queues a handler.
func (s *State) Spawn(a *Handler) { s.Scheduler.Enqueue(s.admit(a)) }

// admit gives a handler its number, and returns its start.
func (s *State) admit(a *Handler) loop.Runnable {
	a.s = s
	a.routine.Unhurried = a.Unhurried
	start := s.Scheduler.Admit(&a.routine, a)
	a.noteUndecided()
	a.joinSessionWork()
	return start
}

// Close ends all waits with ErrClosed, and their handlers with that. Handlers that have not begun do not run.
func (s *State) Close() {
	var doubted []loop.Runnable
	for _, o := range s.Sorted() {
		if o.Doubt != nil {
			doubted = append(doubted, o.Doubt.Queue...)
			o.Doubt.Queue = nil
		}
	}
	left := append(s.Scheduler.Close(), doubted...)
	s.closeParked()
	for _, r := range left {
		if a := handlerAt(r.Start); a != nil && a.After != nil {
			a.After(loop.ErrClosed)
		}
	}
	s.Writes.ReturnLoans()
	s.Timers = loop.Timers{}
	s.Writes.BookAll()
	for _, w := range RequestsOf[*Write](&s.Requests) {
		run, done := w.Run, w.Done
		w.Run, w.Done = nil, nil // a settled write has none
		err := ClosedError(w.Delivery)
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
		s.missParent(id)
		return nil
	}
	if o.Instance == nil || o.hidden() || (o.hiddenFromTick() && !s.running().uses(o)) {
		return nil
	}
	o.use()
	return o.Instance.Target()
}

// FindAll returns the Go objects for which want returns true, in the order of their ids. It looks at all objects, so it is for
// tests.
func (s *State) FindAll(want func(target any) bool) []any { return useAll(s.Sorted(), want) }

// FindAll returns the Go objects that are listed as a *T, in the order of their ids. Objects of other types cost nothing.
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
	return !o.Gone && o.Instance != nil && !o.UberDOG && !o.hiddenFromTick()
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

// Len returns the number of objects.
func (s *State) Len() int { return len(s.Objects) }

// Quiet reports whether no write is open, no object is in doubt, and no handler waits.
func (s *State) Quiet() bool {
	return s.Writes.AllAnswered() && s.Doubts == 0 && !s.IsSuspended(func(*Handler) bool { return true })
}

// Runs reports whether this side is the AI of an object. For a tick it is not while the object is in transit.
func (s *State) Runs(id do.ID) bool { return s.runs(id) && !s.Objects[id].hiddenFromTick() }

func (s *State) runs(id do.ID) bool {
	o := s.Objects[id]
	return o != nil && o.Runs
}

// Owns reports whether this side owns an object.
func (s *State) Owns(id do.ID) bool {
	o := s.Objects[id]
	return o != nil && o.Owned
}

// Shards is what an AI knows about which partitions share a State. Until a State has answered, each of its partitions
// counts as a shard of its own.
type Shards struct {
	Ask        func()          // sends AskShard
	partitions []partitionInfo // by number
	level      wire.Level      // the world's level, by the last State that has answered. All daemons read what any says
	answered   bool            // some State has
	doubted    bool            // see Doubt
}

type partitionInfo struct {
	shard do.Partition // the first partition of its State, if known
	known bool
	asked bool // since its State was last heard of
}

func (s *Shards) at(p do.Partition) *partitionInfo {
	if missing := int(p) + 1 - len(s.partitions); missing > 0 {
		s.partitions = append(s.partitions, make([]partitionInfo, missing)...)
	}
	return &s.partitions[p]
}

// Known reports whether the State of an object has answered AskShard.
func (s *Shards) Known(id do.ID) bool { return s.at(id.Partition()).known }

// Answered reports whether any State has answered AskShard.
func (s *Shards) Answered() bool { return s.answered }

// SurelySince reports whether the world has reached a level, so that the AI may send the forms that came with it. It
// reports false from a loss of the link until the next answer.
func (s *Shards) SurelySince(level wire.Level) bool {
	return s.answered && !s.doubted && s.level >= level
}

// Doubt notes that the link has gone. The next daemon may have a lower level, which only its answer tells.
func (s *Shards) Doubt() { s.doubted = true }

// Of returns a partition that stands for the shard of an object.
func (s *Shards) Of(id do.ID) do.Partition {
	if p := s.at(id.Partition()); p.known {
		return p.shard
	}
	return id.Partition()
}

// learn takes the answer of a State.
func (s *Shards) learn(b *wire.Shard) {
	s.answered, s.level = true, wire.Level(b.Protocol)
	s.doubted = false
	for _, p := range b.Partitions {
		*s.at(p) = partitionInfo{shard: b.Partitions[0], known: true}
	}
}

// Heard notes a message from the State of an object, and reports whether that State has to be asked. It may have started after the last
// question.
func (s *Shards) Heard(id do.ID) (ask bool) {
	p := s.at(id.Partition())
	ask, p.asked = !p.known && !p.asked, true
	return ask
}

// Forget forgets the partitions that have another host, which may belong to a world with other shards.
func (s *Shards) Forget(b *wire.LinkLost) {
	for p := range s.partitions {
		if b.Holds(do.NewID(do.Partition(p), 0, 0)) {
			s.partitions[p] = partitionInfo{}
		}
	}
}
