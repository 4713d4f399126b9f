package clientagent

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// watching shows sessions the objects on their watch lists, wherever these are.
//
// The agent follows such an object as it follows a parent (see zoneRules): it subscribes to the channel of the object's children, and
// then asks for its entry. From then on the State also sends there what viewers hear, and the object's next life announces itself there.
// The session is an ordinary viewer, except that its view does not end when the object is at a location that it does not cover.
type watching struct {
	*env
	zones   *zones
	objects *objects
	views   *views
	byID    map[do.ID]*watchedObject
}

// watchedObject is an id on at least one watch list. The object need not exist.
type watchedObject struct {
	rules    *zoneRules
	sessions []*session
}

// settle applies the watch lists that have changed in this Step.
func (ws *watching) settle() {
	for i := 0; i < len(ws.objects.relisted); i++ {
		t := ws.objects.relisted[i]
		l := t.watchList
		l.changed = false
		var wanted, favored []do.ID
		var reveals revealed
		if !t.ended && t.state == wire.StateEstablished {
			wanted = l.wanted()
			favored = t.namedBy(func(f *do.Field) bool { return !f.Has(fields.SeeHidden) })
			reveals = revealed{hidden: t.namedWith(fields.SeeHidden), open: t.namedWith(fields.SeeWatched)}
		}

		for _, id := range slices.Concat(without(l.favored, favored), without(favored, l.favored)) {
			ws.objects.known(t, id).checkInterval()
		}

		before := l.settled
		l.settled, l.favored = wanted, favored
		for _, id := range without(before, wanted) {
			ws.remove(t, id)
		}
		for _, id := range without(wanted, before) {
			ws.add(t, id)
		}
		ws.reveal(t, reveals)
		ws.checkLoaded(t)
	}
	clear(ws.objects.relisted)
	ws.objects.relisted = ws.objects.relisted[:0]
}

func (ws *watching) add(t *session, id do.ID) {
	w := ws.byID[id]
	if w == nil {
		w = &watchedObject{rules: ws.zones.use(id)}
		ws.byID[id] = w
	}
	w.sessions = append(w.sessions, t)
	ws.load(t, id)
}

// load asks for the entry of a watched object.
func (ws *watching) load(t *session, id do.ID) {
	l := t.watchList
	if !l.ids[id] {
		l.ids[id] = true
		l.missing++
	}
	l.until = ws.now + int64(ws.cfg.OpeningTimeout)
	ws.zones.askAfter(ws.byID[id].rules)
}

func (ws *watching) remove(t *session, id do.ID) {
	if t.watchList.ids[id] {
		t.watchList.missing--
	}
	delete(t.watchList.ids, id)
	ws.views.endSuspended(ws.objects.known(t, id), wire.LeaveInterest)
	if k := ws.objects.known(t, id); k != nil && k.watched {
		k.unwatch()
		if o := k.o; !o.entered || !t.covers(o.location) {
			ws.views.leave(k, wire.LeaveInterest)
		} else if o.place == nil {
			ws.views.placeObject(o)
		}
	}
	w := ws.byID[id]
	if w.sessions = slices.DeleteFunc(w.sessions, func(other *session) bool { return other == t }); len(w.sessions) == 0 {
		delete(ws.byID, id)
		ws.zones.release(w.rules)
	}
}

// unwatch makes a view depend on the session's interests again.
func (k *knownObject) unwatch() {
	k.watched = false
	k.checkInterval()
	k.o.watchedBy = slices.DeleteFunc(k.o.watchedBy, func(other *knownObject) bool { return other == k })
}

// answered handles the reply to a question for an object, if the object is watched.
func (ws *watching) answered(id do.ID, b *wire.ZoneEntries) {
	w := ws.byID[id]
	if w == nil {
		return
	}
	if i := slices.IndexFunc(b.Entries, func(e wire.Entry) bool { return e.DO == id }); i >= 0 {
		ws.show(w, &b.Entries[i], !slices.Contains(b.Unseen, id))
	} else if o := ws.objects.byID[id]; o != nil && len(o.watchedBy) > 0 {
		ws.views.remove(o) // its deletion was lost
	}
	if w.rules.above != nil && w.rules.pending() {
		return // a review asks again when its ancestors are known
	}
	reason := wire.LeaveMoved
	if w.rules.class == nil {
		reason = wire.LeaveDeleted
	}
	for _, t := range w.sessions {
		ws.views.endSuspended(ws.objects.known(t, id), reason)
		if l := t.watchList; l.ids[id] {
			l.ids[id] = false
			l.missing--
			ws.checkLoaded(t)
		}
	}
}

