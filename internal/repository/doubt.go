package repository

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// maxDoubtful is how many handlers may wait for one object in doubt. Further calls are refused, and other handlers are
// dropped and reported.
const maxDoubtful = 256

// doubt says why the present values of an object are not known here. While there is a reason, the object's handlers wait in
// their order, since they would use old values and replace newer ones. So do handlers that were already waiting for
// something else.
type doubt struct {
	o            *object
	asked        uint32             // context of the GetAll that will answer linkLost; 0: not sent
	linkLost     bool               // the link was lost, or values came in an unknown order: the State has to say what it has
	brought      bool               // the State says that in response to AskHeld, if the object is still there
	transactions []*transactionPart // of this repository, without an outcome, that set some of the fields
	writes       bool               // own writes with a number above after have no answer: see unanswered.go
	after        uint64
	queue        []runnable
	starts       int // handlers in queue that have not begun, without OnGenerate, OnDisable and OnDelete
}

// raiseDoubt returns the object's doubt, which it makes if there is none. The caller adds the reason.
func (o *object) raiseDoubt() *doubt {
	if o.doubt == nil {
		o.doubt = &doubt{o: o}
		o.s.doubts++
	}
	return o.doubt
}

// checkDoubt returns the error for a set that would be based on values in doubt.
func (o *object) checkDoubt(m fields.Map, removed []fields.Number) error {
	d := o.doubt
	if d == nil {
		return nil
	}
	if d.linkLost {
		return fmt.Errorf("repository: save %s: %w", o.id, clusterError{&wire.Error{
			Code: wire.CodeLinkLost, Text: "its State has not said yet what it has",
		}})
	}
	for _, p := range d.transactions {
		set := func(n fields.Number) bool { return p.changes(o.class, n) }
		if bad := m.Filter(set); bad.Len() > 0 || slices.ContainsFunc(removed, set) {
			return fmt.Errorf("repository: save %s: %w", o.id, clusterError{&wire.Error{
				Code: wire.CodeConflict, Text: "a transaction that sets it is under way",
			}})
		}
	}
	return nil
}

// changes reports whether the transaction sets a field or a part of it.
func (p *transactionPart) changes(c *do.Class, n fields.Number) bool {
	return slices.ContainsFunc(p.sets, func(x transactionSet) bool {
		f := c.Field(n)
		return x.Number == n || f != nil && slices.ContainsFunc(f.Parts, func(part *do.Field) bool { return part.Number == x.Number })
	})
}

// objectInDoubt returns an object in doubt that the handler uses, or nil.
func (a *activity) objectInDoubt() *object {
	for o := range a.involved() {
		if o.doubt != nil {
			return o
		}
	}
	return nil
}

// holdBack queues what must wait for an object in doubt. It returns false for what can run now.
func (s *State) holdBack(r runnable) bool {
	if s.doubts == 0 {
		return false
	}
	a := r.start
	if r.resume != nil {
		a = r.resume.run
	}
	if a == nil || a.awaitsTransaction {
		return false
	}
	o := a.objectInDoubt()
	if o == nil {
		return false
	}
	d := o.doubt
	if r.start != nil && !a.ofLife() {
		if d.starts == maxDoubtful {
			a.reject(&wire.Error{Code: wire.CodeOverload, Text: fmt.Sprintf("too many handlers wait for an object in doubt: the limit is %d", maxDoubtful)})
			return true
		}
		d.starts++
	}
	d.queue = append(d.queue, r)
	return true
}

// ofLife reports whether the handler is OnGenerate, OnDisable or OnDelete. These are never refused.
func (a *activity) ofLife() bool { return a.field == nil && a.refused == nil }

// reject ends a handler that did not begin. If nobody waits for its answer, the error is reported.
func (a *activity) reject(err error) {
	if a.call != nil || a.refused != nil {
		a.refuse(err)
	} else {
		a.s.report(a.failed(err))
	}
	a.recycle()
}

// told is called when the State has said what it has. d may be nil.
func (d *doubt) told() {
	if d != nil && d.linkLost {
		d.linkLost, d.asked, d.brought = false, 0, false
		d.o.s.linksLost--
		d.settle()
	}
}

// settle ends the doubt if no reason is left, and runs the handlers that waited. d may be nil.
func (d *doubt) settle() {
	if d == nil || d.linkLost || d.writes || len(d.transactions) > 0 {
		return
	}
	o := d.o
	o.doubt = nil
	o.s.doubts--
	for _, r := range d.queue {
		if a := r.start; a != nil && a.call != nil && a.call.deadline != 0 && a.call.deadline <= o.s.now {
			a.reject(&wire.Error{Code: wire.CodeTimeout})
			continue
		}
		o.s.sched.enqueue(r)
	}
}

// end is called when the object is gone. Handlers that wait in the middle continue and find that out. Those that had
// not begun do not run, and calls among them are refused.
func (d *doubt) end() {
	if d == nil {
		return
	}
	o := d.o
	o.doubt = nil
	o.s.doubts--
	if d.linkLost {
		o.s.linksLost--
	}
	for _, r := range d.queue {
		switch a := r.start; {
		case a == nil || a.ofLife():
			o.s.sched.enqueue(r)
		case a.call != nil || a.refused != nil:
			a.reject(&wire.Error{Code: wire.CodeGone})
		default:
			a.recycle()
		}
	}
}

// awaitDoubts waits until no object of the handler is in doubt.
func (a *activity) awaitDoubts() error {
	for o := a.objectInDoubt(); o != nil; o = a.objectInDoubt() {
		o.doubt.queue = append(o.doubt.queue, runnable{resume: a.co})
		if !a.s.sched.suspend(a.co) {
			return ErrClosed
		}
	}
	return nil
}

// withdraw removes own writes from the output that were not sent yet when their link was lost. They were based on others
// that are lost, and must not arrive alone.
func (l *reloads) withdraw(lost func(*write) bool) {
	l.a.out.Messages = slices.DeleteFunc(l.a.out.Messages, func(m wire.Message) bool {
		w, ok := l.a.requests.open[m.Body.Facts().Asked()].(*write)
		withdrawn := ok && m.From == l.a.channel && lost(w)
		if withdrawn {
			w.delivery = notSent
		}
		return withdrawn
	})
}
