package aicore

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// A visit of TickEach is a transaction, except that its steps survive its error. Steps are the changes of latest fields
// and positions.
//
// Nearly all visits make nothing but steps, or also change what their own object has in memory. These leave as the
// changes of any tick do, in one write for each object. Every other visit leaves as one write. It is never repeated,
// since the next tick finds the same cause again.

// beginVisit makes the handler of a spread tick that of one visit.
func (a *Handler) beginVisit(o *Object) {
	s := a.s
	a.routine.Number = s.Scheduler.NewNumber()
	a.arrival = a.routine.Number
	a.Object, a.visit = o, true

	if o.Suspect() || !a.skims(o) {
		o.UndoSuspect()
	}
	s.variables.Reset()
	s.variables.Add(&o.Instance.Values)
}

// endVisit sends what a visit has done, or undoes it. err is what the game has returned.
func (a *Handler) endVisit(err error) {
	o := a.Object
	if err == nil && a.isBlank() && a.endPlainVisit(o) {
		return
	}

	if isBlockedStep(err) { // Create returns the same errors, and may have been paid for
		a.useUnseen()
	} else if err == nil {
		a.probe()
	}

	refused := cmp.Or(a.mustRetry, a.torn)
	switch {
	case refused != nil:
		a.undoVisit(true)
	case (err == nil || isBlockedStep(err)) && a.onlyWalks(err == nil):
	case err != nil:
		a.undoVisit(false)
	default:
		if refused = a.sendVisit(); refused != nil {
			a.undoVisit(true)
		}
	}
	a.tick.failed(o, cmp.Or(refused, err))

	a.sendTick()
	a.resetVisit()
}

// endPlainVisit ends a blank visit, and reports true, unless that may have changed something stored.
func (a *Handler) endPlainVisit(o *Object) bool {
	changed := o.Instance.MayDiffer(a.scopeFor(o))
	if changed&^unstoredScopes != 0 || a.probeBlank(changed) {
		return false
	}

	a.noteSkimmed(o)
	if changed == 0 {
		a.sawLarge = false
		return true
	}

	a.sendUnstored([]*Object{o}, changed)
	a.paid, a.sawLarge = false, false
	if !a.isBlank() { // the object has changed its cell
		a.resetVisit()
	}
	return true
}

func (a *Handler) resetVisit() { a.run = run{begun: true, sent: true, used: a.used[:0]} }

// isBlank reports whether the run has neither used another object, nor called anything that has an effect.
func (a *Handler) isBlank() bool {
	calls := len(a.ops) + len(a.used) + len(a.builtOn) + len(a.starts.list) + len(a.copies.list) + a.takes
	return calls == 0 && len(a.failedCalls) == 0 && a.mustRetry == nil && a.torn == nil && !a.listed
}

// isBlockedStep reports whether an error is one that Walk returns at a border, tick after tick.
func isBlockedStep(err error) bool {
	return errors.Is(err, repository.ErrOffGrid) || errors.Is(err, wire.CodeAsleep)
}

// onlyWalks reports whether a visit has made nothing but steps. With ownMemory, it may also have changed the fields
// that its own object has in memory.
func (a *Handler) onlyWalks(ownMemory bool) bool {
	ownMemory = ownMemory && len(a.ops) == 0
	if len(a.starts.list)+len(a.copies.list) > 0 || slices.ContainsFunc(a.ops, Op.isMoreThanStep) {
		return false
	}

	for o := range a.involved() {
		scope := a.scopeFor(o) &^ tracking.Steps
		if o == a.Object && ownMemory {
			scope &^= tracking.Memory
		}
		if o.Instance != nil && o.Instance.HasChanges(scope) {
			return false
		}
	}
	return true
}

// isStepField reports whether the changes of a field are steps.
func isStepField(f *do.Field) bool { return tracking.ScopeOf(f.Keywords) == tracking.Steps }

