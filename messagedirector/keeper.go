package messagedirector

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/messagedirector/stalls"
	"github.com/otpd/otpd/messagedirector/worldtime"
)

// keeper connects a node's registry.Keeper, which makes all decisions, with the bus, the arbiter and the director. It is owned by one
// goroutine, which never waits for an answer.
type keeper struct {
	node     *Node
	core     *registry.Keeper
	start    time.Time
	messages chan *nats.Msg // changes, votes and requests. More than it holds are lost, which the protocol repairs
	inputs   chan registry.Input
	serving  []*nats.Subscription // while this node is the registrar
	term     uint64               // in which it is
	buses    map[do.ID]string     // host:port of the living daemons
	linked   map[do.ID]bool       // nodes whose connections a daemon watches
	probes   map[do.ID]*probe     // of daemons that are not connected
	warned   bool                 // that renewals fail
	renewal  time.Duration        // when the last one succeeded, since start
	ticked   time.Duration        // when run last ticked, since start
	pauses   stalls.Window        // of this process

	connection context.Context // of the requests that were sent since the last reconnect
	abandon    context.CancelFunc
}

// newKeeper begins to receive the changes of the registry.
func newKeeper(n *Node) (*keeper, error) {
	k := &keeper{
		node: n, messages: make(chan *nats.Msg, 4096), inputs: make(chan registry.Input), buses: map[do.ID]string{}, linked: map[do.ID]bool{},
		probes: map[do.ID]*probe{},
	}
	_, err := n.leases.ChanSubscribe(n.registry.subject+changes, k.messages)
	if err == nil {
		_, err = n.leases.ChanSubscribe(n.registry.subject+timeSteps, k.messages)
	}
	if err == nil && n.arbiter != nil {
		_, err = n.leases.ChanSubscribe(n.registry.subject+votes, k.messages)
	}
	return k, err
}

