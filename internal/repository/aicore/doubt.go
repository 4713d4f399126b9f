package aicore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// MaxDoubtful is how many handlers may wait for one object in doubt. Further calls are refused, and other handlers are
// dropped and reported.
const MaxDoubtful = 256

// doubt says why the present values of an object are not known here. While there is a reason, the object's handlers wait in
// their order, since they would use old values and replace newer ones. So do handlers that were already waiting for
// something else.
type doubt struct {
	loop.Gate // is open when no reason is left, or the object is gone

	o            *Object
	Asked        uint32            // context of the GetAll that will answer LinkLost; 0: not sent
	LinkLost     bool              // the link was lost, or values came in an unknown order: the State has to say what it has
	Brought      bool              // the State says that in response to AskHeld, if the object is still there
	Transactions []OpenTransaction // of this repository, without an outcome, that set some of the fields
	inherited    int               // open writes of the role's previous process, and requests for the values after them
	writes       bool              // own writes with a number above after have no answer: see unanswered.go
	after        uint64
	requests     loop.Waitlist // wait until LinkLost is over: see awaitReport
	starts       int           // handlers in queue that have not begun, without OnGenerate, OnDisable and OnDelete
}

// OpenTransaction is the effect on one object of a transaction without an outcome.
type OpenTransaction interface {
	Changes(c *do.Class, n fields.Number) bool // whether it sets a field or a part of it
}

// RaiseDoubt returns the object's doubt, which it makes if there is none. The caller adds the reason.
func (o *Object) RaiseDoubt() *doubt {
	o.s.loans.report(o)
	o.loan.confirm(0) // a transaction may use serials

	if o.Doubt == nil {
		o.Doubt = &doubt{o: o}
		o.s.Doubts++
	}
	return o.Doubt
}

// checkDoubt returns the error for a set that would be based on values in doubt.
func (o *Object) checkDoubt(m fields.Map, removed []fields.Number) error {
	d := o.Doubt
	if d == nil {
		return nil
	}
	if d.LinkLost {
		return fmt.Errorf("repository: save %s: %w", o.ID, clusterError{&wire.Error{
			Code: wire.CodeLinkLost, Text: "its state server has not reported its current values yet",
		}})
	}
	for _, p := range d.Transactions {
		set := func(n fields.Number) bool { return p.Changes(o.Class, n) }
		if bad := m.Filter(set); bad.Len() > 0 || slices.ContainsFunc(removed, set) {
			o.s.running().blame(o)
			return fmt.Errorf("repository: save %s: %w", o.ID, retryable(clusterError{&wire.Error{
				Code: wire.CodeConflict, Text: "a transaction that sets it is under way",
			}}))
		}
	}
	return nil
}

// Inherit puts the object in doubt because of a write of the role's previous process. The returned function ends that.
func (o *Object) Inherit() (settle func()) {
	d := o.RaiseDoubt()
	d.inherited++
	o.s.inheritedDoubts++

	return func() {
		if o.Doubt == d { // otherwise the object is gone
			d.inherited--
			o.s.inheritedDoubts--
			d.Settle()
		}
	}
}

var errInherited = clusterError{&wire.Error{
	Code: wire.CodeConflict, Text: "a change by the previous process of this role has no outcome yet",
}}

// checkInherited refuses a handler that has found an object which the role's previous process may yet change. The
// handler runs again when the object's values are known. If it cannot, it fails only for what it is about to do.
func (a *Handler) checkInherited() error {
	if a.tick != nil || a.deadline != 0 || (len(a.ops) == 0 && !a.repeatable()) {
		return nil
	}

	for o := range a.involved() {
		if o.Doubt != nil && o.Doubt.inherited > 0 {
			a.blame(o)
			return fmt.Errorf("repository: use %s: %w", o, stale(retryPreviousProcess, errInherited))
		}
	}
	return nil
}

// objectInDoubt returns an object in doubt that the handler uses, or that its next run is likely to use, or nil.
func (a *Handler) objectInDoubt() *Object {
	for o := range a.involved() {
		if o.Doubt != nil {
			return o
		}
	}
	for _, o := range a.usedBefore {
		if o.Doubt != nil {
			return o
		}
	}
	return nil
}

