package stateserver

import (
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Participants hear of a decision at different times. If a bundle deletes an object, the order to delete its children can reach a State
// before the decision does. It would delete what the bundle first moves away. So it waits for the decision, for those children that a
// prepared part needs. The order does not say which deletion has caused it, so this holds for every part of a bundle that deletes something.

// anyVersion, as the number of a Version in ChildrenKnown.Deleted, means the child in any zone of the parent. A State says that only to itself.
const anyVersion = math.MaxUint32

// awaitedBelow returns the children of a parent in another State whose deletion has to wait, each with an object that is held until then.
func (ps *participant) awaitedBelow(parent do.ID) (held map[do.ID]do.ID) {
	for _, p := range ps.open {
		ops := p.Bundle.Ops
		if !p.Held || !slices.ContainsFunc(ops, func(op wire.Op) bool { return op.Kind == wire.OpDelete }) {
			continue
		}
		for i := range ops {
			if ops[i].Kind == wire.OpReply || !ps.world.mine(ops[i].DO) {
				continue
			}
			for _, id := range []do.ID{ops[i].DO, ops[i].Location.Parent} {
				child, below := ps.world.childAbove(id, parent)
				if other, ok := held[child]; !below || ok && other.Compare(p.at) < 0 { // the same in each run
					continue
				}
				if held == nil {
					held = map[do.ID]do.ID{}
				}
				held[child] = p.at
			}
		}
	}
	return held
}

// deleteAfter deletes a child when another object is no longer held, unless it has left its parent by then. That is a waiting message, so a
// successor has it, too.
func (ps *participant) deleteAfter(held do.ID, child *object, from do.Channel) {
	ps.waits.queue(&wire.Message{To: []do.Channel{do.ObjectChannel(held)}, From: from, Body: &wire.ChildrenKnown{
		Parent:  child.location().Parent,
		Deleted: []wire.Listed{{DO: child.id, Version: do.Version{Inc: child.inc, N: anyVersion}}},
	}}, []do.ID{held}, false)
}

// childAbove returns the child of a parent that is id or an ancestor of it, if all objects on the way are in this State.
func (w *world) childAbove(id, parent do.ID) (do.ID, bool) {
	for range len(w.objects) {
		o := w.objects[id]
		if o == nil {
			break
		}
		if id = o.location().Parent; id == parent {
			return o.id, true
		}
	}
	return do.ID{}, false
}
