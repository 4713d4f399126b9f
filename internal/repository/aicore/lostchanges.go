package aicore

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
)

// CreateWait and Await send the whole transaction, so their refusal also undoes what the handler did before. Their
// error only speaks of the new object, though, and a game that expects it goes on. Keeping the earlier changes would be
// wrong, too: they may be the price. So such a handler can only fail, unless the error has ended an Atomic that began
// before all that was undone.

// lostChanges is a refused creation that has taken other changes along.
type lostChanges struct {
	err   error
	takes int // run.takes before the transaction was sent
}

// sendCreation is SendTransaction for the wait for a new object.
func (s *State) sendCreation(id do.ID) error {
	a, err := s.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: await %s: %w", id, err)
	}

	takes, hasOthers := a.takes, false
	err = a.savePoint(func() error {
		err := a.gatherForCommit()
		isOther := func(p Op) bool { return p.Object == nil || p.Object.ID != id }
		hasOthers = len(a.starts.list) > 0 || slices.ContainsFunc(a.ops, isOther)
		return err
	}, false, do.Channel{})

	if err != nil && hasOthers && a.lost == nil {
		a.lost = &lostChanges{err, takes}
	}
	return err
}

// check returns the error of a handler that goes on all the same. l may be nil.
func (l *lostChanges) check() error {
	if l == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", Mistake("the handler goes on after CreateWait or Await has failed, which "+
		"has also undone its other changes since the last wait. Return that error. To go on, send the changes that "+
		"are to stay with repo.Commit first, and make those that belong to the new object inside ai.Atomic. "+
		"The error was"), l.err)
}

// forgetLost is called when an Atomic has failed. takes is from its beginning, and hadChanges says that the transaction
// was not empty then.
func (a *Handler) forgetLost(takes int, hadChanges bool) {
	if a.lost != nil && (a.lost.takes > takes || (a.lost.takes == takes && !hadChanges)) {
		a.lost = nil
	}
}
