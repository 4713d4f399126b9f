package aicore

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
)

// A State hides an object before the first change that a bundle makes to it, and a set joins the earlier sets of its
// object. Either could take an object out of view before an event that the game has sent while it was in view.

func hasHearing(p Op) bool { return p.hearing != nil }

// orderEvents prevents that.
func (s *State) orderEvents(ops []Op) {
	if !s.hasSecrets() || !slices.ContainsFunc(ops, hasHearing) {
		return
	}

	noteLaterReveals(ops)

	hiddenAt := map[*Object]int{}
	for i := range ops {
		if ops[i].hidesObject() {
			hiddenAt[ops[i].Object] = i
		}
	}

	keepBehindEvents(ops, hiddenAt)
	if s.Config.Dev {
		s.adviseOfLostEvents(ops)
	}

	for i := 0; i < len(ops) && len(hiddenAt) > 0; i++ {
		if h := ops[i].hearing; h != nil {
			hiders := slices.DeleteFunc(slices.Clone(h.lineage), func(o *Object) bool { return hiddenAt[o] <= i })
			moveAheadOfChanges(ops[:i+1], hiders)
		}
	}
}

// newValue returns what the op makes of a field that it changes, nil if it unsets it.
func (p *Op) newValue(f *do.Field) (value []byte) {
	if p.Kind == OpSet {
		value, _ = p.Fields.Get(f.Number)
	}
	return value
}

func (p *Op) hidesObject() bool {
	return slices.ContainsFunc(p.Old, func(x repository.OldValue) bool {
		return x.Field.Keywords.Has(fields.Hidden) && isTrue(p.newValue(x.Field))
	})
}

// moveAheadOfChanges moves the last op, an event, ahead of the changes of the objects that hide later.
func moveAheadOfChanges(ops []Op, hiders []*Object) {
	if len(hiders) == 0 {
		return
	}

	last := len(ops) - 1
	event := ops[last]
	first := slices.IndexFunc(ops, func(p Op) bool {
		return p.Kind != OpEvent && p.Kind != OpSend && slices.Contains(hiders, p.Object)
	})
	if first < 0 || slices.ContainsFunc(ops[first:last], event.hearing.mustFollow) {
		return
	}

	ops[first].behindEvent = true
	for i := first; i <= last; i++ {
		if p := ops[i]; p.Kind == OpEvent && p.Object == event.Object { // an object's events keep their order
			copy(ops[first+1:], ops[first:i])
			ops[first] = p
			first++
		}
	}
}

// mustFollow reports whether the event could reach other clients if it came before an op.
func (h *hearing) mustFollow(p Op) bool {
	if p.ejects() {
		return true
	}

	// Any object may be above an ancestor that is not here.
	related := slices.Contains(h.lineage, p.Object) || h.lacksAncestor()

	switch p.Kind {
	case OpCreate:
		return slices.Contains(h.lineage, p.Object)
	case OpMove:
		return related && !p.StaysInSight()
	case OpDelete, OpLeave:
		return p.Object.ownedByClient() && p.Object.Class.Marks().Any(sightWords)
	}

	return slices.ContainsFunc(p.Old, func(x repository.OldValue) bool {
		words, now := x.Field.Keywords, p.newValue(x.Field)
		if words.Has(fields.PartyID) || (related && words.Any(fields.Hidden|fields.Auto)) {
			return !bytes.Equal(x.Value, now)
		}
		return h.concealedBy(p.Object, x.Field, x.Value, now)
	})
}

// StaysInSight reports whether a move ends in a cell that can be seen from the one where it begins.
func (p *Op) StaysInSight() bool {
	if p.Reparents() || p.To.Parent != p.Object.At.Parent {
		return false
	}

	g, known := p.Object.s.GridBelow(p.To.Parent)
	if !known && p.walked { // to ask for the grid would move any other object to the cell of its position
		g, _ = p.Object.s.gridAround(p.Object)
	}
	cells, ok := g.Distance(p.from.Zone, p.To.Zone)
	return ok && cells <= g.Radius
}

