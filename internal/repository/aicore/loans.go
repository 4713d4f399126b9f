package aicore

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// An AI borrows the field in which an object keeps moving, so that it can send the steps straight to the agents. This
// file begins and ends loans, reports.go sends the steps, and loaninputs.go receives the inputs that come with a loan.
// "The bypass" in docs/development/consistency.md has the rules.

// Borrowing says when an AI asks for loans. With the zero value it never does.
type Borrowing struct {
	After int           // with which step of a row
	Pause time.Duration // for how long it does not ask again after a refusal or a recall
}

// UsualBorrowing is for real processes. An object that moves only now and then is cheaper without a loan.
func UsualBorrowing() Borrowing { return Borrowing{After: 4, Pause: 5 * time.Second} }

// EagerBorrowing is for tests, which should meet many loans in little time.
func EagerBorrowing() Borrowing { return Borrowing{After: 1, Pause: 100 * time.Millisecond} }

const (
	// maxStepGap is the longest time between two steps of a row.
	maxStepGap = int64(160 * time.Millisecond)
	// maxLoanIdle is for how long a loan is kept without a step, and loanSweepEvery how often that is checked. A State
	// revokes a loan after 3 s.
	maxLoanIdle    = int64(time.Second)
	loanSweepEvery = 500 * time.Millisecond
)

// loans has what an AI has borrowed.
type loans struct {
	*env
	link    *clusterLink
	reloads *reloads
	role    *role
	lane    *lane

	all        objectSet   // those whose loans are not loanNone
	sweepTimer *loop.Timer // nil if all is empty

	due         agenda.List[*loan] // those that owe a report
	reportTimer *loop.Timer        // for the first of them; may be nil
	reportAt    int64              // when that timer fires
	reporter    ticker             // stands for the tick that has made a report, since nothing depends on one
	op          Op                 // memory for the report that is being sent

	visit visit
}

// loan is an object's present loan, and what decides about the next one.
type loan struct {
	agenda.Entry // in loans.due, while it owes a report
	object       *Object

	stage loanStage
	field *do.Field // the one that its class can lend; may be nil
	class *do.Class // for which field was found

	steppedAt int64 // when the field last changed alone
	inRow     int   // how many steps have followed each other closely
	notBefore int64 // until when the AI does not ask

	number  uint32  // by which State and agent know the loan: the context of the set that first asked for it
	usedAt  int64   // when the AI last asked for it, or sent a step
	lastSet laneSeq // the last set in the lane that is no report. No step is sent before its answer

	confirmed uint16 // the object's serial, as the State has last told it
	serial    uint16 // the same, or that of a later step; never more than bypass.MaxAhead ahead of confirmed
	shown     uint16 // that of the last step; 0: none

	owed     fields.Map // the newest step, if the State has not been sent it; else empty
	replaced []byte     // with owed: the value that the State has
	pace     reportPace

	inputs directInputs
}

type loanStage uint8

const (
	loanNone  loanStage = iota
	loanAsked           // the State may have lent the field, but the AI does not know the object's serial
	loanReady           // steps can be sent
)

// noteStep is told of a set that is about to take the lane. It returns the object's loan, of any stage, if the set
// changes just the field that can be lent. Otherwise it returns nil.
func (ls *loans) noteStep(p *Op) *loan {
	o, now := p.Object, ls.Now()
	if ls.Config.Borrowing.After == 0 || len(p.Old) != 1 || p.Old[0].Value == nil {
		return nil
	}
	f, _ := fieldset.Lone(o.Class, p.Fields)
	if f == nil || !f.Keywords.Has(fields.Latest|fields.Broadcast) {
		return nil
	}

	if o.loan == nil {
		o.loan = &loan{object: o}
	}
	l := o.loan
	if l.class != o.Class && l.stage == loanNone {
		l.class = o.Class
		l.field = bypass.Field(o.Class)
	}
	if f != l.field {
		return nil
	}

	if gap := now - l.steppedAt; gap > maxStepGap {
		l.inRow = 0
	} else {
		l.pace.noteGap(gap)
	}
	l.steppedAt = now
	l.inRow++
	return l
}

// ask returns the number of the loan for which a step with some context asks, or 0. l may be nil.
func (ls *loans) ask(o *Object, l *loan, context uint32) uint32 {
	if l == nil || ls.Now() < l.notBefore || !ls.mayBorrow(o.ID) {
		return 0
	}

	if l.stage == loanNone {
		if l.inRow < ls.Config.Borrowing.After {
			return 0
		}
		l.stage = loanAsked
		l.number = context
		ls.all[o] = struct{}{}
		ls.sweepLater()
	}
	l.usedAt = ls.Now()
	return l.number
}

