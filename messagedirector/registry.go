package messagedirector

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/wire"
)

// Arbiter decides which daemon of a cluster keeps the registry. It is asked when a cluster begins, and when the one that has the
// registry does not answer any more.
type Arbiter interface {
	// Claim gives the registry to this daemon, with a term that is higher than all before. The term is 0 if another one has held the
	// registry within patience, unless most daemons have asked for it since. A daemon that is new knows no node, so it only gets the registry if no other daemon is alive.
	Claim(ctx context.Context, patience time.Duration, isNew bool) (term uint64, err error)
	// Hold keeps the registry. It returns false if another node has it.
	Hold(ctx context.Context, term uint64) (bool, error)
}

// barring is an Arbiter that carries out all of a registry.Hold. With any other, a leader and the daemons that it is cut off from can
// declare each other dead if these are late with their claims.
type barring interface {
	HoldAgainst(ctx context.Context, term uint64, daemons []do.ID) (bool, error)
}

// errLost says that a compare-and-set found another revision.
var errLost = errors.New("compare-and-set lost")

// registrar is a node's connection to the registrar of its cluster.
type registrar struct {
	conn    *nats.Conn
	subject string // of requests
}

// Added to the subject of requests, these are the subjects of registry.Change, registry.Vote and worldtime.Report.
const (
	changes   = ".changes"
	votes     = ".votes"
	timeSteps = ".time"
)

// publish sends what may be lost.
func (r *registrar) publish(subject string, v any) {
	if b, err := json.Marshal(v); err == nil {
		_ = r.conn.Publish(subject, b)
	}
}

func (r *registrar) send(ctx context.Context, q registry.Request) (registry.Answer, error) {
	a, err := r.exchange(ctx, q)
	return a.Answer, err
}

func (r *registrar) exchange(ctx context.Context, q registry.Request) (a timedAnswer, err error) {
	b, err := json.Marshal(&q)
	if err != nil {
		return a, err
	}
	m, err := r.conn.RequestWithContext(ctx, r.subject, b)
	if err == nil {
		err = json.Unmarshal(m.Data, &a)
	}
	if err != nil {
		return a, fmt.Errorf("messagedirector: registry: %s: %w", q.Op, err)
	}
	return a, nil
}

// open waits until there is a registry, or until this daemon has won the election to begin one.
func (n *Node) open(ctx context.Context) (election uint64, err error) {
	pauses := backoff.Doubling{First: time.Millisecond, Max: reconnectWait}
	for wait := pauses.First; ; wait = pauses.Next(wait) {
		if n.registry.probe(ctx) == nil {
			return 0, nil
		}
		n.goElsewhere()
		switch {
		case n.arbiter != nil:
			limited, cancel := context.WithTimeout(ctx, registry.ArbiterTime)
			election, err = n.arbiter.Claim(limited, registry.Patience, true)
			cancel()
		case n.serves != nil:
			election = uint64(time.Now().UnixMicro()) // higher than that of the daemon before
		}
		if election != 0 {
			return election, nil
		}
		if late := pause(ctx, wait); late != nil {
			return 0, errors.Join(late, err)
		}
	}
}

// probe returns an error if nobody answers for the registry.
func (r *registrar) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, registry.Silence)
	defer cancel()
	_, err := r.get(ctx, do.ID{})
	return err
}

// swap replaces the record if it still has rec's revision, else it returns errLost.
func (r *registrar) swap(ctx context.Context, rec *registry.Record) error {
	a, err := r.send(ctx, registry.Request{Op: registry.OpSwap, Record: rec})
	if err != nil {
		return err
	}
	if len(a.Records) == 0 {
		return fmt.Errorf("messagedirector: write node %s: %w", rec.Node, errLost)
	}
	*rec = a.Records[0]
	return nil
}

// get returns a node's record, nil if there is none.
func (r *registrar) get(ctx context.Context, node do.ID) (*registry.Record, error) {
	a, err := r.send(ctx, registry.Request{Op: registry.OpList, Record: &registry.Record{Node: node}})
	if err != nil || len(a.Records) == 0 {
		return nil, err
	}
	return &a.Records[0], nil
}

// DaemonInfo is a daemon of a cluster, as this node sees it.
type DaemonInfo struct {
	ID       do.ID
	Name     string
	Hosts    []do.Partition // during a promotion two daemons may have the same
	Standbys []do.Partition // of which it has a standby, complete or not
	Takes    bool           // it takes more of them, by HostChannel
	Database bool           // it has the database role
	// TakesDatabase says that it takes the database role if nobody has it.
	TakesDatabase bool
	// Connected says that this daemon has an open route to it.
	Connected bool
}

// HostChannel is where a daemon takes over partitions from another one.
func HostChannel(node do.ID) do.Channel { return do.ControlOf(do.RoleStateServer, node) }

// DatabaseChannel is what a daemon subscribes that takes the database role if nobody has it.
func DatabaseChannel(node do.ID) do.Channel { return do.ControlOf(do.RoleDatabase, node) }

// info describes a daemon by its subscriptions. Called under the director's mu.
func (d *Director) info(id do.ID, name string, hosts []do.Range, is func(*Member) bool) DaemonInfo {
	serves := func(c do.Channel) bool { return slices.ContainsFunc(d.table.exact.lookup(c), is) }
	return DaemonInfo{
		ID: id, Name: name, Hosts: partitionsOf(hosts), Standbys: d.table.standsBy(is),
		Takes: serves(HostChannel(id)), Database: serves(databaseRole), TakesDatabase: serves(DatabaseChannel(id)),
	}
}