// show shows an entry to the sessions that watch the object and lack its values. entered is false if it waits for its parent.
func (ws *watching) show(w *watchedObject, e *wire.Entry, entered bool) {
	switch o := ws.objects.byID[e.DO]; {
	case o == nil:
	case e.Version.Inc < o.version.Inc:
		return
	case o.otherLife(e.Version), len(o.viewers) > 0 && (e.Version.N > o.version.N || e.Location != o.location):
		ws.views.refreshObject(o, e, entered) // messages were lost
	}
	if !ws.views.mayShow(e) {
		return // it is asked for again with the next schema
	}
	o := ws.objects.get(e.DO, e.Class)
	if len(o.viewers) == 0 {
		ws.zones.setLocation(o, e.Location)
		o.moved, o.entered = ws.seq, entered
	}
	ws.views.learn(o, e)
	ws.views.watched = true
	defer func() { ws.views.watched = false }()
	for _, t := range w.sessions {
		ws.views.addViewer(t, o, e, false)
		if k := t.known.get(o.alias); k != nil && k.view >= 0 && !k.watched {
			k.watched = true
			k.checkInterval()
			o.watchedBy = append(o.watchedBy, k)
		}
	}
}

// checkLoaded lets those go on who have waited for the watched objects of a session.
func (ws *watching) checkLoaded(t *session) {
	l := t.watchList
	if !t.ended && !t.holdsReplies() {
		t.sendHeldReplies()
	}
	if l.loading() || t.ended {
		return
	}
	if op := l.op; op != nil {
		l.op = nil
		if op.waits--; op.waits == 0 {
			op.finish(0, "")
		}
	}
	if t.arriving {
		ws.loaded = append(ws.loaded, t)
	}
}

// reload asks for all objects that a session watches. op waits for them.
func (ws *watching) reload(t *session, op *operation) {
	l := t.watchList
	if l == nil || len(l.ids) == 0 {
		return
	}
	for _, id := range l.sorted() {
		ws.load(t, id)
	}
	l.op = op
	op.waits++
}

// expect has a session that came from another agent wait for the watch fields of its objects, so that its client keeps what it watches.
// In a game with hidden objects, it also waits to hear that it still owns them, and in which parties they are.
func (ws *watching) expect(t *session) {
	for _, o := range t.owned {
		if o.watchesOthers() || ws.zones.schema.hides {
			l := ws.objects.relist(t)
			l.unread, l.until = append(l.unread, o.id), ws.now+int64(ws.cfg.OpeningTimeout)
		}
	}
}

// sweep stops waiting for States that do not answer. Late entries are still shown.
func (ws *watching) sweep(t *session) {
	l := t.watchList
	if !l.loading() || ws.now < l.until {
		return
	}
	for id := range l.ids {
		l.ids[id] = false
	}
	if l.awaitsOwned() {
		ws.zones.reviewSession(t)
	}
	l.missing, l.unread = 0, nil
	ws.checkLoaded(t)
}

// askAll asks for all watched objects, after a change of the schema or a loss of messages. After a loss, clients get all values again.
func (ws *watching) askAll(lost bool) {
	for _, id := range slices.SortedFunc(maps.Keys(ws.byID), do.ID.Compare) {
		if o := ws.objects.byID[id]; o != nil && lost {
			for _, k := range o.watchedBy {
				k.outdated = true
				k.t.conn.entered.again()
			}
		}
		ws.zones.askAfter(ws.byID[id].rules)
	}
}

// watchList has the objects that a session watches, which the watch fields of its owned objects name.
type watchList struct {
	named   map[do.ID]map[fields.Number][]do.ID // by owned object and field: see name
	ids     map[do.ID]bool                      // all of them when they were last settled; true: its entry is awaited
	missing int                                 // number of awaited entries
	changed bool                                // in objects.relisted
	reveals revealed                            // when they were last settled
	settled []do.ID                             // the keys of ids, ascending
	favored []do.ID                             // those of them that a field without seehidden names

	unread []do.ID    // owned objects whose values are awaited, after the session came from another agent
	until  int64      // when the session stops waiting for these and for entries
	op     *operation // shows the session its whole view, and waits for the entries; may be nil
}

