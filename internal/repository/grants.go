package repository

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// An agent sends a held event as soon as its object comes into view, for whatever reason. So the event must not
// overtake the write that has made a player its listener: that write may yet be refused.

// grant is an unanswered write that changes a list or the party of a listener's object.
type grant struct {
	*Write
	viewer do.ID
}

// grantsOf returns the writes on which the rights of a new write's listeners rest.
func (ws *writes) grantsOf(w *Write) (list []grant) {
	var seen map[do.ID]bool
	for i := range w.Ops {
		h := w.Ops[i].hearing
		if h == nil || !h.mayBeSecret() {
			continue
		}

		for _, l := range h.listeners {
			viewer := ws.s.Objects[l.Owns]
			if viewer == nil || seen[l.Owns] {
				continue
			}

			if seen == nil {
				seen = map[do.ID]bool{}
			}
			seen[l.Owns] = true
			list = viewer.appendGrants(list)
		}
	}
	return list
}

func (o *Object) appendGrants(list []grant) []grant {
	o.book()
	for _, x := range o.Unanswered {
		if x.changesRightsOf(o) {
			list = append(list, grant{Write: x, viewer: o.ID})
		}
	}
	return list
}

// changesRightsOf reports whether the write changes a list or the party of an object.
func (w *Write) changesRightsOf(o *Object) bool {
	isRight := func(x OldValue) bool { return x.Field.Keywords.Any(fields.Watch | fields.PartyID) }
	return slices.ContainsFunc(w.Ops, func(p Op) bool { return p.Object == o && slices.ContainsFunc(p.Old, isRight) })
}

// DropRefusedListeners takes those listeners out of a queued write's bundle whose rights were refused while it waited.
func (w *Write) DropRefusedListeners(b *wire.Bundle) {
	for _, g := range w.grants {
		if g.err == nil {
			continue
		}

		refused := func(l wire.Listener) bool { return l.Owns == g.viewer }
		for i := range b.Ops {
			b.Ops[i].Listeners = slices.DeleteFunc(slices.Clone(b.Ops[i].Listeners), refused)
		}
	}
}
