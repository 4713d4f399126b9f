package messagedirector

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// perLease is how many times per lease a keeper checks the others.
const perLease = 12

// cutOff is the number of leases after which a node that cannot reach the others gives up.
const cutOff = 3

// keeper renews this node's lease and judges those of the others. It is owned by one goroutine. A slow operation on the registry
// delays the next tick, and a late tick judges nobody.
type keeper struct {
	node    *Node
	own     *record
	records map[do.ID]*record // of the other nodes, as last received; those that are alive are peers
	since   map[do.ID]time.Duration
	leases  *leases
	start   time.Time
	renewed time.Duration // when the last successful renewal was sent
	asked   time.Duration // when the last renewal was sent
	cut     time.Duration // how long renewals have failed
	tried   time.Duration // when the last renewal succeeded or failed
	done    time.Duration // when the last tick was over
}

func newKeeper(n *Node, own *record) *keeper {
	return &keeper{
		node: n, own: own, records: map[do.ID]*record{}, since: map[do.ID]time.Duration{},
		leases: newLeases(n.config.Lease, 0), start: time.Now(),
	}
}

func (k *keeper) now() time.Duration { return time.Since(k.start) }

// run returns when the context ends or this node has been declared dead.
func (k *keeper) run(ctx context.Context, w *watcher) error {
	tick := time.NewTicker(k.node.config.Lease / perLease)
	defer tick.Stop()
	links := newLinkWatch(k)
	defer links.tick.Stop()
	for {
		select {
		case <-k.node.back:
			if err := k.renew(ctx); err != nil {
				return err
			}
		case c, ok := <-w.updates:
			switch {
			case !ok:
				return ctx.Err()
			case c == nil:
				k.list()
			default:
				if err := k.changed(c); err != nil {
					return err
				}
			}
		case <-tick.C:
			if err := k.tick(ctx); err != nil {
				return err
			}
		case <-links.tick.C:
			if err := links.look(ctx); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// changed handles a change of the registry. It returns ErrEpochDead if another node has declared this one dead: a node that was stopped
// must not keep the registry, in which it would be alive again. It returns ErrCut if a node is alive that was dead for an earlier registrar:
// that one was cut off from it, and so was this node, which has removed it.
func (k *keeper) changed(c *registryChange) error {
	rec := c.Record
	rec.term = c.Term
	switch old := k.records[rec.Node]; {
	case rec.Node == k.node.id:
		if rec.State == stateDead && rec.Epoch == k.own.Epoch {
			return k.dead()
		}
	case old != nil && old.State == stateDead && rec.State == stateAlive && old.term < rec.term:
		return fmt.Errorf("messagedirector: node %s: node %s is not dead: %w", k.node.id, rec.Node, ErrCut)
	case c.Removed:
		gone := *rec
		gone.State, gone.Done = stateDead, true
		k.took(&gone)
		k.forget(rec.Node)
	case old == nil || old.Revision < rec.Revision:
		k.took(rec)
	}
	if rec.Daemon {
		k.locate()
	}
	return nil
}

// locate has a process know where all living daemons are, so that it finds another one when its own dies. If that one knows of no others, it may
// be cut off from them: then they are not forgotten.
func (k *keeper) locate() {
	var hosts []string
	for _, rec := range k.records {
		if rec.State == stateAlive && rec.Bus != "" {
			hosts = append(hosts, rec.Bus)
		}
	}
	if slices.Sort(hosts); len(hosts) > 1 && k.node.serves == nil {
		k.node.learn(hosts)
	}
}

func (k *keeper) dead() error {
	return fmt.Errorf("messagedirector: node %s epoch %d: %w", k.node.id, k.own.Epoch, ErrEpochDead)
}

// took applies a record to what this node knows.
func (k *keeper) took(rec *record) {
	n := k.node
	k.records[rec.Node] = rec
	k.leases.renewed(rec.Node, k.now())
	if rec.State != stateAlive {
		k.since[rec.Node] = k.now()
	}
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	if n.err != nil {
		return
	}
	p := n.find(rec.Node, rec.Epoch)
	switch {
	case rec.State == stateAlive && p == nil:
		n.meet(rec)
	case rec.State == stateLeft:
		delete(n.estates, rec.Node)
	case rec.State == stateDead:
		if p := n.named(rec.Node); p != nil {
			n.bury(p, "declared dead")
		}
		if rec.Done {
			delete(n.estates, rec.Node)
		}
	}
}

// tick renews the lease, judges the other nodes and cleans up.
func (k *keeper) tick(ctx context.Context) error {
	now := k.now()
	defer func() { k.done = k.now() }()
	late := now-k.leases.ticked > k.leases.lateness()
	if now-k.done > k.leases.lateness() { // this process was stopped, and has not read yet what came meanwhile
		k.node.registry.heardAt.Store(time.Now().UnixNano())
	}
	k.takeOver(ctx)
	if late || now-k.asked >= k.node.config.Lease/6 {
		if err := k.renew(ctx); err != nil {
			return err
		}
	}
	unheard := k.unheard(late)
	if unheard >= cutOff*k.node.config.Lease {
		return fmt.Errorf("messagedirector: node %s: no answer from several others: %w", k.node.id, ErrCut)
	}
	fresh := now-k.renewed <= k.node.config.Lease/2 && unheard == 0
	expired := k.leases.tick(now, fresh)
	if len(expired) > 0 {
		if err := k.isolated(); err != nil {
			return err
		}
	}
	for _, node := range expired {
		k.expired(ctx, k.records[node])
	}
	for _, rec := range k.expelled() {
		k.declareDead(ctx, rec, true)
	}
	k.tellCredit()
	return nil
}

// alone reports whether several other daemons are alive, as far as this one knows, and it hears of none.
func (k *keeper) alone() bool {
	n, others := k.node, 0
	for id, rec := range k.records {
		if !rec.Daemon || rec.State != stateAlive {
			continue
		}
		renews := !n.leadership.held() || k.now()-k.leases.seen[id] < n.config.Lease/2 // which shows before the connection ends
		if renews && n.linked(id) {
			return false
		}
		others++
	}
	return others > 1
}

// isolated returns ErrCut if this node has the registry, and reaches neither the other daemons nor the database: one of them may lead by now.
// It must not declare them dead.
func (k *keeper) isolated() error {
	n := k.node
	if !n.leadership.held() || !n.leadership.unheard.Load() || !k.alone() {
		return nil
	}
	return fmt.Errorf("messagedirector: node %s: neither the other daemons nor the database answer: %w", n.id, ErrCut)
}

// unheard returns how long at least two living nodes have acknowledged nothing. Then this node is probably the one that is cut
// off: it declares nobody dead, and gives up if that lasts. A single silent node proves nothing.
func (k *keeper) unheard(late bool) time.Duration {
	n := k.node
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	k.bound()
	var times []int
	for _, p := range n.peers {
		p.count(late || k.now()-k.leases.seen[p.id] > n.config.Lease/2)
		if p.mute > 0 {
			times = append(times, p.mute)
		}
	}
	if len(times) < 2 || n.leadership.held() {
		return 0
	}
	slices.Sort(times)
	for_ := time.Duration(times[len(times)-2]) * n.config.Lease / perLease
	if for_ < n.config.Lease {
		return 0
	}
	return for_
}

// bound expels the peers with the longest queues until all queues together are within PeersLimit. Called under the director's mu.
func (k *keeper) bound() {
	n := k.node
	for {
		var most *peer
		sum, least := 0, 0
		for _, p := range n.peers {
			size := p.stats().Queue.Bytes
			if sum += size; size > least {
				most, least = p, size
			}
		}
		if most == nil || sum <= n.director.config.PeersLimit {
			return
		}
		n.expel(most, "more waits for all nodes than may be kept")
	}
}

// expelled returns the records of nodes that are too far behind and not declared dead yet.
func (k *keeper) expelled() []*record {
	n := k.node
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	var all []*record
	for id := range n.expelled {
		rec := k.records[id]
		if rec != nil && rec.State == stateAlive {
			all = append(all, rec)
			continue
		}
		delete(n.expelled, id)
	}
	return all
}

// renew renews this node's lease. It returns ErrEpochDead if another node has changed the record.
func (k *keeper) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, k.node.config.Lease/3)
	defer cancel()
	k.asked = k.now()
	rec := *k.own
	rec.Beat++
	err := k.node.registry.swap(ctx, &rec)
	if errors.Is(err, errLost) {
		return k.check(ctx)
	}
	if err != nil {
		return k.notRenewed(err)
	}
	*k.own = rec
	k.renewed, k.tried, k.cut = k.asked, k.now(), 0
	k.node.down.Store(0)
	return nil
}

// notRenewed ends this node when its lease could not be renewed for too long. Time in which the process was stopped does not
// count.
func (k *keeper) notRenewed(err error) error {
	n := k.node
	if k.cut == 0 && n.leases.IsConnected() { // else the loss of the connection is reported elsewhere
		n.log.Warn("lease not renewed", "err", err)
	}
	n.fails()
	n.goElsewhere()
	limit := cutOff * n.config.Lease
	switch { // little doubt that this node is the one that is cut off
	case n.leadership.beaten() || n.serves != nil && k.alone():
		limit = n.config.Lease
	case n.leadership.refused.Load(): // the other one has lived since this lease ended
		limit = min(limit, n.config.Lease+patienceHeld)
	}
	k.cut += min(k.now()-k.tried, n.config.Lease/2)
	if k.tried = k.now(); k.cut < limit || n.leadership.held() {
		return nil
	}
	return fmt.Errorf("messagedirector: node %s: lease not renewed: %w", n.id, ErrCut)
}

// check reads the record after a renewal that lost the compare-and-set. An earlier renewal may have succeeded although its answer
// was lost. Otherwise this node is dead.
func (k *keeper) check(ctx context.Context) error {
	rec, err := k.node.registry.get(ctx, k.node.id)
	if err != nil {
		return k.notRenewed(err)
	}
	if rec == nil || rec.State != stateAlive || rec.Epoch != k.own.Epoch {
		return k.dead()
	}
	k.own = rec
	return nil
}

// expired handles a node that has not renewed its lease in time.
func (k *keeper) expired(ctx context.Context, rec *record) {
	ctx, cancel := context.WithTimeout(ctx, k.node.config.Lease/3)
	defer cancel()
	switch {
	case rec.State == stateAlive:
		k.claim(ctx, rec)
	case rec.State == stateLeft || rec.Done:
		k.cleanUp(ctx, rec)
	case rec.By == k.node.id || !k.alive(rec.By): // the will was not finished by this node, or by one that is dead now
		k.claim(ctx, rec)
	}
}

// alive reports whether a node is alive as far as this one knows.
func (k *keeper) alive(node do.ID) bool {
	if node == k.node.id {
		return true
	}
	rec := k.records[node]
	return rec != nil && rec.State == stateAlive
}

// claim declares a node dead, or takes over from a winner that died, and runs the will. Exactly one node wins (rule 11). A node
// that does not know the whole will waits two more leases for one that does.
func (k *keeper) claim(ctx context.Context, rec *record) {
	n := k.node
	if !k.hasWill(rec.Node) && k.hasPeers() && k.now()-k.leases.seen[rec.Node] < 3*n.config.Lease {
		return
	}
	k.declareDead(ctx, rec, false)
}

// declareDead is claim without waiting for others. certain says that the reason is not the node's lease.
func (k *keeper) declareDead(ctx context.Context, rec *record, certain bool) {
	n := k.node
	ctx, cancel := context.WithTimeout(ctx, n.config.Lease/3)
	defer cancel()
	dead := *rec
	dead.State, dead.By, dead.Done = stateDead, n.id, false
	if err := n.registry.write(ctx, &dead, certain); err != nil {
		if !errors.Is(err, errLost) {
			n.log.Warn("node not declared dead", "node", rec.Node, "err", err)
		}
		return // another node was faster, and the watch will report it
	}
	n.log.Warn("node declared dead", "node", rec.Node, "name", rec.Name, "epoch", rec.Epoch)
	k.took(&dead)
	k.execute(rec.Node)
	dead.Done = true
	if err := n.registry.swap(ctx, &dead); err != nil {
		n.log.Warn("will not marked as done", "node", rec.Node, "err", err)
		return
	}
	k.took(&dead)
}

// cleanUp removes the record of a node ten leases after its end. It also removes the peer if the node's goodbye was lost.
func (k *keeper) cleanUp(ctx context.Context, rec *record) {
	n := k.node
	n.director.mu.Lock()
	if p := n.named(rec.Node); p != nil {
		n.part(p, "it left")
	}
	n.director.mu.Unlock()
	if k.now()-k.since[rec.Node] < 10*n.config.Lease {
		return
	}
	if err := n.registry.remove(ctx, rec); err != nil {
		n.log.Warn("record not removed", "node", rec.Node, "err", err)
		return
	}
	k.forget(rec.Node)
}

// forget drops a node that is not in the registry any more.
func (k *keeper) forget(node do.ID) {
	delete(k.records, node)
	delete(k.since, node)
	k.leases.forget(node)
	n := k.node
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	delete(n.gone, node)
	delete(n.estates, node)
}

// tellCredit tells other nodes which of their senders have to wait and which may continue.
func (k *keeper) tellCredit() {
	n := k.node
	hold, free := n.director.gate.news()
	if len(hold)+len(free) == 0 {
		return
	}
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	for _, p := range n.peers {
		there := func(c do.Channel) bool { return !slices.Contains(n.director.table.exact.lookup(c), p.member) }
		b := &wire.BusCredit{Hold: slices.DeleteFunc(slices.Clone(hold), there), Free: slices.DeleteFunc(slices.Clone(free), there)}
		if len(b.Hold)+len(b.Free) > 0 {
			p.queue(b)
		}
	}
}

// list notes that all nodes that were in the registry at the start are known.
func (k *keeper) list() {
	n := k.node
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	n.listed = true
	n.settle()
}

// named returns the peer of a node in any epoch. Called under the director's mu.
func (n *Node) named(node do.ID) *peer {
	i := slices.IndexFunc(n.peers, func(p *peer) bool { return p.id == node })
	if i < 0 {
		return nil
	}
	return n.peers[i]
}

// bury removes a dead peer and keeps its will until the registry says that it has been run. Called under the director's mu.
func (n *Node) bury(p *peer, why string) {
	n.part(p, why)
	n.loseEntrusted()
	if p.synced {
		n.estates[p.id] = p.wills
	}
}

// hasWill reports whether this node knows the whole will of another.
func (k *keeper) hasWill(node do.ID) bool {
	n := k.node
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	if _, ok := n.estates[node]; ok {
		return true
	}
	p := n.named(node)
	return p != nil && p.synced
}

// hasPeers reports whether another node has sent all its subscriptions.
func (k *keeper) hasPeers() bool {
	n := k.node
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	return slices.ContainsFunc(n.peers, func(p *peer) bool { return p.synced })
}

// execute runs the will of a dead node: the post-removes of its participants, in the order in which they joined.
func (k *keeper) execute(node do.ID) {
	n := k.node
	d := n.director
	d.mu.Lock()
	wills, ok := n.estates[node]
	participants := slices.Sorted(maps.Keys(wills))
	var messages []wire.Message
	for _, id := range participants {
		posts := wills[id]
		messages = append(messages, posts.all()...)
	}
	d.mu.Unlock()
	if !ok {
		n.log.Error("it is not known what had to be done at the end of a dead process: delete its objects if they are still there", "node", node)
	}
	sent := d.route(nil, messages)
	d.gone.merge(&sent.count)
	n.log.Info("will run", "node", node, "messages", len(messages))
}