// HoldBack queues what must wait for an object in doubt. It returns false for what can run now.
func (s *State) HoldBack(r loop.Runnable) bool {
	if s.transits.holdBack(r) {
		return true
	}
	if s.Doubts == 0 {
		return false
	}
	a := handlerAt(cmp.Or(r.Start, r.Resumes()))
	if a == nil || a.AwaitsTransaction || a.tick != nil || a.turn != nil { // after its turn a handler awaits doubts by itself
		return false
	}
	o := a.objectInDoubt()
	if o == nil {
		return false
	}
	d := o.Doubt
	if r.Start != nil && !a.ofLife() {
		if d.starts == MaxDoubtful {
			a.reject(&wire.Error{Code: wire.CodeOverload, Text: fmt.Sprintf("too many handlers wait for an object in doubt: the limit is %d", MaxDoubtful)})
			return true
		}
		d.starts++
	}
	d.Add(r)
	return true
}

// ofLife reports whether the handler is one that is never refused: OnGenerate, OnDisable, OnDelete, and any other Task
// that has no way to tell a caller.
func (a *Handler) ofLife() bool { return a.Field == nil && a.Refused == nil }

// reject ends a handler that did not begin. If nobody waits for its answer, the error is reported.
func (a *Handler) reject(err error) {
	if a.Call != nil || a.Refused != nil {
		a.refuse(err)
	} else {
		a.s.Report(a.failed(err))
	}
	a.recycle()
}

// Told is called when the State has said what it has. d may be nil.
func (d *doubt) Told() {
	if d != nil && d.LinkLost {
		d.LinkLost, d.Asked, d.Brought = false, 0, false
		d.o.s.LinksLost--
		d.requests.Wake(&d.o.s.Scheduler)
		d.Settle()
	}
}

// awaitReport lets a request to an object wait until the object's State has reported it after a lost link. A restarted
// State reports a page at a time, and would meanwhile answer that there is no such object, although this process still
// runs it, and although it may be about to come back from the world file.
func (s *State) awaitReport(ctx context.Context, what string, to do.Channel, deadline int64) error {
	for s.LinksLost > 0 && to.Kind == do.KindObject && s.Delivery(to) == loop.Sent {
		o := s.Objects[to.ID]
		if o == nil || o.Doubt == nil || !o.Doubt.LinkLost {
			return nil
		}
		s.ReloadNow(o)

		// As an open request, the wait ends if the link is lost again.
		d, w := o.Doubt, &loop.Waiter{What: what, Context: ctx, Delivery: loop.NotSent}
		d.requests = append(d.requests, w)
		request := s.Requests.Add(&Asker{w, to})
		_, err := s.Scheduler.Await(w, deadline)
		s.Requests.Remove(request)
		if err != nil {
			d.requests = slices.DeleteFunc(d.requests, func(x *loop.Waiter) bool { return x == w })
			return err
		}
	}
	return nil
}

// Settle ends the doubt if no reason is left, and runs the handlers that waited. d may be nil.
func (d *doubt) Settle() {
	if d == nil || d.LinkLost || d.writes || len(d.Transactions)+d.inherited > 0 {
		return
	}
	o := d.o
	o.Doubt = nil
	o.s.Doubts--
	o.checkHeld()
	d.Open(&o.s.Scheduler)
}

// end is called when the object is gone. Handlers that wait in the middle continue and find that out, and so do those
// of other objects. Its own that had not begun do not run, and calls among them are refused.
func (d *doubt) end() {
	if d == nil {
		return
	}
	o := d.o
	o.Doubt = nil
	o.s.Doubts--
	if d.LinkLost {
		o.s.LinksLost--
	}
	o.s.inheritedDoubts -= d.inherited
	d.requests.Wake(&o.s.Scheduler)

	waiting := d.Queue
	d.Queue = nil
	for _, r := range waiting {
		switch a := handlerAt(r.Start); {
		case a == nil || a.ofLife() || a.Object != o:
			d.Add(r)
		case a.Call != nil || a.Refused != nil:
			a.reject(&wire.Error{Code: wire.CodeGone})
		case !a.s.handBacks.passOn(a):
			a.recycle()
		}
	}
	d.Open(&o.s.Scheduler)
}

// AwaitDoubts waits until no object of the handler is in doubt.
func (a *Handler) AwaitDoubts() error {
	for o := a.objectInDoubt(); o != nil; o = a.objectInDoubt() {
		a.suspending()
		if resumed := o.Doubt.Park(&a.s.Scheduler); !resumed {
			return loop.ErrClosed
		}
		a.resumed()
	}
	return nil
}