// run returns when the context ends, or the core ends this node.
func (k *keeper) run(ctx context.Context) error {
	tick := time.NewTicker(k.core.Every())
	defer tick.Stop()
	defer k.node.leads.Store(0)
	k.start = time.Now()
	k.connection, k.abandon = context.WithCancel(k.node.life)
	defer func() { k.abandon() }()
	err := k.carryOut(k.core.Tick(0, k.view()))
	for err == nil {
		select {
		case <-tick.C:
			view := k.view()
			view.Vitals = k.measure(time.Since(k.start))
			err = k.carryOut(k.core.Tick(time.Since(k.start), view))
			k.node.tellCredit()
		case m := <-k.messages:
			err = k.receive(m)
		case in := <-k.inputs:
			if result, ok := in.(timedResult); ok {
				err = k.answered(result)
			} else {
				err = k.step(in)
			}
		case <-k.node.director.time.followed:
			k.publishTime()
		case <-k.node.back:
			k.abandon() // no answer comes to what was sent on the old connection, and an open renewal delays the next
			k.connection, k.abandon = context.WithCancel(k.node.life)
			err = k.step(registry.Reconnected{})
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}

func (k *keeper) step(in registry.Input) error {
	return k.carryOut(k.core.Step(time.Since(k.start), in))
}

// receive ignores what it cannot read: the sender is of another release, and times out.
func (k *keeper) receive(m *nats.Msg) error {
	var (
		c registry.Change
		v registry.Vote
		q registry.Request
		t worldtime.Report
	)
	switch subject := k.node.registry.subject; {
	case m.Subject == subject+changes && json.Unmarshal(m.Data, &c) == nil:
		return k.step(c)
	case m.Subject == subject+votes && json.Unmarshal(m.Data, &v) == nil:
		return k.step(v)
	case m.Subject == subject+timeSteps && json.Unmarshal(m.Data, &t) == nil:
		k.overhear(t)
	case m.Subject == subject && json.Unmarshal(m.Data, &q) == nil:
		a, out := k.core.Serve(time.Since(k.start), q)
		err := k.carryOut(out)
		if a != nil {
			k.node.registry.publish(m.Reply, timedAnswer{*a, new(k.node.director.time.report())})
		}
		return err
	}
	return nil
}

func (k *keeper) carryOut(outputs []registry.Output) error {
	n := k.node
	k.serve()
	n.leads.Store(k.core.Leads())
	n.silent.Store(int64(k.core.Silent()))
	for _, o := range outputs {
		switch o := o.(type) {
		case registry.Request:
			k.await(k.connection, n.config.Lease/3, func(ctx context.Context) registry.Input {
				return k.ask(ctx, o)
			})
		case registry.Claim, registry.Hold:
			k.await(n.life, registry.ArbiterTime, func(ctx context.Context) registry.Input { return n.askArbiter(ctx, o) })
		case registry.Change:
			n.registry.publish(n.registry.subject+changes, o)
		case registry.Vote:
			n.registry.publish(n.registry.subject+votes, o)
		case registry.Seen:
			k.seen(o.Record)
		case registry.Forget:
			k.seen(registry.Record{Node: o.Node, State: registry.Dead, Done: true})
			n.locked(func() { delete(n.gone, o.Node) })
		case registry.Listed:
			n.locked(func() { n.listed = true; n.settle() })
		case registry.RunWill:
			k.declared(o.Record)
			n.execute(o.Node, o.Name)
		case registry.Reprieved:
			n.log.Warn("waiting for a silent daemon that has the only copy of a shard",
				"node", o.Node, "name", o.Name, "limit", registry.ReprieveTime)
		case registry.Renewed:
			k.renewed(o.Err)
		case registry.End:
			return fmt.Errorf("messagedirector: node %s epoch %d: %w", label(n.config.Name, n.id), n.epoch, o.Err)
		}
	}
	return nil
}

// declared logs a death. A node that said goodbye is declared dead, too, if no registrar was there to record its departure.
func (k *keeper) declared(rec registry.Record) {
	var left bool
	if k.node.locked(func() { left = k.node.gone[rec.Node] }); !left {
		k.node.logDeath(rec)
	}
}

func (n *Node) logDeath(rec registry.Record) {
	n.log.Warn("node declared dead", "node", rec.Node, "name", rec.Name, "epoch", rec.Epoch)
}

// electing reports whether renewals may be failing only because the leader is gone, and the next one is not elected yet. That is no trouble
// of this node. A leader that falls silent is replaced after little more than a lease.
func electing(err error, failing, lease time.Duration) bool {
	return (errors.Is(err, nats.ErrNoResponders) || errors.Is(err, context.DeadlineExceeded)) && failing < 2*lease
}

// await gives the core the result of a call that may take some time.
func (k *keeper) await(within context.Context, limit time.Duration, call func(context.Context) registry.Input) {
	n := k.node
	n.work.Go(func() {
		ctx, cancel := context.WithTimeout(within, limit)
		defer cancel()
		select {
		case k.inputs <- call(ctx):
		case <-n.life.Done():
		}
	})
}

func (n *Node) askArbiter(ctx context.Context, question registry.Output) (v registry.Verdict) {
	if !n.serves.Running() {
		return registry.Verdict{Err: errors.New("the bus has stopped")}
	}
	switch q := question.(type) {
	case registry.Claim:
		v.Election, v.Err = n.arbiter.Claim(ctx, q.Patience, q.New)
	case registry.Hold:
		var held bool
		if a, bars := n.arbiter.(barring); bars && len(q.Bars) > 0 {
			held, v.Err = a.HoldAgainst(ctx, q.Election, q.Bars)
		} else {
			held, v.Err = n.arbiter.Hold(ctx, q.Election)
		}
		if held {
			v.Election = q.Election
		}
	}
	return v
}

// serve listens for requests while this node is the registrar, and only then: without a listener others learn at once that there is none.
func (k *keeper) serve() {
	n, term := k.node, k.core.Keeps()
	if term == k.term {
		return
	}
	switch {
	case term == 0:
		n.log.Warn("this node does not keep the registry any more")
		for _, sub := range k.serving {
			_ = sub.Unsubscribe() // like all errors here, one means that the connection has ended
		}
	case k.term == 0:
		requests, _ := n.leases.ChanSubscribe(n.registry.subject, k.messages)
		k.serving = []*nats.Subscription{requests}
	}
	n.director.time.lead(term != 0)
	switch k.term = term; {
	case term == 0 || n.arbiter == nil:
	case k.core.Leads() == 0:
		n.log.Warn("the database is away or locked, and no daemon leads: this node keeps the registry meanwhile")
	default:
		n.log.Info("this node keeps the registry", "term", k.core.Leads())
	}
}

func (k *keeper) renewed(err error) {
	n := k.node
	if errors.Is(err, context.Canceled) {
		return // it was sent on the old connection, and says nothing about the new one
	}
	if failing := time.Since(k.start) - k.renewal; err != nil && !k.warned && !electing(err, failing, n.config.Lease) {
		if k.warned = true; n.leases.IsConnected() && !n.orphaned.Load() { // else the loss of the connection is reported elsewhere
			n.log.Warn("lease not renewed", "for", failing.Round(time.Second), "err", err)
		}
	}
	if err == nil {
		k.warned, k.renewal = false, time.Since(k.start)
		n.down.Store(0)
		if n.orphaned.Load() { // the daemon that left may still answer, so only a new one counts
			n.locked(func() { n.orphaned.Store(!n.hasDaemon()) })
		}
		return
	}
	n.fails()
	n.goElsewhere()
}

// seen applies a record to the peers.
func (k *keeper) seen(rec registry.Record) {
	n := k.node
	delete(k.buses, rec.Node)
	delete(k.linked, rec.Node)
	if rec.State == registry.Alive && rec.Bus != "" {
		k.buses[rec.Node] = rec.Bus
	}
	if n.serves != nil && rec.State == registry.Alive && (rec.Daemon || rec.Replaceable) {
		k.linked[rec.Node] = true
	}
	// A process whose daemon knows of no others keeps its list: that one may be cut off from them. A daemon is not among its own buses.
	if rec.Daemon && (len(k.buses) > 1 || n.serves != nil) {
		n.learn(slices.Sorted(maps.Values(k.buses)))
	}
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	p := n.named(rec.Node)
	switch {
	case n.err != nil:
	case rec.State == registry.Alive && p == nil:
		n.meet(&rec)
	case rec.State == registry.Dead && p != nil:
		n.bury(p, "declared dead")
		if byDaemon := rec.By == n.id || k.buses[rec.By] != ""; n.serves != nil && !byDaemon {
			n.logDeath(rec) // operators may not collect the log of the game that was first to notice it
		}
	case p != nil:
		n.noteVitals(p, rec.Vitals)
	}
	if rec.State == registry.Left || rec.Done {
		delete(n.estates, rec.Node)
	}
}

// view returns what the core has to know of the links.
func (k *keeper) view() registry.View {
	n := k.node
	v := registry.View{Links: map[do.ID]registry.Link{}}
	n.locked(func() {
		n.bound()
		v.Hosts = n.serves != nil && len(n.info().Hosts) > 0
		for _, p := range n.peers {
			if probe := k.probes[p.id]; p.closed != (probe != nil && probe.refused.Load()) {
				p.closed = !p.closed
				n.settle()
			}
			v.Links[p.id], v.Synced = registry.Link{Peer: true, Stalled: p.stalled(), Will: p.synced}, v.Synced || p.synced
		}
		for id, left := range n.gone {
			_, will := n.estates[id]
			v.Links[id] = registry.Link{Will: will, Left: left, Dropped: !left}
		}
	})
	onlyCopies := n.onlyCopies.Load()
	for id := range k.linked {
		link := v.Links[id]
		link.Connected = n.serves.HasSubscriber(n.subject(id))
		link.Closed = !link.Connected && k.closed(id)
		link.Unreachable = !link.Connected && k.probes[id] != nil && k.probes[id].failed.Load()
		link.OnlyCopy = onlyCopies != nil && slices.Contains(*onlyCopies, id)
		v.Links[id] = link
	}
	maps.DeleteFunc(k.probes, func(id do.ID, _ *probe) bool { return !k.linked[id] || v.Links[id].Connected })
	return v
}

// ReportOnlyCopies names the daemons that have the only copy of a shard. Any goroutine may call it.
func (n *Node) ReportOnlyCopies(daemons []do.ID) { n.onlyCopies.Store(&daemons) }

// probe tells a daemon that was killed from one whose route is being dialed again, which takes NATS more than a second.
type probe struct {
	dials, refused atomic.Bool
	failed         atomic.Bool // the last attempt has, for whatever reason

	// Owned by the keeper.
	began, next time.Time
}

// due reports whether the port is to be tried now. Attempts become rarer, because each one stays in the backlog of a
// stalled daemon, whose port accepts no more when that is full.
func (p *probe) due(now time.Time) bool {
	if p.refused.Load() || now.Before(p.next) || p.dials.Swap(true) {
		return false
	}

	p.next = now.Add(min(now.Sub(p.began)/4, time.Second))
	return true
}

// closed reports whether the machine of a daemon has refused a connection to its bus. It does not wait: a later call has the answer.
func (k *keeper) closed(daemon do.ID) bool {
	n, bus, p := k.node, k.buses[daemon], k.probes[daemon]
	if bus == "" {
		return false
	}
	if p == nil {
		p = &probe{began: time.Now()}
		k.probes[daemon] = p
	}
	if p.due(time.Now()) {
		n.work.Go(func() {
			defer p.dials.Store(false)
			conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(n.life, "tcp", bus)
			p.failed.Store(err != nil)
			if p.refused.Store(connectionRefused(err)); err == nil {
				_ = conn.Close() // nothing was sent
			}
		})
	}
	return p.refused.Load()
}

// leastPause is how late a keeper's tick has to be to count as a pause of its process.
const leastPause = 300 * time.Millisecond

// NodeVitals say how a node is. They travel with its lease, so they are known although it answers no question.
type NodeVitals struct {
	Node do.ID
	Name string
	registry.Vitals
}

// Vitals describes this process and its peers. A director without a bus has none.
func (d *Director) Vitals() (all []NodeVitals) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.node; n != nil {
		all = append(all, NodeVitals{n.id, n.config.Name, n.vitals})
		for _, p := range n.peers {
			all = append(all, NodeVitals{p.id, p.name, p.vitals})
		}
	}
	return all
}

// ReportBlocked says for how long the goroutine of a participant has been stuck; 0: it is not. Any goroutine may call it.
func (p *Participant) ReportBlocked(d time.Duration) { p.blocked.Store(int64(d)) }

// measure returns the vitals of this node at a tick.
func (k *keeper) measure(now time.Duration) (v registry.Vitals) {
	if late := now - k.ticked - k.core.Every(); late >= leastPause {
		k.pauses.Add(now, late)
	}
	k.ticked, v.Pauses = now, k.pauses.Stutter(now)
	n := k.node
	own := n.director.Clock()
	v.ClockAhead, v.ClockJumps = own.Ahead.Round(time.Second), own.Jumps
	n.locked(func() {
		for _, p := range n.director.participants {
			v.Blocked = max(v.Blocked, time.Duration(p.blocked.Load()))
		}
		n.logPauses(n.id, n.config.Name, n.vitals.Pauses, v.Pauses)
		k.pollClocks()
		n.vitals = v
	})
	return v
}

// noteVitals takes what a peer reports. Daemons log it, since operators may not collect the log of a game. Called under the director's mu.
func (n *Node) noteVitals(p *peer, v registry.Vitals) {
	if n.serves != nil {
		n.logPauses(p.id, p.name, p.vitals.Pauses, v.Pauses)
		if p.vitals.Blocked == 0 && v.Blocked > 0 {
			n.log.Warn("the loop of a game is stuck: the log of its process says where", "node", p.id, "name", p.name)
		}
	}
	p.vitals = v
}

func (n *Node) logPauses(node do.ID, name string, was, is stalls.Sum) {
	switch {
	case was.Count == 0 && is.Count > 0:
		n.log.Warn("a process stutters: check its machine for CPU limits, overload and swapping", "node", node, "name", name, "pauses", is.Count, "paused", is.String())
	case was.Count > 0 && is.Count == 0:
		n.log.Info("a process no longer stutters", "node", node, "name", name)
	}
}
