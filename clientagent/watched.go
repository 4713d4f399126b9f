package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// An object is open for a session while a watch field with seewatched names it. For all others its watched fields look
// as if nobody had ever set them: a required one has its initial value, and any other is unset. So clients need not
// know the keyword. An object opens with an entry, and closes with an update.

// revealed has the objects that the watch fields of a session reveal, ascending.
type revealed struct {
	hidden []do.ID // by seehidden
	open   []do.ID // by seewatched
}

// listed reports whether an id is among ascending ones.
func listed(ids []do.ID, id do.ID) bool {
	_, ok := slices.BinarySearchFunc(ids, id, do.ID.Compare)
	return ok
}

// revealsHidden may be called on nil.
func (l *watchList) revealsHidden(id do.ID) bool { return l != nil && listed(l.reveals.hidden, id) }

// opens may be called on nil.
func (l *watchList) opens(id do.ID) bool { return l != nil && listed(l.reveals.open, id) }

// awaitsOwned reports whether a session from another agent waits for objects that it owns. l may be nil.
func (l *watchList) awaitsOwned() bool { return l != nil && len(l.unread) > 0 }

// opening reports whether the session waits for the values of an object that it has opened. Replies wait for them, so
// that the caller of Open finds the chest filled. l may be nil.
func (l *watchList) opening() bool {
	return l != nil && slices.ContainsFunc(l.reveals.open, func(id do.ID) bool { return l.ids[id] })
}

// namedWith returns the objects that the session's watch fields with a keyword name, ascending.
func (t *session) namedWith(word fields.Words) []do.ID {
	return t.namedBy(func(f *do.Field) bool { return f.Has(word) })
}

// namedBy is namedWith for the watch fields whose keywords match.
func (t *session) namedBy(match func(*do.Field) bool) []do.ID {
	var all idUnion
	for id, byField := range t.watchList.named {
		o := t.ownedObject(id)
		if o == nil {
			continue
		}

		for n, named := range byField {
			if f := o.class.Field(n); f != nil && match(f) {
				all.add(named)
			}
		}
	}
	return all.sorted()
}

// without returns the ids of a that are not in b. Both are ascending.
func without(a, b []do.ID) (rest []do.ID) {
	for _, id := range a {
		for len(b) > 0 && b[0] != id && b[0].Compare(id) < 0 {
			b = b[1:]
		}
		if len(b) > 0 && b[0] == id {
			b = b[1:]
		} else {
			rest = append(rest, id)
		}
	}
	return rest
}

// reveal applies a change of what the watch fields of a session reveal. The session watches all that they name.
func (ws *watching) reveal(t *session, now revealed) {
	before := t.watchList.reveals
	t.watchList.reveals = now

	for _, id := range without(before.hidden, now.hidden) {
		ws.views.evict(ws.objects.known(t, id))
		ws.reviewChildren(t, id)
	}
	for _, id := range without(now.hidden, before.hidden) {
		ws.load(t, id)
		ws.reviewChildren(t, id)
	}

	for _, id := range without(before.open, now.open) {
		if k := ws.objects.known(t, id); k != nil && k.open {
			had := k.relation() | fields.Views
			k.open = false
			ws.views.blank(k, had)
		}
	}
	for _, id := range without(now.open, before.open) {
		ws.load(t, id)
	}
}

// reviewChildren has what a session sees below an object reviewed. Most objects have nothing there.
func (ws *watching) reviewChildren(t *session, id do.ID) {
	if r := ws.zones.byParent[id]; r != nil && len(r.places)+len(r.below)+len(r.followers) > 0 {
		ws.zones.reviewBelow(r, t)
	}
}

// hasWatched reports whether a class has watched fields. It may be nil.
func hasWatched(class *do.Class) bool { return class != nil && class.Marks().Has(fields.Watched) }

