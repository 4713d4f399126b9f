package aicore

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// A wait sends what its handler has done so far, and no later error can take that back. So a handler that has changed
// something stored may only wait in order to send that change: by Commit, Await, CreateWait, DeleteZones or
// DeleteChildren. Any other wait fails the handler.

// stores reports whether the op changes something stored.
func (p Op) stores() bool {
	switch p.Kind {
	case OpSet, OpUnset:
		return p.storedField() != nil
	case OpMove: // the parent of an avatar is only its place, but that of an item may be its holder
		return p.Reparents() && persist.ComesWithZone(p.Object.Class)
	}
	return p.isRow() || p.CreatesOrErases()
}

// storedField returns a field that the op changes and that may hold goods, or nil.
func (p *Op) storedField() *do.Field {
	for _, old := range p.Old {
		if persist.MayHoldGoods(old.Field) {
			return old.Field
		}
	}
	return nil
}

// storedChange completes "the handler has" for an op that stores something.
func (p *Op) storedChange() string {
	class := p.Object.Class
	switch {
	case p.isRow() && messagerow.Is(class):
		return "sent or cancelled a message or an alarm"
	case p.Kind == OpInsert:
		return "inserted a row of " + class.Name()
	case p.Kind == OpRemove:
		return "removed a row of " + class.Name()
	case p.Kind == OpCreate:
		return "created a persistent " + class.Name()
	case p.Kind == OpDelete:
		return "deleted a persistent " + class.Name()
	case p.Kind == OpMove:
		return "given a persistent " + class.Name() + " another parent"
	}
	return "changed " + p.storedField().String()
}

// gatherForWait is gatherToSend before a wait that is not meant to commit.
func (a *Handler) gatherForWait() error {
	a.useInherited()
	for o := range a.involved() { // gathering writes the changes of an object that is gone
		if f := o.storedAfterEnd(); f != nil {
			return a.Abort(fmt.Errorf("%w. %s", a.refusedWait("changed "+f.String()), leaveHookCure))
		}
	}
	if err := a.gatherToSend(); err != nil {
		return err
	}
	if i := slices.IndexFunc(a.ops, Op.stores); i >= 0 {
		return a.Abort(a.refusedWait(a.ops[i].storedChange()))
	}
	return nil
}

// storedAfterEnd returns a changed field that may hold goods, if the object has left this process while it ran it.
func (o *Object) storedAfterEnd() (changed *do.Field) {
	if !o.Gone || !o.RanAtEnd {
		return nil
	}

	o.ChangedAfterEnd(func(n fields.Number) bool {
		if f := o.Class.Field(n); f != nil && persist.MayHoldGoods(f) {
			changed = f
		}
		return changed != nil
	})
	return changed
}

// refusedWait returns the error of a handler that waits after a stored change.
func (a *Handler) refusedWait(change string) error {
	return Mistake("the handler has %s, and then waits%s. A wait would send that change, and a later error "+
		"could not undo it. Wait first, and then check and change. Put changes that belong to a Transact into its "+
		"function. To charge in advance, send the refund as a message, call repo.Commit, and cancel the refund on "+
		"success: %s. Commit without a refund only what is to stay even if the rest fails",
		change, atGameLine(), manual+"messages.md#a-refund")
}

// CheckWait is for a wait that is over before it begins. It is refused like any other, or a mistake would only show
// when the answer is late. It sends nothing.
func (s *State) CheckWait() error {
	a := s.running()
	if a == nil || a.tick != nil || s.InTransaction || a.mayWait() != nil {
		return nil
	}
	return a.undoUnless(a.gatherForWait)
}

// SendTransaction is the save point of a wait that is meant to send the running handler's transaction, whatever that
// has changed. what names the wait.
func (s *State) SendTransaction(what string) error {
	a, err := s.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: %s: %w", what, err)
	}
	return a.savePoint(a.gatherForCommit, false, do.Channel{})
}

// SendForCommit is SendTransaction, and returns the objects whose rows the transaction has changed. A State writes
// those in the background, unlike the rows that it inserts and removes.
func (a *Handler) SendForCommit() (changed []do.ID, err error) {
	err = a.savePoint(func() error {
		err := a.gatherForCommit()
		for _, p := range a.ops {
			if !p.isRow() && (p.stores() || p.setsRow()) {
				changed = append(changed, p.Object.ID)
			}
		}
		return err
	}, false, do.Channel{})

	slices.SortFunc(changed, do.ID.Compare)
	return slices.Compact(changed), err
}

// gatherForCommit is gatherToSend before a wait that is meant to commit.
func (a *Handler) gatherForCommit() error {
	if err := a.gatherToSend(); err != nil {
		return err
	}
	if !slices.ContainsFunc(a.ops, Op.stores) { // a copy may yet be passed to Store
		return nil
	}
	return a.checkCopies()
}
