package cluster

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

// Stride is the longest time for which no role looks at the clock.
const Stride = 25 * time.Millisecond

// Config says what a cluster consists of. The members from Beats on are optional.
type Config struct {
	Now        time.Time // when it begins
	Backend    database.Backend
	Partitions uint16                  // of a database without a cluster; one that has one keeps its own
	Shards     int                     // States: see do.Shards
	ID         func(name string) do.ID // of a process or role: "state1", "agent1"

	// Beats has the agent work in beats after any input.
	Beats bool
	// Interests is the agent's policy.
	Interests clientagent.InterestPolicy
	// Hint puts the agent into dev mode, and gets what it says about refused interests and moves.
	Hint func(text string)
	// ReportInterval is that of stateserver.Config.
	ReportInterval time.Duration
	// World has the objects that the cluster before has left, as stateserver.Remains.Asleep returns them.
	World *wire.Replica
	// Nodes carry the messages between the parts, over the bus of a real cluster. Without them a table does.
	Nodes []*messagedirector.Director
	// Pick chooses which of n messages is delivered next, where they are between different pairs and so may overtake
	// each other. nil: the oldest.
	Pick func(n int) int
	// Postpone may take over a piece of the database's work, and reports whether it has. It then calls work when the
	// backend is to do it, and answer when the database role is to learn the outcome.
	Postpone func(work func() (answer func())) bool
	// Sent sees each message that leaves a role or an AI.
	Sent func(m wire.Message)
	// Carried sees the frames that pass between a client and the agent, in a datagram or on the stream.
	Carried func(c *Conn, toClient, datagram bool, frames []byte)
}

// Cluster is a daemon's roles, and what is under way between them. It has one owner.
type Cluster struct {
	cfg   Config
	now   int64 // unix nanoseconds
	table *messagedirector.Table
	parts []*Part
	shard []*stateserver.State
	queue []delivery
	agent *Part
	state *clientagent.State // the agent's
	conns []*Conn            // in the order of their opening

	joined int // parts on Nodes
}

// Part takes part in the cluster: a role, or an AI process.
type Part struct {
	Name   string
	member *messagedirector.Member
	place  *messagedirector.Participant // on one of the Nodes, nil without them
	step   func(m wire.Message) []wire.Message
	gone   bool
}

type delivery struct {
	from, to *Part
	m        wire.Message
	last     bool // it waits until all has arrived that from has sent before
}

// New starts the roles on a database.
func New(cfg Config) (*Cluster, error) {
	c := &Cluster{cfg: cfg, now: cfg.Now.UnixNano(), table: messagedirector.NewTable(1)}
	opening, err := database.Begin(context.Background(), cfg.Backend, database.Cluster{
		ID: do.NewID(0, cfg.Now.UnixMilli(), 1), Partitions: cfg.Partitions, Created: cfg.Now,
	})
	if err != nil {
		return nil, err
	}
	if err := c.addDatabase(opening.Cluster.Partitions); err != nil {
		return nil, err
	}
	for i, parts := range do.Shards(opening.Partitions, cfg.Shards) {
		name := fmt.Sprintf("state%d", i+1)
		s, err := stateserver.New(stateserver.Config{
			Instance: cfg.ID(name), Partitions: parts, Epoch: opening.Epoch, ReportInterval: cfg.ReportInterval,
		})
		if err != nil {
			return nil, err
		}
		c.shard = append(c.shard, s)
		c.restore(c.take(name, s, nil), parts)
	}
	agent := clientagent.Config{Instance: cfg.ID("agent1"), Interests: cfg.Interests, Dev: cfg.Hint != nil}
	if cfg.Beats {
		agent.BeatAbove = 1
	}
	if c.state, err = clientagent.New(agent); err != nil {
		return nil, err
	}
	c.agent = c.take("agent1", c.state, func(*wire.Outbox) {
		for _, hint := range c.state.TakeHints() {
			cfg.Hint(hint)
		}
	})
	c.Tick(Stride) // so that all know what time it is
	c.Settle()
	return c, nil
}

// core is a role's state machine.
type core interface {
	Start(out *wire.Outbox)
	Step(m wire.Message, out *wire.Outbox) error
}

// take lets a role take part. after is run behind each Step; it may be nil.
func (c *Cluster) take(name string, s core, after func(out *wire.Outbox)) *Part {
	sent := func(out *wire.Outbox) []wire.Message {
		if after != nil {
			after(out)
		}
		return slices.Clone(out.Messages)
	}
	p := c.Join(name, func(m wire.Message) []wire.Message {
		var out wire.Outbox
		_ = s.Step(m, &out) // what was refused is answered
		return sent(&out)
	})
	var out wire.Outbox
	s.Start(&out)
	c.Route(p, sent(&out))
	return p
}

