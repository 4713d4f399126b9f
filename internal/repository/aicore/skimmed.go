package aicore

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/tracking"
)

// Comparing inventories would cost most visits of TickEach many times as much as everything else. So a visit skims: it
// only compares the large stored fields of its objects if it fails, does something for which it may pay in them, or is
// of a kind that is not yet known to leave them alone. Dev mode always compares them.
//
// A visit of a known kind may change such a field all the same. That is noticed when anything else next uses the
// object, or by the scan for untracked changes. All such changes of the process then leave as one write, since one
// visit may have made several. A visit that notices one cannot tell it from its own, so they all become part of its
// transaction. From then on, visits compare the objects of those classes in full.

// skims reports whether the handler is a visit that leaves out the large fields of an object. a may be nil.
func (a *Handler) skims(o *Object) bool {
	return a != nil && a.tick != nil && a.tick.skims && a.atomics == 0 && !o.stray.changedByTicks
}

// scopeFor returns which fields of an object the handler compares. a may be nil.
func (a *Handler) scopeFor(o *Object) tracking.Scope {
	if a.skims(o) {
		return tracking.All &^ tracking.Large
	}
	return tracking.All
}

// noteSkimmed notes that the handler, which may be nil, has compared an object in that scope.
func (a *Handler) noteSkimmed(o *Object) { o.stray.skimmed = a.skims(o) && !a.sawLarge }

// visitKind is what a visit has done, as far as skimming shows that.
type visitKind struct {
	changed *do.Class // of the first other object that it has changed in memory; nil: there is none
	op      opKind    // its last; opNone: there is none
	memory  bool      // it has changed its own object in memory
	uses    bool      // it has used other objects
}

// trustAfter is how many objects the visits of one kind must have left alone, before they skim.
const trustAfter = 4096

// visitKinds counts those objects for one game loop.
type visitKinds struct {
	blank [2]int // without and with changes in memory. These are looked up for nearly every visit
	other map[visitKind]int
}

// probeBlank is probe for a blank visit that may have changed some scopes. It reports whether it has found a change.
func (a *Handler) probeBlank(changed tracking.Scope) bool {
	n := &a.tick.kinds.blank[min(changed&tracking.Memory, 1)]
	if *n >= trustAfter || !a.hasLarge(a.Object) {
		return false
	}

	*n++
	return a.useUnseen()
}

// probe compares the large fields of a visit's objects, unless visits of its kind are known to leave them alone.
func (a *Handler) probe() {
	kind, large := visitKind{op: opNone, uses: len(a.used) > 0}, 0
	for o := range a.involved() {
		if a.hasLarge(o) {
			large++
		}
	}
	if large == 0 {
		return
	}

	for o := range a.involved() {
		switch {
		case o.Instance == nil || kind.changed != nil || !o.Instance.HasChanges(tracking.Memory):
		case o == a.Object:
			kind.memory = true
		default:
			kind.changed = o.Class
		}
	}
	if len(a.ops) > 0 {
		kind.op = a.ops[len(a.ops)-1].Kind
	}

	if kinds := &a.tick.kinds; kinds.other[kind] < trustAfter {
		kinds.other[kind] += large
		a.useUnseen()
	}
}

// hasLarge reports whether an object has fields that the visit has left out, and that probe may look at.
func (a *Handler) hasLarge(o *Object) bool {
	return o.Instance != nil && o.Instance.HasLarge() && a.skims(o) && !a.s.Config.AlwaysSkims
}

// skim is checkedChanges for some of an object's fields. It returns false unless all their changes are ordinary.
func (o *Object) skim(scope tracking.Scope) (m fields.Map, ok bool) {
	b := &o.s.Builder
	b.Reset()
	o.s.ordinary = o.s.ordinary[:0]

	ok = len(o.Instance.Removed(nil)) == 0
	o.Instance.EachChangedIn(scope, func(f *do.Field, value []byte, err error) {
		ok = ok && err == nil && b.Add(f.Number, value) == nil
	})
	if !ok || b.Len() == 0 {
		return nil, ok
	}

	m = b.Map()
	return m, o.Doubt == nil && o.splitOrdinary(m)
}

// hasUnseenChange reports whether visits have changed a large field of the object since it was last compared in full.
// It counts as compared afterwards.
func (o *Object) hasUnseenChange() bool {
	skimmed := o.stray.skimmed
	o.stray.skimmed = false
	return skimmed && o.Instance != nil && o.Instance.HasChanges(tracking.Large)
}

