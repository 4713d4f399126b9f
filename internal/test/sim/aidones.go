package sim

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// This file checks the interests of AIs like those of clients: when one is complete, it shows everything that was there all the
// time (rules 107, 108).

// opening is an interest of an AI that is not complete yet.
type opening struct {
	h     *aicore.Watch
	since int64
}

// openInterests has the interests of an AI that are not complete yet.
type openInterests struct {
	a    *process
	list []opening
}

// add records an operation on an interest.
func (oi *openInterests) add(h *aicore.Watch) {
	oi.list = slices.DeleteFunc(oi.list, func(o opening) bool { return o.h == h })
	oi.list = append(oi.list, opening{h, oi.a.w.now})
}

// judge checks the interests that have become complete.
func (oi *openInterests) judge() {
	oi.list = slices.DeleteFunc(oi.list, func(o opening) bool {
		done, err := o.h.Done()
		if done && err == nil && !o.h.Closed() {
			oi.complete(o)
		}
		return done || o.h.Closed()
	})
}

// complete checks that an operation did not end too early. Nothing can be said if messages were late or if a State has died.
func (oi *openInterests) complete(x opening) {
	a, w := oi.a, oi.a.w
	if a.part.gone || a.part.late > x.since-arriving || max(a.lostAt, w.statesLost) > x.since-repaired {
		return
	}
	w.count.AIsOpened++
	parent, zones := x.h.Where()
	here := map[do.ID]bool{}
	for _, v := range a.ai.View() {
		here[v.ID] = v.Visible
	}
	for _, id := range slices.Concat(w.ids, w.posts) {
		if class := w.tool.wildClass[id]; class != "" && a.ai.Schema().Class(class) == nil {
			continue // its schema does not have the class yet
		}
		p, ok := w.watch.present[id]
		if ok && p.since < w.told.heardUpTo()+heard-arriving && w.told.died[parent] <= p.since && p.at.Parent == parent && slices.Contains(zones, p.at.Zone) && !here[id] {
			w.problem("%s is told that its interest below %s is open, and does not see %s", a.name, w.nameOf(parent), w.nameOf(id))
		}
	}
}