// addDatabase runs the database's work where it is asked for.
func (c *Cluster) addDatabase(partitions uint16) error {
	s, err := database.New(database.Config{Partitions: partitions})
	if err != nil {
		return err
	}
	tick := func(out *wire.Outbox) []database.Work {
		_ = s.Step(wire.Message{Body: &wire.Tick{Unix: c.now}}, out)
		return s.Work()
	}
	// A database that is away is asked again only when time has passed, or the cluster would never settle.
	var postponed []database.Work
	var asked int64
	c.take("database", s, func(out *wire.Outbox) {
		work := append(postponed, tick(out)...)
		for postponed = nil; len(work) > 0; work = tick(out) {
			for _, w := range work {
				if w.Kind == database.WorkReadSchema && s.Counters().Away {
					if asked == c.now {
						postponed = append(postponed, w)
						continue
					}
					asked = c.now
				}
				if c.cfg.Postpone != nil && c.cfg.Postpone(c.later(w)) {
					continue
				}

				outcome := w.Run(context.Background(), c.cfg.Backend)
				for _, order := range muteOrders(outcome) {
					out.Send(order.To, order.From, order.Body)
				}
				_ = s.Step(outcome, out)
			}
		}
	})
	return nil
}

// later returns a piece of the database's work in the form that Config.Postpone takes.
func (c *Cluster) later(w database.Work) func() (answer func()) {
	return func() func() {
		outcome := w.Run(context.Background(), c.cfg.Backend)

		return func() {
			role := c.Part("database")
			c.Route(role, append(muteOrders(outcome), role.step(outcome)...))
		}
	}
}

// Now is the time, unix nanoseconds.
func (c *Cluster) Now() int64 { return c.now }

// Join lets an AI process take part: step is given what is sent to it, and returns what it sends because of that.
func (c *Cluster) Join(name string, step func(m wire.Message) []wire.Message) *Part {
	p := &Part{Name: name, member: c.table.Join(name), step: step}
	c.enter(p)
	c.parts = append(c.parts, p)
	return p
}

// Part is the part of a name, nil if there is none.
func (c *Cluster) Part(name string) *Part {
	if i := slices.IndexFunc(c.parts, func(p *Part) bool { return p.Name == name }); i >= 0 {
		return c.parts[i]
	}
	return nil
}

// Route sends what a part wants to send; what is for the director takes effect at its place.
func (c *Cluster) Route(from *Part, messages []wire.Message) {
	for _, m := range messages {
		if len(m.To) != 1 || m.To[0] != do.Control(do.RoleDirector) {
			c.send(from, m)
			continue
		}
		if _, err := c.table.Apply(from.member, m.Body); err != nil {
			panic(fmt.Sprintf("cluster: %s: %v", from.Name, err)) // a role's fault, never a game's
		}
		if from.place != nil {
			c.overBus(from, m)
			continue
		}
		if context := asksToKnow(m.Body); context != 0 {
			answer := wire.Message{To: []do.Channel{m.From}, From: m.To[0], Body: &wire.ChannelsAdded{Context: context}}
			add, _ := m.Body.(*wire.AddChannels)
			c.queue = append(c.queue, delivery{from, from, answer, add != nil && len(add.Channels) == 0})
		}
	}
}

// asksToKnow is the context of a subscription that is to be acknowledged.
func asksToKnow(b wire.Body) uint32 {
	switch b := b.(type) {
	case *wire.AddChannels:
		return b.Context
	case *wire.AddRanges:
		return b.Context
	}
	return 0
}

func (c *Cluster) send(from *Part, m wire.Message) {
	if c.cfg.Sent != nil {
		c.cfg.Sent(m)
	}
	if from.place != nil {
		c.overBus(from, m)
		return
	}
	found := c.table.Receivers(&m, from.member)
	if kept, ok := c.table.Unserved(&m); ok {
		m, found = kept, c.table.Receivers(&kept, nil)
	}
	if answer, ok := messagedirector.Nobody(&m); ok && len(found) == 0 {
		c.queue = append(c.queue, delivery{from: from, to: from, m: answer})
	}
	for _, p := range c.parts {
		if slices.Contains(found, p.member) {
			c.queue = append(c.queue, delivery{from: from, to: p, m: m})
		}
	}
}

// Settle delivers all that is under way, and what that causes, until nothing is. It reports whether there was anything.
func (c *Cluster) Settle() (any bool) {
	for {
		for len(c.queue) > 0 {
			any = true
			if d := c.next(); !d.to.gone {
				c.Route(d.to, d.to.step(d.m))
			}
		}
		if !c.carry() {
			return any
		}
		any = true
	}
}

