package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Usually a view is proof enough that a session may hear of an object. In two cases it is not, and a wire.Secrecy has
// the session's rights checked again: another shard's reveal may have overtaken an event, and the recorder of a
// handover does not hear of the rights that its session loses.

// noteSecrecy keeps a Secrecy for the Update that follows it.
func (ob *objects) noteSecrecy(b *wire.Secrecy) {
	if o := ob.byID[b.DO]; o != nil {
		o.secrecy = b
	}
}

// precedesReveal reports whether an update is the event of the object's Secrecy.
func (o *object) precedesReveal(u *wire.Update) bool {
	return o.secrecy != nil && u.Version.Inc == o.secrecy.Version.Inc && u.Version.N == o.secrecy.Version.N+1
}

// relationFor returns the relation by which the session hears of an update.
func (zs *zones) relationFor(k *knownObject, u *wire.Update) fields.Relation {
	if !k.o.precedesReveal(u) {
		return k.relation()
	}
	return zs.restrict(k.t, k.relation(), k.o.secrecy)
}

// deliverBeforeReveal is deliver for an event with a Secrecy.
func (fo *fanout) deliverBeforeReveal(o *object, u *wire.Update, writer *session) {
	audience := slices.Clone(o.viewers)
	if o.owner != nil && o.owner.view < 0 {
		audience = append(audience, o.owner)
	}

	c := &fo.cuts.viewer
	for _, k := range audience {
		c.encode(o, u, fo.zones.relationFor(k, u))
		if c.n > 0 && k.t != writer && !k.deferred() {
			fo.deliverTo(k.t, c.frames, c.n, c)
		}
	}
}

// secrecyOf returns what hides an object now.
func (zs *zones) secrecyOf(o *object) *wire.Secrecy {
	own := []wire.Cover{{DO: o.id, Hidden: o.hidden, Party: o.party}}
	return &wire.Secrecy{DO: o.id, Lineage: append(own, zs.coversFrom(o.location.Parent)...)}
}

// coversFrom returns a parent and its ancestors, as far as they are known.
func (zs *zones) coversFrom(parent do.ID) (list []wire.Cover) {
	for x := range zs.byParent[parent].upward() {
		list = append(list, wire.Cover{DO: x.parent, Hidden: x.hidden, Party: x.party})
	}
	return list
}

// restrict takes from a relation what the session's rights do not allow under a Secrecy.
func (zs *zones) restrict(t *session, r fields.Relation, b *wire.Secrecy) fields.Relation {
	if !t.listsWithout(b.Later, b.DO, fields.SeeWatched) {
		r |= fields.Closed
	}
	if t.surelyOwnsID(b.DO) {
		return r
	}

	for _, x := range slices.Concat(b.Lineage, zs.coversFrom(b.Above)) {
		member := t.inPartyWithout(b.Later, x.Party)
		if x.DO == b.DO && !member {
			r |= fields.Outside
		}

		if t.surelyOwnsID(x.DO) || t.listsWithout(b.Later, x.DO, fields.SeeHidden) {
			break
		}
		if x.Hidden && !member {
			return r &^ fields.Views
		}
	}
	return r
}

// listsWithout reports whether a watch field with a keyword names an object, apart from some rights.
func (t *session) listsWithout(later []wire.Right, id do.ID, word fields.Words) bool {
	if t.watchList == nil {
		return false
	}

	for _, own := range t.owned {
		for n, named := range t.watchList.named[own.id] {
			f, right := own.class.Field(n), wire.Right{Owns: own.id, Field: n, Listed: id}
			if f != nil && f.Has(word) && listed(named, id) && !slices.Contains(later, right) {
				return true
			}
		}
	}
	return false
}

// inPartyWithout is inParty, apart from some rights.
func (t *session) inPartyWithout(later []wire.Right, party uint64) bool {
	return party != 0 && slices.ContainsFunc(t.owned, func(own *object) bool {
		return own.party == party && t.surelyOwns(own) && !slices.Contains(later, wire.Right{Owns: own.id})
	})
}
