package repository

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/wire"
)

// What a handler of an AI did is visible here at once, although its State may yet refuse it, because somebody else was faster, say.
// Within one partition the next handler runs all the same: its writes follow on the same way, and are refused, too, if they set the same
// fields. Handlers of objects of several partitions, and of an object that is being deleted, wait for the answer.

// Spreads reports whether the write concerns objects of several partitions.
func (w *Write) Spreads() bool {
	lead := w.Lead()
	for i := range w.Ops {
		if w.Ops[i].Object.ID.Partition() != lead.ID.Partition() {
			return true
		}
	}
	return false
}

// eachObject calls fn for the object of each op, and for the object that the write is addressed to.
func (w *Write) eachObject(fn func(o *Object, p *Op)) {
	for i := range w.Ops {
		fn(w.Ops[i].Object, &w.Ops[i])
	}
	if w.Owner != nil {
		fn(w.Owner, nil)
	}
}

// track notes that the objects of a write have an open write, and lets their handlers wait for the answer where they must.
func (ws *writes) track(w *Write) {
	spreads := ws.s.port.Bundles() && w.Spreads()
	w.eachObject(func(o *Object, p *Op) {
		o.Unanswered = append(o.Unanswered, w)
		if spreads || p != nil && p.Kind == OpDelete {
			o.awaitWrites(w.number - 1)
		}
	})
}

// awaitWrites lets the object's handlers wait until its writes with a number above after are answered.
func (o *Object) awaitWrites(after uint64) {
	if o.Gone || o.UberDOG {
		return
	}
	d := o.RaiseDoubt()
	if d.writes {
		after = min(after, d.after)
	}
	d.writes, d.after = true, after
}

// hasUnanswered reports whether a write with a number above after is open.
func (o *Object) hasUnanswered(after uint64) bool {
	n := len(o.Unanswered)
	return n > 0 && o.Unanswered[n-1].number > after
}

// untrack lets handlers continue that waited for a write. If the write was refused, they also wait for later writes, which
// were based on it. An earlier write may be a commit, which can take as long as the database is away.
func (ws *writes) untrack(w *Write) {
	w.eachObject(func(o *Object, _ *Op) {
		i := slices.Index(o.Unanswered, w)
		o.Unanswered = slices.Delete(o.Unanswered, i, i+1)
		if w.err != nil && ws.s.port.Bundles() && o.hasUnanswered(w.number) {
			o.awaitWrites(w.number)
		}
		if d := o.Doubt; d != nil && d.writes && !o.hasUnanswered(d.after) {
			d.writes = false
			d.Settle()
		}
	})
}

// maxRuns is how often a handler runs if its values turn out to be old each time.
const maxRuns = 3

// errStale marks the error of a handler that used values which had changed, or may yet change.
var errStale = errors.New("it was built on values that others are changing")

// staleness marks the refusal of a write that was based on old values, or on an object that went meanwhile.
func staleness(err error) error {
	if errors.Is(err, wire.CodeConflict) || went(err) {
		return fmt.Errorf("%w: %w", errStale, err)
	}
	return err
}

// went reports whether a write was refused because one of its objects is gone.
func went(err error) bool { return errors.Is(err, wire.CodeNoObject) || errors.Is(err, wire.CodeGone) }

// runAgain repeats a handler that failed because of old values, unless something that it did has left. It first waits for
// objects in doubt. If another AI runs the object now, the call is that AI's to answer.
func (a *Activity) runAgain(err error) bool {
	if !errors.Is(err, errStale) || !a.repeatable() {
		return false
	}
	if a.spared < maxSpared && a.usedWhatWent() {
		a.spared++
	}
	if a.runs++; a.runs-a.spared >= maxRuns {
		return false
	}
	a.setBusy(true)
	behind := a.objectInDoubt()
	if l := a.limit.Swap(nil); l != nil {
		l.stop()
	}
	a.ops, a.co = nil, nil
	if behind == nil {
		a.s.Spawn(a)
		return true
	}
	behind.Doubt.queue = append(behind.Doubt.queue, Runnable{start: a})
	return true
}

// maxSpared is how many more runs a handler gets because its objects went. The next run does not find these, so it gets further.
const maxSpared = 16

// usedWhatWent reports whether an object of the handler is gone, or about to go.
func (a *Activity) usedWhatWent() bool {
	for o := range a.involved() {
		if o.Gone || o.isDeleting() {
			return true
		}
	}
	return false
}

// repeatable reports whether the handler could be undone and run again now.
func (a *Activity) repeatable() bool {
	if a.Object != nil && a.Object.Gone || a.isReplaced() {
		return false
	}
	return a.s.port.Bundles() && !a.sent && !a.s.Scheduler.Closed.Load() && (a.parent == nil || a.parent.Err() == nil)
}

// undecidedObject returns an object that the handler uses and whose writes by other handlers have no answer yet.
func (a *Activity) undecidedObject() *Object {
	if a.s.Doubts == 0 {
		return nil
	}
	for o := range a.involved() {
		if o.Doubt != nil && o.Doubt.writes && !o.Gone {
			return o
		}
	}
	return nil
}

// use adds the object to those of the running handler, whose changes leave together. If another handler's write of it is
// open and this handler has changed nothing yet, it waits for the answer.
func (o *Object) use() {
	o.checkNamed(true)
	c := o.s.Scheduler.current
	if c == nil || c.Run == nil || o.UberDOG {
		return
	}
	a := c.Run
	a.involve(o)
	if a.tick != nil || o.Doubt == nil || !o.Doubt.writes || o.s.InTransaction || a.co == nil || a.AwaitsTransaction || o.s.Scheduler.Closed.Load() || !a.unchanged() {
		return
	}
	_ = a.AwaitDoubts() // if the repository is closed, the next wait fails
}

// involve adds an object to those that are compared when the handler ends.
func (a *Activity) involve(o *Object) {
	if a.uses(o) {
		return
	}
	o.usedBy = a.number
	if a.used = append(a.used, o); a.usedSet != nil {
		a.usedSet[o] = struct{}{}
	}
}

// uses reports whether an object is among those of the handler. Once it has waited, other handlers may have replaced its mark.
func (a *Activity) uses(o *Object) bool {
	if o == a.Object || o.usedBy == a.number {
		return true
	}
	if !a.waited {
		return false
	}
	if a.usedSet == nil {
		a.usedSet = make(objectSet, len(a.used))
		for _, x := range a.used {
			a.usedSet[x] = struct{}{}
		}
	}
	_, ok := a.usedSet[o]
	return ok
}

// unchanged reports whether the handler has changed nothing since it began or last waited.
func (a *Activity) unchanged() bool {
	if len(a.ops) > 0 {
		return false
	}
	for o := range a.involved() {
		if o.changedField() != nil {
			return false
		}
	}
	return true
}
