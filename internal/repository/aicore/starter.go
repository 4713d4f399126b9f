package aicore

import (
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/tracking"
)

// The function of a timer or of a Do is a closure, which may assign through any pointer that its starter had. So it is
// compared with the objects that its starter has used. It only uses those that it turns out to have changed.
//
// A run that has used thousands of objects may start as many timers, or one that fires for ever. Its timers only
// compare the objects that it has used at about the time of their start. A function that runs once, and uses no object
// by itself, compares the rest as well.

// nearMost is how many objects of its starter a handler always compares.
const nearMost = 128

// starter is what a timer or a function for Do knows of the run that has started it.
type starter struct {
	run *startingRun

	own  *Object   // of the run; may be nil
	near []*Object // at most nearMost others

	unpaid bool // the run's transaction was undone, or may have been: see runsUnpaid
}

// startingRun is what all starters of one run share.
type startingRun struct {
	paid bool // it has sent a change of something in the database, or is a Do whose starter has: see goods.go

	far      []*Object // all that it has used, if those are more than nearMost
	failures uint64    // strays.failures when those were last checked for untracked changes
}

// asStarter returns the record for what the run starts now, or nil if a is nil.
func (a *Handler) asStarter() *starter {
	if a == nil {
		return nil
	}
	if a.started == nil {
		a.started = &startingRun{paid: a.paid || a.carriesGoods()}
	}

	by := &starter{run: a.started, own: a.Object, unpaid: a.isUnpaid()}
	used := a.used
	if a.visit { // the next visit uses the same memory
		used = slices.Clone(used)
	}
	if len(used) > nearMost {
		by.run.far, by.near = used, used[len(used)-nearMost:]
		return by
	}

	by.near = slices.Clip(used)
	a.starter.eachNear(func(o *Object) {
		if len(by.near) < nearMost && !o.Gone && !a.uses(o) {
			by.near = append(by.near, o)
		}
	})
	return by
}

// around returns the record for a start that came after the run had used n objects.
func (by *starter) around(n int) *starter {
	own := *by
	if far := by.run.far; far != nil {
		end := min(len(far), max(nearMost, n+nearMost/2))
		own.near = far[end-nearMost : end]
	}
	return &own
}

// eachNear calls fn for the objects that the handler of a starter always compares. by may be nil.
func (by *starter) eachNear(fn func(*Object)) {
	if by == nil {
		return
	}

	if by.own != nil {
		fn(by.own)
	}
	for _, o := range by.near {
		fn(o)
	}
}

// mayCompareFar reports whether the handler compares all objects of its starter.
func (a *Handler) mayCompareFar() bool {
	return a.Object == nil && len(a.used) == 0 && (a.timer == nil || !a.timer.repeats)
}

// clearInherited is called when a handler starts or continues. It undoes the changes of its starter's objects that
// would be taken for its own.
func (a *Handler) clearInherited() {
	if a.starter == nil {
		return
	}

	a.starter.eachNear((*Object).undoForeignChanges)
	if run := a.starter.run; a.mayCompareFar() && run.failures != a.s.strays.failures {
		run.failures = a.s.strays.failures
		for _, o := range run.far {
			o.undoForeignChanges()
		}
	}
}

func (o *Object) undoForeignChanges() {
	if !o.Gone {
		o.UndoSuspect()
	} else if o.LastHandlerDone && o.Instance != nil && o.HasTarget() {
		o.Instance.Undo()
	}
}

// useInherited adds the objects of its starter that the handler has changed to those that it has used. The
// transaction fails if the handler could not have found one of them any more.
func (a *Handler) useInherited() {
	if a.starter == nil {
		return
	}

	use := func(o *Object) {
		if o.Instance == nil || a.uses(o) || !o.isChanged() {
			return
		}

		a.involve(o)
		if o.Gone || (o.isDeleting() && deletionsOf(a.ops) == nil) {
			a.tear(o.errChangedAfterEnd())
		}
	}
	far := a.mayCompareFar()
	a.starter.eachNear(use)
	for i := 0; far && i < len(a.starter.run.far); i++ {
		use(a.starter.run.far[i])
	}
}

// isChanged reports whether an object has unsaved changes.
func (o *Object) isChanged() bool {
	if o.Gone {
		return o.ChangedAfterEnd(func(fields.Number) bool { return true })
	}
	return !o.Instance.Unchanged(tracking.All) && o.changedField() != nil
}

// isUnpaid reports whether the handler was started by a transaction that may not have been applied.
func (a *Handler) isUnpaid() bool { return a.starter != nil && a.starter.unpaid }

// CheckPaid fails such a handler, which is about to change something stored in some way.
func (a *Handler) CheckPaid(change string) error {
	if !a.isUnpaid() {
		return nil
	}

	return a.Abort(Mistake("the function has %s, but the handler that started it was undone after a wait, or its "+
		"outcome is unknown. So it may only change what is not stored. Send goods by a message instead: %s",
		change, manual+"messages.md"))
}

// checkPaidOps is CheckPaid for the handler's ops.
func (a *Handler) checkPaidOps() error {
	if !a.isUnpaid() {
		return nil
	}

	if i := slices.IndexFunc(a.ops, Op.stores); i >= 0 {
		return a.CheckPaid(a.ops[i].storedChange())
	}
	return nil
}
