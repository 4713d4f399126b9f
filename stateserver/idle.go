package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// use notes that the objects of a message are used.
func (s *State) use(m *wire.Message) {
	if b, ok := m.Body.(*wire.Bundle); ok {
		for _, id := range bundleObjects(b) {
			s.useOne(id)
		}
		return
	}
	if f := m.Body.Facts(); f.Waits >= wire.WhileBusy {
		s.useOne(f.DO)
	}
}

func (s *State) useOne(id do.ID) {
	if w := s.rows.all[id]; w != nil {
		w.used = s.now
	}
}

// unloadIdle takes objects out of memory that nobody has used for Config.IdleUnload, if nothing is below them or on its way there.
// What was set of them is still written. It looks at all objects with a row four times in that period.
func (s *State) unloadIdle(out *wire.Outbox) {
	if s.cfg.IdleUnload <= 0 || s.now < s.nextIdle {
		return
	}
	s.nextIdle = s.now + int64(s.cfg.IdleUnload)/4
	var idle []*object
	for id, w := range s.rows.all {
		o := s.objects[id]
		if o == nil || o.row() != w || s.now-w.used < int64(s.cfg.IdleUnload) || s.waits.busy(id) || o.owner().Kind == do.KindSession || !s.moves.leaf(id) {
			continue
		}
		idle = append(idle, o)
	}
	slices.SortFunc(idle, func(a, b *object) int { return a.id.Compare(b.id) })
	for _, o := range idle {
		s.removeUnused(o, out)
	}
}

// removeUnused removes an object by the State's own decision. One with a row is unloaded. The sender is the State: an AI takes a
// deletion that comes from an object for a loss (see stateDied).
func (s *State) removeUnused(o *object, out *wire.Outbox) {
	w := o.row()
	s.remove(o, s.self, removal{tellParent: true, unloaded: w != nil}, out)
	if w != nil {
		s.rows.hurry(w)
	}
}