// answered takes the answer to a set in the lane that has asked for a loan.
func (ls *loans) answered(o *Object, done *wire.SetDone) {
	l := o.loan
	switch {
	case !done.Lent:
		l.notBefore = ls.Now() + int64(ls.Config.Borrowing.Pause)
		if l.shown == 0 && o.inLane == 0 {
			ls.forget(o)
		}
	case l.stage == loanAsked:
		l.stage = loanReady
		l.serial = done.Now
		l.confirmed = done.Now
		l.pace.interval = int64(done.ReportEvery) * int64(time.Millisecond)
	}
}

// confirm takes the object's serial from the answer to an own write. It is 0 if the answer does not tell.
func (l *loan) confirm(serial uint16) {
	if l == nil || l.stage != loanReady {
		return
	}
	if serial == 0 {
		l.stage = loanAsked
		return
	}

	if serials.Newer(serial, l.confirmed) {
		l.confirmed = serial
	}
	if serials.Newer(serial, l.serial) {
		l.serial = serial
	}
}

// recall returns the object's loan because its State wants it back.
func (ls *loans) recall(o *Object) {
	if o.loan != nil {
		o.loan.notBefore = ls.Now() + int64(ls.Config.Borrowing.Pause)
		ls.giveBack(o)
	}
}

// giveBack reports the object's last step, and ends its loan, if it has one.
func (ls *loans) giveBack(o *Object) {
	l := o.loan
	if l == nil || l.stage == loanNone {
		return
	}

	ls.lane.book(o) // the answer to a Write grants no loan
	ls.link.SendReturn(&wire.ReturnLoan{DO: o.ID, Loan: l.number, Serial: l.shown, Inputs: ls.takeDirectInputs(o)})
	ls.forget(o)
}

// beforeWrite returns the loans below the objects that a write creates or gives another parent. They may be hidden
// there, and their steps must not overtake the write. The State decides anew when they ask again.
func (ls *loans) beforeWrite(w *Write) {
	if len(ls.all) == 0 {
		return
	}

	var lent []*Object
	for i := range w.Ops {
		if p := &w.Ops[i]; p.Kind == OpCreate || (p.Kind == OpMove && p.Reparents()) {
			lent = ls.appendBelow(lent, p.Object, p.Object)
		}
	}
	for _, o := range sortByID(lent) {
		ls.giveBack(o)
	}
}

// appendBelow appends the borrowed objects below a parent. The search has begun at top, which it meets again if the
// moves that this process has made or heard of form a cycle.
func (ls *loans) appendBelow(lent []*Object, parent, top *Object) []*Object {
	for _, byZone := range ls.places[parent.ID] {
		for _, children := range byZone {
			for o := range children {
				if _, is := ls.all[o]; is {
					lent = append(lent, o)
				}
				if o.ID != top.ID {
					lent = ls.appendBelow(lent, o, top)
				}
			}
		}
	}
	return lent
}

func (ls *loans) forget(o *Object) {
	l := o.loan
	ls.due.Remove(l)
	*l = loan{object: o, field: l.field, class: l.class, notBefore: l.notBefore}
	delete(ls.all, o)
}

// giveBackAll reports all steps, and ends all loans.
func (ls *loans) giveBackAll() {
	ls.reportAll()
	for _, o := range ls.all.Sorted() {
		ls.giveBack(o)
	}
}

func (ls *loans) sweepLater() {
	if ls.sweepTimer == nil && len(ls.all) > 0 {
		ls.sweepTimer = ls.Timers.After(loanSweepEvery, ls.sweep)
	}
}

// sweep returns the loans of the objects that have come to rest.
func (ls *loans) sweep() {
	var idle []*Object
	for o := range ls.all {
		if ls.Now()-o.loan.usedAt >= maxLoanIdle {
			idle = append(idle, o)
		}
	}
	for _, o := range sortByID(idle) {
		ls.giveBack(o)
	}

	ls.sweepTimer = nil
	ls.sweepLater()
}

// mayBorrow reports whether the process may ask the State of an object for a loan now.
func (ls *loans) mayBorrow(id do.ID) bool {
	linked := ls.link.failure == nil && !ls.reloads.away && ls.link.Shards.Known(id)
	return linked && !ls.role.leaving
}

func (ls *loans) receiveRecall(b *wire.RecallLoan) {
	if o := ls.Objects[b.DO]; o != nil {
		ls.recall(o)
	}
}
