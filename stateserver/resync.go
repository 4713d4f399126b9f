package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// ownerChanged is called when partitions in other States have a new owner. Messages to and from the old owner may be lost, so
// each part compares what it knows with the new one.
func (s *State) ownerChanged(b *wire.LinkLost, out *wire.Outbox) {
	s.moves.probeAgain(out)
	if b.Ends(database) {
		s.databaseLost(out)
	}
	s.coordinator.linkLost(b, out)
	s.participant.linkLost(b, out)
	if len(b.Hosts) == 0 {
		return
	}
	s.autoDeletes.linkLost(out)
	if s.remotes.compare(b, out); b.Dead {
		s.paging.stateDied(b, out)
	}
}

// compare has parents and children compare what they know. The State of the children reports which children it has and which of
// them the parent has acknowledged. The State of the parent asks which of the children in its list still exist. Both happen on both
// sides, in any order.
//
// The result is the same as if the lost messages had come late. A child that moved or was created is listed and enters. A child
// that left or was deleted is removed from the list. A changed AI is inherited. A child that was acknowledged but is no longer
// listed was deleted by its parent, or with it, and is deleted now.
func (rm *remotes) compare(b *wire.LinkLost, out *wire.Outbox) {
	rm.askAwaiting(b, out)
	var foreign, own []*family
	for _, id := range sortedIDs(rm.families) {
		switch f := rm.families[id]; {
		case f.foreign && b.Holds(id):
			foreign = append(foreign, f)
		case f.away > 0:
			own = append(own, f)
		}
	}
	if b.Dead {
		rm.stateDied(b, foreign, own, out)
		return
	}
	for _, f := range foreign {
		rm.reportChildren(f, out)
	}
	for _, f := range own {
		askListed(f, b, out)
	}
}

// stateDied is compare for States that died with all their objects. Children here are deleted with their parents there, and
// children there are removed from the lists.
//
// Another State may already have taken over the partitions, created a parent again, and told its children here. They are deleted
// all the same, and the new parent is told. This also breaks cycles that were closed in the meantime, when the new State did not
// yet know that its objects had children (rule 29): an object that was created below one of its own descendants is still in the
// list, so it is deleted with it.
func (rm *remotes) stateDied(b *wire.LinkLost, foreign, own []*family, out *wire.Outbox) {
	for _, f := range foreign {
		for _, o := range f.children() {
			if rm.objects[o.id] == o { // it may have been deleted with an ancestor
				rm.state.remove(o, do.ObjectChannel(f.id), removal{tellParent: true}, out)
			}
		}
	}
	for _, f := range own {
		askListed(f, b, out) // a State that has taken over may already have created them again
		for _, p := range slices.Clone(f.places) {
			for i := len(p.away) - 1; i >= 0; i-- {
				if c := p.away[i]; b.Holds(c.id) {
					rm.unlist(c)
				}
			}
		}
	}
}

// reportChildren tells a parent in another State which children it has here.
func (rm *remotes) reportChildren(f *family, out *wire.Outbox) {
	for chunk := range slices.Chunk(f.children(), chunkListed) {
		say := &wire.ChildrenHere{Parent: f.id, Children: make([]wire.Child, len(chunk))}
		for i, o := range chunk {
			rm.ignoreEarlierAcks(o)
			say.Children[i] = wire.Child{DO: o.id, Class: o.class.number, Zone: o.place.loc.Zone, Version: o.version(), Entered: o.entered}
		}
		out.SendTo(do.ObjectChannel(f.id), rm.self, say)
	}
}

// askListed asks about all children in the list that belong to the partitions of b.
func askListed(f *family, b *wire.LinkLost, out *wire.Outbox) {
	var ids []do.ID
	for _, p := range f.places {
		for _, c := range p.away {
			if b.Holds(c.id) {
				ids = append(ids, c.id)
			}
		}
	}
	askChildren(f.id, ids, b.Dead, out)
}

