package aicore

import (
	"container/list"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// strays finds stray changes: changes of an object that the game kept in a Go variable, made before a handler found or named
// it. Only a comparison finds one, and comparing all objects would make a handler's cost depend on the size of the process.
// So each object is in one of two queues:
//
//   - eager has the objects on which stray changes are expected: all objects in dev mode, and otherwise
//     the classes that have had one. They are compared after each failed handler, and within a second after any other.
//   - lazy has the rest. They are compared in turn, at a fixed cost per second.
//
// A failed handler's change must never be sent. So an object that has not been compared since the last failure is suspect, and
// everything that could send its changes calls UndoSuspect or checkNamed first.
type strays struct {
	s              *State
	eager, lazy    strayQueue
	classes        map[string]bool // names of the classes that have had a stray change
	changedByTicks map[string]bool // names of the classes whose large fields visits change: see skimmed.go
	failures       uint64          // number of handlers that have failed
	skimmed        uint64          // number of ticks that have skimmed objects
	credit         int             // what the lazy queue may still cost; negative after a large object
	timer          *loop.Timer
}

// strayQueue has objects in the order in which they are compared.
type strayQueue struct {
	list.List     // of *object
	left      int // number of objects still to compare since the last handler ran
}

// strayEntry is an object's part of strays.
type strayEntry struct {
	queue    *strayQueue // nil: the object is not tracked
	element  *list.Element
	failures uint64 // strays.failures when the object was last compared

	skimmed        bool // a visit may have changed large fields, which it did not look at: see skimmed.go
	changedByTicks bool // visits look at those, too
}

const (
	strayRound  = time.Second
	strayAtOnce = 64        // a round is split into at most 16 parts of at least so many objects
	strayDev    = 128       // most objects compared after a successful handler, in dev mode
	strayFew    = 16        // a lazy queue of at most so many objects is also compared after each failure
	strayBudget = 128 << 10 // what the lazy queue may cost in one strayRound: see compareCost
)

// compareCost estimates the cost of comparing the object: the bytes of its values, and 64 for the object itself.
func (o *Object) compareCost() int {
	n := 64
	for _, v := range o.Values {
		n += len(v)
	}
	return n
}

// Track adds the object to those that are compared.
func (o *Object) Track() {
	if o.stray.queue != nil {
		return
	}
	x := &o.s.strays
	o.stray.failures, o.stray.changedByTicks = x.failures, x.changedByTicks[o.Class.Name()]
	if o.s.Config.Dev || x.classes[o.Class.Name()] {
		x.eager.add(o)
	} else {
		x.lazy.add(o)
	}
}

// untrack reverts track.
func (o *Object) untrack() {
	if q := o.stray.queue; q != nil {
		q.Remove(o.stray.element)
		o.stray.queue, o.stray.element = nil, nil
	}
}

func (q *strayQueue) add(o *Object) { o.stray.queue, o.stray.element = q, q.PushBack(o) }

// take moves the first object to the end and returns it. It drops an object that was given away, and returns nil for it.
func (q *strayQueue) take() *Object {
	o := q.Front().Value.(*Object)
	if !o.Related() {
		o.untrack()
		return nil
	}
	q.MoveToBack(o.stray.element)
	return o
}

// due reports whether an object has not been compared since the last handler ran.
func (q *strayQueue) due() bool { return q.left > 0 && q.Len() > 0 }

// expect makes the class of an object eager, after a stray change of it.
func (x *strays) expect(o *Object) {
	if o.stray.queue != &x.lazy {
		return
	}
	x.classes[o.Class.Name()] = true
	for e := x.lazy.Front(); e != nil; {
		other := e.Value.(*Object)
		if e = e.Next(); other.Class.Name() == o.Class.Name() {
			other.untrack()
			x.eager.add(other)
		}
	}
	x.checkSoon()
}

// checkSoon is called when a handler runs. It has all objects compared once more.
func (x *strays) checkSoon() {
	x.eager.left, x.lazy.left = x.eager.Len(), x.lazy.Len()
	x.schedule()
}

func (x *strays) schedule() {
	if x.timer == nil && (x.eager.due() || x.lazy.due()) {
		x.timer = x.s.Timers.After(strayRound/time.Duration(x.parts()), x.checkSome)
	}
}

// parts returns how often checkSome runs in one strayRound.
func (x *strays) parts() int { return max(1, min(16, (x.eager.Len()+x.lazy.Len())/strayAtOnce)) }

// checkSome compares the next objects of both queues.
func (x *strays) checkSome() {
	x.timer = nil
	parts := x.parts()
	x.credit = min(x.credit, 0) + strayBudget/parts
	for n := x.lazy.Len()/parts + 1; n > 0 && x.credit > 0 && x.lazy.due(); n-- {
		x.credit -= x.checkNext(&x.lazy)
	}
	for n := x.eager.Len()/parts + 1; n > 0 && x.eager.due(); n-- {
		x.checkNext(&x.eager)
	}
	x.schedule()
}

// checkNext compares the next object of a queue, sends its changes unless it is suspect, and returns the cost.
func (x *strays) checkNext(q *strayQueue) (cost int) {
	q.left--
	o := q.take()
	if o == nil || o.Doubt != nil {
		return 0
	}
	if o.Suspect() {
		o.UndoSuspect()
		return o.compareCost()
	}
	ops, err := o.TakeChanges()
	if err != nil {
		x.s.Report(fmt.Errorf("repository: set outside of a handler of %s: %w", o, err))
	}
	if len(ops) > 0 || err != nil {
		x.expect(o)
	}
	if len(ops) > 0 {
		x.s.Writes.Emit(ops, &Write{})
	}
	return o.compareCost()
}

// Suspect reports whether the object may have a change that a failed handler has made.
func (o *Object) Suspect() bool {
	return o.stray.queue != nil && o.stray.failures != o.s.strays.failures
}

// suspectChange returns a changed field of a suspect object, or nil. The object is not suspect afterwards.
func (o *Object) suspectChange() *do.Field {
	if !o.Suspect() {
		return nil
	}
	o.stray.failures = o.s.strays.failures
	changed := o.changedField()
	if changed != nil {
		o.s.strays.expect(o)
	}
	return changed
}

// UndoSuspect undoes the changes of a suspect object, and reports whether it had any.
func (o *Object) UndoSuspect() bool {
	o.saveSkimmed()
	changed := o.suspectChange()
	if changed == nil {
		return false
	}

	if o.hasUnseenChange() { // a visit is about to begin
		o.s.sendUnseen(append(o.s.otherUnseen(), o))
	}
	o.Instance.Undo()
	o.s.Report(fmt.Errorf("repository: undid a change of %s of %s, which a failed handler may have made: Find the object, or pass it to Change, before you set its fields",
		changed.Name, o))
	return true
}

// checkNamed is called when the game finds or names an object. If that is suspect and changed, the change may be a failed
// handler's or the running one's. So it is undone, and the running handler is repeated. Code that cannot be repeated keeps the
// change if it has named the object, since it may be about to save it.
func (o *Object) checkNamed(found bool) {
	if o.saveSkimmed(); !o.Suspect() {
		return
	}

	a, err := o.s.CurrentHandler()
	switch {
	case err == nil && !a.waited && a.hasRunsLeft():
		if o.UndoSuspect() {
			a.blame(o)
			conflict := stale(retryUntracked, &wire.Error{Code: wire.CodeConflict})
			a.mustRetry = fmt.Errorf("repository: it used %s: %w", o, conflict)
		}
	case found:
		o.UndoSuspect()
	default:
		o.suspectChange()
	}
}

// undoSuspects is called when the handler starts or continues. Its objects have no changes of its own then.
func (a *Handler) undoSuspects() {
	a.s.strays.checkSoon()
	a.clearInherited()
	if a.failures == a.s.strays.failures && a.skimmed == a.s.strays.skimmed {
		return
	}
	a.failures, a.skimmed = a.s.strays.failures, a.s.strays.skimmed
	for o := range a.involved() {
		o.UndoSuspect()
	}
}

// undoStrays is called when the handler has failed and its own objects are undone. It undoes the changes of eager objects, and
// leaves the others suspect.
func (a *Handler) undoStrays() {
	x := &a.s.strays
	x.failures++
	for o := range a.involved() {
		o.stray.failures = x.failures
	}
	x.undo(&x.eager)
	if x.lazy.Len() <= strayFew {
		x.undo(&x.lazy)
	}
}

// undo undoes the changes of the suspect objects of a queue.
func (x *strays) undo(q *strayQueue) {
	for range q.Len() {
		if o := q.take(); o != nil && o.Suspect() {
			o.stray.failures = x.failures
			if o.saveSkimmed(); o.changedField() != nil {
				o.Instance.Undo()
			}
		}
	}
}

// findStrays adds changed objects to those of a successful handler that it did not name, and reports them. It does
// so in dev mode only.
func (a *Handler) findStrays() {
	s := a.s
	if !s.Config.Dev {
		return
	}
	for range min(s.strays.eager.Len(), strayDev) {
		o := s.strays.eager.take()
		if o == nil || a.uses(o) {
			continue
		}
		changed := o.changedField()
		if changed == nil {
			continue
		}
		a.involve(o)
		s.Report(a.strayError(o, changed))
	}
}

// changedField returns a field that is changed since the last save, or nil.
func (o *Object) changedField() (changed *do.Field) {
	if o.Instance == nil {
		return nil
	}
	o.Instance.EachChangedIn(o.s.running().scopeFor(o), func(f *do.Field, _ []byte, _ error) { changed = f })
	if removed := o.Instance.Removed(nil); changed == nil && len(removed) > 0 {
		return o.Instance.Object().Class().Field(removed[0])
	}
	return changed
}

// strayError describes the change of an object that the handler did not use.
func (a *Handler) strayError(o *Object, changed *do.Field) error {
	return fmt.Errorf("repository: %s has set %s of %s, through a pointer from outside the handler: Find it in the "+
		"handler, or pass it to Change, so that it is saved with the rest",
		a.name(), changed.Name, o)
}