// keepBehindEvents marks the sets that change who sees an object after its event. The sets of an object that hides
// stay together, because a tick would otherwise show the first of them.
func keepBehindEvents(ops []Op, hiddenAt map[*Object]int) {
	heard := map[do.ID]bool{}
	early := map[*Object]bool{}
	for i := range ops {
		p := &ops[i]
		if p.hearing != nil {
			for _, o := range p.hearing.lineage {
				heard[o.ID] = true
			}
		}

		joins := early[p.Object]
		early[p.Object] = p.early
		if _, hides := hiddenAt[p.Object]; hides || joins {
			continue
		}

		for _, x := range p.Old {
			p.behindEvent = p.behindEvent || (len(heard) > 0 && p.changesSight(x, heard))
		}
	}
}

// changesSight reports whether the op's change of a field can change who sees one of some objects.
func (p *Op) changesSight(x repository.OldValue, of map[do.ID]bool) bool {
	words := x.Field.Keywords
	if !words.Has(fields.Watch) {
		return words.Has(fields.PartyID) || (words.Has(fields.Hidden) && of[p.Object.ID])
	}

	now := p.newValue(x.Field)
	changed := slices.AppendSeq(slices.Collect(namedOnlyBy(x.Value, now)), namedOnlyBy(now, x.Value))
	return slices.ContainsFunc(changed, func(id do.ID) bool { return of[id] })
}

// gatherForEvents appends the changes that a tick has made since its ops, so that orderEvents sees them.
func (a *Handler) gatherForEvents() {
	if !a.s.hasSecrets() || !slices.ContainsFunc(a.ops, hasHearing) {
		return
	}

	for o := range a.touched {
		if o.Class.Marks().Any(sightWords) {
			ops, _ := o.TakeChanges() // a refusal is reported
			a.ops = append(a.ops, ops...)
		}
	}
}

// adviseOfLostEvents names the events that miss a player whose list the same ops have extended.
func (s *State) adviseOfLostEvents(ops []Op) {
	listedAt := map[do.ID]int{}
	for i := range ops {
		for _, x := range ops[i].Old {
			if x.Field.Has(fields.SeeHidden) || x.Field.Has(fields.SeeWatched) {
				for id := range namedOnlyBy(ops[i].newValue(x.Field), x.Value) {
					listedAt[id] = i
				}
			}
		}
	}

	for i := range ops {
		h, o := ops[i].hearing, ops[i].Object
		if h == nil || h.site == "" {
			continue
		}

		switch at, isListed := listedAt[o.ID]; {
		case isListed && len(h.listeners) > 0 && o.isDeleting():
			s.Advise(fmt.Sprintf("the event %s%s misses the player whose list has just revealed its object, because "+
				"that is deleted before it can be shown: delete it a moment later", h.event, h.site))
		case at > i && h.savedOnly:
			s.Advise(fmt.Sprintf("the event %s%s misses a player whose list is not saved yet, because the handler "+
				"uses too many objects to look at them all: Save the list's object first", h.event, h.site))
		}
	}
}

// A write that reveals an object must not overtake the object's secret events on their way to another shard, or the
// player would get them.

// listEvents lets later writes find the secret events of a new one.
func (ws *writes) listEvents(w *Write, add func(*[]*Write)) {
	for i := range w.Ops {
		if h := w.Ops[i].hearing; h != nil && h.secret {
			add(&ws.secretEvents)
			for _, o := range h.lineage {
				add(&o.openWrites().secretEvents)
			}
		}
	}
}

// eventsRevealedBy returns the unanswered writes with secret events of what an op reveals.
func (ws *writes) eventsRevealedBy(p *Op) (list []*Write) {
	if len(ws.secretEvents) == 0 {
		return nil
	}

	add := func(o *Object) {
		if o != nil && o.open != nil {
			list = append(list, o.open.secretEvents...)
		}
	}
	for _, x := range p.Old {
		switch f := x.Field; {
		case f.Keywords.Has(fields.PartyID):
			return ws.secretEvents
		case f.Keywords.Has(fields.Hidden) && isTrue(x.Value):
			add(p.Object)
		case f.Keywords.Has(fields.Watch):
			for id := range namedOnlyBy(p.newValue(f), x.Value) {
				add(ws.s.Objects[id])
			}
		}
	}
	return list
}
