package messagedirector

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
)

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
