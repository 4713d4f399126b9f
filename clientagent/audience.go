package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// What a client is told of an object depends on its relation to the object, and on the keywords of the fields. Sessions
// with the same relation get the same bytes, which are encoded once.

// relation returns the client's relation to the object. It may be called on nil.
func (k *knownObject) relation() (r fields.Relation) {
	if k == nil {
		return 0
	}
	if k.view >= 0 {
		r = fields.Views
	}
	if k.owned {
		r |= fields.Owns
	} else if !k.t.inPartyOf(k.o) {
		r |= fields.Outside
	}
	if !k.open {
		r |= fields.Closed
	}
	return r
}

// shown returns the fields of an entry for the client. They have a header even if they are empty.
func (k *knownObject) shown(e *wire.Entry) fields.Map { return shownTo(k.o.class, k.relation(), e) }

// shownTo is shown for any relation. class may be nil.
func shownTo(class *do.Class, r fields.Relation, e *wire.Entry) fields.Map {
	switch {
	case len(e.Fields) == 0:
		return fields.EmptyMap()
	case class == nil || !class.Marks().Has(fields.PartyID) || !r.Any(fields.Outside):
		return censor(class, r, e.Fields)
	}
	return censor(class, r, e.Fields).Filter(func(n fields.Number) bool {
		f := class.Field(n)
		return f != nil && f.Keywords.ShownTo(r&^fields.Closed)
	})
}

// cuts are the parts of an update for each audience.
type cuts struct{ viewer, outside, owner cut }

// cut is the part of a set for the sessions with one relation to the object.
type cut struct {
	frames []byte
	n      int // number of frames
	events int

	fields fields.MapBuilder
	first  fields.Number // the first field
	value  []byte        // and its value
	latest bool          // a latest field is among them
	party  bool          // a field for the object's party is among them

	watched bool // a watched field is among them
}

// encode replaces the cut by the part of a set that sessions with relation r hear of.
func (c *cut) encode(o *object, u *wire.Update, r fields.Relation) {
	*c = cut{frames: c.frames[:0], fields: c.fields}
	c.fields.Reset()
	for f, value := range fieldset.Entries(o.class, u.Fields) {
		// A field that the class does not have is in a newer schema.
		if f != nil && f.Keywords.ToldTo(r) {
			c.add(f, value)
		}
	}
	switch c.fields.Len() {
	case 0:
		return
	case 1:
		c.frames = wire.AppendClientUpdate(c.frames, o.alias, c.first, c.value)
		c.n = 1
	default:
		c.frames, c.n = appendUpdates(c.frames, o.alias, c.fields.Map())
	}
	if c.latest {
		c.repeatLatest(o, u.Serial)
	}
}

// add adds a field. Fields must be added in ascending order.
func (c *cut) add(f *do.Field, value []byte) {
	if c.fields.Len() == 0 {
		c.first, c.value = f.Number, value
	}
	c.latest = c.latest || f.Keywords.Has(fields.Latest)
	c.party = c.party || f.Keywords.Has(fields.Party)
	c.watched = c.watched || f.Keywords.Has(fields.Watched)
	if f.Kind == do.FieldEvent {
		c.events++
	}
	_ = c.fields.Add(f.Number, value) // cannot fail, since the fields come from a map
}

// repeatLatest adds the latest fields again with their serial, so that an older datagram that arrives later is not taken
// for newer.
func (c *cut) repeatLatest(o *object, serial uint16) {
	for it := c.fields.Map().Iter(); it.Next(); {
		if f := o.class.Field(it.Number()); f.Keywords.Has(fields.Latest) {
			c.frames = wire.AppendClientLatest(c.frames, o.alias, serial, f.Number, it.Value())
			if !f.Keywords.Has(fields.Watched) { // o.latest is for all viewers
				o.supersede(f.Number, serial, it.Value())
			}
			c.n++
		}
	}
}

// deliver sends a set to the viewers and the owner of an object, except for its writer.
func (fo *fanout) deliver(o *object, u *wire.Update, writer *session) {
	var owner *session
	if o.owner != nil {
		owner = o.owner.t
		fo.cuts.owner.encode(o, u, o.owner.relation())
	}
	if len(o.viewers) > 0 {
		fo.deliverToViewers(o, u, writer, owner)
	}
	if c := &fo.cuts.owner; owner != nil && owner != writer && c.n > 0 && !o.owner.deferred() {
		fo.deliverTo(owner, c.frames, c.n, c)
	}
}

func (fo *fanout) deliverToViewers(o *object, u *wire.Update, writer, owner *session) {
	c := &fo.cuts.viewer
	c.encode(o, u, fields.Views)
	if c.watched {
		fo.deliverByRelation(o, u, writer, owner)
		return
	}
	if c.party {
		fo.deliverToParty(o, u, writer, owner)
		return
	}
	if frames, n := c.frames, c.n; n > 0 {
		for _, t := range o.watchers {
			if t != writer && t != owner {
				fo.deliverTo(t, frames, n, c)
			}
		}
	}
}

// deliverToParty sends the viewer cut to members of the object's party, and to other viewers what is not for the party.
func (fo *fanout) deliverToParty(o *object, u *wire.Update, writer, owner *session) {
	fo.cuts.outside.encode(o, u, fields.Views|fields.Outside)
	for _, t := range o.watchers {
		c := &fo.cuts.outside
		if t.inPartyOf(o) {
			c = &fo.cuts.viewer
		}
		if t != writer && t != owner && c.n > 0 {
			fo.deliverTo(t, c.frames, c.n, c)
		}
	}
}

// deliverTo sends the n frames of c to a session. They are passed separately so that they stay in registers.
func (fo *fanout) deliverTo(t *session, frames []byte, n int, c *cut) {
	if t.conn.paused {
		t.miss(c.events)
		return
	}
	t.conn.append(frames, n)
	if t.conn.rides() && !t.conn.closed {
		t.conn.schedule() // events and other values do not wait for a tick
	}
	fo.stats.Deliveries++
}

// The field with the keyword partyid names the party of an object. The members of the party are the sessions that own an
// object in it. Only they are told of fields with the keyword party, if they see the object.

// inPartyOf reports whether the session is a member of the object's party.
func (t *session) inPartyOf(o *object) bool {
	return o.party != 0 && slices.ContainsFunc(t.owned, func(own *object) bool { return own.party == o.party })
}

// setParty notes the party that m, an entry or a set, has for an object. Whoever is in one party by that, is shown the
// values that only members see.
func (ob *objects) setParty(o *object, m fields.Map) {
	if o.class == nil || (o.party == 0 && !o.class.Marks().Has(fields.PartyID)) { // the field may have been retired
		return
	}
	party := partyAfter(o.class, m, o.party)
	if party == o.party {
		return
	}
	o.party = party
	if o.owner != nil {
		ob.joined(o.owner.t, party)
		ob.zones.reviewSession(o.owner.t)
	}
	if slices.ContainsFunc(o.viewers, func(k *knownObject) bool { return !k.owned && k.t.inPartyOf(o) }) {
		ob.ask(o)
	}
}

// joined asks for the entries of the objects in a party which the session sees, and which it has just become a member of.
func (ob *objects) joined(t *session, party uint64) {
	if party == 0 {
		return
	}
	for _, k := range t.known.sorted() {
		if k.o.party == party && k.view >= 0 && !k.owned {
			ob.ask(k.o)
		}
	}
}
