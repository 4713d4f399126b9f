package aicore

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
)

// Unless its class is persistent, an object gets its row by Insert and loses it by Remove. A transaction that forgets
// one of these calls would lose the object's values, or pay them out twice. Both calls may follow Create and Delete, so
// the transaction is checked when it is complete.
//
// Only a State knows whether an object has a row. But since Create is refused without one, every object with db fields
// has a row, unless its class has the word manualrow. That word turns both checks off.

// hasCheckedRow reports whether the objects of a behaviour have rows that Create and Delete leave alone. b may be nil.
func hasCheckedRow(b *binding.Behaviour) bool {
	return b != nil && b.Plan.HasDB && !b.Plan.ManualRow && !b.Class().Traits().Persistent
}

func errNoRow(class *do.Class) error {
	return fmt.Errorf("repository: create %s: %w: it would get no row, so its db fields would not be stored. "+
		"Pass it to ai.Insert in the same transaction, or give the do.Object of its class the word persistent. "+
		"If some of its objects need no row, give it the word manualrow", class, do.ErrOverlooked)
}

// CheckMayInsert refuses the Create of an object that needs a row, if there is no transaction that could insert it.
func (s *State) CheckMayInsert(b *binding.Behaviour) error {
	if a := s.running(); hasCheckedRow(b) && (a == nil || a.inTick()) {
		return s.Refuse(errNoRow(b.Class()))
	}
	return nil
}

// Refuse is Handler.Refuse for the running handler, if there is one.
func (s *State) Refuse(err error) error { return s.running().Refuse(err) }

// checkRows refuses a complete transaction that creates an object without its row, or pays out one whose row stays.
func (a *Handler) checkRows() error {
	deletes := false
	for i := range a.ops {
		switch p := &a.ops[i]; p.Kind {
		case OpCreate:
			if hasCheckedRow(p.Object.Behaviour) && !a.s.Inserts(p.Object.ID) {
				return errNoRow(p.Object.Class)
			}
		case OpDelete:
			deletes = true
		}
	}

	if deletes {
		return a.checkPayouts()
	}
	return nil
}

// checkPayouts refuses a transaction that stores something while it deletes an object and keeps that object's row. The
// row could be activated again, and paid out again. An object that goes with an ancestor counts if the handler has used
// it.
func (a *Handler) checkPayouts() error {
	first := slices.IndexFunc(a.ops, func(p Op) bool { return p.mayPay() })
	if first < 0 {
		return nil
	}

	deleted := a.deletedObjects()
	logout := a.What == leaveHookName || a.deadline != 0
	for o := range a.involved() {
		if !hasCheckedRow(o.Behaviour) || a.Removes(o.ID) || !o.isOrIsBelow(deleted) {
			continue
		}

		// A player's objects leave like this when the player logs out, or when the map closes.
		if _, named := deleted[o]; o.Owner.Kind == do.KindSession && (logout || !named) {
			continue
		}

		payments := a.ops[first:]
		i := slices.IndexFunc(payments, func(p Op) bool { return p.mayPay() && p.Object.ID != o.ID })
		if i >= 0 {
			return fmt.Errorf("repository: delete %s: %w: its row stays, so it can be activated again, but the same "+
				"transaction changes a stored %s, and may have paid it out. Call ai.Remove after Delete, or give the "+
				"do.Object of its class the word persistent. If the row is meant to stay, give it the word manualrow",
				o, do.ErrOverlooked, payments[i].Object.Class)
		}
	}
	return nil
}

// deletedObjects returns the objects that the present transaction has passed to Delete.
func (a *Handler) deletedObjects() objectSet {
	deleted := make(objectSet)
	for i := range a.ops {
		if a.ops[i].Kind == OpDelete {
			deleted[a.ops[i].Object] = struct{}{}
		}
	}
	return deleted
}

// isOrIsBelow reports whether the object, or one of its ancestors in this process, is in a set.
func (o *Object) isOrIsBelow(set objectSet) bool {
	s := o.s
	for range len(s.Objects) { // own moves may have made a cycle, which the State will refuse
		if _, ok := set[o]; ok {
			return true
		}
		if o = s.Objects[o.At.Parent]; o == nil {
			break
		}
	}
	return false
}

// mayPay reports whether the op can put goods into the database. Latest fields and alarms hold none.
func (p *Op) mayPay() bool {
	switch p.Kind {
	case OpCreate:
		return p.CreatesOrErases()
	case OpInsert:
		return p.Mode == RowStrict && p.Row == 0
	case OpSet, OpUnset:
		return slices.ContainsFunc(p.Old, func(old repository.OldValue) bool {
			return old.Field.Keywords&(fields.DB|fields.Latest) == fields.DB
		})
	}
	return false
}
