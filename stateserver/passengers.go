package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Steps bypass the State, so those of a passenger could overtake the move that takes its cart to a hidden place. In a
// game with hidden fields, an object therefore gets another parent only when no loan is left at or below it.

// holdMoves recalls the loans that the steps of a message have to wait for, and reports whether there are any. The
// message is then handled again when they have ended. ids are its objects in this State, or nil for all of them.
func (ls *loans) holdMoves(m *wire.Message, ids []do.ID, ops []wire.Op, out *wire.Outbox) bool {
	if len(ls.all) == 0 {
		return false
	}

	var lent []do.ID
	for i := range ops {
		if ops[i].Kind != wire.OpMove {
			continue
		}

		o := ls.waits.world.objects[ops[i].DO]
		if o != nil && o.class.amongHidden && ops[i].Location.Parent != o.location().Parent {
			lent = ls.appendLent(lent, o)
		}
	}
	if len(lent) == 0 {
		return false
	}

	if ids == nil {
		ids = concerns(m)
	}
	b := &block{ids: ids, until: untilReturned}
	ls.waits.blockFor(b, m)
	for _, id := range distinct(lent) {
		ls.await(ls.all[id], b, out)
	}
	return true
}

// appendLent appends the lent objects among o and its descendants.
func (ls *loans) appendLent(lent []do.ID, o *object) []do.ID {
	if o.loan() != nil {
		lent = append(lent, o.id)
	}

	if f := ls.waits.world.families[o.id]; f != nil {
		for _, p := range f.places {
			for _, child := range p.members {
				lent = ls.appendLent(lent, child)
			}
		}
	}
	return lent
}

// isCarriedOff reports whether an ancestor of the object waits for a move to be decided. A new loan would outlast it.
func (ls *loans) isCarriedOff(o *object) bool {
	if !o.class.amongHidden || len(ls.waits.lines) == 0 {
		return false
	}

	for o.place != nil && o.place.family.parent != nil {
		o = o.place.family.parent
		if b := ls.waits.blockOf(o.id); b != nil && (b.move != nil || b.until == untilReturned) {
			return true
		}
	}
	return false
}
