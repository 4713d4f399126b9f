package messagedirector

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/registry"
	"github.com/otpd/otpd/internal/stalls"
)

// leastPause is how late a keeper's tick has to be to count as a pause of its process.
const leastPause = 300 * time.Millisecond

// NodeVitals say how a node is. They travel with its lease, so they are known although it answers no question.
type NodeVitals struct {
	Node do.ID
	Name string
	registry.Vitals
}

// Vitals describes this process and its peers. A director without a bus has none.
func Vitals(d *Director) (all []NodeVitals) {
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
func ReportBlocked(p *Participant, d time.Duration) { p.blocked.Store(int64(d)) }

// measure returns the vitals of this node at a tick.
func (k *keeper) measure(now time.Duration) (v registry.Vitals) {
	if late := now - k.ticked - k.core.Every(); late >= leastPause {
		k.pauses.Add(now, late)
	}
	k.ticked, v.Pauses = now, k.pauses.Stutter(now)
	n := k.node
	n.locked(func() {
		for _, p := range n.director.participants {
			v.Blocked = max(v.Blocked, time.Duration(p.blocked.Load()))
		}
		n.logPauses(n.id, n.config.Name, n.vitals.Pauses, v.Pauses)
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
