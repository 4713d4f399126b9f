package repository

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/wire"
)

// Handlers do not wait for the answers to each other's writes (order.go), with two exceptions. Those of an object that is being deleted
// wait to see whether it stays. And so do those of an object with writes that build on a refused one without naming it, as a tick's do:
// else each new write would build on a doomed one.

// eachObject calls fn for the object of each op, and for the object that the write is addressed to.
func (w *Write) eachObject(fn func(o *Object, p *Op)) {
	for i := range w.Ops {
		fn(w.Ops[i].Object, &w.Ops[i])
	}
	if w.Owner != nil && !w.probes {
		fn(w.Owner, nil)
	}
}

// track notes that the objects of a write have an open write.
func (ws *writes) track(w *Write) {
	w.eachObject(func(o *Object, p *Op) {
		o.book()
		o.Unanswered = append(o.Unanswered, w)
		if p != nil && p.Kind == OpDelete {
			o.awaitWrites(w.number - 1)
		}
		if p != nil && (p.isRow() || p.CreatesOrErases()) {
			ws.rows[o.ID] = o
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

// untrack forgets a write that is settled. If it was refused, handlers wait for the later writes that do not fail with it. An earlier
// write may be a commit, which can take as long as the database is away.
func (ws *writes) untrack(w *Write) {
	for _, list := range w.listed {
		*list = without(*list, w)
	}
	for _, open := range w.bookedIn {
		delete(open.bookedBelow, w)
	}
	w.eachObject(func(o *Object, _ *Op) {
		if o.Unanswered = without(o.Unanswered, w); len(o.Unanswered) == 0 && ws.rows[o.ID] == o {
			delete(ws.rows, o.ID)
		}
		if w.err != nil && !w.doomed && ws.s.port.Bundles() && slices.ContainsFunc(o.Unanswered, func(x *Write) bool {
			return x.number > w.number && !x.doomed && len(x.Ops) > 0 && (x.by == nil || w.by == nil || !ws.s.Shards.Known(o.ID))
		}) {
			o.awaitWrites(w.number)
		}
		if d := o.Doubt; d != nil && d.writes && !o.hasUnanswered(d.after) {
			d.writes = false
		}
	})
}

// maxRuns is how often a handler runs if its values turn out to be old each time.
const maxRuns = 3

// errStale marks the error of a handler that used values which had changed, or may yet change.
var errStale = errors.New("it depends on values that others are changing")

// wentError is errStale for a handler whose object has gone, which this process itself may have deleted.
type wentError struct{}

func (wentError) Error() string        { return "an object that it changes was deleted or unloaded" }
func (wentError) Is(target error) bool { return target == errStale }

// staleness marks the refusal of a write that was based on old values, or on an object that went meanwhile.
func staleness(err error) error {
	switch {
	case errors.Is(err, wire.CodeConflict):
		return fmt.Errorf("%w: %w", errStale, err)
	case went(err):
		return fmt.Errorf("%w: %w", wentError{}, err)
	}
	return err
}

// went reports whether a write was refused because one of its objects is gone.
func went(err error) bool { return errors.Is(err, wire.CodeNoObject) || errors.Is(err, wire.CodeGone) }

// runAgain repeats a handler that failed because of old values, unless something that it did has left. It first waits for
// objects in doubt. If another AI runs the object now, the call is that AI's to answer.
func (a *Handler) runAgain(err error) bool {
	asleep, _ := errors.AsType[*asleepError](err)
	if asleep == nil && !errors.Is(err, errStale) || !a.repeatable() {
		return false
	}
	switch away, _ := errors.AsType[*transitError](err); {
	case away != nil:
		if !a.waitsForTransit(away) {
			return false
		}
	case asleep != nil:
		if !a.waitsForZones(asleep) {
			return false
		}
	case builtOnRefused(err), errors.Is(err, errInherited):
		a.blameless++
	case a.spared < maxSpared && a.usedWhatWent():
		a.spared++
	}
	if a.runs++; a.runs-a.spared-a.blameless >= maxRuns {
		return false
	}
	a.setBusy(true)
	behind := a.objectInDoubt()
	if l := a.limit.Swap(nil); l != nil {
		l.stop()
	}
	a.ops, a.co = nil, nil
	switch c := a.s.Scheduler.current; {
	case a.parking != nil:
	case behind != nil && a.turn == nil: // ahead of the handlers that came later, and have not run yet
		queue := behind.Doubt.queue
		i := slices.IndexFunc(queue, func(r Runnable) bool { return r.start != nil && r.start.runs == 0 && r.start.number > a.number })
		if i < 0 {
			i = len(queue)
		}
		behind.Doubt.queue = slices.Insert(queue, i, Runnable{start: a})
		if a.steps {
			a.Object.inputs.awaits = behind.Doubt
		}
	case c != nil && c.Run == a: // later handlers that failed with it may be ready already
		c.again = true
	case a.line().object != nil: // an earlier handler of its object may be refused, too, before it starts
		a.joinLine()
		fallthrough
	default:
		a.s.Spawn(a)
	}
	return true
}

// maxSpared is how many more runs a handler gets because its objects went. The next run does not find these, so it gets further.
const maxSpared = 16

// usedWhatWent reports whether an object of the handler is gone, or about to go.
func (a *Handler) usedWhatWent() bool {
	for o := range a.involved() {
		if o.Gone || o.isDeleting() {
			return true
		}
	}
	return false
}

// repeatable reports whether the handler could be undone and run again now.
func (a *Handler) repeatable() bool { return !a.sent && a.wanted() }

// wanted reports whether there is still a reason and a way to run the handler here.
func (a *Handler) wanted() bool {
	if a.Object != nil && a.Object.Gone || a.isReplaced() {
		return false
	}
	return a.s.port.Bundles() && !a.s.Scheduler.Closed.Load() && (a.parent == nil || a.parent.Err() == nil)
}

// use adds the object to those of the running handler, whose changes leave together.
func (o *Object) use() {
	o.checkNamed(true)
	if a := o.s.running(); a != nil && !o.UberDOG {
		a.involve(o)
	}
}

// hidden reports whether this side is deleting the object. A running handler then builds on that deletion.
func (o *Object) hidden() bool {
	if !o.isDeleting() {
		return false
	}
	if a := o.s.running(); a != nil {
		a.BuildOn(o)
	}
	return true
}

// BuildOn makes the handler's writes and requests follow the writes of an object that it does not change.
func (a *Handler) BuildOn(o *Object) { a.builtOn = append(a.builtOn, o) }

// involve adds an object to those that are compared when the handler ends.
func (a *Handler) involve(o *Object) {
	if a.uses(o) {
		return
	}
	if o.usedBy = a.number; a.used == nil {
		a.used = make([]*Object, 0, usualOps)
	}
	if a.used = append(a.used, o); a.usedSet != nil {
		a.usedSet[o] = struct{}{}
	}
}

// uses reports whether an object is among those of the handler. Once it has waited, other handlers may have replaced its mark.
func (a *Handler) uses(o *Object) bool {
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

// AllAnswered reports whether no write is open, and no set is in the lane.
func (ws *writes) AllAnswered() bool {
	for _, r := range ws.s.Requests.Open {
		if w, ok := r.(*Write); ok && !w.Settled {
			return false
		}
	}
	return ws.lane.empty()
}