// A tick cannot wait for an object, so its write waits instead: while the object is in doubt, and while its State is behind with the
// answers to earlier ticks. The fields of a held write are pending like those of any other. Later ticks add to it, and replace its
// values, so that a slow State gets fewer messages, and no backlog grows.

const (
	// holdAfter is how long a tick's write may be unanswered before later ones of its object are held, nanoseconds.
	holdAfter = int64(250 * time.Millisecond)
	// maxHeldOps is how many events, moves and sets between them are held for one object. With more, they are sent.
	maxHeldOps = 64
)

// mustHold reports whether a tick's write of the object has to wait.
func (o *Object) mustHold() bool {
	if o.s.lane.book(o); o.Doubt != nil {
		return true
	}
	i := slices.IndexFunc(o.Unanswered, func(w *Write) bool { return w.tick != nil })
	return i >= 0 && o.s.Now()-o.Unanswered[i].sentAt >= holdAfter
}

// sendOrHold sends a tick's write of one object, now or later.
func (ws *writes) sendOrHold(w *Write) {
	o := w.Lead()
	if o.held == nil && !o.mustHold() {
		ws.send(w)
		return
	}

	ws.s.loans.beforeWrite(w)
	if o.held == nil {
		o.held, ws.held[o] = &Write{tick: w.tick}, struct{}{}
	}
	for _, p := range w.Ops {
		o.held.add(p)
	}
	if len(o.held.Ops) > maxHeldOps || !o.mustHold() {
		o.sendHeld()
	}
}

// add adds an op to a held write.
func (w *Write) add(p Op) {
	n := len(w.Ops)
	if n == 0 || p.Kind != OpSet || !p.isPlain() || w.Ops[n-1].Kind != OpSet || !w.Ops[n-1].isPlain() {
		p.begin()
		w.Ops = append(w.Ops, p)
		return
	}
	last := &w.Ops[n-1]
	p.Old = slices.DeleteFunc(p.Old, func(x repository.OldValue) bool {
		return slices.ContainsFunc(last.Old, func(y repository.OldValue) bool { return x.Field == y.Field })
	})
	p.begin()
	last.Fields, last.Old = fields.Merge(last.Fields, p.Fields), append(last.Old, p.Old...)
}

// takeHeld returns the held write of the object, or nil, and forgets it.
func (o *Object) takeHeld() *Write {
	w := o.held
	if w != nil {
		o.held = nil
		delete(o.s.Writes.held, o)
	}
	return w
}

// sendHeld sends the held write of the object, if it has one.
func (o *Object) sendHeld() {
	if w := o.takeHeld(); w != nil {
		o.s.Writes.sendHeldBefore(w)
		o.s.Writes.transmit(w)
	}
}

// sendHeldBefore sends the held writes that w must not overtake: those of its objects, and before a deletion those of what it
// deletes, and all moves, which may take an object out of that.
func (ws *writes) sendHeldBefore(w *Write) {
	if len(ws.held) == 0 {
		return
	}
	w.eachObject(func(o *Object, _ *Op) { o.sendHeld() })
	if w.Commit != nil {
		w.Commit.sendHeld()
	}
	d := deletionsOf(w.Ops)
	if d == nil {
		return
	}
	for _, o := range ws.held.Sorted() {
		if o.held != nil && (o.held.has(OpMove) || d.mayTake(o)) {
			o.sendHeld()
		}
	}
}

func (w *Write) has(kind opKind) bool {
	return slices.ContainsFunc(w.Ops, func(p Op) bool { return p.Kind == kind })
}

// checkHeld is called when a reason to hold the object's write may have ended.
func (o *Object) checkHeld() {
	if o.held == nil {
		return
	}
	o.s.Scheduler.Enqueue(loop.Runnable{Step: func() {
		if !o.mustHold() {
			o.sendHeld()
		}
	}})
}

// DropHeld undoes the held write of an object whose link is lost. It was based on writes that may be lost, too.
func (o *Object) DropHeld() {
	if w := o.takeHeld(); w != nil {
		w.revert(Refusal{Err: wire.CodeLinkLost})
	}
}

// SendHeld sends all held writes.
func (ws *writes) SendHeld() {
	for _, o := range ws.held.Sorted() {
		o.sendHeld()
	}
}
