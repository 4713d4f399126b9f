package aicore

import (
	"errors"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// This file has the points in a handler's life at which the parts of the engine have a say, in their order. A part that
// holds handlers back, refuses them or counts them gets a line here, and none in handler.go.

// joinParts is called whenever the handler is spawned.
func (a *Handler) joinParts() {
	a.s.handBacks.noteUndecided(a)
	a.s.sessions.join(a)
}

// wouldWait reports whether a part holds back the handlers of the object. A tick is then left out.
func (a *Handler) wouldWait() bool {
	return a.Object.fullBacklog() != nil || a.s.transits.of(a.Object) != nil
}

// awaitStart waits for as long as a part holds the handler back, and for its turn in its line. It reports whether it
// had to wait. It fails if the handler is for the AI of an object that has another one by now.
func (a *Handler) awaitStart() (waited bool, err error) {
	s, o := a.s, a.Object
	if full := o.fullBacklog(); full != nil && a.timer != nil && a.turn == nil {
		a.waitAt(full)
	}

	a.ranObject = o != nil && o.Runs
	if err := s.parked.meet(a); err != nil {
		return false, err
	}

	inTransit := s.transits.of(o) != nil
	if inTransit && a.turn == nil && !a.followsObject() {
		return false, nil // nor must it wait behind those that do follow
	}

	if hold := s.releases.holdOf(a); hold != nil && !inTransit {
		if a.From.Channel == o.AI {
			return false, nil // a handler that is to finish may be waiting for this call
		}
		a.waitAt(hold)
	}

	waited, err = a.awaitTurn()
	left := err == nil && o != nil && (o.wentToAnotherAI() || s.handBacks.includes(a)) && a.followsObject()
	if left || (inTransit && errors.Is(err, errStale)) {
		err = transitError(nil, clusterError{&wire.Error{Code: wire.CodeGone}})
	}
	return waited, err
}

// claim is called when the handler has its turn. It reports false if the handler is not to run at all, and nobody has
// to be told: its timer has stopped, or its event is another AI's.
func (a *Handler) claim() bool {
	if claimed := a.claimTimer(); !claimed || a.isOrphaned() || a.s.handBacks.overheard(a) {
		return false
	}

	passed := a.s.handBacks.passOn(a)
	return !passed
}

// isOrphaned reports whether the handler belongs to a timer or an OnRunHere whose object has left this process.
func (a *Handler) isOrphaned() bool { return a.timer.orphaned() || a.tenure.isOver() }

// refusal returns the error with which a part ends a run just before it begins, or nil.
func (a *Handler) refusal() error { return a.s.Waking.checkSpill(a) }

// passOn gives the event of a run that has failed with err to the object's next AI, if there is one. It reports whether
// it has.
func (a *Handler) passOn(err error) bool {
	if !errors.Is(err, errStale) && !errors.Is(err, repository.ErrNoObject) {
		return false
	}

	passed := a.s.handBacks.passOn(a)
	if passed {
		a.leaveLine()
	}
	return passed
}

// finalError returns the error with which a handler ends that does not run again. err may be nil.
func (a *Handler) finalError(err error) error {
	err = a.s.parked.unlessRefused(a, err)
	if a.After == nil && errors.Is(err, errNotHeld) {
		a.s.parked.warnOfDropped(a)
	}
	return err
}

// isExpected reports whether a handler's error is no fault of the game, and is therefore not logged.
func isExpected(err error) bool {
	return errors.Is(err, loop.ErrClosed) || isTransit(err) || errors.Is(err, errNotHeld)
}

// drop is called for a handler that ends without an answer, because it is not to run here.
func (a *Handler) drop() {
	a.dropStarts(&a.starts)
	a.s.sessions.leave(a)
}

// leaveParts is called for all other handlers, when they have ended.
func (a *Handler) leaveParts() {
	if a.isOnGenerate() || a.isOnRunHere() {
		a.Object.ungenerated = false
	}
	a.dropStarts(&a.starts) // those of an earlier run, if this one has not begun
	a.s.parked.leaveBacklog(a)
	a.s.sessions.leave(a)
	a.s.handBacks.decided(a)
}

// followsObject reports whether the handler is one that only the AI of its object runs, and that the next AI gets too,
// or starts for itself. Any other would be lost if it waited for a transit.
func (a *Handler) followsObject() bool {
	switch {
	case a.Object == nil || a.Object.UberDOG:
		return false
	case a.Call != nil:
		return a.Field != nil && !a.Field.OwnerAnswers()
	case a.timer != nil:
		return a.timer.ran
	case a.isOnRunHere():
		return true
	case a.isOnGenerate():
		// Its first run was undone. Unless the object stays in view here, the next AI's run is the only one.
		return a.retries.total > 0 && !a.Object.Visible && !a.Object.Owned
	}
	return a.forAI || a.Refused != nil || a.handlesInput()
}

// errGenerateWaits keeps a zone from being generated in part.
var errGenerateWaits = errors.New("OnZoneGenerate cannot wait: all that it creates is one transaction")

// mayWait returns why a handler cannot wait, apart from being a tick.
func (a *Handler) mayWait() error {
	if a.zone != nil && a.zone.Phase == wire.ZoneGenerating {
		return errGenerateWaits
	}
	if a.s.leaving.visited != nil {
		return errLeaveWaits
	}
	return a.message.checkWait()
}

// isOnGenerate reports whether the handler is OnGenerate.
func (a *Handler) isOnGenerate() bool {
	return a.Object != nil && a.What == repository.Generate.String()
}