// info describes this node. Called under the director's mu.
func (n *Node) info() DaemonInfo {
	return n.director.info(n.id, n.config.Name, n.director.table.coveredBy(anyLocal), func(m *Member) bool { return !m.peer })
}

// Leads returns the term in which this node decides for the cluster, 0 if it does not.
func (n *Node) Leads() (term uint64) { return n.leads.Load() }

// Cut reports whether this node has heard nothing of the registry for a whole lease.
func (n *Node) Cut() bool { return time.Duration(n.silent.Load()) > n.config.Lease }

// Daemons returns the living daemons, this one first. complete is false while one of them has not told yet what it hosts.
func (n *Node) Daemons() (all []DaemonInfo, complete bool) {
	all, complete = n.daemons()
	for i := range all {
		all[i].Connected = n.serves != nil && n.serves.HasSubscriber(n.subject(all[i].ID))
	}
	return all, complete
}

func (n *Node) daemons() (all []DaemonInfo, complete bool) {
	d := n.director
	d.mu.Lock()
	defer d.mu.Unlock()
	all = []DaemonInfo{n.info()}
	complete = n.listed && n.err == nil
	for _, p := range n.peers {
		if p.daemon {
			all = append(all, d.info(p.id, p.name, d.table.Hosts(p.member), func(m *Member) bool { return m == p.member }))
			complete = complete && p.synced
		}
	}
	return all, complete
}

// Subscribers returns the other nodes that have subscribed a channel, and whether a participant of this process has.
func (d *Director) Subscribers(c do.Channel) (nodes []do.ID, here bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	members := d.table.exact.lookup(c)
	if d.node != nil {
		for _, p := range d.node.peers {
			if slices.Contains(members, p.member) {
				nodes = append(nodes, p.id)
			}
		}
	}
	return nodes, slices.ContainsFunc(members, func(m *Member) bool { return !m.peer })
}

func (n *Node) askSubject(node do.ID) string { return n.subject(node) + ".ask" }

// Ask asks a daemon, which may be this one, and waits for the answer. Both are JSON. See BusConfig.Answer.
func (n *Node) Ask(ctx context.Context, node do.ID, request, answer any) error {
	var m *nats.Msg
	b, err := json.Marshal(request)
	if err == nil {
		m, err = n.conn.RequestWithContext(ctx, n.askSubject(node), b)
	}
	if err == nil {
		err = json.Unmarshal(m.Data, answer)
	}
	if err == nil {
		return nil
	}
	var name string
	n.locked(func() {
		if p := n.named(node); p != nil {
			name = p.name
		}
	})
	return fmt.Errorf("messagedirector: ask node %s: %w", label(name, node), err)
}

// label names a node in an error. Names need not be unique.
func label(name string, node do.ID) string {
	if name == "" {
		return node.String()
	}
	return name + " (" + node.String() + ")"
}

// answers begins to answer other daemons.
func (n *Node) answers() error {
	if n.answer == nil {
		return nil
	}
	_, err := n.conn.Subscribe(n.askSubject(n.id), func(m *nats.Msg) {
		n.work.Go(func() { _ = m.Respond(n.answer(m.Data)) }) // an error means that the connection has ended
	})
	return err
}

// partitionsOf returns the partitions whose object channels are in ranges, ascending.
func partitionsOf(ranges []do.Range) []do.Partition {
	var out []do.Partition
	for _, r := range ranges {
		if r.Lo.Kind != do.KindObject {
			continue
		}
		for p := r.Lo.ID.Partition(); ; p++ {
			out = append(out, p)
			if p == r.Hi.ID.Partition() {
				break
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// rangesOf returns the object channels of partitions.
func rangesOf(partitions []do.Partition) []do.Range {
	var out []do.Range
	for _, p := range slices.Sorted(slices.Values(partitions)) {
		r := do.PartitionRange(do.KindObject, p)
		if n := len(out) - 1; n >= 0 && out[n].Hi.ID.Partition()+1 == p {
			out[n].Hi = r.Hi
			continue
		}
		out = append(out, r)
	}
	return out
}

// minus returns the elements of a list that are not in another one.
func minus[T comparable](list, others []T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(x T) bool { return slices.Contains(others, x) })
}

// withoutHost returns those of some partitions that no live node hosts. The news of a death can come after the successor's subscription,
// and must not end the objects that the successor has made since. Called under the director's mu.
func (n *Node) withoutHost(partitions []do.Partition) []do.Partition {
	for _, p := range n.peers {
		partitions = minus(partitions, partitionsOf(n.director.table.Hosts(p.member)))
	}
	for _, p := range n.director.participants {
		partitions = minus(partitions, partitionsOf(n.director.table.Hosts(p.member)))
	}
	return partitions
}

// replaced announces that a node hosts partitions of one that is gone: messages that were sent to these in between are lost. Called under
// the director's mu.
func (n *Node) replaced(node do.ID, epoch uint64, fresh []do.Partition) {
	if back := minus(fresh, minus(fresh, n.vacant)); len(back) > 0 {
		n.vacant = minus(n.vacant, back)
		n.announce(&wire.LinkLost{Node: node, Epoch: epoch, Hosts: rangesOf(back)})
	}
}

// announce tells all participants what became of partitions.
func (n *Node) announce(b *wire.LinkLost) {
	for _, q := range n.director.participants {
		q.answer(do.Control(do.RoleDirector), b)
	}
}
