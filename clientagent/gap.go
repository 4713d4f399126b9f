package clientagent

import (
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/resend"
	"github.com/otpd/otpd/wire"
)

// gap is the next agent's part of a handover. The client waits, so frames can still be put into the middle of its
// stream: what it has missed goes behind the new aliases, and in front of the view that was loaded here.
type gap struct {
	from do.Channel // the old agent
	at   int        // the place for missed frames, in bytes of the unread stream

	known map[do.ID]wire.KnownImage // what the client knows at that place, with the aliases of this agent
	shown map[do.ID]uint32          // the aliases under which objects were first shown behind it
	since map[do.ID]do.Version      // of the first event of each object behind it
	told  map[change]bool           // what is in the stream

	// Updates that waited for the session can be overtaken by those to a location. So the owner gets none at once
	// until its entry has come, which follows all that have waited.
	deferred map[do.ID]bool
	own      []*wire.Update

	missed []wire.Message // the old agent's record
	held   []wire.Message // events that follow the record: for groups, or of objects that were not loaded yet
}

// change is one field of one update.
type change struct {
	id      do.ID
	version do.Version
	field   fields.Number
}

// openGap begins the handover of a session whose stream ends with the new aliases.
func (s *State) openGap(t *session, i *wire.SessionImage, from do.Channel) {
	g := &gap{
		from: from, at: t.conn.unread.Len() + len(t.conn.out.Stream),
		known: map[do.ID]wire.KnownImage{}, shown: map[do.ID]uint32{}, told: map[change]bool{},
		since: map[do.ID]do.Version{}, deferred: map[do.ID]bool{},
	}
	for _, x := range i.Known {
		x.Alias = s.objects.byID[x.DO].alias
		g.known[x.DO] = x
		if x.Owned {
			g.deferred[x.DO] = true
		}
	}

	t.gap, t.expectedUntil = g, s.now+quietAfter
	s.handovers.gaps = append(s.handovers.gaps, t)
	delete(s.invitations.seats, t.id)
	s.stats.Followed++
}

// deferred reports whether the owner gets the object's updates when its gap closes.
func (k *knownObject) deferred() bool { return k.owned && k.t.gap != nil && k.t.gap.deferred[k.o.id] }

// noteShown notes that an object is shown behind the gap.
func (g *gap) noteShown(o *object) {
	if g.shown[o.id] == 0 {
		g.shown[o.id] = o.alias
	}
}

// noteTold notes an update that is being delivered.
func (fo *fanout) noteTold(o *object, u *wire.Update) {
	for _, t := range fo.handovers.gaps {
		k := t.known.get(o.alias)
		if k == nil || !k.holds() || k.deferred() {
			continue
		}

		told := t.gap.tell(partOf(o.class, u, fo.zones.relationFor(k, u)))
		if t.gap.since[o.id].IsZero() && eventsOf(o.class, told) > 0 {
			t.gap.since[o.id] = u.Version
		}
	}
}

// tell returns the fields of an update that are not in the stream yet. From now on they count as told.
func (g *gap) tell(u *wire.Update) fields.Map {
	untold := u.Fields.Filter(func(n fields.Number) bool { return !g.told[change{u.DO, u.Version, n}] })
	for it := u.Fields.Iter(); it.Next(); {
		g.told[change{u.DO, u.Version, it.Number()}] = true
	}
	return untold
}

// keepForOwner saves an update for an owner with a gap, even if the agent has heard of later ones for other sessions.
func (fo *fanout) keepForOwner(k *knownObject, m *wire.Message, u *wire.Update) {
	t, o, g := k.t, k.o, k.t.gap
	had := g.known[o.id].Direct
	if published(m) {
		had = g.known[o.id].Version
	}
	if o.class == nil || m.From == t.channel || u.Version.Compare(had) <= 0 {
		return
	}

	r := fo.zones.relationFor(k, u)
	if !slices.Contains(m.To, t.channel) { // it may have another owner by now
		r &^= fields.Owns
	}
	part := partOf(o.class, u, r)
	switch {
	case k.deferred():
		g.own = append(g.own, part)
	case u.Version.Compare(o.version) <= 0: // the session has got the object on its way, and its values come again
		part.Fields = part.Fields.Filter(func(n fields.Number) bool { return !o.class.Field(n).HasValue() })
		if events := g.tell(part); events.Len() > 0 {
			t.conn.send(directedFrame(o.alias, events))
		}
	}
}

// holdsBack keeps an event for a group until the session's gap closes, and reports whether it has.
func (t *session) holdsBack(m *wire.Message) bool {
	if t.gap == nil || !t.inGroupOf(m) {
		return false
	}
	t.gap.held = append(t.gap.held, *m)
	return true
}

// closeGap gives a session what it has missed, as far as that is known, and lets its client in.
func (s *State) closeGap(t *session) {
	g := t.gap
	if g == nil {
		return
	}
	t.gap = nil
	s.handovers.gaps = slices.DeleteFunc(s.handovers.gaps, func(o *session) bool { return o == t })
	if t.ended {
		return
	}

	g.missed = slices.DeleteFunc(s.permitted(t, g), g.overtakes)
	g.mergeOwn()
	frames, n := s.missedFrames(t, g)
	t.insertFrames(g.at, frames, n)
	for _, m := range g.heldAndMissed(t) {
		_ = s.step(&wire.Message{To: []do.Channel{t.channel}, From: m.From, Body: m.Body}) // the session is here
	}
	s.admitSeekers(t)
}

