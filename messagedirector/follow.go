package messagedirector

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// Subscriptions to locations and children change whenever a player walks into another cell, and only a node that sends
// there can use them. So a node is told of them only below the parents that it follows:
//
//   - A node that sends an AI's steps follows their parents. Steps may be missed, so they go to known subscribers only.
//   - A node that hosts partitions, is their standby, or sends anything else below a parent follows all parents. Until
//     a peer has answered, it is sent all such messages, and drops those to which it has not subscribed.
//   - A node stops following what it has not needed for a whole period.

// followPeriod is the time between two looks at what a node still needs.
const followPeriod = 30 * time.Second

// allParents stands for every parent in a set of them.
var allParents do.ID

// belowParent reports whether the subscriptions of a channel go only to the nodes that follow its ID.
func belowParent(c do.Channel) bool { return c.Kind == do.KindLocation || c.Kind == do.KindChildren }

// parents is a set of parents, which may have allParents.
type parents map[do.ID]bool

func (s parents) covers(parent do.ID) bool { return s[allParents] || s[parent] }

// needs has the parents that one sender has made its node follow, so that it takes the director's lock only once for
// each of them in a period.
type needs struct {
	director *Director // nil if the sender routes nothing to other nodes
	period   uint64
	all      bool
	some     parents
}

// add has the node follow a parent, for this period and the next.
func (s *needs) add(parent do.ID) {
	d := s.director
	if period := d.period.Load(); period != s.period {
		*s = needs{director: d, period: period, some: parents{}}
	}
	if s.period == 0 || s.all || s.some[parent] {
		return
	}
	s.all = parent == allParents
	s.some[parent] = true

	d.mu.Lock()
	defer d.mu.Unlock()
	if d.node != nil {
		d.node.follow(parent)
	}
}

// receivers returns the members that get a message: its subscribers, and the peers that may be among them.
func (s *sending) receivers(m *wire.Message, sender *Member) []*Member {
	s.unsure = nil
	if s.needs.director == nil || !slices.ContainsFunc(m.To, belowParent) {
		return s.router.receivers(m, sender)
	}

	if b, ok := m.Body.(*wire.Steps); ok && !b.Stored {
		for i, c := range m.To {
			if i == 0 || c.ID != m.To[i-1].ID {
				s.needs.add(c.ID)
			}
		}
		return s.router.receivers(m, sender)
	}

	// A peer leaves the list after its subscriptions have entered the table, so the list has to be read first.
	s.needs.add(allParents)
	if unsure := s.needs.director.unsure.Load(); unsure != nil {
		s.unsure = *unsure
	}
	s.router.find(m.To, sender)
	s.router.take(s.unsure)
	return s.router.found
}

// follow has this node follow a parent, for this period and the next. Called under the director's mu.
func (n *Node) follow(parent do.ID) {
	_, follows := n.needed[parent]
	n.needed[parent] = n.director.period.Load()
	if follows {
		return
	}

	for _, p := range n.peers {
		n.tellFollows(p, []do.ID{parent}, nil)
	}
}

// greetFollower tells a new peer what this node follows. Called under the director's mu.
func (n *Node) greetFollower(p *peer) {
	needed, all := slices.Collect(maps.Keys(n.needed)), []do.ID{allParents}
	n.tellFollows(p, minus(needed, all), minus(all, needed))
}

// tellFollows tells a peer of a change in what this node follows. Called under the director's mu.
func (n *Node) tellFollows(p *peer, add, remove []do.ID) {
	if p.speaks == 0 || len(add)+len(remove) == 0 {
		return
	}
	p.queue(&wire.BusFollow{Add: add, Remove: remove})

	switch {
	case slices.Contains(add, allParents):
		n.syncs++
		p.knownAt = n.syncs
		p.queue(&wire.BusSync{Number: n.syncs})
	case slices.Contains(remove, allParents):
		p.knownAt = never
		n.listUnsure()
	}
}

// never is the number of a BusSync that is not asked.
const never = ^uint64(0)

// listUnsure publishes the peers of which this node may lack subscriptions. Called under the director's mu.
func (n *Node) listUnsure() {
	var unsure []*Member
	for _, p := range n.peers {
		if p.answered < p.knownAt {
			unsure = append(unsure, p.member)
		}
	}
	n.director.unsure.Store(&unsure)
}

// countPeriods ends one period after the other, as long as the node lives.
func (n *Node) countPeriods() {
	for sleep.For(n.life, followPeriod) {
		n.director.still(n.endPeriod)
	}
}

// endPeriod stops following the parents that nobody has needed in this period. Called by still.
func (n *Node) endPeriod() {
	if own := n.info(); len(own.Hosts)+len(own.Standbys) > 0 {
		n.follow(allParents)
	}

	var idle []do.ID
	ended := n.director.period.Add(1) - 1
	for parent, period := range n.needed {
		if period < ended {
			idle = append(idle, parent)
			delete(n.needed, parent)
		}
	}

	for _, p := range n.peers {
		n.tellFollows(p, nil, idle)
	}
}

// noteOwn takes in a change of this node's subscriptions, before the peers are told of it. So a peer that knows this
// node as a host or standby tells it everything. Called under the director's mu.
func (n *Node) noteOwn(d Delta) {
	if len(partitionsOf(d.AddRanges)) > 0 {
		n.follow(allParents)
	}

	for _, c := range d.Add {
		if _, standby := wire.StandbyOf(c); standby {
			n.follow(allParents)
		}
		if !belowParent(c) {
			continue
		}
		if n.watched[c.ID] == nil {
			n.watched[c.ID] = map[do.Channel]struct{}{}
		}
		n.watched[c.ID][c] = struct{}{}
	}

	for _, c := range d.Remove {
		delete(n.watched[c.ID], c)
		if len(n.watched[c.ID]) == 0 {
			delete(n.watched, c.ID)
		}
	}
}

// share returns the part of a change that the peer can use. Called under the director's mu.
func (p *peer) share(d Delta) Delta {
	if p.follows[allParents] {
		return d
	}

	useful := func(all []do.Channel) (some []do.Channel) {
		for _, c := range all {
			if !belowParent(c) || p.follows[c.ID] {
				some = append(some, c)
			}
		}
		return some
	}
	d.Add = useful(d.Add)
	d.Remove = useful(d.Remove)
	return d
}

// followed tells a peer the subscriptions that it begins to follow, and takes back those that it no longer does.
// Called under the director's mu.
func (n *Node) followed(p *peer, b *wire.BusFollow) {
	before := maps.Clone(p.follows)
	for _, parent := range b.Remove {
		delete(p.follows, parent)
	}
	for _, parent := range b.Add {
		p.follows[parent] = true
	}

	changed := slices.Concat(b.Add, b.Remove)
	if slices.Contains(changed, allParents) {
		changed = slices.Collect(maps.Keys(n.watched))
	}

	var d Delta
	for _, parent := range changed {
		switch was, is := before.covers(parent), p.follows.covers(parent); {
		case is && !was:
			d.Add = slices.AppendSeq(d.Add, maps.Keys(n.watched[parent]))
		case was && !is:
			d.Remove = slices.AppendSeq(d.Remove, maps.Keys(n.watched[parent]))
		}
	}

	// Even an empty change is sent: a new host has to acknowledge the numbers that it has skipped.
	for _, part := range d.parts(n.director.part) {
		p.queue(n.change(part, false))
	}
}
