package stateserver

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Limits of one message of an answer.
const (
	chunkEntries = 64
	chunkBytes   = 32 << 10 // of fields; an entry that begins below it is whole
	chunkListed  = 1024
)

// queries answers questions about objects and zones. It does not change them.
type queries struct {
	*world
	inactives   *inactives
	paging      *paging
	participant *participant
	prefetched  uint32 // keeps the compiler from removing the reads in prefetch
}

// getZonesObjects returns a snapshot of zones: the list of all children, and the entries of the children in this State, both in
// the order of rule 109. The States of the other children are asked to send their entries to the asker (rules 80 to 84).
func (q *queries) getZonesObjects(m *wire.Message, b *wire.GetZonesObjects, out *wire.Outbox) error {
	parent := q.objects[b.Parent]
	if parent == nil {
		r := requestOf(m)
		return q.fail(r, wire.CodeNoParent, "", out)
	}
	if q.paging.park(m, b.Parent, b.Zones, false, out) {
		return nil
	}
	isThere := func(o *object) bool {
		return o.location().Parent == b.Parent && slices.Contains(b.Zones, o.location().Zone)
	}
	if q.participant.awaitsGrant(m, isThere) {
		return nil
	}

	here, away := q.inZones(b.Parent, b.Zones)
	a := answer{
		out: out, to: m.From, from: parent.channel(),
		body: wire.ZonesObjects{Context: b.Context, Parent: b.Parent},
	}
	for i, o := range here {
		if len(a.body.Entries)%chunkEntries == 0 {
			q.prefetch(here[i:])
		}
		a.entry(o, len(here)-i)
	}
	for i, c := range away {
		a.list(wire.Listed{DO: c.id, Zone: c.place.loc.Zone, Version: c.version}, len(away)-i)
	}
	a.flush(true)
	askElsewhere(m.From, b, away, out)
	return nil
}

func compareChildren(a, b *child) int {
	if r := cmp.Compare(a.class, b.class); r != 0 {
		return r
	}
	return a.id.Compare(b.id)
}

// inZones returns the children of a parent in some zones, without duplicates (rule 84) and in the order of rule 109. It does not
// create records of empty zones (rule 38). The caller must not change the slices.
func (w *world) inZones(parent do.ID, zones []do.Zone) (here []*object, away []*child) {
	if len(zones) == 1 {
		p := w.places[do.Location{Parent: parent, Zone: zones[0]}]
		if p == nil {
			return nil, nil
		}
		return p.ordered(), p.orderedAway()
	}
	for _, p := range w.placesIn(parent, zones) {
		here = append(here, p.members...)
		away = append(away, p.away...)
	}
	slices.SortFunc(here, compareObjects)
	slices.SortFunc(away, compareChildren)
	return here, away
}

// askElsewhere asks each partition for the entries of the listed children in other States. away is in the order of rule 109. So
// if all children have the same class, it is sorted by partition.
func askElsewhere(asker do.Channel, b *wire.GetZonesObjects, away []*child, out *wire.Outbox) {
	byPartition := func(a, b *child) int { return cmp.Compare(a.id.Partition(), b.id.Partition()) }
	if !slices.IsSortedFunc(away, byPartition) {
		away = slices.Clone(away)
		slices.SortStableFunc(away, byPartition)
	}
	for len(away) > 0 {
		n := 1
		for n < len(away) && n < chunkListed && away[n].id.Partition() == away[0].id.Partition() {
			n++
		}
		ask := &wire.AskEntries{Context: b.Context, Asker: asker, Parent: b.Parent, Zones: b.Zones, DOs: make([]do.ID, n)}
		for i, c := range away[:n] {
			ask.DOs[i] = c.id
		}
		out.SendTo(do.ObjectChannel(ask.DOs[0]), do.ObjectChannel(b.Parent), ask)
		away = away[n:]
	}
}

// answer collects the chunks of a ZonesObjects.
type answer struct {
	out      *wire.Outbox
	to, from do.Channel
	body     wire.ZonesObjects
	bytes    []byte // the fields of the chunk's entries
}

// entry adds the entry of an object. left is the number of objects from this one on.
func (a *answer) entry(o *object, left int) {
	if len(a.body.Entries) == chunkEntries || len(a.bytes) >= chunkBytes {
		a.flush(false)
	}
	a.body.Entries, a.bytes = o.appendTo(a.body.Entries, a.bytes, left)
}