// next takes a message out of the queue: the oldest, or the oldest between the two that Pick chose.
func (c *Cluster) next() delivery {
	i := 0
	if c.cfg.Pick != nil && len(c.queue) > 1 {
		d := c.queue[c.cfg.Pick(min(len(c.queue), 1024))] // a choice among all would take quadratic time
		i = slices.IndexFunc(c.queue, func(x delivery) bool { return x.from == d.from && x.to == d.to })
		if c.queue[i].last {
			i = slices.IndexFunc(c.queue, func(x delivery) bool { return x.from == d.from })
		}
	}
	d := c.queue[i]
	copy(c.queue[1:], c.queue[:i]) // the older messages close the gap, since there are usually far fewer of them
	c.queue[0], c.queue = delivery{}, c.queue[1:]
	return d
}

// Leave takes a part out, as if its process had died; what it left to be sent when it goes is sent (rule 12), and all
// others hear that it is dead.
func (c *Cluster) Leave(p *Part) {
	lost := &wire.LinkLost{Node: c.cfg.ID(p.Name), Epoch: 1, Dead: true, Hosts: c.table.Hosts(p.member)}
	silent, will := c.table.Leave(p.member)
	lost.Alone = messagedirector.Services(silent.Remove)
	p.gone = true
	c.parts = slices.DeleteFunc(c.parts, func(q *Part) bool { return q == p })
	if p.place != nil {
		p.place.Leave() // which sends the will
		c.collect(p.place)
	} else {
		for _, m := range will {
			c.send(p, m)
		}
	}
	c.Settle()
	for _, q := range slices.Clone(c.parts) {
		c.Route(q, q.step(wire.Message{Body: lost}))
	}
	for _, m := range c.table.Abandoned(p.member, c.now) {
		c.send(p, m)
	}
}

// Tick lets time go by, Stride at most, and tells the parts.
func (c *Cluster) Tick(d time.Duration) {
	c.now += int64(d)
	for _, p := range slices.Clone(c.parts) {
		c.Route(p, p.step(wire.Message{Body: &wire.Tick{Unix: c.now}}))
	}
}

// Skip is Tick for a jump of any length, in which no client could have spoken.
func (c *Cluster) Skip(d time.Duration) {
	c.state.SkipSilence(d)
	c.Tick(d)
}

// enter gives a part its place on one of the nodes, in turn.
func (c *Cluster) enter(p *Part) {
	if n := len(c.cfg.Nodes); n > 0 {
		p.place = c.cfg.Nodes[c.joined%n].Join(p.Name)
		c.joined++
	}
}

// overBus sends a message by way of the part's node. When it returns, the message has arrived everywhere, or has taken effect. So there
// is only one order in which anything can happen.
func (c *Cluster) overBus(from *Part, m wire.Message) {
	from.place.Route([]wire.Message{m})
	c.collect(from.place)
}

// collect takes what has arrived at all parts since the last time.
func (c *Cluster) collect(sender *messagedirector.Participant) {
	if err := sender.Sync(context.Background()); err != nil {
		panic(fmt.Sprintf("cluster: %s: %v", sender.Name(), err))
	}
	for _, p := range c.parts {
		var batch []wire.Message
		if _, err := p.place.Inbox().Take(&batch); err != nil {
			panic(fmt.Sprintf("cluster: %s: %v", p.Name, err))
		}
		for _, m := range batch {
			c.queue = append(c.queue, delivery{from: nil, to: p, m: m})
		}
	}
}

// Close frees the nodes.
func (c *Cluster) Close() {
	for _, p := range c.parts {
		if p.place != nil {
			p.place.Leave()
		}
	}
}

// Last returns the objects of each State, as a daemon writes them into its world file.
func (c *Cluster) Last() (replicas []*wire.Replica) {
	for _, s := range c.shard {
		replicas = append(replicas, s.Images().All())
	}
	return replicas
}

// restore gives a State its part of Config.World.
func (c *Cluster) restore(state *Part, partitions []do.Partition) {
	if c.cfg.World == nil {
		return
	}
	mine := *c.cfg.World
	mine.Images = slices.DeleteFunc(slices.Clone(mine.Images), func(img wire.Image) bool { return !slices.Contains(partitions, img.Entry.DO.Partition()) })
	c.Route(state, state.step(wire.Message{Body: &wire.Tick{Unix: c.now}})) // the objects wait for their AIs from now on
	c.Route(state, state.step(wire.Message{Body: &mine}))
}
