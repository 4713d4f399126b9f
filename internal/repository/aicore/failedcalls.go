package aicore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Create, Delete, Move, Insert, Remove and the calls of messages can fail at once, and a game may ignore the error.
// The rest of its transaction would then pay for what has not happened: two players would both get the loot of a chest
// that only one has deleted. So a transaction with such a call cannot store anything. A game that means to go on puts
// the call into Atomic.

// failedCall is such a call in the present transaction.
type failedCall struct {
	of  do.ID // the object that it was about; zero if there is none
	err error
}

// NoteFailure is told what such a call returns to the game, which may be nil. It returns the same.
func (s *State) NoteFailure(of [16]byte, err error) error {
	a := s.running()
	if err == nil || a == nil || a.inTick() {
		return err
	}

	// A game finds out by Create whether an object exists, and OnDelete tidies up what may have gone with its object.
	gone := errors.Is(err, repository.ErrNoObject) || errors.Is(err, do.ErrDetached)
	if !errors.Is(err, wire.CodeExists) && (!gone || a.deadline == 0) {
		a.failedCalls = append(a.failedCalls, failedCall{of, err})
	}
	return err
}

// checkFailedCalls refuses gathered ops that store something after such a call.
func (a *Handler) checkFailedCalls() error {
	if len(a.failedCalls) == 0 || !slices.ContainsFunc(a.ops, Op.needsAtomic) {
		return nil
	}
	return a.refuseFailedSince(0)
}

// withoutFailedCalls runs a function whose changes are stored in any case, and fails if it ignores such a call.
func (a *Handler) withoutFailedCalls(fn func() error) error {
	before := len(a.failedCalls)
	err := fn()
	if err == nil {
		err = a.refuseFailedSince(before)
	}

	a.failedCalls = a.failedCalls[:min(before, len(a.failedCalls))]
	return err
}

// refuseFailedSince returns an error if one of the failed calls after the first n counts. Those about an object that
// the transaction has deleted do not, since it may as well delete a bag and then each of its items.
func (a *Handler) refuseFailedSince(n int) error {
	if len(a.failedCalls) <= n {
		return nil
	}

	deleted := a.deletedObjects()
	for _, call := range a.failedCalls[n:] {
		if o := a.s.Objects[call.of]; o == nil || !o.isOrIsBelow(deleted) {
			return fmt.Errorf("%w: %w", Mistake("the handler changes something stored although a call has failed, and "+
				"may pay for what has not happened. Return that call's error. To go on without it, make the call "+
				"inside ai.Atomic. The error was"), call.err)
		}
	}
	return nil
}
