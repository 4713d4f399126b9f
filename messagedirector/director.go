package messagedirector

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Director connects the participants of one process and, after Serve or Connect, those of other nodes. Any goroutine may call its
// methods.
type Director struct {
	// Set before run, then read-only.
	config Config
	table  *Table
	gate   *gate
	start  time.Time
	part   int // maxSubscriptions, lower in tests

	time    *timekeeper
	gone    counters // of participants that left
	writers atomic.Int32
	beat    atomic.Int64  // see AnnounceBeat
	level   atomic.Uint64 // see SetLevel

	// Changed under mu. See follow.go.
	period atomic.Uint64             // rises with each followPeriod and each node; 0: there has been no node
	unsure atomic.Pointer[[]*Member] // the peers of which the table may lack subscriptions below parents

	mu sync.Mutex
	// Guarded by mu. So are the changes of table.
	participants []*Participant     // in the order of joining
	transits     []*transit         // of sessions that move
	orphans      []*orphans         // sessions of daemons that have just died
	failed       map[string]Repeats // what participants had when their node ended, by name
	node         *Node              // nil if there are no other processes
}

// New returns a director for the participants of this process.
func New(config Config) (*Director, error) {
	if err := config.validate(); err != nil {
		return nil, err
	}
	for config.Seed == 0 {
		config.Seed = new(maphash.Hash).Sum64()
	}

	start := time.Now()
	return &Director{
		config: config, table: NewTable(config.Seed), gate: newGate(), start: start, part: maxSubscriptions,
		time: newTimekeeper(start, config.TimeOffset, config.Log),
	}, nil
}

// Join adds a participant. The name is for logs and metrics. One that has the name of a participant which ended with its node does not get
// the messages of shards that that one has had.
func (d *Director) Join(name string) *Participant {
	p := &Participant{director: d}
	p.inbox = newInbox(d.gate, d.config.HighWater, d.config.Limit, d.start)
	p.router.table = d.table
	p.needs.director = d
	d.mu.Lock()
	defer d.mu.Unlock()
	p.member = d.table.join(&Member{name: name, inbox: p.inbox, owner: p})
	d.participants = append(d.participants, p)
	p.inbox.repeats = d.failed[name]
	delete(d.failed, name)
	return p
}

// Run joins, runs f on this goroutine, and leaves when f returns or panics.
func (d *Director) Run(name string, f func(*Participant) error) error {
	p := d.Join(name)
	defer p.Leave()
	return f(p)
}

// Overloaded reports whether all senders have to wait because an inbox has reached half of its limit.
func (d *Director) Overloaded() bool { return d.gate.holds() }

// Held reports whether the session or AI process with this channel has to wait because a receiver of its messages is overloaded.
func (d *Director) Held(origin do.Channel) bool { return d.gate.holds(origin) }

// CreditFor returns a channel that is closed when the session or AI process with this channel may send, or should ask again.
func (d *Director) CreditFor(origin do.Channel) <-chan struct{} { return d.gate.credit(origin) }

// WaitCreditFor returns when the session or AI process with this channel may send, or with the error of ctx.
func (d *Director) WaitCreditFor(ctx context.Context, origin do.Channel) error {
	return d.gate.wait(ctx, origin)
}

// Stats are the measures of a director.
type Stats struct {
	Routed       uint64 // messages from participants and peers
	Delivered    uint64 // copies in inboxes and in queues to peers
	Silent       uint64 // messages without a receiver
	Refused      uint64 // messages from participants that had left or failed
	Strange      uint64 // packets from dead or unknown nodes
	Expelled     uint64 // nodes that were declared dead because too much waited for them
	Dead         uint64 // peers that were declared dead, for any reason
	Participants []ParticipantStats
	Peers        []PeerStats

	PeerLimit, PeersLimit int // from Config
}

// ParticipantStats are the measures of one participant.
type ParticipantStats struct {
	Name  string
	Inbox InboxStats
}

// Stats returns the measures of the director. Participants and peers are in order of joining.
func (d *Director) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := Stats{PeerLimit: d.config.PeerLimit, PeersLimit: d.config.PeersLimit}
	d.gone.addTo(&s)
	for _, p := range d.participants {
		p.count.addTo(&s)
		s.Participants = append(s.Participants, ParticipantStats{Name: p.member.name, Inbox: p.inbox.Stats()})
	}
	if d.node != nil {
		d.node.stats(&s)
	}
	return s
}

// counters are written by one sender and read by Stats.
type counters struct{ routed, delivered, silent, refused atomic.Uint64 }

func (c *counters) addTo(s *Stats) {
	s.Routed += c.routed.Load()
	s.Delivered += c.delivered.Load()
	s.Silent += c.silent.Load()
	s.Refused += c.refused.Load()
}

func (c *counters) merge(o *counters) {
	c.routed.Add(o.routed.Load())
	c.delivered.Add(o.delivered.Load())
	c.silent.Add(o.silent.Load())
	c.refused.Add(o.refused.Load())
}

// toDirector reports whether a message is a control message: the director is its only recipient (rule 5).
func toDirector(m *wire.Message) bool {
	return len(m.To) == 1 && m.To[0].Kind == do.KindControl && m.To[0] == do.Control(do.RoleDirector)
}