// childrenAsked answers AskChildren. There is no answer if nothing is different.
func (rm *remotes) childrenAsked(b *wire.AskChildren, out *wire.Outbox) {
	say := &wire.ChildrenHere{Parent: b.Parent}
	for _, id := range b.DOs {
		switch o := rm.objects[id]; {
		case o == nil || o.location().Parent != b.Parent:
			say.Gone = append(say.Gone, id)
		case b.Dead:
			say.Children = append(say.Children, wire.Child{DO: o.id, Class: o.class.number, Zone: o.place.loc.Zone, Version: o.version()})
		}
	}
	if len(say.Gone)+len(say.Children) > 0 {
		out.SendTo(do.ObjectChannel(b.Parent), rm.self, say)
	}
}

// childrenReported updates the list of a parent with what another State reports about its children.
func (rm *remotes) childrenReported(m *wire.Message, b *wire.ChildrenHere, out *wire.Outbox) {
	for _, id := range b.Gone {
		if c := rm.away[id]; c != nil && c.place.family.id == b.Parent {
			rm.unlist(c)
		}
		rm.awaitsNoMore(b.Parent, id)
	}
	if len(b.Children) == 0 {
		return
	}
	known := &wire.ChildrenKnown{Parent: b.Parent}
	var unlisted []do.ID
	parent := rm.objects[b.Parent]
	if parent != nil {
		known.AI = parent.ai
	}
	for i := range b.Children {
		c := &b.Children[i]
		listed := rm.away[c.DO]
		if rm.mine(c.DO) || listed != nil && c.Version.Compare(listed.version) < 0 {
			continue
		}
		if listed == nil {
			unlisted = append(unlisted, c.DO)
		}
		_, waits := rm.awaited[b.Parent][c.DO]
		// A child whose State has moved may not have heard that its parent was deleted.
		orphan := parent == nil && !waits && rm.state.inactives.recentlyDeleted.has(b.Parent, rm.state.now)
		if parent == nil && !orphan {
			rm.awaits(b.Parent, c.DO)
		}
		l := wire.Listed{DO: c.DO, Zone: c.Zone, Version: c.Version}
		switch {
		case (c.Entered || orphan) && listed == nil:
			known.Deleted = append(known.Deleted, l)
		case parent != nil:
			rm.list(c.DO, c.Class, c.Version, do.Location{Parent: b.Parent, Zone: c.Zone})
			rm.state.paging.arrived(do.Location{Parent: b.Parent, Zone: c.Zone}, c.Class, out)
			known.Listed = append(known.Listed, l)
		}
	}
	if len(known.Listed)+len(known.Deleted) > 0 {
		out.SendTo(m.From, do.ObjectChannel(b.Parent), known)
	}
	// The parent may have ordered their deletion after they were reported. A child that is deleted by its parent does not tell it,
	// so ask.
	askChildren(b.Parent, unlisted, false, out)
}

// childrenKnown handles the answer of a parent in another State: which children it has listed, and which it has deleted.
func (rm *remotes) childrenKnown(m *wire.Message, b *wire.ChildrenKnown, out *wire.Outbox) {
	for i := range b.Listed {
		l := &b.Listed[i]
		rm.listed(m, &wire.LocationAck{DO: l.DO, Version: l.Version, Location: do.Location{Parent: b.Parent, Zone: l.Zone}, AI: b.AI}, out)
	}
	awaited := rm.state.participant.awaitedBelow(b.Parent)
	for _, l := range b.Deleted {
		if o := rm.objects[l.DO]; o != nil && o.stillAt(b.Parent, l) {
			if held, ok := awaited[o.id]; ok {
				rm.state.participant.deleteAfter(held, o, m.From)
				continue
			}
			// The parent may have been created again and have listed the child then.
			rm.state.remove(o, m.From, removal{tellParent: true}, out)
		}
	}
}

// stillAt reports whether an object has not moved since it reported its location.
func (o *object) stillAt(parent do.ID, l wire.Listed) bool {
	if l.Version.N == anyVersion {
		return o.location().Parent == parent && o.inc == l.Version.Inc
	}
	return o.location() == do.Location{Parent: parent, Zone: l.Zone} && o.inc == l.Version.Inc && o.arrived <= l.Version.N
}