// loading reports whether the session waits for a watched object. It may be called on nil.
func (l *watchList) loading() bool { return l != nil && (l.changed || l.missing+len(l.unread) > 0) }

// name notes what a watch field names. ids is ascending, and is never changed in place. Empty fields are left out, so
// that a session can own thousands of objects whose fields name nothing.
func (l *watchList) name(owned do.ID, field fields.Number, ids []do.ID) {
	if len(ids) == 0 {
		delete(l.named[owned], field)
		if len(l.named[owned]) == 0 {
			delete(l.named, owned)
		}
		return
	}

	if l.named[owned] == nil {
		l.named[owned] = map[fields.Number][]do.ID{}
	}
	l.named[owned][field] = ids
}

// wanted returns the named objects, ascending.
func (l *watchList) wanted() []do.ID {
	var all idUnion
	for _, byField := range l.named {
		for _, named := range byField {
			all.add(named)
		}
	}
	return all.sorted()
}

// idUnion merges ascending lists. Most sessions have one, which it need not copy.
type idUnion struct {
	ids   []do.ID
	mixed bool
}

func (u *idUnion) add(ids []do.ID) {
	switch {
	case len(u.ids) == 0:
		u.ids = slices.Clip(ids)
	case len(ids) > 0:
		u.ids = append(u.ids, ids...)
		u.mixed = true
	}
}

func (u *idUnion) sorted() []do.ID {
	if u.mixed {
		return sortIDs(u.ids)
	}
	return u.ids
}

// sortIDs sorts ids in place, and removes duplicates and the zero id.
func sortIDs(ids []do.ID) []do.ID {
	slices.SortFunc(ids, do.ID.Compare)
	return slices.DeleteFunc(slices.Compact(ids), do.ID.IsZero)
}

func (l *watchList) sorted() []do.ID { return l.settled }

// watchesOthers reports whether the object has watch fields.
func (o *object) watchesOthers() bool { return o.class != nil && o.class.Marks().Has(fields.Watch) }

// relist returns the watch list of a session, and has it settled at the end of the Step.
func (ob *objects) relist(t *session) *watchList {
	if t.watchList == nil {
		t.watchList = &watchList{named: map[do.ID]map[fields.Number][]do.ID{}, ids: map[do.ID]bool{}}
	}
	if !t.watchList.changed {
		t.watchList.changed = true
		ob.relisted = append(ob.relisted, t)
	}
	return t.watchList
}

// setWatched notes the watch fields in a set or an owner's entry.
func (ob *objects) setWatched(o *object, m fields.Map) {
	if o.owner == nil || !o.watchesOthers() {
		return
	}
	set := func(f *do.Field, value []byte) {
		if !f.Keywords.Has(fields.Watch) {
			return
		}
		l := ob.relist(o.owner.t)
		l.name(o.id, f.Number, sortIDs(readIDs(f.Type, value)))
	}
	for it := m.Iter(); it.Next(); {
		switch f := o.class.Field(it.Number()); {
		case f == nil:
		case f.Kind == do.FieldMolecular:
			_ = f.Split(it.Value(), set) // checked by the object's State
		default:
			set(f, it.Value())
		}
	}
}

// clearWatched forgets the watch fields of an object, because the session has lost it or gets all its values.
func (ob *objects) clearWatched(t *session, o *object) {
	if t.watchList != nil {
		l := ob.relist(t)
		delete(l.named, o.id)
		l.unread = slices.DeleteFunc(l.unread, func(id do.ID) bool { return id == o.id })
	}
}

// readIDs decodes the value of a watch field. An unset one names nothing.
func readIDs(t *fields.Type, value []byte) (ids []do.ID) {
	n := 1
	if t.Kind() == fields.KindSlice {
		n, value, _ = fields.ReadArrayHeader(value)
	}
	ids = slices.Grow(ids, min(n, len(value)/len(do.ID{})))
	for range n {
		id, rest, err := fields.ReadBin(value)
		if err != nil || len(id) != len(do.ID{}) {
			break
		}
		ids, value = append(ids, do.ID(id)), rest
	}
	return ids
}