// isMoreThanStep reports whether an op does anything but set such fields, or move an object to its cell.
func (p Op) isMoreThanStep() bool {
	if p.Kind == OpMove {
		return !p.walked
	}

	isOther := func(x repository.OldValue) bool { return !isStepField(x.Field) }
	return p.Kind != OpSet || slices.ContainsFunc(p.Old, isOther)
}

// sendVisit sends a visit that has made more than steps, or returns why it cannot. If the visit only concerns the
// memory of one object, it leaves the ops to sendTick.
func (a *Handler) sendVisit() error {
	if err := a.gatherVisit(); err != nil {
		return err
	}
	if a.concernsOneObject() {
		return nil
	}

	if slices.ContainsFunc(a.ops, Op.needsAtomic) {
		if err := a.s.Waking.checkSeen(a); err != nil {
			return err
		}
	}
	if err := a.followPositions(); err != nil {
		return err
	}
	if err := a.checkDecided(); err != nil {
		return reportedError{err} // nothing is wrong
	}
	a.sendAtomic()
	return nil
}

// gatherVisit gathers and checks the changes of a visit. It only compares large fields if the visit has done something
// for which it may pay in one: see skimmed.go.
func (a *Handler) gatherVisit() error {
	if err := cmp.Or(a.checkCopies(), a.gatherAll()); err != nil {
		return err
	}

	if len(a.starts.list) > 0 || slices.ContainsFunc(a.ops, Op.needsLargeFields) {
		if err := a.gatherUnseen(); err != nil {
			return err
		}
	}
	return a.checkOps()
}

// concernsOneObject reports whether all that a visit has done besides steps is in the memory of one object.
func (a *Handler) concernsOneObject() bool {
	var one *Object
	for _, p := range a.ops {
		if !p.isMoreThanStep() {
			continue
		}
		if p.isSent() || p.needsAtomic() || p.Kind == OpCreate {
			return false
		}
		if one = cmp.Or(one, p.Object); one != p.Object {
			return false
		}
	}
	return len(a.starts.list) == 0
}

// needsAtomic reports whether an op changes the database in more than a step.
func (p Op) needsAtomic() bool {
	return p.stores() || slices.ContainsFunc(p.Old, func(x repository.OldValue) bool { return needsAtomic(x.Field) })
}

// undoVisit undoes a visit except for its steps. byOtpd says that the game has not asked for that, and may have noted
// in a variable that its work is done.
func (a *Handler) undoVisit(byOtpd bool) {
	a.keepVariables()
	if byOtpd {
		a.starts.undoVariables()
	}

	a.useUnseen()
	a.reportTakenOver()
	a.undoExceptSteps()
	a.endStarts(errStarterUndone)
	a.undoStrays()
}

// undoExceptSteps undoes what a tick has not sent. Its steps stay, as unsaved changes. That does not apply to the
// position of an object that the game has put somewhere, since the two belong together.
func (a *Handler) undoExceptSteps() {
	type step struct {
		o *Object
		fields.Pair
	}

	var steps []step
	placed := a.movedByGame()
	for o := range a.involved() {
		if o.Instance == nil || o.Gone {
			continue
		}

		_, isPlaced := placed[o]
		for _, f := range o.Class.Stored() {
			if !isStepField(f) || f.Keywords.Has(fields.Input) || (isPlaced && f.Keywords.Has(fields.Position)) {
				continue
			}
			if value, ok := o.Instance.Value(f.Number); ok && f.Check(value) == nil {
				steps = append(steps, step{o, fields.Pair{Number: f.Number, Value: bytes.Clone(value)}})
			}
		}
	}

	a.undoAfter(0)
	a.mustRetry = nil
	for _, x := range steps {
		if now, _ := x.o.Instance.Value(x.Number); !x.o.Gone && !bytes.Equal(now, x.Value) {
			x.o.Instance.Assign(x.Number, x.Value)
		}
	}
}