// appendTo appends the object's entry for viewers to entries, and its fields to bytes. If the slices are nil, they are allocated
// for up to room entries.
func (o *object) appendTo(entries []wire.Entry, bytes []byte, room int) ([]wire.Entry, []byte) {
	if entries == nil {
		room = min(room, chunkEntries)
		entries = make([]wire.Entry, 0, room)
		_, size := o.measureFields(o.class.seen[viewers])
		bytes = make([]byte, 0, min(room*(size+mapHeader), chunkBytes))
	}
	n := len(entries)
	entries = slices.Grow(entries, 1)[:n+1]
	return entries, o.fillEntry(&entries[n], bytes, viewers)
}

// list adds an object to the list. left is the number of objects that follow.
func (a *answer) list(l wire.Listed, left int) {
	if len(a.body.List) == chunkListed {
		a.flush(false)
	}
	if a.body.List == nil {
		a.body.List = make([]wire.Listed, 0, min(left, chunkListed))
	}
	a.body.List = append(a.body.List, l)
}

// flush sends the chunk and begins the next one.
func (a *answer) flush(last bool) {
	chunk := a.body
	chunk.Last = last
	a.out.SendTo(a.to, a.from, &chunk)
	a.body.List, a.body.Entries, a.bytes = nil, nil, nil
}

// askEntries answers an agent that opens a zone or has missed something. For each object of this State it sends the entry, or
// says that the object is not there (rule 82).
func (q *queries) askEntries(m *wire.Message, b *wire.AskEntries, out *wire.Outbox) error {
	if b.Asker.IsZero() || len(b.DOs) == 0 {
		return q.fail(request{From: m.From, Context: b.Context, Of: b.Type(), DO: b.Parent}, wire.CodeMalformed, "no asker, or nothing asked", out)
	}
	if q.participant.awaitsCreation(m, b.DOs) {
		return nil
	}
	if q.participant.awaitsGrant(m, func(o *object) bool { return slices.Contains(b.DOs, o.id) }) {
		return nil
	}

	var members []*object // the remaining members, if there is only one zone
	if len(b.Zones) == 1 && len(b.DOs) > 1 {
		if p := q.places[do.Location{Parent: b.Parent, Zone: b.Zones[0]}]; p != nil {
			members = p.ordered()
		}
	}
	answer := &wire.ZoneEntries{Context: b.Context, Parent: b.Parent}
	var bytes []byte
	for i, id := range b.DOs {
		if len(answer.Entries) == chunkEntries || len(bytes) >= chunkBytes || len(answer.Gone) == chunkListed {
			out.SendTo(b.Asker, q.self, answer)
			answer, bytes = &wire.ZoneEntries{Context: b.Context, Parent: b.Parent}, nil
		}
		if len(answer.Entries) == 0 {
			q.prefetch(members)
		}
		var o *object
		o, members = q.next(members, id)
		if o != nil && b.Watch {
			o.watched = true
			q.note(o.id)
		}
		switch {
		case o == nil:
			answer.Gone = append(answer.Gone, wire.Listed{DO: id})
		case asked(b, o.location()):
			answer.Entries, bytes = o.appendTo(answer.Entries, bytes, len(b.DOs)-i)
			if len(b.Zones) == 0 && o.place != nil && !o.entered {
				answer.Unseen = append(answer.Unseen, id)
			}
		default:
			answer.Gone = append(answer.Gone, wire.Listed{DO: id, Zone: o.location().Zone, Version: o.version()})
		}
	}
	out.SendTo(b.Asker, q.self, answer)
	return nil
}

// next returns the object with this ID, or nil, and the members behind it. Requests for a zone usually name its objects in the
// order of the place, so the next member is found faster than through the map of all objects.
func (w *world) next(members []*object, id do.ID) (*object, []*object) {
	if len(members) > 0 && members[0].id == id {
		return members[0], members[1:]
	}
	o := w.objects[id]
	if o == nil || len(members) == 0 || o.place != members[0].place {
		return o, members
	}
	return o, o.place.members[o.at+1:]
}

// prefetch reads a little of each object of the next chunk. Most objects are not in a cache, and this way the processor loads
// them in parallel.
func (q *queries) prefetch(objects []*object) {
	objects = objects[:min(len(objects), chunkEntries)]
	var sum uint32
	for _, o := range objects {
		sum += o.n + uint32(o.serial)
	}
	for _, o := range objects {
		if len(o.values) > 0 {
			sum += uint32(o.values[0])
		}
	}
	q.prefetched += sum
}

