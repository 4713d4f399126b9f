package aicore

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/rules/offgrid"
	"github.com/otpd/otpd/wire"
)

// An event reaches those who see its object when the game sends it. This file finds those to whom the object has just
// been revealed, and eventorder.go keeps later changes from hiding it too early. "Events of revealed objects" in
// docs/development/consistency.md has the steps.

const (
	// Each event looks for unsaved lists in the objects that its handler uses. If there are more than fewObjects, a run
	// gets maxLooks in all, or a tick would take the time of its events multiplied by its objects.
	fewObjects = 64
	maxLooks   = 4096
)

// hearing is what decides who gets an event, at the moment when the game sends it.
type hearing struct {
	event     *do.Field
	lineage   []*Object // the event's object, and its ancestors as far as they are here
	above     do.ID     // the parent of the last of them
	secret    bool      // the event is watched, or one of them hides
	listeners []wire.Listener
	grants    []grant // until its write takes them over

	covers        []wire.Cover // of lineage, if the event may be secret
	later         []wire.Right // that the handler grants afterwards
	revealedLater bool         // by these, or by a change of an ancestor

	savedOnly bool   // the unsaved lists of other objects were not looked at
	site      string // in dev mode, the result of atGameLine if advice may need it
}

// Listeners returns those for whom agents have to keep the op's event until they have loaded its object.
func (p *Op) Listeners() []wire.Listener {
	if p.hearing == nil {
		return nil
	}
	return p.hearing.listeners
}

// hearingOf is called when the game sends an event. It returns nil if no secret can matter.
func (s *State) hearingOf(o *Object, event *do.Field) *hearing {
	if !s.hasSecrets() || o.UberDOG || !event.Keywords.Audience().Any(fields.Views) {
		return nil
	}

	h := &hearing{event: event}
	for x := o; x != nil && !slices.Contains(h.lineage, x); x = s.Objects[x.At.Parent] {
		h.lineage = append(h.lineage, x)
		h.above = x.At.Parent
	}
	h.secret = event.Keywords.Has(fields.Watched) || slices.ContainsFunc(h.lineage, (*Object).hidesNow)
	if h.mayBeSecret() {
		for _, x := range h.lineage {
			h.covers = append(h.covers, wire.Cover{DO: x.ID, Hidden: x.hidesNow(), Party: x.partyNow()})
		}
	}

	if a := s.running(); a != nil {
		h.findUnsaved(a)
	}
	s.reveals.age(s.Now())
	h.findListeners(&s.reveals)
	h.findGrants(s)

	if s.Config.Dev && (h.savedOnly || len(h.listeners) > 0) && h.secret {
		h.site = atGameLine()
	}
	return h
}

// findUnsaved lets the assignments count that a handler has made to other objects so far.
func (h *hearing) findUnsaved(a *Handler) {
	if len(a.used) > fewObjects {
		h.savedOnly = a.looks >= maxLooks || !h.secret
		if h.savedOnly {
			for _, x := range h.lineage[1:] {
				h.lookAt(x)
			}
			return
		}
		a.looks += len(a.used)
	}

	for x := range a.involved() {
		h.lookAt(x)
	}
}

// lookAt notes what the unsaved changes of an object reveal. If they hide the event, they leave ahead of it.
func (h *hearing) lookAt(x *Object) {
	if x == h.lineage[0] || x.Gone || x.Instance == nil || !x.Class.Marks().Any(sightWords) {
		return
	}

	conceals := false
	for _, f := range x.Class.Stored() {
		if !f.Keywords.Any(sightWords) {
			continue
		}
		if old, now := x.Values[f.Slot], x.valueNow(f); !bytes.Equal(old, now) {
			x.noteReveal(f, now)
			conceals = conceals || h.concealedBy(x, f, old, now)
		}
	}
	if conceals {
		x.saveEarly()
	}
}

// saveEarly makes ops of the object's changes, so that they precede an event of another object.
func (o *Object) saveEarly() {
	if o.Instance.Changed(new(fields.MapBuilder)) != nil {
		return // the handler may yet correct a value that its field refuses
	}

	ops, err := o.TakeChanges()
	if err != nil {
		o.s.running().tear(err)
	}
	for i := range ops {
		ops[i].early = true
	}
	o.s.AddOps(o, ops...)
}

