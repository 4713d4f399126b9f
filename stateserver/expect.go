package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// A handler that pays out a chest and deletes it never sets the chest's gold, so no set would notice that somebody
// else has taken it. Its bundle therefore says what the handler has seen of the objects that it deletes
// (wire.Expected). The bundle waits for these objects and holds them like its others, and is refused if one of them has
// changed, or has got a child that the handler would see in another run.
//
// Only a child's own State knows who runs it. So if a parent has children elsewhere that the bundle does not name, the
// coordinator adds them to the bundle, and their States take part in the next attempt.

// The reasons for these refusals.
const (
	deletesChanged = "it would delete an object that has changed since its writer saw it"
	deletesUnseen  = "it would delete an object that its writer has not seen"
	parentGoes     = "its new parent is being deleted"
)

// checkExpected compares what a bundle expects with the objects of this State.
func (d *draft) checkExpected(b *wire.Bundle) *wire.Failed {
	if len(b.Expect) == 0 {
		return nil
	}

	named := namedBy(b)
	for i := range b.Expect {
		e := &b.Expect[i]
		switch {
		case e.DO.IsZero():
			return refused(wire.CodeMalformed, "an expected object has no DoID")
		case !d.state.mine(e.DO):
			d.elsewhere = true
		case d.writer.Kind == do.KindSession:
			if refusal := checkOrigin(e, d.state.objects[e.DO]); refusal != nil {
				return refusal
			}
		case e.Kind == wire.ExpectSame:
			if refusal := checkSame(e, d.state.objects[e.DO]); refusal != nil {
				return refusal
			}
		}

		if !e.Children {
			continue
		}
		if refusal := d.checkChildren(e, named); refusal != nil {
			return refusal
		}
	}
	return nil
}

// namedBy returns the objects of a bundle's steps and expectations, each with whether the bundle's writer knows of it.
func namedBy(b *wire.Bundle) map[do.ID]bool {
	named := make(map[do.ID]bool, len(b.Expect)+len(b.Ops))
	for i := range b.Expect {
		named[b.Expect[i].DO] = b.Expect[i].Kind != wire.ExpectUnseen
	}
	for i := range b.Ops {
		named[b.Ops[i].DO] = true
	}
	return named
}

// checkSame refuses a bundle unless an object, which may be nil, has the expected parent and values. The refusal has
// the present values.
func checkSame(e *wire.Expected, o *object) *wire.Failed {
	if o != nil && o.location().Parent == e.Parent && fieldset.Had(o.class.Class, e.Fields, o.value) == e.Had {
		return nil
	}

	refusal := &wire.Failed{DO: e.DO, Code: wire.CodeConflict, Text: deletesChanged}
	if o != nil {
		refusal.Version = o.version()
		refusal.Now = o.serial
		refusal.Fields = o.current(e.Fields)
	}
	return refusal
}

// checkChildren refuses a bundle if an object that it deletes has a child in this State that the writer can see and has
// not named, or is about to get one. Children in other States, and those on their way from there, are added to unseen.
func (d *draft) checkChildren(e *wire.Expected, named map[do.ID]bool) *wire.Failed {
	s := d.state
	for _, a := range s.moves.expected[e.DO].coming {
		if a.until <= s.now || named[a.id] || !s.comesWithZone(a.class) {
			continue
		}
		if s.mine(a.id) {
			return &wire.Failed{DO: a.id, Code: wire.CodeConflict, Text: deletesUnseen}
		}
		d.noteUnseen(a.id, named)
	}

	f := s.families[e.DO]
	if f == nil {
		return nil
	}
	for _, p := range f.byZone() {
		watched := slices.Contains(e.Zones, p.loc.Zone)
		for _, c := range p.ordered() {
			mayInherit := !c.explicit && !c.entered // a parent in another State has yet to name its AI
			read := e.AllZones && c.persistent()
			visible := watched || read || mayInherit || c.ai == d.writer || c.owner() == d.writer
			if visible && c.class.comesWithZone && !named[c.id] {
				return &wire.Failed{DO: c.id, Code: wire.CodeConflict, Text: deletesUnseen}
			}
		}
		for _, c := range p.orderedAway() {
			if s.comesWithZone(c.class) {
				d.noteUnseen(c.id, named)
			}
		}
	}
	return nil
}

// noteUnseen adds a child in another State to unseen, unless the bundle has it already.
func (d *draft) noteUnseen(id do.ID, named map[do.ID]bool) {
	if _, has := named[id]; !has {
		named[id] = false
		d.unseen = append(d.unseen, id)
		d.elsewhere = true
	}
}

// comesWithZone reports whether the objects of a class lose their rows with their parent. It is false for a class
// that is not known.
func (s *State) comesWithZone(class uint32) bool {
	k := s.class(class)
	return k != nil && k.comesWithZone
}

// askForUnseen votes for another attempt, in which the States of some children take part.
func (ps *participant) askForUnseen(p *part, unseen []do.ID, out *wire.Outbox) {
	ps.release(p)

	v := ps.vote(&p.Prepare, refused(wire.CodeNotReady, "an object that it deletes keeps getting children"))
	v.Unseen = unseen
	ps.post.send(v, out, p.key.coordinator)
}

// expectUnseen adds the children that a participant has asked for to the bundle of the next attempt.
func (t *transaction) expectUnseen(unseen []do.ID) {
	b := &t.Prepare.Bundle
	b.Expect = slices.Clip(b.Expect) // earlier messages share its memory
	for _, id := range unseen {
		b.Expect = append(b.Expect, wire.Expected{Kind: wire.ExpectUnseen, DO: id})
	}
}

// sealed reports whether an object must not come below a parent, because a prepared bundle of somebody else deletes
// that parent and has checked its children already.
func (ms *moves) sealed(parent, id do.ID, class uint32) bool {
	held := ms.state.waits.blockOf(parent)
	if held == nil || held.part == nil || !ms.state.comesWithZone(class) {
		return false
	}

	b := &held.part.Bundle
	checked := slices.ContainsFunc(b.Expect, func(e wire.Expected) bool { return e.DO == parent && e.Children })
	return checked && !held.part.has(wire.OpMove, id) && !held.part.has(wire.OpCreate, id)
}
