package aicore

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rules/bypass"
)

// With a loan, a step goes to the agents, and the State is owed its value. A report pays that: it is a set in the lane
// like that of a tick, only later, and for several steps. Whatever books the object's sets sends its report first.

// reportEarly is how much sooner a report may leave, to share a message with others.
const reportEarly = int64(4 * time.Millisecond)

// StepCounts counts the inputs and ticks that have changed only one latest field of an object, which its viewers hear.
// It can be read on any goroutine.
type StepCounts struct {
	All, Bypassed atomic.Uint64
}

// isPlainStep reports whether the ops of an input or a tick count in StepCounts.
func isPlainStep(ops []Op) bool {
	if len(ops) != 1 || ops[0].Kind != OpSet || len(ops[0].Old) != 1 {
		return false
	}
	return ops[0].Old[0].Field.Keywords.Has(fields.Latest | fields.Broadcast)
}

// visit has the steps of the running tick, or of one visit of a TickEach. If that does anything else, such as hitting
// another object, its steps must not be taken back by a crash: the next process would make them, and the hit, again.
type visit struct {
	handler uint64    // its number
	stepped []*Object // whose steps it has sent to the agents, while it has not acted
	acted   bool      // it has done something else, so its further steps take the lane
}

// visitOf returns the record of a tick's present visit.
func (ls *loans) visitOf(a *Handler) *visit {
	v := &ls.visit
	if v.handler != a.routine.Number {
		*v = visit{handler: a.routine.Number, stepped: slices.Delete(v.stepped, 0, len(v.stepped))}
	}
	return v
}

// beforeEffect is called before a handler, which may be nil, sends or starts anything but a step.
func (ls *loans) beforeEffect(a *Handler) {
	if a == nil || a.tick == nil {
		return
	}

	if v := ls.visitOf(a); !v.acted {
		v.acted = true
		for _, o := range v.stepped {
			ls.report(o)
		}
	}
}

// onlyMoves reports whether ops do nothing but move an object within its parent.
func onlyMoves(ops []Op) bool {
	for i := range ops {
		switch p := &ops[i]; {
		case p.Kind == OpMove && p.walked:
		case p.Kind != OpSet || len(p.Old) != 1:
			return false
		case p.Object.loan == nil || p.Old[0].Field != p.Object.loan.field:
			return false
		}
	}
	return true
}

// owes reports whether the State lacks a step. l may be nil.
func (l *loan) owes() bool { return l != nil && len(l.owed) > 0 }

// sendStep sends a step to the agents if its loan allows that now, and reports whether it has. l may be nil.
func (ls *loans) sendStep(a *Handler, p *Op, l *loan) bool {
	if l == nil || l.stage != loanReady || ls.lane.at(l.lastSet) != nil {
		return false
	}
	if len(a.starts.list) > 0 { // they wait until the State has applied the handler
		return false
	}

	serial := max(l.serial+1, 1) // 0 stands for none
	if serial-l.confirmed > bypass.MaxAhead {
		return false
	}

	if a.tick != nil {
		v := ls.visitOf(a)
		if v.acted {
			return false
		}
		v.stepped = append(v.stepped, p.Object)
	}

	if !l.owes() {
		l.replaced = append(l.replaced[:0], p.Old[0].Value...)
		ls.due.Add(ls.Now()+reportAfter, l)
	}
	if at := l.putOff(p, ls.Now()); at > ls.due.At(l) {
		ls.due.Remove(l)
		ls.due.Add(at, l)
	}
	if ls.reportTimer == nil || ls.due.At(l) < ls.reportAt {
		ls.reportLater()
	}

	l.owed = append(l.owed[:0], p.Fields...)
	l.serial = serial
	l.shown = serial
	l.usedAt = ls.Now()

	ls.lane.StepCounts.Bypassed.Add(1)
	ls.link.SendStep(p.Object, serial, p.Fields, a.tick != nil)
	return true
}

// report sends the State the step that it is owed, if any. o may be nil.
func (ls *loans) report(o *Object) {
	if o == nil || !o.loan.owes() {
		return
	}

	l := o.loan
	p := &ls.op
	old := append(p.Old[:0], repository.OldValue{Field: l.field, Value: l.replaced})
	*p = Op{Kind: OpSet, Object: o, Fields: l.owed, Old: old}
	l.owed = l.owed[:0]
	l.pace.reportedAt = ls.Now()
	ls.due.Remove(l)

	context := ls.Requests.Next(0)
	ls.lane.noteBelow(o)
	ls.link.SendReport(context, l.shown, p)
	ls.lane.add(laneSet{context: context, tick: &ls.reporter}, p)
	p.Object = nil
}

// reportDue sends the reports that are due at the end of a round. Those that are nearly due leave after a round with
// steps, but not after one that has only received the inputs for the next step.
func (ls *loans) reportDue(stepped bool) {
	if stepped || ls.due.Due(ls.Now()) {
		ls.reportUntil(ls.Now() + reportEarly)
	}
	ls.reportLater()
}

func (ls *loans) reportAll() { ls.reportUntil(loop.EndOfTime) }

func (ls *loans) reportUntil(until int64) {
	for ls.due.Due(until) {
		l := ls.due.First()
		ls.due.Remove(l)
		ls.report(l.object)
	}
}

// reportLater sees to it that there is a round when the next report is due. The report then follows a tick that is due
// at the same time.
func (ls *loans) reportLater() {
	var at int64
	if ls.due.Len() > 0 {
		at = ls.due.At(ls.due.First())
	}
	if at == ls.reportAt {
		return
	}

	ls.Timers.Stop(ls.reportTimer)
	ls.reportTimer = nil
	ls.reportAt = at
	if at != 0 {
		ls.reportTimer = ls.Timers.Add(at, 0, func() {})
	}
}

// applied notes what an applied op has done to the serial of a borrowed object. now is as in wire.Done, or 0.
func (p *Op) applied(now uint16) {
	if p.Object == nil || p.Object.loan == nil {
		return
	}

	latest := func(x repository.OldValue) bool { return x.Field.Keywords.Has(fields.Latest) }
	if p.Kind == OpMove || slices.ContainsFunc(p.Old, latest) {
		p.Object.loan.confirm(now)
	}
}

// refused is told of each write that has failed. Viewers may have seen the steps of a report, so its loan ends, and the
// State corrects them.
func (ls *loans) refused(w *Write) {
	for i := range w.Ops {
		w.Ops[i].applied(0) // a commit may have been applied all the same
	}

	if w.tick == &ls.reporter {
		o := w.Lead()
		ls.Scheduler.Enqueue(loop.Runnable{Step: func() { ls.recall(o) }})
	}
}

// end is called when an object leaves the table. Only its row may still want the last step.
func (ls *loans) end(o *Object) {
	if l := o.loan; l.owes() && !l.field.Keywords.Has(fields.DB) {
		l.owed = nil
	}
	ls.giveBack(o)
}