// asked reports whether l is one of the requested locations. Without zones, every location is.
func asked(b *wire.AskEntries, l do.Location) bool {
	return len(b.Zones) == 0 || l.Parent == b.Parent && slices.Contains(b.Zones, l.Zone)
}

// getChildren returns all children by zone, then by DoID (rule 37).
func (q *queries) getChildren(m *wire.Message, b *wire.GetChildren, out *wire.Outbox) error {
	o := q.objects[b.DO]
	if o == nil {
		return q.fail(requestOf(m), wire.CodeNoObject, "", out)
	}
	var list []wire.Listed
	if f := q.families[b.DO]; f != nil {
		list = make([]wire.Listed, 0, f.members+f.away)
		for _, p := range f.byZone() {
			from := len(list)
			for _, c := range p.members {
				list = append(list, wire.Listed{DO: c.id, Zone: p.loc.Zone, Version: c.version()})
			}
			for _, c := range p.away {
				list = append(list, wire.Listed{DO: c.id, Zone: p.loc.Zone, Version: c.version})
			}
			slices.SortFunc(list[from:], func(a, b wire.Listed) int { return a.DO.Compare(b.DO) })
		}
	}
	out.SendTo(m.From, o.channel(), &wire.Children{Context: b.Context, DO: b.DO, List: list})
	return nil
}

// getField returns one field. It fails if the field is unset or not kept in memory (rules 21, 62, 64).
func (q *queries) getField(m *wire.Message, b *wire.GetField, out *wire.Outbox) error {
	r := requestOf(m)
	o := q.objects[b.DO]
	if o == nil {
		return q.inactives.ask(m, r, out)
	}
	pairs, code, text := o.get(nil, b.Field)
	if code == wire.CodeOK && len(pairs) == 0 {
		code, text = wire.CodeUnset, o.class.Field(b.Field).Name
	}
	if code != wire.CodeOK {
		return q.fail(r, code, text, out)
	}
	q.answerGet(r, o, pairs, out)
	return nil
}

// getFields returns several fields, each once and in ascending order. Unset fields are left out. A field that the class does not
// keep in memory fails the whole request (rules 62, 64).
func (q *queries) getFields(m *wire.Message, b *wire.GetFields, out *wire.Outbox) error {
	r := requestOf(m)
	o := q.objects[b.DO]
	if o == nil {
		return q.inactives.ask(m, r, out)
	}
	var pairs []fields.Pair
	var code wire.Code
	var text string
	for _, n := range b.Fields {
		if pairs, code, text = o.get(pairs, n); code != wire.CodeOK {
			return q.fail(r, code, text, out)
		}
	}
	q.answerGet(r, o, pairs, out)
	return nil
}

// answerGet sends copies of the values.
func (q *queries) answerGet(r request, o *object, pairs []fields.Pair, out *wire.Outbox) {
	out.SendTo(r.From, o.channel(), &wire.GetFieldsResp{
		Context: r.Context, DO: o.id, Version: o.version(), Fields: fields.MapOf(pairs...), Now: o.serial,
	})
}

// get appends the value of a field, if it has one. The value of a molecular is an array of the values of its parts. It is an
// error if one of them is unset (rule 62).
func (o *object) get(pairs []fields.Pair, n fields.Number) ([]fields.Pair, wire.Code, string) {
	f := o.class.Field(n)
	switch {
	case f == nil:
		return nil, wire.CodeNoField, n.String()
	case f.Kind == do.FieldMolecular:
		v := fields.AppendArrayHeader(nil, len(f.Parts))
		for _, part := range f.Parts {
			if part.Slot < 0 || o.value(part.Slot) == nil {
				return nil, wire.CodeUnset, f.Name + ": " + part.Name
			}
			v = append(v, o.value(part.Slot)...)
		}
		return append(pairs, fields.Pair{Number: n, Value: v}), wire.CodeOK, ""
	case f.Slot < 0:
		return nil, wire.CodeNoField, f.Name + " is not kept in memory"
	}
	if v := o.value(f.Slot); v != nil {
		pairs = append(pairs, fields.Pair{Number: n, Value: v})
	}
	return pairs, wire.CodeOK, ""
}

// getAll returns all stored fields (rule 65).
func (q *queries) getAll(m *wire.Message, b *wire.GetAll, out *wire.Outbox) error {
	r := requestOf(m)
	o := q.objects[b.DO]
	if o == nil {
		return q.inactives.ask(m, r, out)
	}
	out.SendTo(m.From, o.channel(), &wire.GetAllResp{Context: b.Context, Entry: o.entry(aiView)})
	return nil
}

