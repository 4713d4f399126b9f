package aicore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// After Commit, an error undoes only what came later. So a handler that commits a fee, waits, gives the fee back and
// returns an error keeps the fee. Dev mode notices that by the field that is set twice. It cannot be refused, since to
// refuse a handler is to undo it.

// savedField is a field of which a handler has sent a change that its error cannot undo any more.
type savedField struct {
	id     do.ID
	number fields.Number
}

// NoteSaved records, in dev mode, that a change of a field by the handler was applied.
func (a *Handler) NoteSaved(id do.ID, n fields.Number) {
	if !a.s.Config.Dev {
		return
	}

	if a.saved == nil {
		a.saved = make(map[savedField]bool)
	}
	a.saved[savedField{id, n}] = true
}

// savedBy returns, in dev mode, the fields that some ops change.
func (a *Handler) savedBy(ops []Op) (list []savedField) {
	for i := 0; i < len(ops) && a.s.Config.Dev; i++ {
		for _, old := range ops[i].Old {
			list = append(list, savedField{ops[i].Object.ID, old.Field.Number})
		}
	}
	return list
}

// adviseOfRefunds gives advice if ops that are about to be undone, or unsaved changes, set a field of which the handler
// has sent an earlier change.
func (a *Handler) adviseOfRefunds(undone []Op) {
	if len(a.saved) == 0 {
		return
	}

	check := func(o *Object, f *do.Field) {
		if f != nil && a.saved[savedField{o.ID, f.Number}] {
			a.s.Advise(fmt.Sprintf("the error of %s undoes its last change of %s, but not the one before its wait, "+
				"which was sent already. If the last one is a refund, send it as a message when you take the fee, and "+
				"cancel that on success: %s", a.handlerName(), f, manual+"messages.md#a-refund"))
		}
	}
	for i := range undone {
		for _, old := range undone[i].Old {
			check(undone[i].Object, old.Field)
		}
	}
	for o := range a.involved() {
		if o.Instance == nil || (o.Gone && !o.HasTarget()) {
			continue
		}
		o.Instance.EachChanged(func(f *do.Field, _ []byte, _ error) { check(o, f) })
		for _, n := range o.Instance.Removed(nil) {
			check(o, o.Class.Field(n))
		}
	}
}
