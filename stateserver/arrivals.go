package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// arrivals are the children that a parent of this State may get from another State, or by a pending move.
type arrivals struct {
	until  int64     // until then the parent counts as having a child
	coming []arrival // those on their way, if the parent is choosy, or as far as autodelete has to know
	others int64     // until then children may be on their way that are not in coming
}

// arrival is an object on its way below a parent of this State.
type arrival struct {
	id    do.ID
	class uint32
	by    do.Channel // the State that announced it, and may withdraw it
	until int64
}

// expectFor is how long a parent counts as having a child after an arrival was announced. It is longer than any move waits.
const expectFor = int64(time.Minute)

// fewArrivals is how many arrivals are listed for a parent that is not choosy. Each takes time in proportion to their number.
const fewArrivals = 64

// expect notes that a parent may get children. Which ones it has to know only if it is choosy, or may be deleted by autodelete.
func (ms *moves) expect(parent do.ID, come ...arrival) {
	now := ms.state.now
	if now >= ms.nextPrune {
		ms.nextPrune = now + expectFor
		for id, e := range ms.expected {
			if e.until <= now {
				delete(ms.expected, id)
				ms.state.note(id)
			}
		}
	}
	e := ms.expected[parent]
	e.until = now + expectFor
	if len(come) == 0 || ms.choosy(parent) == nil && (!ms.anyAutoDelete() || len(e.coming) >= fewArrivals) {
		e.others, come = e.until, nil
	}
	for _, a := range come {
		a.until = e.until
		e.coming = append(e.without(a.id, now), a)
	}
	ms.expected[parent] = e
	ms.state.note(parent)
}

// awaitsChild reports whether a child may be on its way to a parent.
func (ms *moves) awaitsChild(parent do.ID) bool {
	e, now := ms.expected[parent], ms.state.now
	return e.others > now || slices.ContainsFunc(e.coming, func(a arrival) bool { return a.until > now })
}

// without returns those on their way but one.
func (e *arrivals) without(id do.ID, now int64) []arrival {
	return slices.DeleteFunc(e.coming, func(a arrival) bool { return a.id == id || a.until <= now })
}

// arrived notes that an object is there, or will not come.
func (ms *moves) arrived(parent, id do.ID) {
	if e := ms.expected[parent]; len(e.coming) > 0 {
		e.coming = e.without(id, ms.state.now)
		ms.expected[parent] = e
		ms.state.note(parent)
	}
}

// anyChoosy reports whether parents may refuse objects.
func (ms *moves) anyChoosy() bool {
	return ms.state.schema != nil && ms.state.schema.Marks().Any(choosy) || ms.anyAutoDelete()
}

func (ms *moves) anyAutoDelete() bool {
	return ms.state.schema != nil && ms.state.schema.Traits().AutoDelete != 0
}

// choosy returns a parent of this State if it may refuse objects, else nil.
func (ms *moves) choosy(parent do.ID) *object {
	if o := ms.state.objects[parent]; o != nil && o.class.Marks().Any(choosy) {
		return o
	}
	return nil
}

// accepted asks the parents here about the objects of this State that a plan brings below them, as it is when all of it is done. Objects
// and parents in other States meet by Probes.
func (ms *moves) accepted(plan []planned) *wire.Failed {
	if !ms.anyChoosy() {
		return nil
	}
	for _, mv := range plan {
		if code, text := ms.closed(mv.parent); code != wire.CodeOK && ms.state.mine(mv.id) {
			return mv.refused(code, text)
		}
	}
	if !slices.ContainsFunc(plan, func(mv planned) bool { return ms.choosy(mv.parent) != nil }) {
		return nil
	}
	last := make(map[do.ID]int, len(plan)) // the last move of each object
	for i, mv := range plan {
		last[mv.id] = i
	}
	come := make(map[do.ID][]arrival)
	for i, mv := range plan {
		if last[mv.id] == i && ms.state.mine(mv.id) {
			come[mv.parent] = append(come[mv.parent], arrival{id: mv.id, class: mv.class})
		}
	}
	for _, mv := range slices.Backward(plan) {
		parent := ms.choosy(mv.parent)
		if parent == nil || len(come[mv.parent]) == 0 {
			continue
		}
		var leave []do.ID
		for id, i := range last {
			if plan[i].parent != mv.parent {
				leave = append(leave, id)
			}
		}
		if code, text := ms.accepts(parent, come[mv.parent], leave); code != wire.CodeOK {
			return mv.refused(code, text)
		}
		delete(come, mv.parent)
	}
	return nil
}

// announce has a parent of this State expect an object, unless it refuses it. before has the moves before this one in its bundle.
func (ms *moves) announce(parent do.ID, a arrival, before []wire.PlannedMove) (code wire.Code, text string) {
	if code, text = ms.closed(parent); code != wire.CodeOK {
		return code, text
	}
	if o := ms.choosy(parent); o != nil {
		var leave []do.ID
		later := make(map[do.ID]bool, len(before))
		for _, mv := range slices.Backward(before) {
			if mv.Parent != parent && !later[mv.DO] {
				leave = append(leave, mv.DO)
			}
			later[mv.DO] = true
		}
		if code, text = ms.accepts(o, []arrival{a}, leave); code != wire.CodeOK {
			return code, text
		}
	}
	ms.expect(parent, a)
	return wire.CodeOK, ""
}

// withdraw tells the parents of moves that were not made after all that nobody comes.
func (ms *moves) withdraw(plan []planned, out *wire.Outbox) {
	s := ms.state
	if !ms.anyChoosy() {
		return
	}
	for _, mv := range plan {
		switch {
		case mv.parent.IsZero() || s.mine(mv.id) && s.isBelow(mv.id, mv.parent):
		case s.mine(mv.parent):
			ms.arrived(mv.parent, mv.id)
		default:
			out.SendTo(do.ObjectChannel(mv.parent), s.self, &wire.Probe{Asker: s.self, Mover: mv.id, At: mv.parent, Withdrawn: true})
		}
	}
}

// withdrawn is the parent's side of withdraw.
func (ms *moves) withdrawn(p *wire.Probe) {
	if slices.ContainsFunc(ms.expected[p.At].coming, func(a arrival) bool { return a.id == p.Mover && a.by == p.Asker }) {
		ms.arrived(p.At, p.Mover)
	}
}