// saveSkimmed is called before anything but a skimming visit looks at the object's fields.
func (o *Object) saveSkimmed() {
	if o.stray.skimmed && !o.s.running().skims(o) && o.hasUnseenChange() {
		o.s.sendUnseen(append(o.s.otherUnseen(), o))
	}
}

// saveSkimmedAtEnd is saveSkimmed for an object that has left its State. If it is the only one, its change is written
// with its last values.
func (o *Object) saveSkimmedAtEnd() {
	if !o.hasUnseenChange() {
		return
	}

	if others := o.s.otherUnseen(); len(others) > 0 {
		o.s.sendUnseen(append(others, o))
	}
	o.stray.failures = o.s.strays.failures
	o.s.strays.compareInTicks(o.Class)
}

// otherUnseen returns the objects that still have such a change.
func (s *State) otherUnseen() []*Object {
	return slices.DeleteFunc(s.Sorted(), func(o *Object) bool { return !o.hasUnseenChange() })
}

// sendUnseen sends the changes of some objects' large fields as one write.
func (s *State) sendUnseen(objects []*Object) {
	var ops []Op
	var refused error
	for _, o := range objects {
		s.strays.compareInTicks(o.Class)

		var pairs []fields.Pair
		o.Instance.EachChangedIn(tracking.Large, func(f *do.Field, value []byte, err error) {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: slices.Clone(value)})
			if err != nil {
				refused = fmt.Errorf("repository: a tick has set %s of %s: %w", f, o.ID, err)
			}
		})

		p := Op{Kind: OpSet, Object: o, Fields: fields.MapOf(pairs...)}
		p.Old = o.saveFields(p.Fields)
		for _, x := range pairs {
			o.Instance.MarkSavedField(x.Number)
		}
		ops = append(ops, p)
	}

	if refused == nil {
		s.Writes.Emit(ops, &Write{tick: s.newTicker("tick", 0)}) // the ledger needs a cause
		return
	}
	for i := range ops {
		ops[i].undo()
	}
	s.Report(refused)
}

// needsLargeFields reports whether a visit may have paid for an op in a large field, or takes such a field away by it.
func (p Op) needsLargeFields() bool {
	return p.needsAtomic() || p.Kind == OpCreate || p.Kind == OpDelete || (p.Kind == OpMove && !p.walked)
}

// useUnseen reports whether one of a visit's objects has a change that skimming leaves out. That may be one half of
// what an earlier visit has done, so the visit then uses all objects with such changes.
func (a *Handler) useUnseen() (found bool) {
	if !a.tick.skims {
		return false
	}

	a.sawLarge = true
	for o := range a.involved() {
		earlier := o.stray.skimmed
		o.stray.skimmed = false
		if !o.stray.changedByTicks && o.Instance != nil && o.Instance.HasChanges(tracking.Large) {
			a.s.strays.compareInTicks(o.Class)
			found = true
			if earlier {
				a.tookOver = o
			}
		}
	}
	if !found {
		return false
	}

	for _, o := range a.s.otherUnseen() {
		a.s.strays.compareInTicks(o.Class)
		a.involve(o)
		a.tookOver = o
	}
	return true
}

// reportTakenOver is called when a visit is undone. It says if that may have undone parts of earlier visits.
func (a *Handler) reportTakenOver() {
	if o := a.tookOver; o != nil {
		a.s.Report(Mistake("a visit has failed, which has undone the changes of a large map or list of %s. Earlier "+
			"visits may have made them. To have such a change saved at once, make it inside ai.Atomic", o))
	}
}

// gatherUnseen gathers the changes that a visit has left out so far.
func (a *Handler) gatherUnseen() error {
	if found := a.useUnseen(); !found {
		return nil
	}
	return a.gatherAll() // it no longer skims their classes
}

// compareInTicks has visits compare all fields of a class from now on.
func (x *strays) compareInTicks(class *do.Class) {
	if x.changedByTicks[class.Name()] {
		return
	}

	x.changedByTicks[class.Name()] = true
	for _, o := range x.s.Objects {
		o.stray.changedByTicks = o.stray.changedByTicks || o.Class.Name() == class.Name()
	}
}
