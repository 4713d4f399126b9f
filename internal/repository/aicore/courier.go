package aicore

import (
	"cmp"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// A durable message is a row (package messagerow). Its sender inserts it, and the transaction of its effect removes it.
// That alone makes it take effect once, however many processes try. Everything else here is about time and work:
//
//	couriersend.go    inserts the row, and tells all couriers when that is committed
//	courier.go        decides which process is the dispatcher of a class, and limits how much goes on at once
//	couriersweep.go   lets the dispatcher find the rows that nobody has been told of, or whose time has come
//	couriervisit.go   finds a target, wakes its zone, and works through its messages in order
//	courierbatch.go   runs the methods of some messages in one transaction, in memory or on the row
//	courierfailed.go  records and counts the messages that could not be delivered
//
// A process delivers to the objects that it runs. The dispatcher delivers to rows, and tells the AIs of other objects.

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

// courier delivers durable messages.
type courier struct {
	a       *AI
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
	Counts MessageCounts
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

// StartCourier begins to deliver durable messages, if the game declares any. It is called when the game is ready.
func (a *AI) StartCourier() {
	c, game := &a.courier, a.Config.Registry
	if game == nil || messagerow.ClassIn(game.Schema()) == nil || a.Scheduler.Closed.Load() {
		return
	}

	c.since = a.Now()
	c.queues, c.visits = make(map[string]*classQueue), make(map[do.ID]*visit)
	c.known = make(map[string]bool)
	for _, class := range game.Schema().Classes() {
		b := game.Behaviour(class.Name(), a.Config.Side)
		if b == nil {
			continue
		}
		for _, m := range messagekind.MethodsOf(b) {
			c.learn(m.Kind)
		}
	}

	c.join()
	a.Timers.Add(a.Now()+int64(firstLook), int64(claimEvery), c.tick)
}

// learn notes that this process has a method for a kind, under its present and earlier names.
func (c *courier) learn(kind *messagekind.Kind) {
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
func (c *courier) queue(class string) *classQueue {
	q := c.queues[class]
	if q == nil {
		q = &classQueue{class: class}
		c.queues[class] = q
		c.ordered = append(c.ordered, q)
		slices.SortFunc(c.ordered, func(x, y *classQueue) int { return cmp.Compare(x.class, y.class) })
	}
	return q
}

// join subscribes to the other couriers, also at a new director.
func (c *courier) join() {
	if c.since != 0 {
		c.a.control(&wire.AddChannels{Channels: []do.Channel{wire.CouriersChannel()}})
		c.claim()
	}
}

// tick runs once in claimEvery.
func (c *courier) tick() {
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
func (c *courier) works() bool {
	a := c.a
	away := a.failure != nil || a.reloads.away || a.Scheduler.Closed.Load()
	return c.since != 0 && !away && !a.role.leaving && c.rowClass() != nil
}

// rowClass returns the cluster's class of messages, or nil.
func (c *courier) rowClass() *do.Class { return messagerow.ClassIn(c.a.ClusterSchema) }

// dispatches reports whether this process is the dispatcher of a class. For a moment there may be several.
func (c *courier) dispatches(q *classQueue) bool {
	return q.methods > 0 && q.leaderUntil <= c.a.Now() && !c.a.ac.Guest
}

// courierProtocol is the first bus protocol with Dispatching and MessagesDue.
const courierProtocol = 5

// tell sends something to the other couriers. With an older daemon, each of them relies on its own sweeps.
func (c *courier) tell(b wire.Body) {
	if c.a.Shards.Since(courierProtocol) {
		c.a.send(wire.CouriersChannel(), b)
	}
}

// claim tells the other couriers which classes this one dispatches.
func (c *courier) claim() {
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

// resign lets others take over at once.
func (c *courier) resign() {
	if c.since != 0 {
		c.tell(&wire.Dispatching{Since: c.since})
	}
}

// receiveClaim leaves classes to a better dispatcher, and answers a worse one.
func (c *courier) receiveClaim(from do.Channel, b *wire.Dispatching) {
	if from == c.a.channel || !c.works() {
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
			cmp.Compare(q.methods, int(class.Methods)), cmp.Compare(b.Since, c.since), from.Compare(c.a.channel),
		)
		if rank < 0 {
			q.leader, q.leaderUntil = from, c.a.Now()+int64(claimLasts)
		}
		answer = answer || c.dispatches(q)
	}
	if answer {
		c.claim()
	}
}

// notify tells the other couriers of a target. Those of one round leave together.
func (c *courier) notify(t wire.DueTarget) {
	const most = 1024
	if c.notices == nil || len(c.notices.Targets) == most {
		c.notices = new(wire.MessagesDue)
		c.tell(c.notices)
	}
	c.notices.Targets = append(c.notices.Targets, t)
}

// announce tells all couriers, this one included, that a message is due at a time.
func (c *courier) announce(target do.ID, class string, at int64) {
	now := c.a.Now()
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

// receiveNotices takes in what another courier, or an operator, has announced.
func (c *courier) receiveNotices(from do.Channel, b *wire.MessagesDue) {
	if from == c.a.channel || !c.works() {
		return
	}
	for _, t := range b.Targets {
		c.expect(t)
	}
}

// expect does this process's part for a message that is due, or will be soon.
func (c *courier) expect(t wire.DueTarget) {
	q := c.queue(t.Class)
	switch {
	case t.At > c.a.Now():
		c.sweepAt(q, t.At)
	case c.a.Objects[t.DO].TakesMessages(), c.dispatches(q) && !t.Found:
		c.enqueue(q, t.DO, t.Found)
	}
}

// enqueue has a target visited. found says that a sweep has found its message.
func (c *courier) enqueue(q *classQueue, target do.ID, found bool) {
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
func (c *courier) startVisits(q *classQueue) {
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
		q.sweep.drained.Wake(&c.a.State)
	}
}
