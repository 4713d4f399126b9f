package courier

import (
	"cmp"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

const (
	// claimEvery is how often a dispatcher says that it is one.
	claimEvery = time.Second
	// claimLasts is how long other processes leave the class to it after that.
	claimLasts = 3 * time.Second
	// firstLook is how long a new process listens before it dispatches. It may not be needed.
	firstLook = 50 * time.Millisecond

	// maxVisits is how many targets of one class are served at once. Together with pageBudget it limits the work
	// between two ticks.
	maxVisits = 32
	// maxWaitingVisits is how many targets wait in memory. Sweeps find the others again.
	maxWaitingVisits = 1 << 16
)

// Courier sends and delivers the durable messages of one AI process. It belongs to the loop of its State.
type Courier struct {
	repo *repository.State
	host Host
	cfg  Config

	since   int64           // when it started; 0: it has not, or the game declares no message
	known   map[string]bool // the kinds for which it has a method, as in "Hero.Pay"
	queues  map[string]*classQueue
	ordered []*classQueue // by name
	visits  map[do.ID]*visit
	running int               // visits that have started
	notices *wire.MessagesDue // in the outbox, so that more can be added; nil: there is none

	sent     sequence
	nextWake int64 // when the next zone may be woken
	failures failures
	missing  map[do.ID]bool // messages that a handler has tried to cancel, and that are gone

	// Counts can be read on any goroutine.
	Counts Counts
}

// classQueue is the work for the messages that one class declares.
type classQueue struct {
	class   string
	methods int // how many of them have an On method here

	leader      do.Channel // the dispatcher, if that is another process
	leaderUntil int64      // when its claim ends

	fresh   []*visit // for messages that were just sent. They go first
	backlog []*visit // for those that a sweep has found
	running int
	sweep   sweep
}

// New returns a Courier that can send messages. It delivers none before Start.
func New(repo *repository.State, host Host, cfg Config) *Courier {
	return &Courier{repo: repo, host: host, cfg: cfg}
}

// Start begins to deliver durable messages, if the game declares any. It is called when the game is ready.
func (c *Courier) Start() {
	game := c.repo.Config.Registry
	if game == nil || messagerow.ClassIn(game.Schema()) == nil || c.repo.Scheduler.Closed.Load() {
		return
	}

	c.since = c.repo.Now()
	c.queues, c.visits = make(map[string]*classQueue), make(map[do.ID]*visit)
	c.known = make(map[string]bool)
	for _, class := range game.Schema().Classes() {
		b := game.Behaviour(class.Name(), c.repo.Config.Side)
		if b == nil {
			continue
		}
		for _, m := range messagekind.MethodsOf(b) {
			c.learn(m.Kind)
		}
	}

	c.Join()
	c.repo.Timers.Add(c.repo.Now()+int64(firstLook), int64(claimEvery), c.tick)
}

// learn notes that this process has a method for a kind, under its present and earlier names.
func (c *Courier) learn(kind *messagekind.Kind) {
	for _, class := range []string{kind.Class, kind.ClassWas} {
		for _, name := range []string{kind.Name, kind.Was} {
			if class != "" && name != "" && !c.known[class+"."+name] {
				c.known[class+"."+name] = true
				c.queue(class).methods++
			}
		}
	}
}

// queue returns the queue of a class.
func (c *Courier) queue(class string) *classQueue {
	q := c.queues[class]
	if q == nil {
		q = &classQueue{class: class}
		c.queues[class] = q
		c.ordered = append(c.ordered, q)
		slices.SortFunc(c.ordered, func(x, y *classQueue) int { return cmp.Compare(x.class, y.class) })
	}
	return q
}

// Join subscribes to the other couriers, also at a new director.
func (c *Courier) Join() {
	if c.since != 0 {
		c.host.SendNow(do.Control(do.RoleDirector), &wire.AddChannels{Channels: []do.Channel{wire.CouriersChannel()}})
		c.claim()
	}
}

// tick runs once in claimEvery.
func (c *Courier) tick() {
	if !c.works() {
		return
	}

	c.claim()
	for _, q := range c.ordered {
		c.sweepIfDue(q)
	}
	c.reviewFailures()
}

// works reports whether the process may begin to deliver something.
func (c *Courier) works() bool {
	return c.since != 0 && c.host.Works() && c.rowClass() != nil
}

// rowClass returns the cluster's class of messages, or nil.
func (c *Courier) rowClass() *do.Class { return messagerow.ClassIn(c.repo.ClusterSchema) }

// dispatches reports whether this process is the dispatcher of a class. For a moment there may be several.
func (c *Courier) dispatches(q *classQueue) bool {
	return q.methods > 0 && q.leaderUntil <= c.repo.Now() && !c.cfg.Guest
}

// courierProtocol is the first bus protocol with Dispatching and MessagesDue.
const courierProtocol = 5

// tell sends something to the other couriers. With an older daemon, each of them relies on its own sweeps.
func (c *Courier) tell(b wire.Body) {
	if c.repo.Shards.Since(courierProtocol) {
		c.host.SendNow(wire.CouriersChannel(), b)
	}
}

// claim tells the other couriers which classes this one dispatches.
func (c *Courier) claim() {
	b := &wire.Dispatching{Since: c.since}
	for _, q := range c.ordered {
		if c.dispatches(q) {
			b.Classes = append(b.Classes, wire.DispatchedClass{Name: q.class, Methods: uint32(q.methods)})
		}
	}
	if len(b.Classes) > 0 {
		c.tell(b)
	}
}

// Resign lets others take over at once.
func (c *Courier) Resign() {
	if c.since != 0 {
		c.tell(&wire.Dispatching{Since: c.since})
	}
}

// ReceiveClaim leaves classes to a better dispatcher, and answers a worse one.
func (c *Courier) ReceiveClaim(from do.Channel, b *wire.Dispatching) {
	if from == c.host.Channel() || !c.works() {
		return
	}

	for _, q := range c.ordered {
		if q.leader == from {
			q.leaderUntil = 0
		}
	}

	answer := len(b.Classes) == 0
	for _, class := range b.Classes {
		q := c.queue(class.Name)
		rank := cmp.Or(
			cmp.Compare(q.methods, int(class.Methods)), cmp.Compare(b.Since, c.since), from.Compare(c.host.Channel()),
		)
		if rank < 0 {
			q.leader, q.leaderUntil = from, c.repo.Now()+int64(claimLasts)
		}
		answer = answer || c.dispatches(q)
	}
	if answer {
		c.claim()
	}
}

// notify tells the other couriers of a target. Those of one round leave together.
func (c *Courier) notify(t wire.DueTarget) {
	const most = 1024
	if c.notices == nil || len(c.notices.Targets) == most {
		c.notices = new(wire.MessagesDue)
		c.tell(c.notices)
	}
	c.notices.Targets = append(c.notices.Targets, t)
}

// EndRound is called when the host's output has left, so that no notice is added to what is gone.
func (c *Courier) EndRound() { c.notices = nil }

// announce tells all couriers, this one included, that a message is due at a time.
func (c *Courier) announce(target do.ID, class string, at int64) {
	now := c.repo.Now()
	if !c.works() || at > now+int64(2*sweepEvery) { // a sweep will see it coming
		return
	}

	t := wire.DueTarget{DO: target, Class: class}
	if at > now {
		t.At = at
	}
	c.notify(t)
	c.expect(t)
}

// ReceiveNotices takes in what another courier, or an operator, has announced.
func (c *Courier) ReceiveNotices(from do.Channel, b *wire.MessagesDue) {
	if from == c.host.Channel() || !c.works() {
		return
	}
	for _, t := range b.Targets {
		c.expect(t)
	}
}

// expect does this process's part for a message that is due, or will be soon.
func (c *Courier) expect(t wire.DueTarget) {
	q := c.queue(t.Class)
	switch {
	case t.At > c.repo.Now():
		c.sweepAt(q, t.At)
	case c.repo.Objects[t.DO].TakesMessages(), c.dispatches(q) && !t.Found:
		c.enqueue(q, t.DO, t.Found)
	}
}

// enqueue has a target visited. found says that a sweep has found its message.
func (c *Courier) enqueue(q *classQueue, target do.ID, found bool) {
	v := c.visits[target]
	isNew := v == nil
	if isNew && len(c.visits) >= maxWaitingVisits {
		return
	}
	if isNew {
		v = &visit{c: c, target: target, queue: q}
		c.visits[target] = v
	}
	v.again = true
	v.forward = v.forward || found

	switch {
	case v.started:
	case !found && !v.fresh: // it may be in the backlog, too
		v.fresh = true
		v.queue.fresh = append(v.queue.fresh, v)
	case isNew:
		q.backlog = append(q.backlog, v)
	}
	c.startVisits(v.queue)
}

// startVisits starts as many of the waiting visits of a class as may run.
func (c *Courier) startVisits(q *classQueue) {
	for q.running < maxVisits && len(q.fresh)+len(q.backlog) > 0 {
		list := &q.fresh
		if len(q.fresh) == 0 {
			list = &q.backlog
		}
		v := (*list)[0]
		(*list)[0], *list = nil, (*list)[1:]

		switch {
		case v.started:
		case c.works():
			v.start()
		default:
			v.started = true
			delete(c.visits, v.target)
		}
	}

	if len(q.backlog) == 0 {
		q.sweep.drained.Wake(c.repo)
	}
}
