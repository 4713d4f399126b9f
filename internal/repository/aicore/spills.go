package aicore

import "cmp"

// A handler that cannot run again is not kept from putting something into a sleeping zone: it may have paid for that
// before its last wait. The arrival wakes the zone, where the next object would do the same. So once a handler has
// spilled like this from a zone that is not held, those of its kind do not start in such zones any more.

// spills has the names of the handlers that have spilled, by the name of the class for which they ran.
type spills map[string]map[string]bool

// spillClass returns the key of the handler in spills. It is empty for what the hook of a zone has started.
func (a *Handler) spillClass() string {
	if o := cmp.Or(a.origin().object, a.Object); o != nil {
		return o.Class.Name()
	}
	return ""
}

// noteSpill is told that a handler which cannot run again puts an object into a sleeping zone.
func (a *Handler) noteSpill() {
	if a.reasonFor(a.origin()) != 0 {
		return
	}

	all, class := a.s.spills, a.spillClass()
	if all[class] == nil {
		all[class] = make(map[string]bool)
	}
	all[class][a.handlerName()] = true
}

// checkSpill returns the error that parks a handler before it starts, if it might spill. Objects that travel go on,
// since nothing that they wake does.
func (a *Handler) checkSpill() error {
	if len(a.s.spills) == 0 || a.zone != nil || !a.repeatable() {
		return nil
	}

	c, names := a.origin(), a.s.spills[a.spillClass()]
	travels := c.object != nil && c.object.hasCrossed
	if names == nil || travels || a.reasonFor(c) != 0 || !names[a.handlerName()] {
		return nil
	}

	need := &asleepError{unknown: true}
	return need.retry()
}
