package repository

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/fields"
)

// Timers and functions for Do are no part of the transaction that starts them. Games let them finish its work all the
// same: one handler takes the goods, and the next delivers them. So each keeps a record of the run that has started it.
// With that, goods.go keeps a Do from being dropped, and dev mode notices a delivery that nobody has paid for.

// starter is what its timers and its functions for Do know of a run.
type starter struct {
	s    *State
	paid bool // the run has sent a change of something that is stored, or is a Do whose starter has

	// Only in dev mode, and only if the run has sent nothing.
	undone  string // the name of the handler, if the run was undone
	retried bool   // with undone: the handler has run again
}

// asStarter returns the record of the present run.
func (a *Handler) asStarter() *starter {
	if a.started == nil {
		a.started = &starter{s: a.s, paid: a.paid || a.carriesGoods()}
	}
	return a.started
}

// followsStarters reports whether anything depends on the records of starters.
func (s *State) followsStarters() bool {
	return s.hasPaged.Load() || (s.Config.Dev && s.port.Bundles())
}

// noteSending is told of the ops that the run is about to send.
func (a *Handler) noteSending(ops []Op) {
	if !a.paid && a.s.followsStarters() && slices.ContainsFunc(ops, changesStored) {
		a.notePaid()
	}
}

// changesStored reports whether an op changes the database in more than a position.
func changesStored(p Op) bool {
	stored := func(old OldValue) bool {
		return old.Field.Keywords.Has(fields.DB) && !old.Field.Keywords.Has(fields.Position)
	}
	return p.isRow() || p.CreatesOrErases() || len(p.rowOnly) > 0 || slices.ContainsFunc(p.Old, stored)
}

// notePaid notes that the run changes something that is stored.
func (a *Handler) notePaid() {
	a.paid = true
	if a.started != nil {
		a.started.paid = true
	}
	a.adviseOfUnpaid()
}

// noteUndone is called when a run has failed. retried says that the handler runs again.
func (a *Handler) noteUndone(retried bool) {
	if a.started != nil && a.s.Config.Dev && !a.sent {
		a.started.undone = a.handlerName()
		a.started.retried = retried
	}
}

// adviseOfUnpaid gives advice if a run that changes something stored was started by one that was undone. A retry
// replaces its timers, so those are fine.
func (a *Handler) adviseOfUnpaid() {
	const remedy = "Timers and repo.Do are not undone with their handler, but a message is: send goods by do.Message"

	if by := a.cause.starter; by != nil && by.undone != "" {
		a.s.Advise(fmt.Sprintf("a run of %s was undone, but the repo.Do that it had started changes stored fields. %s",
			by.undone, remedy))
	}
	if a.timer == nil {
		return
	}
	if by := a.timer.starter; by != nil && by.undone != "" && !by.retried {
		a.s.Advise(fmt.Sprintf("%s has failed, but a timer that it had started changes stored fields. %s",
			by.undone, remedy))
	}
}
