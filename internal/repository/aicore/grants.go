package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// An agent sends a held event as soon as its object comes into view, for whatever reason. So the event must not
// overtake the handler that has made a player its listener: that handler may yet be undone. A tick is never undone, so
// the rights that it sets count at once.

// grant is a write on which a listener's right to an event rests. It had no answer when the game sent the event.
type grant struct {
	*Write
	viewer do.ID // the listener's object; zero: it concerns all listeners
}

// findGrants notes the writes that change what hides the event, and those that change its listeners' lists and parties.
func (h *hearing) findGrants(s *State) {
	if len(h.listeners) == 0 {
		return
	}

	for _, o := range h.lineage {
		h.addGrants(o, do.ID{}, (*Op).changesCover)
	}
	for _, l := range h.listeners {
		if viewer := s.Objects[l.Owns]; viewer != nil && h.mayBeSecret() {
			h.addGrants(viewer, viewer.ID, (*Op).changesRights)
		}
	}
}

// addGrants adds the unanswered writes with an op of o that matters.
func (h *hearing) addGrants(o *Object, viewer do.ID, matters func(*Op) bool) {
	for _, w := range o.Unanswered {
		if !w.fleeting() && slices.ContainsFunc(w.Ops, func(p Op) bool { return p.Object == o && matters(&p) }) {
			h.grants = append(h.grants, grant{Write: w, viewer: viewer})
		}
	}
}

// changesRights reports whether the op can change what its object's owner may see.
func (p *Op) changesRights() bool { return p.changesFieldWith(fields.Watch | fields.PartyID) }

// changesCover reports whether the op can change from whom its object is hidden, and all that is in it.
func (p *Op) changesCover() bool {
	return p.Reparents() || p.changesFieldWith(fields.Hidden|fields.PartyID)
}

func (p *Op) changesFieldWith(words fields.Keyword) bool {
	return slices.ContainsFunc(p.Old, func(x repository.OldValue) bool { return x.Field.Keywords.Any(words) })
}

// followGrants lets the new write take over the grants of its events, and follow those that have no answer yet.
func (ps *predecessors) followGrants() {
	w := ps.w
	for i := range w.Ops {
		if h := w.Ops[i].hearing; h != nil {
			w.grants, h.grants = append(w.grants, h.grants...), nil
		}
	}

	for _, g := range w.grants {
		if !g.Settled {
			ps.add(g.Write, true)
			ps.list[len(ps.list)-1].grants = true
		}
	}
}

// DropRefusedListeners takes those listeners out of the write's bundle whose rights have been refused.
func (w *Write) DropRefusedListeners(b *wire.Bundle) {
	var viewers []do.ID
	for _, g := range w.grants {
		if g.err != nil && !slices.Contains(viewers, g.viewer) {
			viewers = append(viewers, g.viewer)
		}
	}
	if len(viewers) == 0 {
		return
	}

	all := slices.Contains(viewers, do.ID{})
	refused := func(l wire.Listener) bool { return all || slices.Contains(viewers, l.Owns) }
	for i := range b.Ops {
		b.Ops[i].Listeners = slices.DeleteFunc(slices.Clone(b.Ops[i].Listeners), refused)
	}
}