// concealedBy reports whether the change of a field takes the event from somebody.
func (h *hearing) concealedBy(x *Object, f *do.Field, old, now []byte) bool {
	switch {
	case f.Keywords.Has(fields.Hidden):
		return isTrue(now) && slices.Contains(h.lineage, x)
	case f.Has(fields.SeeHidden) || f.Has(fields.SeeWatched):
		return slices.ContainsFunc(h.lineage, func(o *Object) bool { return namesID(old, o.ID) && !namesID(now, o.ID) })
	default:
		return false
	}
}

// findListeners adds those for whom the object or an ancestor was revealed a moment ago, and who may hear the event.
func (h *hearing) findListeners(r *reveals) {
	var viewers []*Object
	shown := false
	for _, x := range h.lineage {
		shown = shown || len(r.by(revealed{shown: x.ID})) > 0
		viewers = append(viewers, r.by(revealed{listed: x.ID})...)
		if x.hidesNow() {
			viewers = append(viewers, r.by(revealed{party: x.partyNow()})...)
		}
	}

	if shown {
		h.addListener(nil)
	}
	for _, viewer := range slices.Compact(sortByID(viewers)) {
		if !viewer.Gone && viewer.ownedByClient() {
			h.addListener(viewer)
		}
	}
}

// addListener adds the owner of viewer if that object's fields let it hear the event. A nil viewer is any client.
func (h *hearing) addListener(viewer *Object) {
	o, words := h.lineage[0], h.event.Keywords
	l := wire.Listener{Above: h.above, Parent: o.At.Parent}
	if viewer != nil {
		l.Owner, l.Owns = viewer.Owner, viewer.ID
		l.Party = viewer.partyNow()
	}

	inParty := func(x *Object) bool { return l.Party != 0 && l.Party == x.partyNow() }
	closed := words.Has(fields.Watched) && !viewer.watchesNow(o, fields.SeeWatched)
	if closed || (words.Has(fields.Party) && !inParty(o)) {
		return
	}

	for _, x := range h.lineage {
		if viewer.watchesNow(x, fields.SeeHidden) {
			l.Listed = x == o
			l.Above = do.ID{}
			break
		}
		if x.hidesNow() && !inParty(x) {
			return
		}
	}

	l.At = h.locationsFor(viewer)
	h.listeners = append(h.listeners, l)
}

// locationsFor returns the locations that bring the object into view: its own, and those of the ancestors that carry it
// in auto zones. It returns nil if the viewer needs none.
func (h *hearing) locationsFor(viewer *Object) (list []do.Location) {
	for i, x := range h.lineage {
		if i > 0 && !x.carries(h.lineage[i-1]) {
			break
		}
		if viewer.watchesNow(x, 0) {
			return nil
		}
		list = append(list, x.locationNow())
	}
	return list
}

// valueNow returns the value of a field as the running handler sees it, saved or not. It is valid until the next call.
// f may be nil.
func (o *Object) valueNow(f *do.Field) []byte {
	if f == nil || f.Slot < 0 {
		return nil
	}

	if a := o.s.running(); a != nil && o.Instance != nil && a.uses(o) {
		if value, ok := o.Instance.Value(f.Number); ok {
			return value
		}
	}
	return o.Values[f.Slot]
}

func (o *Object) hidesNow() bool {
	value := o.valueNow(o.Class.Marked(fields.Hidden))
	return value != nil && isTrue(value)
}

func (o *Object) partyNow() uint64 { return partyIn(o.valueNow(o.Class.Marked(fields.PartyID))) }

// watchesNow reports whether a watch field with some words names another object. o may be nil.
func (o *Object) watchesNow(other *Object, words fields.Words) bool {
	return o != nil && slices.ContainsFunc(o.Class.Stored(), func(f *do.Field) bool {
		return f.Keywords.Has(fields.Watch) && f.Has(words) && namesID(o.valueNow(f), other.ID)
	})
}

// carries reports whether a child is in one of the object's auto zones.
func (o *Object) carries(child *Object) bool {
	zones, err := fieldset.ParseZones(o.valueNow(o.Class.Marked(fields.Auto)))
	return err == nil && slices.Contains(zones, child.At.Zone)
}

// locationNow returns the location that the object has once it has followed its position.
func (o *Object) locationNow() do.Location {
	at, f := o.At, o.Class.Marked(fields.Position)
	if f == nil || at.IsZero() {
		return at
	}

	x, y, ok := fieldset.Position(f, o.valueNow(f))
	if g, _ := o.s.gridAround(o); ok && repository.Finite(x, y) && g.Contains(at.Zone) && !g.Fits(at.Zone, x, y) {
		at.Zone = offgrid.Nearest(g, at.Zone, x, y)
	}
	return at
}