// control applies a control message of p and puts the answer into p's own inbox.
func (d *Director) control(p *Participant, m *wire.Message) {
	answer, waits := d.apply(p, m)
	if answer == nil || waits {
		return
	}
	p.answer(m.From, answer)
}

// apply changes the table and tells the peers. If waits is true, the answer comes after their acknowledgement.
func (d *Director) apply(p *Participant, m *wire.Message) (answer wire.Body, waits bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delta, err := d.change(p.member, m.Body)
	if err != nil {
		d.config.Log.Warn("control message refused", "participant", p.member.name, "message", m.Body.Type().String(), "err", err)
		return refusal(m.Body, err), false
	}
	if d.node != nil {
		d.node.tell(delta)
		d.node.replaced(d.node.id, d.node.epoch, partitionsOf(delta.AddRanges))
		d.node.loseUnprotected()
	}
	var context uint32
	var wills *wire.AddChannels
	switch b := m.Body.(type) {
	case *wire.AddChannels:
		context = b.Context
		if len(b.Channels) == 0 {
			wills = b
		}
	case *wire.AddRanges:
		context = b.Context
	case *wire.AddPostRemove:
		d.will(p, b.Key)
	case *wire.ClearPostRemoves:
		d.will(p, b.Key)
	}
	if context == 0 {
		return nil, false
	}
	added := &wire.ChannelsAdded{Context: context}
	return added, d.node != nil && d.node.await(p, m.From, added, wills)
}

// will tells the peers the post-removes that p has under a key.
func (d *Director) will(p *Participant, key do.Channel) {
	if d.node != nil {
		d.node.will(p.member, key)
	}
}

// refusal is the error answer to a control message.
func refusal(body wire.Body, err error) *wire.Failed {
	f := &wire.Failed{Of: body.Type(), Code: wire.CodeMalformed, Text: err.Error()}
	if errors.Is(err, ErrLeft) {
		f.Code = wire.CodeClosed
	}
	switch b := body.(type) {
	case *wire.AddChannels:
		f.Context = b.Context
	case *wire.AddRanges:
		f.Context = b.Context
	}
	return f
}

// remove ends a participant: it is unsubscribed, then its post-removes are routed, then its peers forget them (rules 11, 12).
// Only the first call has an effect.
func (d *Director) remove(p *Participant, cause error) {
	d.mu.Lock()
	i := slices.Index(d.participants, p)
	if i < 0 {
		d.mu.Unlock()
		return
	}
	p.gone.Store(true)
	d.participants = slices.Delete(d.participants, i, i+1)
	keys := p.member.posts.sorted()
	delta, posts := d.table.Leave(p.member)
	posts = d.bequeath(posts)
	if d.node != nil {
		d.node.tell(delta)
		d.node.forget(p)
		d.node.loseUnprotected()
	}
	d.mu.Unlock()

	p.inbox.fail(cause)
	p.routing.Lock() // a batch that it is just routing comes first
	d.gone.merge(&p.count)
	p.routing.Unlock()
	posts = append(posts, d.table.Abandoned(p.member, d.Now().UnixNano())...)
	count := d.route(nil, posts)
	d.gone.merge(&count.count)

	d.mu.Lock()
	defer d.mu.Unlock()
	for _, key := range keys {
		d.will(p, key) // nothing any more
	}
}

// route routes the post-removes of a participant that is gone. Control messages among them have no effect.
func (d *Director) route(sender *Member, messages []wire.Message) *sending {
	s := &sending{router: router{table: d.table}, needs: needs{director: d}}
	for i := range messages {
		if !toDirector(&messages[i]) {
			s.send(&messages[i], sender)
		}
	}
	s.flush(d)
	return s
}

// fail ends all participants without routing their post-removes: the node's epoch is dead, and another node runs its will.
func (d *Director) fail(cause error) {
	d.mu.Lock()
	failed := d.participants
	if d.participants = nil; len(failed) > 0 {
		d.failed = map[string]Repeats{}
	}
	for _, p := range failed {
		p.gone.Store(true)
		d.table.Leave(p.member)
		p.inbox.mu.Lock()
		d.failed[p.member.name] = Repeats{slices.Clone(p.inbox.repeats.last)}
		p.inbox.mu.Unlock()
		p.inbox.fail(cause) // under the lock, so that no Leave returns before it
		d.gone.merge(&p.count)
	}
	d.mu.Unlock()
}

// Writers counts the agents of a process that are writing the output of a tick. A game in the same process looks at it.
func (d *Director) Writers() *atomic.Int32 { return &d.writers }

// AnnounceBeat says when an agent of the process will next read inputs for a tick, in Unix nanoseconds. 0 means never.
// The last call counts: agents that serve the same tick have their beats together.
func (d *Director) AnnounceBeat(at int64) { d.beat.Store(at) }

// AgentsGoFirst reports whether a tick that shares its processor with agents should wait, because these are writing
// the output of the last tick, or are late in reading the inputs for this one.
func (d *Director) AgentsGoFirst() bool {
	beat := d.beat.Load()
	return d.writers.Load() > 0 || (beat != 0 && beat <= d.Now().UnixNano())
}
