package stateserver

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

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
	rm.state.paging.arrived(b.New, b.Class, out)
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
		rm.ignoreEarlierAcks(c)
		out.SendTo(do.ObjectChannel(b.Parent), c.channel(), c.changing(c.location(), do.Location{}))
	}
}

// ignoreEarlierAcks is called before a child is announced to its parent again. After an earlier acknowledgment it could enter below a
// parent that is gone by now, or enter and be deleted by its parent before the parent lists it for the second time.
func (rm *remotes) ignoreEarlierAcks(c *object) {
	if !c.entered {
		rm.published(c) // nobody sees it yet
		c.arrived = c.n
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

// arrivals are the children that a parent of this State may get from another State, or by a pending move.
type arrivals struct {
	until  int64     // until then the parent counts as having a child
	coming []arrival // those on their way, if the parent is choosy, or as far as autodelete has to know
	others int64     // until then children may be on their way that are not in coming
}

// arrival is an object on its way below a parent of this State.
type arrival struct {
	id    do.ID
	class uint32
	by    do.Channel // the State that announced it, and may withdraw it
	until int64
}

// expectFor is how long a parent counts as having a child after an arrival was announced. It is longer than any move waits.
const expectFor = int64(time.Minute)

// fewArrivals is how many arrivals are listed for a parent that is not choosy. Each takes time in proportion to their number.
const fewArrivals = 64

// expect notes that a parent may get children. Which ones it has to know only if it is choosy, or may be deleted by autodelete.
func (ms *moves) expect(parent do.ID, come ...arrival) {
	now := ms.state.now
	if now >= ms.nextPrune {
		ms.nextPrune = now + expectFor
		for id, e := range ms.expected {
			if e.until <= now {
				delete(ms.expected, id)
				ms.state.note(id)
			}
		}
	}
	e := ms.expected[parent]
	e.until = now + expectFor
	if len(come) == 0 || ms.choosy(parent) == nil && (!ms.anyAutoDelete() || len(e.coming) >= fewArrivals) {
		e.others, come = e.until, nil
	}
	for _, a := range come {
		known := func(b arrival) bool { return b.id == a.id && b.until > now }
		if a.until = e.until; a.class != wire.AnyClass || !slices.ContainsFunc(e.coming, known) { // only a class takes room
			e.coming = append(e.without(a.id, now), a)
		}
	}
	ms.expected[parent] = e
	ms.state.note(parent)
}

// awaitsChild reports whether a child may be on its way to a parent.
func (ms *moves) awaitsChild(parent do.ID) bool {
	e, now := ms.expected[parent], ms.state.now
	return e.others > now || slices.ContainsFunc(e.coming, func(a arrival) bool { return a.until > now })
}

// without returns those on their way but one.
func (e *arrivals) without(id do.ID, now int64) []arrival {
	return slices.DeleteFunc(e.coming, func(a arrival) bool { return a.id == id || a.until <= now })
}

// arrived notes that an object is there, or will not come.
func (ms *moves) arrived(parent, id do.ID) {
	if e := ms.expected[parent]; len(e.coming) > 0 {
		e.coming = e.without(id, ms.state.now)
		ms.expected[parent] = e
		ms.state.note(parent)
	}
}

// anyChoosy reports whether parents may refuse objects.
func (ms *moves) anyChoosy() bool {
	return ms.state.schema != nil && ms.state.schema.Marks().Any(choosy) || ms.anyAutoDelete()
}

// hearsOfEach is anyChoosy for one parent. Only its own keywords make a well-known parent refuse persistent objects.
func (ms *moves) hearsOfEach(parent do.ID) bool {
	s := ms.state.schema
	return ms.anyChoosy() && (!parent.IsWellKnown() || s.Marks().Any(choosy) || s.Traits().AutoDelete != 0)
}

func (ms *moves) anyAutoDelete() bool {
	return ms.state.schema != nil && ms.state.schema.Traits().AutoDelete != 0 || ms.state.hasPlaces
}

// choosy returns a parent of this State if it may refuse objects, else nil.
func (ms *moves) choosy(parent do.ID) *object {
	if o := ms.state.objects[parent]; o != nil && o.class.Marks().Any(choosy) {
		return o
	}
	return nil
}

// accepted asks the parents here about the objects of this State that a plan brings below them, as it is when all of it is done. Objects
// and parents in other States meet by Probes. rows are those of the plan's bundle.
func (ms *moves) accepted(plan []planned, rows ...wire.DBWrite) *wire.Failed {
	if !ms.anyChoosy() {
		return nil
	}
	last := make(map[do.ID]int, len(plan)) // the last move of each object
	for i, mv := range plan {
		last[mv.id] = i
	}
	for _, mv := range plan {
		if code, text := ms.closed(mv.parent); code != wire.CodeOK && ms.state.mine(mv.id) {
			return mv.refused(code, text)
		}
		inPlan := func() bool {
			_, found := last[mv.parent]
			return found || ms.state.restorer.loading[mv.id] != nil || storesAsParent(rows, mv.parent)
		}
		if code, text := ms.keeps(mv.parent, mv.class, inPlan); code != wire.CodeOK {
			return mv.refused(code, text)
		}
		if ms.sealed(mv.parent, mv.id, mv.class) {
			return mv.refused(wire.CodeConflict, parentGoes)
		}
	}
	if !slices.ContainsFunc(plan, func(mv planned) bool { return ms.choosy(mv.parent) != nil }) {
		return nil
	}
	come := make(map[do.ID][]arrival)
	for i, mv := range plan {
		if last[mv.id] == i && ms.state.mine(mv.id) {
			come[mv.parent] = append(come[mv.parent], arrival{id: mv.id, class: mv.class})
		}
	}
	for _, mv := range slices.Backward(plan) {
		parent := ms.choosy(mv.parent)
		if parent == nil || len(come[mv.parent]) == 0 {
			continue
		}
		var leave []do.ID
		for id, i := range last {
			if plan[i].parent != mv.parent {
				leave = append(leave, id)
			}
		}
		if code, text := ms.accepts(parent, come[mv.parent], leave); code != wire.CodeOK {
			return mv.refused(code, text)
		}
		delete(come, mv.parent)
	}
	return nil
}

// announce has a parent of this State expect an object, unless it refuses it. before has the moves before this one in its bundle.
func (ms *moves) announce(parent do.ID, a arrival, before []wire.PlannedMove) (code wire.Code, text string) {
	if code, text = ms.closed(parent); code != wire.CodeOK {
		return code, text
	}
	inPlan := func() bool {
		if b := ms.state.waits.blockOf(parent); b != nil && b.part != nil {
			if b.part.has(wire.OpMove, a.id) && storesAsParent(b.part.Bundle.Rows, parent) {
				return true
			}
		}
		return slices.ContainsFunc(before, func(mv wire.PlannedMove) bool { return mv.DO == parent })
	}
	if code, text = ms.keeps(parent, a.class, inPlan); code != wire.CodeOK {
		return code, text
	}
	if ms.sealed(parent, a.id, a.class) {
		return wire.CodeConflict, parentGoes
	}
	if o := ms.choosy(parent); o != nil {
		var leave []do.ID
		later := make(map[do.ID]bool, len(before))
		for _, mv := range slices.Backward(before) {
			if mv.Parent != parent && !later[mv.DO] {
				leave = append(leave, mv.DO)
			}
			later[mv.DO] = true
		}
		if code, text = ms.accepts(o, []arrival{a}, leave); code != wire.CodeOK {
			return code, text
		}
	}
	ms.expect(parent, a)
	return wire.CodeOK, ""
}

// withdraw tells the parents of moves that were not made after all that nobody comes.
func (ms *moves) withdraw(plan []planned, out *wire.Outbox) {
	s := ms.state
	if !ms.anyChoosy() {
		return
	}
	for _, mv := range plan {
		switch {
		case mv.parent.IsZero() || s.mine(mv.id) && s.isBelow(mv.id, mv.parent):
		case s.mine(mv.parent):
			ms.arrived(mv.parent, mv.id)
		default:
			out.SendTo(do.ObjectChannel(mv.parent), s.self, &wire.Probe{Asker: s.self, Mover: mv.id, At: mv.parent, Withdrawn: true})
		}
	}
}

// withdrawn is the parent's side of withdraw. For an object of this State settle has done it, and the next bundle may hold it by now.
func (ms *moves) withdrawn(p *wire.Probe) {
	if !ms.state.mine(p.Mover) && slices.ContainsFunc(ms.expected[p.At].coming, func(a arrival) bool { return a.id == p.Mover && a.by == p.Asker }) {
		ms.arrived(p.At, p.Mover)
	}
}
