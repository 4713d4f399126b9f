package failover

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// node is a process with one participant. It learns the subscriptions of the others over the same links as their messages.
type node struct {
	w       *world
	index   int
	dead    bool
	table   *messagedirector.Table
	members []*messagedirector.Member // by the index of their nodes
	buried  map[*node]bool
	links   []*link // to the others, by their index
	control []wire.Body
	sent    uint64
	repeats messagedirector.Repeats
	receive func(wire.Message)
}

// link carries packets in order. A packet is what its arrival does.
type link struct {
	packets []func()
	stalled int // steps for which nothing arrives
}

var director = do.Control(do.RoleDirector)

// join adds a node. Like a real one, it has met all others before its participant starts.
func (w *world) join(receive func(wire.Message)) *node {
	n := &node{w: w, index: len(w.nodes), table: messagedirector.NewTable(1), buried: map[*node]bool{}, receive: receive}
	w.nodes = append(w.nodes, n)
	for _, o := range w.nodes {
		n.members, n.links, n.buried[o] = append(n.members, n.table.Join("")), append(n.links, new(link)), o.dead
		if o != n {
			o.members, o.links = append(o.members, o.table.Join("")), append(o.links, new(link))
		}
		for _, change := range o.control {
			if !o.dead {
				n.apply(o, change)
			}
		}
	}
	return n
}

func (n *node) apply(of *node, change wire.Body) {
	if _, err := n.table.Apply(n.members[of.index], change); err != nil && !of.dead {
		n.w.problem("director: %v", err)
	}
}

func (n *node) post(to *node, arrive func()) {
	if l := n.links[to.index]; !to.dead {
		if l.packets = append(l.packets, arrive); len(l.packets) == 1 && !slices.Contains(n.w.busy, l) {
			n.w.busy = append(n.w.busy, l)
		}
	}
}

// route sends messages, with this node's stamps unless they have a shard's.
func (n *node) route(messages ...wire.Message) {
	for _, m := range messages {
		if m.To[0] == director {
			n.subscribe(m.Body)
			continue
		}
		if _, shard := m.Stamp.Shard(); !shard {
			n.sent++
			m.Stamp = wire.Stamp{Sender: uint64(n.index) + 1, Number: n.sent}
		}
		found := n.table.Receivers(&m, n.members[n.index])
		if answer, ok := messagedirector.Nobody(&m); ok && len(found) == 0 {
			n.post(n, func() { n.receive(answer) })
		}
		for _, member := range found {
			to := n.w.nodes[slices.Index(n.members, member)]
			n.post(to, func() {
				if !to.repeats.Drops(&m) {
					to.receive(m)
				}
			})
		}
	}
}

func (n *node) subscribe(change wire.Body) {
	n.control = append(n.control, change)
	for _, o := range n.w.nodes {
		if o != n {
			n.post(o, func() { o.apply(n, change) })
		}
	}
}

// sync returns a function that reports whether all other nodes have answered, or are buried here.
func (n *node) sync() (done func() bool) {
	var behind []*node
	for _, o := range n.w.nodes {
		if o != n && !n.buried[o] {
			behind = append(behind, o)
			n.post(o, func() {
				o.post(n, func() { behind = slices.DeleteFunc(behind, func(b *node) bool { return b == o }) })
			})
		}
	}
	return func() bool { return !slices.ContainsFunc(behind, func(o *node) bool { return !n.buried[o] }) }
}

// kill ends a node. Each other one gets some of what was on its way, and then buries it.
func (n *node) kill() {
	if n.dead {
		return
	}
	n.dead = true
	for _, o := range n.w.nodes {
		l := n.links[o.index]
		l.packets, o.links[n.index].packets = l.packets[:n.w.rand.IntN(len(l.packets)+1)], nil
		n.post(o, func() {
			o.buried[n] = true
			o.table.Leave(o.members[n.index])
		})
	}
}

// gone reports whether all living nodes have buried n.
func (n *node) gone() bool {
	return n.dead && !slices.ContainsFunc(n.w.nodes, func(o *node) bool { return !o.dead && !o.buried[n] })
}

// carry lets the next packet of a random link arrive. It reports whether any is on its way.
func (w *world) carry() bool {
	w.busy = slices.DeleteFunc(w.busy, func(l *link) bool { return len(l.packets) == 0 })
	if len(w.busy) == 0 {
		return false
	}
	switch l := w.busy[w.rand.IntN(len(w.busy))]; {
	case !w.calm && l.stalled > w.steps:
	case !w.calm && w.rand.IntN(150) == 0:
		l.stalled = w.steps + w.rand.IntN(80)
	default:
		arrive := l.packets[0]
		l.packets = l.packets[1:]
		arrive()
	}
	return true
}
