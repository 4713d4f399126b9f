package repository

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/fields"
)

// Timers and functions for Do are no part of the transaction that starts them. Games let them finish its work all the
// same: one handler takes the goods, and the next delivers them. So each keeps a record of the run that has started it.
// With that, goods.go keeps a Do from being dropped, and advice points out a delivery that nobody has paid for.

// starter is what its timers and its functions for Do know of a run.
type starter struct {
	s    *State
	paid bool // the run has sent a change of something that is stored, or is a Do whose starter has

	delivered bool // one of its functions for Do has sent such a change

	// Only if the run has sent nothing.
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

// followsStarters reports whether all starters need their records.
func (s *State) followsStarters() bool {
	return s.hasPaged.Load() || (s.Config.Dev && s.port.Bundles())
}

// followsDo reports whether a call of Do should look for its starter. It can be called on any goroutine.
func (s *State) followsDo() bool {
	return s.followsStarters() || (s.port.Bundles() && s.doSample.take())
}

// sampledDos is how many calls of Do in a second look for their starter, if only advice in production depends on that.
// Each takes a stack trace, to learn whether it is on the goroutine of the running handler.
const sampledDos = 256

// doSample counts those calls.
type doSample struct {
	taken atomic.Int64
	until int64 // when the count starts again; owned by the loop
}

func (d *doSample) take() bool { return d.taken.Add(1) <= sampledDos }

func (d *doSample) renew(now int64) {
	if now >= d.until {
		d.until = now + int64(time.Second)
		d.taken.Store(0)
	}
}

// notesPayment reports whether anything depends on whether the run changes something that is stored.
func (a *Handler) notesPayment() bool {
	return a.s.followsStarters() || a.cause.starter != nil || a.timerOfUndone()
}

// timerOfUndone reports whether the handler is a timer whose starter was undone.
func (a *Handler) timerOfUndone() bool {
	return a.timer != nil && a.timer.starter != nil && a.timer.starter.undone != ""
}

// noteSending is told of the ops that the run is about to send.
func (a *Handler) noteSending(ops []Op) {
	if !a.paid && a.notesPayment() && slices.ContainsFunc(ops, changesStored) {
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
	if by := a.cause.starter; by != nil {
		by.delivered = true
	}
	a.adviseOfUnpaid()
}

// noteUndone is called when a run has failed. retried says that the handler runs again.
func (a *Handler) noteUndone(retried bool) {
	by := a.started
	if by == nil || a.sent {
		return
	}

	by.undone = a.handlerName()
	by.retried = retried
	if by.delivered { // a Do does not wait for the State's answer to its starter
		by.advise("a run of %s was undone after the repo.Do that it had started changed stored fields")
	}
}

// adviseOfUnpaid gives advice if a run that changes something stored was started by one that was undone. A timer that
// the retry has replaced never runs.
func (a *Handler) adviseOfUnpaid() {
	if by := a.cause.starter; by != nil && by.undone != "" {
		by.advise("a run of %s was undone, but the repo.Do that it had started changes stored fields")
	}
	if !a.timerOfUndone() {
		return
	}

	if by := a.timer.starter; by.retried {
		by.advise("a run of %s was undone, but its timer, which the retry did not start again, changes " +
			"stored fields")
	} else {
		by.advise("%s has failed, but a timer that it had started changes stored fields")
	}
	a.timer.starter = nil // a timer that repeats has nothing more to tell
}

// advise gives advice about the undone run, also in production. format has a verb for the name of the handler.
func (by *starter) advise(format string) {
	const remedy = ". Timers and repo.Do are not undone with their handler, but a message is: send goods by do.Message"

	by.s.adviseOnce(Advice{Text: fmt.Sprintf(format, by.undone) + remedy})
}