// permitted returns the record without what the session has no right to any more. The old agent has not heard of
// changes to the session's lists, or to the owners of its objects.
func (s *State) permitted(t *session, g *gap) (record []wire.Message) {
	classes := map[do.ID]*do.Class{}
	for id, x := range g.known {
		classes[id] = s.schema.class(x.Class)
	}

	r := fields.Views // for the next message
	for _, m := range g.missed {
		switch b := m.Body.(type) {
		case *wire.Secrecy:
			r = s.zones.restrict(t, fields.Views, b)
			continue
		case *wire.EnterLocation:
			e := b.Entry
			classes[e.DO] = s.schema.class(e.Class)
			if class := classes[e.DO]; class != nil && r.Any(fields.Views) {
				e.Fields = shownTo(class, r, &e)
				record = append(record, wire.Message{Body: &wire.EnterLocation{Entry: e}})
			}
		case *wire.Update:
			if class := classes[b.DO]; class != nil {
				record = append(record, wire.Message{Body: partOf(class, b, r)})
			}
		default:
			record = append(record, m)
		}
		r = fields.Views
	}
	return record
}

// overtakes reports whether a recorded update would come ahead of an older event. Such an update is in the stream
// already, or its object had left the view here.
func (g *gap) overtakes(m wire.Message) bool {
	u, ok := m.Body.(*wire.Update)
	return ok && !g.since[u.DO].IsZero() && u.Version.Compare(g.since[u.DO]) > 0
}

// mergeOwn adds the owner's updates to the record, each in front of the later ones of its object.
func (g *gap) mergeOwn() {
	for _, u := range g.own {
		i := slices.IndexFunc(g.missed, func(m wire.Message) bool {
			next, ok := m.Body.(*wire.Update)
			return ok && next.DO == u.DO && next.Version.Compare(u.Version) > 0
		})
		if i < 0 {
			i = len(g.missed)
		}
		g.missed = slices.Insert(g.missed, i, wire.Message{Body: u})
	}
}

// missedFrames encodes the updates of the record that are not in the stream, and counts the frames. An object that is
// new to the client enters first. It leaves again if this agent has not shown it.
func (s *State) missedFrames(t *session, g *gap) (frames []byte, n int) {
	entries := map[do.ID]*wire.Entry{}
	var passing []*knownObject
	update := func(alias uint32, set fields.Map) {
		more, count := appendUpdates(frames, alias, set)
		frames, n = more, n+count
	}
	enter := func(e *wire.Entry) {
		alias := g.shown[e.DO]
		if alias == 0 {
			k := s.objects.know(t, s.objects.get(e.DO, e.Class))
			k.told, alias = true, k.o.alias
			passing = append(passing, k)
		}
		g.known[e.DO] = wire.KnownImage{Alias: alias, Seen: true}

		first, rest := fitting(e.Fields)
		frames = wire.AppendClientEnter(frames, &wire.ClientEnter{
			Alias: alias, DO: e.DO, Class: e.Class, Location: e.Location, Serial: e.Serial, Version: e.Version,
			Fields: first,
		})
		n++
		update(alias, rest)
	}

	for _, m := range g.missed {
		switch b := m.Body.(type) {
		case *wire.EnterLocation:
			entries[b.Entry.DO] = &b.Entry
		case *wire.Update:
			untold := g.tell(b)
			if untold.Len() == 0 {
				continue
			}
			if x := g.known[b.DO]; !x.Seen && !x.Owned && entries[b.DO] != nil {
				enter(entries[b.DO])
			}
			if x, ok := g.known[b.DO]; ok {
				update(x.Alias, untold)
			}
		}
	}

	for _, k := range passing {
		frames = wire.AppendClientLeave(frames, k.o.alias, wire.LeaveMoved)
		n++
		s.objects.release(k, false)
	}
	return frames, n
}

// insertFrames puts n frames into the stream of a client that is away, behind so many unread bytes.
func (t *session) insertFrames(at int, frames []byte, n int) {
	c := &t.conn
	if n == 0 {
		return
	}
	c.flush(func(*Out) {}) // into c.unread
	if !c.keeps {
		return
	}

	unread, acked := c.unread.All()
	c.sent += uint64(n)
	c.unread = resend.From(slices.Concat(unread[:at], frames, unread[at:]), acked, c.sent)
	c.replaceable.upTo = c.sent
	for i := range t.unacked.len() {
		t.unacked.at(i).frame += uint64(n)
	}
}

// heldAndMissed returns the record's messages to groups, and then the held ones that the old agent has not heard.
// They have no numbers, so they are matched by sender and content.
func (g *gap) heldAndMissed(t *session) (all []wire.Message) {
	for _, m := range g.missed {
		switch m.Body.(type) {
		case *wire.EnterLocation, *wire.Update:
			continue
		}

		all = append(all, m)
		i := slices.IndexFunc(g.held, func(h wire.Message) bool {
			return h.From == m.From && t.inGroupOf(&h) && reflect.DeepEqual(h.Body, m.Body)
		})
		if i >= 0 {
			g.held = slices.Delete(g.held, i, i+1)
		}
	}
	return append(all, g.held...)
}
