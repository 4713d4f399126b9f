package repository

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// A spread tick does not look at the fields that it may not change, which is where inventories are. So whatever else uses one of its
// objects compares these first, and undoes a change.

// skims reports whether the handler is such a tick, and outside of Atomic. a may be nil.
func (a *Activity) skims() bool { return a.inTick() && a.tick.skims }

// skim is checkedChanges for such a tick. It returns false unless all changes are ordinary.
func (o *Object) skim() (m fields.Map, ok bool) {
	b := &o.s.Builder
	b.Reset()
	o.stray.skimmed, o.s.ordinary, ok = true, o.s.ordinary[:0], len(o.Instance.Removed(nil)) == 0
	o.Instance.Skim(func(f *do.Field, value []byte, err error) { ok = ok && err == nil && b.Add(f.Number, value) == nil })
	if !ok || b.Len() == 0 {
		return nil, ok
	}
	m = b.Map()
	return m, o.Doubt == nil && o.splitOrdinary(m)
}

// undoSkimmed undoes the changes that such a tick has not seen, and reports whether there were any.
func (o *Object) undoSkimmed() bool {
	if !o.stray.skimmed || o.s.running().skims() {
		return false
	}
	o.stray.skimmed = false
	var changed []*do.Field
	o.Instance.EachChanged(func(f *do.Field, _ []byte, _ error) {
		if needsAtomic(f) {
			changed = append(changed, f)
		}
	})
	for _, f := range changed {
		o.Instance.UndoField(f.Number)
		o.s.skimmer.report(o, f, fmt.Errorf("repository: undid a change of %s of %s: %w: change db fields inside ai.Atomic; "+
			"in other handlers, Find the object first", f, o.ID, ErrTick))
	}
	return changed != nil
}
