package courier

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// firstLook is how long a new process listens before it dispatches. It may not be needed.
const firstLook = 50 * time.Millisecond

// Courier sends and delivers the durable messages of one AI process. It belongs to the loop of its State.
type Courier struct {
	repo *aicore.State
	cfg  Config

	since   int64                 // when it started; 0: it has not, or the game declares no message
	known   map[string]bool       // the kinds for which it has a method, as in "Hero.Pay" and as in "Pay"
	gone    map[string]goneMethod // by kind, as in "Hero.Pay"
	empty   map[string]bool       // the kinds without an argument for which it has a method, as in "Hero.Ring"
	heard   map[string]bool       // the claims that other processes have made at any time
	leads   map[string]bool       // the claims that no other process takes from it
	peers   []*peer
	greeted bool // it has asked the peers for their claims
	queues  map[string]*classQueue
	ordered []*classQueue // by name
	visits  map[do.ID]*visit
	running int               // visits that have started
	notices *wire.MessagesDue // in the outbox, so that more can be added; nil: there is none

	sent      sequence
	nextWake  int64 // when the next zone may be woken
	failures  failures
	suspicion suspicion
	missing   map[do.ID]bool // messages that a handler has tried to cancel, and that are gone

	// Counts can be read on any goroutine.
	Counts Counts
}

// Attach gives an engine its Courier, which can then send messages. It delivers none before Start.
func Attach(repo *aicore.State, cfg Config) *Courier {
	c := &Courier{repo: repo, cfg: cfg}
	repo.SetCourier(c)
	repo.AddFeature(c)
	return c
}

// Start begins to deliver durable messages, if the game declares any. It is called when the game is ready.
func (c *Courier) Start() {
	game := c.repo.Config.Registry
	if game == nil || messagerow.ClassIn(game.Schema()) == nil || c.repo.Scheduler.Closed.Load() {
		return
	}

	c.since = c.repo.Now()
	c.queues, c.visits = make(map[string]*classQueue), make(map[do.ID]*visit)
	c.known, c.gone, c.leads = make(map[string]bool), make(map[string]goneMethod), make(map[string]bool)
	c.empty, c.heard = make(map[string]bool), make(map[string]bool)
	for _, class := range game.Schema().Classes() {
		if b := c.behaviourOf(class); b != nil {
			c.learn(b)
		}
	}

	if !c.cfg.CleanStart {
		c.suspectDueMessages()
	}

	c.Join()
	c.repo.Timers.Add(c.repo.Now()+int64(firstLook), int64(claimEvery), c.tick)
}

// behaviourOf returns this program's behaviour for a class, or nil.
func (c *Courier) behaviourOf(class *do.Class) *binding.Behaviour {
	return binding.BehaviourFor(c.repo.Config.Registry, class.Name(), c.repo.Config.Side)
}

// Join subscribes to the other couriers, also at a new director.
func (c *Courier) Join() {
	if c.since != 0 {
		c.repo.SendNow(do.Control(do.RoleDirector), &wire.AddChannels{Channels: []do.Channel{wire.CouriersChannel()}})
		c.awaitPeers()
		c.claim()
	}
}

// tick runs once in claimEvery.
func (c *Courier) tick() {
	if !c.works() {
		return
	}

	if !c.repo.Restores() { // sweeps wait for Restore
		c.suspicion.age += claimEvery
	}

	c.claim()
	for _, q := range c.ordered {
		c.sweepIfDue(q)
		c.checkParkedIfDue(q)
	}
	c.reviewFailures()
}

// works reports whether the process may begin to deliver something.
func (c *Courier) works() bool {
	return c.since != 0 && c.repo.Works() && c.rowClass() != nil
}

func (c *Courier) now() time.Time { return time.Unix(0, c.repo.Now()) }

// rowClass returns the cluster's class of messages, or nil.
func (c *Courier) rowClass() *do.Class { return messagerow.ClassIn(c.repo.ClusterSchema) }

// tell sends something to the other couriers.
func (c *Courier) tell(b wire.Body) {
	c.repo.SendNow(wire.CouriersChannel(), b)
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
	if from == c.repo.Channel() || !c.works() {
		return
	}
	for _, t := range b.Targets {
		c.expect(t)
	}
}

// expect does this process's part for a message that is due, or will be soon.
func (c *Courier) expect(t wire.DueTarget) {
	if isClaim(t.Class) {
		c.acceptInvitation(t.DO, t.Class)
		return
	}

	q, runs := c.queue(t.Class), c.repo.Objects[t.DO].TakesMessages()
	switch {
	case t.At > c.repo.Now():
		c.sweepAt(q, t.At)
	case runs && t.Found:
		c.enqueue(q, t.DO, errand{lane: backlog, forward: true})
	case runs, c.dispatches(q) && !t.Found:
		c.enqueue(q, t.DO, errand{lane: fresh})
	}
}
