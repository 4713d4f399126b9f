package aicore

import "cmp"

// A handler that cannot run again is not kept from putting something into a sleeping zone: it may have paid for that
// before its last wait. The arrival wakes the zone, where the next object would do the same. So once a handler has
// spilled like this from a zone that is not held, those of its kind do not start in such zones any more.

// spills has the names of the handlers that have spilled, by the name of the class for which they ran.
type spills map[string]map[string]bool

// spillClass returns the key of the handler in spills. It is empty for what the hook of a zone has started.
func (wk *waking) spillClass(a *Handler) string {
	if o := cmp.Or(wk.origin(a).object, a.Object); o != nil {
		return o.Class.Name()
	}
	return ""
}

// noteSpill is told that a handler which cannot run again puts an object into a sleeping zone.
func (wk *waking) noteSpill(a *Handler) {
	if wk.reasonFor(a, wk.origin(a)) != 0 {
		return
	}

	all, class := wk.spills, wk.spillClass(a)
	if all[class] == nil {
		all[class] = make(map[string]bool)
	}
	all[class][a.handlerName()] = true
}

// checkSpill returns the error that parks a handler before it starts, if it might spill. Objects that travel go on,
// since nothing that they wake does.
func (wk *waking) checkSpill(a *Handler) error {
	if len(wk.spills) == 0 || a.zone != nil || !a.repeatable() {
		return nil
	}

	c, names := wk.origin(a), wk.spills[wk.spillClass(a)]
	travels := c.object != nil && c.object.hasCrossed
	if names == nil || travels || wk.reasonFor(a, c) != 0 || !names[a.handlerName()] {
		return nil
	}

	need := &asleepError{unknown: true}
	return need.retry()
}