// getClass returns the class of an object, also if only the database has it.
func (q *queries) getClass(m *wire.Message, b *wire.GetClass, out *wire.Outbox) error {
	r := requestOf(m)
	o := q.objects[b.DO]
	if o == nil {
		return q.inactives.ask(m, r, out)
	}
	out.SendTo(m.From, o.channel(), &wire.GetClassResp{Context: b.Context, DO: b.DO, Class: o.class.number})
	return nil
}

// getActivated reports whether an object is in memory. The question waits while the object is being loaded (rule 135).
func (q *queries) getActivated(m *wire.Message, b *wire.GetActivated, out *wire.Outbox) error {
	out.SendTo(m.From, q.speaker(b.DO), &wire.Activated{Context: b.Context, DO: b.DO, Active: q.objects[b.DO] != nil})
	return nil
}

// getZonesCount counts the children in some zones. Each zone counts once. The count does not create a record of a zone (rule 38).
func (q *queries) getZonesCount(m *wire.Message, b *wire.GetZonesCount, out *wire.Outbox) error {
	r := requestOf(m)
	o := q.objects[b.Parent]
	switch {
	case o == nil:
		return q.fail(r, wire.CodeNoParent, "", out)
	case len(b.Zones) == 0:
		return q.fail(r, wire.CodeMalformed, "no zones", out)
	}
	n := 0
	for _, p := range q.placesIn(b.Parent, b.Zones) {
		n += len(p.members) + len(p.away)
	}
	out.SendTo(m.From, o.channel(), &wire.GetZonesCountResp{Context: b.Context, Parent: b.Parent, Count: uint32(n)})
	return nil
}

// getChildCount counts the children in all zones.
func (q *queries) getChildCount(m *wire.Message, b *wire.GetChildCount, out *wire.Outbox) error {
	o := q.objects[b.DO]
	if o == nil {
		return q.fail(requestOf(m), wire.CodeNoObject, "", out)
	}
	n := 0
	if f := q.families[b.DO]; f != nil {
		n = f.members + f.away
	}
	out.SendTo(m.From, o.channel(), &wire.GetChildCountResp{Context: b.Context, DO: b.DO, Count: uint32(n)})
	return nil
}

// getActiveZones returns the zones that have children (rule 37).
func (q *queries) getActiveZones(m *wire.Message, b *wire.GetActiveZones, out *wire.Outbox) error {
	o := q.objects[b.DO]
	if o == nil {
		return q.fail(requestOf(m), wire.CodeNoObject, "", out)
	}
	var zones []do.Zone
	if f := q.families[b.DO]; f != nil {
		for _, p := range f.byZone() {
			if len(p.members)+len(p.away) > 0 {
				zones = append(zones, p.loc.Zone)
			}
		}
	}
	out.SendTo(m.From, o.channel(), &wire.GetActiveZonesResp{Context: b.Context, DO: b.DO, Zones: zones})
	return nil
}

// getLocation returns the location of an object (rule 39).
func (q *queries) getLocation(m *wire.Message, b *wire.GetLocation, out *wire.Outbox) error {
	o := q.objects[b.DO]
	if o == nil {
		return q.fail(requestOf(m), wire.CodeNoObject, "", out)
	}
	out.SendTo(m.From, o.channel(), &wire.GetLocationResp{Context: b.Context, DO: o.id, Version: o.version(), Location: o.location()})
	return nil
}

// getOwner returns the owner of an object.
func (q *queries) getOwner(m *wire.Message, b *wire.GetOwner, out *wire.Outbox) error {
	o := q.objects[b.DO]
	if o == nil {
		return q.fail(requestOf(m), wire.CodeNoObject, "", out)
	}
	out.SendTo(m.From, o.channel(), &wire.GetOwnerResp{Context: b.Context, DO: o.id, Owner: o.owner()})
	return nil
}

// getAI returns the AI of an object.
func (q *queries) getAI(m *wire.Message, b *wire.GetAI, out *wire.Outbox) error {
	o := q.objects[b.DO]
	if o == nil {
		return q.fail(requestOf(m), wire.CodeNoObject, "", out)
	}
	inherited := b.How && !o.explicit
	out.SendTo(m.From, o.channel(), &wire.GetAIResp{Context: b.Context, DO: o.id, AI: o.ai, Inherited: inherited})
	return nil
}