// blank resets the watched fields that a client got with the relation that it had, and gets no longer.
func (vs *views) blank(k *knownObject, had fields.Relation) {
	o := k.o
	if !hasWatched(o.class) || (!k.holds() && !k.seen) {
		return
	}

	var pairs []fields.Pair
	for _, f := range o.class.Stored() {
		switch {
		case !f.Keywords.Has(fields.Watched) || !f.Keywords.ShownTo(had) || f.Keywords.ShownTo(k.relation()):
		case f.Keywords.Has(fields.Latest) && k.view < 0:
			vs.askOwner(o)
		case f.Keywords.Has(fields.Latest): // without a newer serial, only an entry replaces it
			vs.objects.ask(o)
		case f.Keywords.Has(fields.Required):
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: f.Initial()})
		default:
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: fields.AppendNil(nil)})
		}
	}

	k.t.conn.entered.again() // or a client could open and close a large object for ever without reading
	if len(pairs) > 0 {
		set := fields.MapOf(pairs...)
		k.bases &^= o.bases.of(set)
		k.t.conn.append(appendUpdates(nil, o.alias, set))
	}
}

// withholds reports whether a field is watched, and a client with that relation does not get it. A field that the agent
// does not know yet might be.
func withholds(f *do.Field, r fields.Relation) bool {
	return f == nil || (f.Keywords.Has(fields.Watched) && !f.Keywords.ShownTo(r))
}

// censor returns values or events of an object without the watched ones that a relation does not get.
func censor(class *do.Class, r fields.Relation, values fields.Map) fields.Map {
	if !hasWatched(class) || len(values) == 0 {
		return values
	}

	var shown fields.MapBuilder
	for it := values.Iter(); it.Next(); {
		// Add cannot fail, since the fields come from a map.
		switch f := class.Field(it.Number()); {
		case !withholds(f, r):
			_ = shown.Add(f.Number, it.Value())
		case f != nil && f.Stored() && f.Keywords.Has(fields.Required):
			_ = shown.Add(f.Number, f.Initial())
		}
	}
	return shown.Map()
}

// deliverWatched sends the watched fields of a set of latest values, and returns the rest of the set. They go to the
// stream like other values, so that no feed and no repeat can bring one after its object has closed.
func (fo *fanout) deliverWatched(o *object, u *wire.Update, writer *session) *wire.Update {
	isWatched := func(n fields.Number) bool { return withholds(o.class.Field(n), 0) }

	for n := range u.Fields.Numbers() {
		if !isWatched(n) {
			continue
		}

		part := *u
		part.Fields = u.Fields.Filter(isWatched)
		fo.deliver(o, &part, writer)

		part.Fields = u.Fields.Filter(func(n fields.Number) bool { return !isWatched(n) })
		return &part
	}
	return u
}

// deliverByRelation is deliverToViewers for a set with watched fields.
func (fo *fanout) deliverByRelation(o *object, u *wire.Update, writer, owner *session) {
	c := &fo.cuts.viewer
	for _, lacks := range [...]fields.Relation{0, fields.Outside, fields.Closed, fields.Outside | fields.Closed} {
		r := fields.Views | lacks
		c.encode(o, u, r)
		if c.n == 0 {
			continue
		}

		for _, k := range o.viewers {
			if k.t != writer && k.t != owner && k.relation() == r {
				fo.deliverTo(k.t, c.frames, c.n, c)
			}
		}
	}
}

// sendRefusal sends a refusal without the values and the location that are secret by now: the object may have hidden or
// closed since the request. about is the object whose values it has.
func (rq *requests) sendRefusal(t *session, r *wire.ClientRefused, about do.ID) {
	switch k := t.known.get(r.Alias); {
	case !rq.zones.schema.secrets:
	case k == nil || !k.holds():
		r.Fields = nil
		r.Location = do.Location{}
	case k.o.id != about:
		r.Fields = nil
	default:
		r.Fields = censor(k.o.class, k.relation(), r.Fields)
	}
	t.conn.send(r)
}

// directedTo returns what a session gets of the fields that are addressed to it. If the object is only declared to it,
// that is no values: they are the result of a review, and the object may be hidden. k is nil for an UberDOG.
func (fo *fanout) directedTo(k *knownObject, class *do.Class, set fields.Map) fields.Map {
	if fo.schema.hides && k != nil && !k.holds() && class != nil {
		set = set.Filter(func(n fields.Number) bool {
			f := class.Field(n)
			return f != nil && !f.HasValue()
		})
	}
	return censor(class, k.relation(), set)
}
