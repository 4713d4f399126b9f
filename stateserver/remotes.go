package stateserver

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// remotes keeps parents and children that live in different States in agreement. A child tells its parent where it is, and the
// parent tells its children which AI they inherit. resync.go has what both compare after messages were lost.
type remotes struct {
	*world
	state *State // moves the children, changes their AI and deletes them

	// awaited has the missing parents, and their children in other States, which may exist before them (rule 24). Moves of the
	// parent have to look for cycles through these children (rule 29).
	awaited map[do.ID]map[do.ID]struct{}
}

// childMoved handles the move of a child in another State to or from a parent in this one. The parent updates its list and
// acknowledges an arrival.
func (rm *remotes) childMoved(b *wire.ChangingLocation, out *wire.Outbox) {
	if rm.mine(b.DO) {
		return
	}
	known := rm.away[b.DO]
	if known != nil && b.Version.Compare(known.version) < 0 {
		return
	}
	rm.awaitsNoMore(b.Old.Parent, b.DO)
	parent := rm.objects[b.New.Parent]
	if parent == nil {
		if !b.New.IsZero() && rm.mine(b.New.Parent) {
			rm.awaits(b.New.Parent, b.DO)
		}
		if known != nil {
			rm.unlist(known)
		}
		return
	}
	rm.list(b.DO, b.Class, b.Version, b.New)
	rm.state.moves.arrived(b.New.Parent, b.DO)
	out.SendTo(do.ObjectChannel(b.DO), parent.channel(), &wire.LocationAck{DO: b.DO, Version: b.Version, Location: b.New, AI: parent.ai})
}

// listed handles the acknowledgment of a parent in another State. The child now enters its location, unless it has moved again
// (rules 35, 46).
func (rm *remotes) listed(m *wire.Message, b *wire.LocationAck, out *wire.Outbox) {
	o := rm.objects[b.DO]
	if o == nil || o.place == nil || o.place.loc != b.Location || b.Version.Inc != o.inc || b.Version.N < o.arrived {
		return
	}
	if !o.explicit {
		rm.state.changeAI(o, b.AI, m.From, out)
	}
	if !o.entered {
		rm.state.enter(o, out)
	}
}

// parentCreated announces the children in this State to a parent that was just created in another one (rule 24).
func (rm *remotes) parentCreated(b *wire.WakeChildren, out *wire.Outbox) {
	f := rm.families[b.Parent]
	if f == nil || !f.foreign {
		return
	}
	for _, c := range f.children() {
		// Only the acknowledgment of this message may count. After an earlier one the child could enter, and be deleted by its
		// parent, before the parent lists it for the second time.
		if !c.entered {
			rm.published(c) // nobody sees it yet
			c.arrived = c.n
		}
		out.SendTo(do.ObjectChannel(b.Parent), c.channel(), c.changing(c.location(), do.Location{}))
	}
}

// parentChangedAI handles the change of AI of a parent in another State. The children here pass it on with the original sender
// (rules 42, 46).
func (rm *remotes) parentChangedAI(m *wire.Message, b *wire.ChangingAI, out *wire.Outbox) {
	f := rm.families[b.DO]
	if f == nil || !f.foreign {
		return
	}
	for _, c := range f.children() {
		if !c.explicit {
			rm.state.changeAI(c, b.New, m.From, out)
		}
	}
}

// parentsAI handles the reply to inherit's GetAI. Replies from a former parent are ignored (rule 46).
func (rm *remotes) parentsAI(m *wire.Message, b *wire.GetAIResp, out *wire.Outbox) {
	for _, to := range m.To {
		o := rm.objects[to.ID]
		if to.Kind == do.KindObject && o != nil && !o.explicit && o.location().Parent == b.DO {
			rm.state.changeAI(o, b.AI, m.From, out)
		}
	}
}

// awaits notes that a child in another State waits for a parent.
func (rm *remotes) awaits(parent, child do.ID) {
	children := rm.awaited[parent]
	if children == nil {
		children = make(map[do.ID]struct{})
		rm.awaited[parent] = children
	}
	children[child] = struct{}{}
	rm.note(parent)
}

// awaitsNoMore notes that the child has moved on or was deleted.
func (rm *remotes) awaitsNoMore(parent, child do.ID) {
	children := rm.awaited[parent]
	if children == nil {
		return
	}
	rm.note(parent)
	if delete(children, child); len(children) == 0 {
		delete(rm.awaited, parent)
	}
}

// ownParentCreated is called when a parent is created. The children that waited for it are asked to enter.
func (rm *remotes) ownParentCreated(parent do.ID) {
	children := rm.awaited[parent]
	if children == nil {
		return
	}
	delete(rm.awaited, parent)
	var come []arrival
	if len(children) <= fewArrivals {
		for _, id := range sortedIDs(children) {
			come = append(come, arrival{id: id, class: wire.AnyClass})
		}
	}
	rm.state.moves.expect(parent, come...)
}

// askAwaiting asks, after messages were lost, which of the children in those partitions still wait for a parent here. The
// children of a dead State are gone, but a State that has taken over its partitions may answer.
func (rm *remotes) askAwaiting(b *wire.LinkLost, out *wire.Outbox) {
	for _, parent := range slices.SortedFunc(maps.Keys(rm.awaited), do.ID.Compare) {
		var ids []do.ID
		for child := range rm.awaited[parent] {
			if b.Holds(child) {
				ids = append(ids, child)
			}
		}
		askChildren(parent, ids, b.Dead, out)
		if !b.Dead {
			continue
		}
		for _, child := range ids {
			rm.awaitsNoMore(parent, child)
		}
	}
}

// askChildren asks, partition by partition, which of the children of a parent are none any more.
func askChildren(parent do.ID, ids []do.ID, dead bool, out *wire.Outbox) {
	for part := range byPartition(ids) {
		out.SendTo(do.ObjectChannel(part[0]), do.ObjectChannel(parent), &wire.AskChildren{Parent: parent, DOs: part, Dead: dead})
	}
}

// byPartition sorts ids and splits them into lists of at most chunkListed, each for one partition.
func byPartition(ids []do.ID) iter.Seq[[]do.ID] {
	slices.SortFunc(ids, func(a, b do.ID) int {
		return cmp.Or(cmp.Compare(a.Partition(), b.Partition()), a.Compare(b))
	})
	return func(yield func([]do.ID) bool) {
		for len(ids) > 0 {
			n := 1
			for n < len(ids) && n < chunkListed && ids[n].Partition() == ids[0].Partition() {
				n++
			}
			if !yield(ids[:n:n]) {
				return
			}
			ids = ids[n:]
		}
	}
}
