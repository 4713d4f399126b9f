package clientagent

import (
	"cmp"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// views has the places that sessions watch, and shows objects to the sessions that see or own them.
type views struct {
	*env
	objects   *objects
	sessions  *sessions
	zones     *zones
	places    map[do.Location]*place
	moving    []arrival // ascending by time
	repairing bool      // the current entry is part of a repair
	watched   bool      // the current entry is shown to the sessions that watch its object
	enc       entryFrames
}

// entryFrames has frames that are sent to several sessions.
type entryFrames struct {
	enter      []byte // the last ClientEnter, and what it was made of
	updates    int    // frames that follow it in enter: see fitting
	entry      *wire.Entry
	entryAlias uint32
	entryTo    fields.Relation
	entrySeq   uint64
	location   []byte
}

// mayShow reports whether viewers may be shown an entry. If the schema does not explain it, the place is loaded again with a newer
// one.
func (vs *views) mayShow(e *wire.Entry) bool {
	if vs.objects.schema.explains(e) {
		return true
	}
	if p := vs.places[e.Location]; p != nil {
		p.withheld = true
	}
	return false
}

// addViewer begins a session's view of an object. If it is a session object that the client owns, the client is not
// told that it enters (rule 103), but gets the values that it could not see before. loaded says that an opening of the
// session has brought the entry, so that others are likely to follow.
func (vs *views) addViewer(t *session, o *object, e *wire.Entry, loaded bool) {
	if !vs.admits(t, o) {
		return
	}
	k := vs.objects.know(t, o)
	if k.view >= 0 {
		if o.place == nil { // it is watched, and its location was not covered so far
			vs.placeObject(o)
		}
		if k.outdated || k.open != t.watchList.opens(o.id) {
			vs.present(k, e, loaded)
			vs.zones.setAuto(k, e.Fields) // auto zones do not open while the session is paused
		}
		return
	}
	k.view = int32(len(o.viewers))
	o.viewers, o.watchers = append(o.viewers, k), append(o.watchers, t)
	if o.place == nil {
		vs.placeObject(o)
	}
	k.silent = k.owned && !k.seen && slices.Contains(t.objects, o.id)
	k.unshown = t.conn.paused && !k.silent && !k.seen
	if k.suspended && k.seen {
		t.conn.append(wire.AppendFrame(nil, &wire.ClientLocation{Alias: o.alias, Location: o.location}), 1)
	}
	k.seen, k.suspended = false, false
	vs.present(k, e, loaded)
	vs.zones.setAuto(k, e.Fields)
	vs.stats.Enters++
}

// present sends an entry to a session that sees the object.
func (vs *views) present(k *knownObject, e *wire.Entry, loaded bool) {
	if k.t.conn.paused {
		return
	}
	c := &k.t.conn
	switch {
	case loaded:
		c.charged = &c.loading
	case vs.repairing:
		c.charged = &c.repaired
	case (vs.watched || len(e.Fields) >= largeFrame) && (!k.heavy || k.outdated):
		c.charged, k.heavy = &c.entered, true
	}
	k.outdated = false
	k.open = k.t.watchList.opens(k.o.id)
	k.sentEntry(e, fields.Views)
	k.forgetHiddenBases() // the client may have ignored the object so far
	if k.t.recorder != nil {
		vs.recordEntry(k, e)
	} else if k.t.gap != nil && !k.silent {
		k.t.gap.noteShown(k.o)
	}
	switch {
	case k.silent:
		k.sendValues(e)
	case loaded && k.t.enters && !k.owned && len(e.Fields) <= frameFields:
		vs.showLoaded(k, e)
	default:
		vs.showEntry(k, e)
	}
	c.charged = nil
	k.entrySent()
	k.sendHeldEvents(e.Version)
}

// sendValues sends the values of an entry to the owner of a session object. The owner has not heard of changes to
// clrecv fields, and may only now get watched ones.
func (k *knownObject) sendValues(e *wire.Entry) {
	first, rest := fitting(k.shown(e))
	k.t.conn.sendWith(&wire.ClientValues{Alias: k.o.alias, Serial: e.Serial, Fields: first}, k.o.alias, rest)
	k.unmark(e.Serial)
}

// showEntry sends an entry as a ClientEnter. The client may know the object already, and then replaces its values (rule
// 157). The encoded frame is reused for all sessions with the same relation to the object.
func (vs *views) showEntry(k *knownObject, e *wire.Entry) {
	if to := k.relation(); vs.enc.entry != e || vs.enc.entryAlias != k.o.alias || vs.enc.entryTo != to || vs.enc.entrySeq != vs.seq {
		vs.enc.entry, vs.enc.entryAlias, vs.enc.entryTo, vs.enc.entrySeq = e, k.o.alias, to, vs.seq
		first, rest := fitting(k.shown(e))
		vs.enc.enter = wire.AppendClientEnter(vs.enc.enter[:0], &wire.ClientEnter{
			Alias: k.o.alias, DO: e.DO, Class: e.Class, Location: e.Location, Serial: e.Serial, Owned: k.owned,
			Version: e.Version, Fields: first,
		})
		vs.enc.enter, vs.enc.updates = appendUpdates(vs.enc.enter, k.o.alias, rest)
	}
	k.told = true
	k.t.conn.append(vs.enc.enter, 1+vs.enc.updates)
	k.unmark(e.Serial)
}

// showLoaded sends an entry in a ClientEnters frame, if the client accepts them. This is only good for openings. Other
// entries go to many sessions, and a ClientEnter can be encoded once for all of them.
func (vs *views) showLoaded(k *knownObject, e *wire.Entry) {
	k.told = true
	k.t.conn.enter(&wire.ClientEnter{
		Alias: k.o.alias, DO: e.DO, Class: e.Class, Location: e.Location, Serial: e.Serial, Version: e.Version, Fields: k.shown(e),
	})
	k.unmark(e.Serial)
}

// removeViewer ends a view without telling the client.
func (vs *views) removeViewer(k *knownObject) {
	o := k.o
	if k.owned && k.owedByFeed() {
		o.leaveFeed() // while the owner is among the viewers, because it goes on hearing of some fields
	}
	k.removeHiddenBases()
	last := int32(len(o.viewers) - 1)
	o.viewers[k.view] = o.viewers[last]
	o.viewers[k.view].view = k.view
	o.viewers[last] = nil
	o.viewers = o.viewers[:last]
	o.watchers[k.view], o.watchers[last] = o.watchers[last], nil
	o.watchers = o.watchers[:last]
	k.view, k.silent, k.unshown, k.outdated = -1, false, false, false
	if k.heavy {
		k.heavy = false
		k.t.conn.entered.again()
	}
	if k.watched {
		k.unwatch()
	}
	if !k.owned {
		k.bases = 0 // it hears of no more changes
	}
	vs.zones.closeAuto(k)
	switch {
	case last == 0:
		o.unplace()
	case k.owedByFeed() || k.mayHaveBases():
		o.leaveFeed()
	}
}

// leave ends a view and tells the client why (rule 121).
func (vs *views) leave(k *knownObject, reason wire.LeaveReason) {
	silent := k.silent || k.unshown
	vs.removeViewer(k)
	if !silent {
		k.t.conn.leave(k.o.alias, reason)
		vs.stats.Leaves++
	}
	vs.objects.release(k, reason == wire.LeaveDeleted)
}

// placeObject adds an object to the place of its location. object.unplace undoes it.
func (vs *views) placeObject(o *object) {
	if p := vs.places[o.location]; p != nil {
		p.take(o)
	}
}

func (p *place) take(o *object) {
	o.place, o.at = p, int32(len(p.objects))
	p.objects = append(p.objects, o)
}

func (o *object) unplace() {
	p := o.place
	if p == nil {
		return
	}
	o.leaveFeed()
	last := int32(len(p.objects) - 1)
	p.objects[o.at] = p.objects[last]
	p.objects[o.at].at = o.at
	p.objects[last] = nil
	p.objects = p.objects[:last]
	o.place = nil
}

// covers reports whether a session sees what is at a location. This is not certain before the subscription is
// acknowledged, because a departure may be missed. Below a parent that does not exist, nothing is in view.
func (t *session) covers(l do.Location) bool {
	w := t.watches[l]
	return w != nil && w.place.ready && !w.place.absent
}

// deleted removes an object from all views and from its owner, and tells both (rule 121). Interests below the object
// close (rule 123), and sessions end if it is their session object (rules 101, 102).
func (s *State) deleted(b *wire.Deleted) {
	if o := s.objects.byID[b.DO]; o != nil && b.Version.Inc >= o.version.Inc && !o.newToNobody(b.Version) {
		s.views.remove(o)
	}
	if s.needed[do.Children(b.DO)] > 0 {
		s.interests.closeBelow(b.DO)
		if r := s.zones.byParent[b.DO]; r != nil && r.known && b.Version.Inc >= r.version.Inc {
			s.zones.clear(r)
		}
	}
}

// remove removes a deleted object from all sessions that see or own it.
func (vs *views) remove(o *object) {
	for _, k := range o.holders() {
		t := k.t
		k.sendLastValues()
		if i := slices.Index(t.objects, o.id); i >= 0 {
			t.objects = slices.Delete(t.objects, i, i+1)
			t.deleted = append(t.deleted, o.id)
			t.mirrorPostRemoves()
			t.eject(wire.ReasonSessionObject, "a session object was deleted")
		}
		if k.owned {
			vs.objects.setOwner(o, nil)
			t.conn.send(&wire.ClientLeaveOwner{Alias: o.alias, Reason: wire.LeaveDeleted})
		}
		if k.view >= 0 {
			vs.leave(k, wire.LeaveDeleted)
		} else {
			vs.objects.release(k, true)
		}
	}
	if o.knownBy > 0 {
		o.forgetLife() // a session has it declared
	}
}

// holders returns the viewers of an object, and its owner. Sessions that only have it declared are not included.
func (o *object) holders() []*knownObject {
	all := slices.Clone(o.viewers)
	if o.owner != nil && o.owner.view < 0 {
		all = append(all, o.owner)
	}
	return all
}

// otherLife reports whether v belongs to another life of the object than the known version.
func (o *object) otherLife(v do.Version) bool { return !o.version.IsZero() && v.Inc != o.version.Inc }

// forgetSession removes everything that an ending session knows. Its client is not told.
func (vs *views) forgetSession(t *session) {
	for _, k := range t.known.sorted() {
		o := k.o
		if k.view >= 0 {
			vs.removeViewer(k)
		}
		if o.owner == k {
			vs.objects.setOwner(o, nil)
		}
		vs.zones.endMoves(k)
		t.known.remove(o.alias)
		o.knownBy--
		vs.objects.drop(o)
	}
	for i := range t.unacked.len() {
		vs.objects.aliases.release(t.unacked.at(i).alias, vs.now+int64(vs.cfg.AliasRest))
	}
	t.unacked.drop(t.unacked.len())
}

// place is a location that at least one session watches.
type place struct {
	loc      do.Location
	watches  []*placeWatch // one for each session
	objects  []*object     // objects in view
	ready    bool          // the subscription is acknowledged, so no message is missed from now on
	absent   bool          // The parent does not exist, and nothing has entered since that is known. Objects that move here are not in view.
	held     bool          // see zones.go
	withheld bool          // an object was not shown, since the schema does not explain its entry
	refresh  *opening      // the current repair; may be nil
	feed     feed          // latest values of its objects

	rules *zoneRules // of the parent, in a game with hidden objects
	index int        // in rules.places
}

// placeWatch is one session that watches one place.
type placeWatch struct {
	// The fields that putting off a feed uses come first, so that they share a cache line.

	place    *place
	session  *session
	at       int   // index in place.watches
	told     int   // number of values in the feed that the session was sent
	toldAt   int64 // when that was
	putOffAt int64 // when it came into ration.waiting
	owed     bool  // in output.owing or ration.waiting
	closed   bool  // not in place.watches any more
	sure     bool  // the feed owes a value that will not be repeated, so it must not go into a datagram
	remoteness

	waits budgetWaits

	wrote int    // values in the feed before this index may be the session's own
	upTo  uint64 // number of the feed's last value when the session was sent it
	bases watchBases

	marked []latestRef // values of hidden objects that wait for the place's turn: see fog.go

	handles    int      // number of interests that cover the place
	opening    *opening // loads the place; nil if the session has seen all objects
	late       *opening // has timed out, but may still load the place (rule 114)
	incomplete bool     // an object there may be hidden from the session
}

// watch makes a session watch a location. Places that have to be subscribed to are added to fresh.
func (ld *openings) watch(t *session, l do.Location, fresh *[]*place) *placeWatch {
	p := ld.views.places[l]
	if p == nil {
		p = &place{loc: l}
		ld.views.places[l] = p
		ld.zones.holdParent(p)
		*fresh = append(*fresh, p)
	}
	w := &placeWatch{place: p, session: t, at: len(p.watches)}
	w.skipFeed()
	p.feed.admitLoaded()
	p.feed.loading = append(p.feed.loading, w)
	p.watches = append(p.watches, w)
	p.feed.readers = append(p.feed.readers, reader{conn: &t.conn})
	t.watches[l] = w
	return w
}

// subscribe subscribes to places, and to the children channels of new parents, which tell when a parent is deleted
// (rule 123).
func (ld *openings) subscribe(fresh []*place) {
	if len(fresh) == 0 {
		return
	}
	channels := make([]do.Channel, 0, len(fresh)+1)
	for _, p := range fresh {
		ld.need(do.At(p.loc))
		channels = append(channels, do.At(p.loc))
		if parent := do.Children(p.loc.Parent); ld.need(parent) {
			channels = append(channels, parent)
		}
	}
	c := ld.context()
	ld.waiting[c] = fresh
	ld.control(&wire.AddChannels{Context: c, Channels: channels})
}

// subscribed makes places ready, and asks for openings that have waited for them.
func (ld *openings) subscribed(context uint32) {
	fresh := ld.waiting[context]
	delete(ld.waiting, context)
	for _, p := range fresh {
		if ld.views.places[p.loc] != p {
			continue // the place was closed meanwhile
		}
		p.ready = true
		for _, w := range p.watches {
			if op := cmp.Or(w.opening, w.late); op != nil && !op.asked {
				if op.unready--; op.unready == 0 {
					ld.ask(op)
				}
			}
		}
	}
}

// closeWatches makes a session stop watching places. The objects there leave its view. If one of them is a session
// object, the session ends instead, and closeWatches returns false (rule 119).
func (ld *openings) closeWatches(t *session, watches []*placeWatch, reason wire.LeaveReason) bool {
	if len(t.objects) > 0 && !t.ended && ld.showsSessionObject(t, watches) {
		t.eject(wire.ReasonSessionObject, "the interest with a session object was closed")
		return false
	}
	if len(watches) > 0 {
		t.conn.loading.again()
	}
	var silent []do.Channel
	for _, w := range watches {
		if reason == wire.LeaveDeleted {
			t.sendLastValuesAt(w.place)
		}
		t.keepOwedValues(w.place)
		w.skipFeed() // the session gets no more values
		for _, o := range slices.Clone(w.place.objects) {
			if k := t.known.get(o.alias); k != nil && k.view >= 0 && !k.watched {
				ld.views.leave(k, reason)
			}
		}
		silent = ld.closeWatch(t, w, silent)
	}
	ld.unlisten(silent...)
	return true
}

// keepOwedValues saves the latest values of watched and owned objects that the feed of a closing place still owes the session.
func (t *session) keepOwedValues(p *place) {
	if t.watchList == nil && len(t.owned) == 0 {
		return
	}
	for _, o := range p.objects {
		if k := t.known.get(o.alias); k != nil && k.view >= 0 && (k.watched || k.owned) && k.owedByFeed() {
			o.leaveFeed()
		}
	}
}

// showsSessionObject reports whether the session sees one of its session objects at these places. Objects that it owns
// do not count.
func (ld *openings) showsSessionObject(t *session, watches []*placeWatch) bool {
	for _, w := range watches {
		for _, o := range w.place.objects {
			k := t.known.get(o.alias)
			if k != nil && k.view >= 0 && !k.owned && !k.watched && slices.Contains(t.objects, o.id) {
				return true
			}
		}
	}
	return false
}

// closeWatch removes one watch. If it was the last one of its place, the channels of the place are appended to silent.
func (ld *openings) closeWatch(t *session, w *placeWatch, silent []do.Channel) []do.Channel {
	p := w.place
	delete(t.watches, p.loc)
	w.closed = true
	w.releaseMarks()
	t.ration.waiting.stale = true
	p.feed.removeReader(w.at)
	p.feed.admitLoaded()
	last := len(p.watches) - 1
	p.watches[w.at] = p.watches[last]
	p.watches[w.at].at = w.at
	p.watches[last] = nil
	p.watches = p.watches[:last]
	if w.opening != nil || w.late != nil {
		ld.strike(w)
	}
	if last > 0 {
		return silent
	}
	for len(p.objects) > 0 { // watched ones
		p.objects[0].unplace()
	}
	delete(ld.views.places, p.loc)
	ld.zones.releaseParent(p)
	if p.refresh != nil {
		ld.drop(p.refresh)
	}
	return append(silent, do.At(p.loc), do.Children(p.loc.Parent))
}

// repairEntry shows an entry of a repair to all sessions, also to those that see the object already.
func (ld *openings) repairEntry(r *opening, e *wire.Entry) {
	if e.Location != r.place.loc {
		return
	}
	ld.views.repairing = true
	defer func() { ld.views.repairing = false }()
	o := ld.objects.byID[e.DO]
	switch {
	case o == nil || len(o.viewers) == 0 && e.Version.Inc >= o.version.Inc:
		ld.views.showAll(r.place, e)
	case e.Version.Inc < o.version.Inc:
		return
	default:
		ld.views.refreshObject(o, e, true)
	}
	if o = ld.objects.byID[e.DO]; o != nil {
		o.listed = r.context
	}
}

// repaired ends a repair. Objects in view that were neither listed nor have arrived since are somewhere else or
// deleted, so their States are asked.
func (ld *openings) repaired(r *opening) {
	if !r.last {
		return
	}
	for _, o := range slices.Clone(r.place.objects) {
		if o.listed == r.context || o.moved >= r.begun {
			continue
		}
		ld.views.askEntry(o)
		ld.views.moving = append(ld.views.moving, arrival{o: o, moved: o.moved, due: ld.now + arriveWithin, asked: o.asked})
	}
}

// reopen asks for all objects at the watched places that are chosen, again. The replies to a repair that has begun before may be lost.
func (ld *openings) reopen(chosen func(*place) bool) {
	locs := slices.SortedFunc(maps.Keys(ld.views.places), do.Location.Compare)
	for _, l := range locs {
		p := ld.views.places[l]
		if !p.ready || !chosen(p) {
			continue // a place is loaded when it gets ready
		}
		p.withheld = false
		if p.refresh != nil {
			ld.drop(p.refresh)
		}
		o := ld.add(nil, p.loc.Parent)
		o.place, p.refresh = p, o
		for _, w := range p.watches {
			w.session.conn.repaired.again()
		}
		ld.ask(o)
		ld.stats.Repairs++
	}
}
