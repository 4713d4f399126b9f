package clientagent

import (
	"cmp"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// A session from which an object is hidden is not among its viewers, so nothing that goes to viewers needs a check of
// its own. Three rules keep that true:
//
//   - Every view begins in addViewer, which asks admits.
//   - A message that hides an object ends its views before anything of that message is passed on.
//   - When an ancestor or the rights of a session change, the views that depend on them are reviewed in the same Step.
//
// The agent keeps nothing of an object that nobody sees. Its State publishes its entry again when it stops hiding, or
// changes its party. For all other reasons to see more, the agent loads the place or the watched object again.

// sight says whether a session may see an object.
type sight uint8

const (
	sightClear  sight = iota
	sightUnsure       // an ancestor is not known yet: a view stays, but none begins
	sightDenied
)

// alwaysSees reports whether the session owns an object, or has it on a watch list with seehidden.
func (t *session) alwaysSees(id do.ID) bool {
	return t.watchList.revealsHidden(id) || t.surelyOwnsID(id)
}

// surelyOwnsID is surelyOwns for any object.
func (t *session) surelyOwnsID(id do.ID) bool {
	o := t.ownedObject(id)
	return o != nil && t.surelyOwns(o)
}

// inParty reports whether the session owns an object in a party.
func (t *session) inParty(party uint64) bool {
	return party != 0 &&
		slices.ContainsFunc(t.owned, func(own *object) bool { return own.party == party && t.surelyOwns(own) })
}

// surelyOwns reports whether the object's State has confirmed an owned object. What a session brings from another agent
// may be out of date.
func (t *session) surelyOwns(o *object) bool {
	return !o.owner.awaited && (t.watchList == nil || !slices.Contains(t.watchList.unread, o.id))
}

// sightAt says whether a session may see an object if that is at a location.
func (vs *views) sightAt(t *session, o *object, at do.Location) sight {
	switch {
	case !o.hidden && !vs.zones.schema.hides, t.alwaysSees(o.id):
		return sightClear
	case o.hidden && !t.inParty(o.party):
		return sightDenied
	case at.Parent.IsZero():
		return sightClear
	}

	r := vs.zones.byParent[at.Parent]
	sight := vs.zones.sightOf(t, r)
	if sight == sightClear && !t.covers(at) && r.lacksAncestor(t) {
		return sightUnsure
	}
	return sight
}

// admits reports whether a session sees an object, or may begin to. If not, a review loads its place again.
func (vs *views) admits(t *session, o *object) bool {
	if !o.hidden && !vs.zones.schema.hides {
		return true
	}
	if k := t.known.get(o.alias); k != nil && k.view >= 0 {
		return true
	}

	// An object that has entered has a parent. If the agent knows of none, that is new, and may be hidden.
	r := vs.zones.byParent[o.location.Parent]
	newParent := o.entered && r != nil && r.class == nil && !t.alwaysSees(o.id)
	if !newParent && vs.sightAt(t, o, o.location) == sightClear {
		return true
	}

	vs.objects.pin(o)
	t.missesObjectAt(o.location)
	if len(o.viewers) == 0 {
		o.unplace()
	}
	return false
}

// missesObjectAt notes that something at a location is hidden from the session.
func (t *session) missesObjectAt(l do.Location) {
	if w := t.watches[l]; w != nil {
		w.incomplete = true
	}
}

// pin keeps an object until the end of the Step, even if no session knows it.
func (ob *objects) pin(o *object) {
	if n := len(ob.pinned); n == 0 || ob.pinned[n-1] != o {
		o.knownBy++
		ob.pinned = append(ob.pinned, o)
	}
}

func (ob *objects) unpinAll() {
	for _, o := range ob.pinned {
		o.knownBy--
		ob.drop(o)
	}
	clear(ob.pinned)
	ob.pinned = ob.pinned[:0]
}

// evict ends a view if its object is hidden from the session. k may be nil.
func (vs *views) evict(k *knownObject) {
	if k != nil && k.view >= 0 && vs.sightAt(k.t, k.o, k.o.location) == sightDenied {
		vs.conceal(k)
	}
}

// conceal ends a view as if its object had walked away.
func (vs *views) conceal(k *knownObject) {
	vs.objects.pin(k.o)
	k.t.missesObjectAt(k.o.location)
	vs.leave(k, wire.LeaveMoved)
}

// setHidden notes whether an object is hidden, and ends the views that this forbids.
func (vs *views) setHidden(o *object, hidden bool) {
	shown := o.hidden && !hidden
	o.hidden = hidden
	if shown {
		o.dropHiddenBases()
		o.markAgain()
	}
	if !hidden {
		return
	}

	for i := len(o.viewers) - 1; i >= 0; i-- { // the last viewer takes the place of one that leaves
		vs.evict(o.viewers[i])
	}
	o.leaveFeed()
}

// learn notes what an entry says of an object, unless the entry is older than what is known.
func (vs *views) learn(o *object, e *wire.Entry) {
	if e.Version.Compare(o.version) < 0 {
		return
	}

	if len(o.viewers) == 0 && o.owner == nil { // the agent may have missed any number of serials
		o.forgetLatest()
	}

	party := o.party
	o.version = e.Version
	vs.objects.setParty(o, e.Fields)

	hidden := hiddenInEntry(o.class, e.Fields)
	if hidden != o.hidden || party != o.party {
		vs.setHidden(o, hidden)
	}
}

// beforeUpdate ends the views that an update forbids, so that their sessions get none of its values.
func (vs *views) beforeUpdate(u *wire.Update) {
	if u.Latest || !vs.zones.schema.hides {
		return
	}
	o := vs.objects.byID[u.DO]
	if o == nil || o.class == nil || u.Version.Compare(o.version) <= 0 {
		return
	}

	hidden := hiddenAfter(o.class, u.Fields, o.hidden)
	if hidden == o.hidden && (!hidden || partyAfter(o.class, u.Fields, o.party) == o.party) {
		return
	}
	vs.objects.setParty(o, u.Fields)
	vs.setHidden(o, hidden)
}

// beforeMove ends the views of an object that moves below a hidden parent, so that nobody learns where it goes.
func (vs *views) beforeMove(o *object, to do.Location) {
	if !vs.zones.schema.hides || to.Parent == o.location.Parent {
		return
	}

	for i := len(o.viewers) - 1; i >= 0; i-- {
		k := o.viewers[i]
		if !k.watched && !k.t.covers(to) {
			continue // it loses the object anyway
		}

		switch sight := vs.sightAt(k.t, o, to); {
		case sight == sightUnsure && k.watched && k.shownInView():
			vs.suspend(k)
		case sight != sightClear:
			vs.conceal(k)
		}
	}
}

// suspend ends the view of a watched object until the agent knows its new ancestors. The client keeps the object
// meanwhile, or a friend would disappear for a moment with each change of map.
func (vs *views) suspend(k *knownObject) {
	vs.removeViewer(k)
	k.seen = true
	k.suspended = true
	vs.zones.reviewBelow(vs.zones.byParent[k.o.id], k.t)
}

// endSuspended tells the client that an object has left, if its view is suspended. k may be nil.
func (vs *views) endSuspended(k *knownObject, reason wire.LeaveReason) {
	if k == nil || !k.suspended || !k.seen {
		return
	}

	k.seen = false
	k.suspended = false
	k.t.conn.leave(k.o.alias, reason)
	vs.objects.release(k, reason == wire.LeaveDeleted)
}

// hiddenInEntry reports whether the values of an entry hide their object. class may be nil.
func hiddenInEntry(class *do.Class, values fields.Map) bool {
	if class == nil || !class.Marks().Has(fields.Hidden) {
		return false
	}

	f := class.Marked(fields.Hidden)
	value, ok := values.Get(f.Number)
	if !ok && f.Keywords.Has(fields.Required) {
		value = f.Initial() // the State does not have the field yet
	}
	return isTrue(value)
}

// hiddenAfter reports whether an object is hidden after a set. A field that the agent does not know hides nothing:
// States send a schema with a hidden field ahead of its values.
func hiddenAfter(class *do.Class, set fields.Map, hidden bool) bool {
	f := class.Marked(fields.Hidden)
	if f == nil {
		return hidden
	}

	if value, ok := set.Get(f.Number); ok {
		return isTrue(value)
	}
	return hidden
}

func isTrue(value []byte) bool {
	is, _, err := fields.ReadBool(value)
	return err == nil && is
}

// partyAfter returns the party of an object after a set or an entry.
func partyAfter(class *do.Class, values fields.Map, party uint64) uint64 {
	f := class.Marked(fields.PartyID)
	if f == nil {
		return 0
	}

	if value, ok := ruleValues(class, values).Get(f.Number); ok {
		party, _, _ = fields.ReadUint(value) // checked by the object's State
	}
	return party
}

// review names views that may have to end or begin.
type review struct {
	rules   *zoneRules  // those of this parent and of what is below it; nil: all
	session *session    // nil: of all sessions
	watch   *placeWatch // in place of rules: those at this place
}

// reviewBelow has the views of a parent and its descendants reviewed at the end of the Step. t may be nil for all
// sessions.
func (zs *zones) reviewBelow(r *zoneRules, t *session) {
	if r != nil {
		zs.addReview(review{rules: r, session: t})
	}
}

// reviewSession has all views of a session reviewed at the end of the Step.
func (zs *zones) reviewSession(t *session) { zs.addReview(review{session: t}) }

// reviewOwner is called before a session is shown an object that it owns, and when it has lost one. Unless that changes
// its parties, little has to be reviewed: in a fog, a player who trains a unit would load every zone again.
func (zs *zones) reviewOwner(k *knownObject) {
	t, o := k.t, k.o
	if !zs.schema.secrets {
		return
	}

	sharesParty := func(own *object) bool { return own != o && own.party == o.party }
	if k.awaited || t.watchList.awaitsOwned() || (o.party != 0 && !slices.ContainsFunc(t.owned, sharesParty)) {
		zs.reviewSession(t)
		return
	}

	zs.reviewBelow(zs.byParent[o.id], t)
	if w := t.watches[o.location]; w != nil && k.owned && k.view < 0 {
		zs.addReview(review{session: t, watch: w})
	}
}

func (zs *zones) addReview(x review) {
	if n := len(zs.reviews); zs.schema.secrets && (n == 0 || zs.reviews[n-1] != x) {
		zs.reviews = append(zs.reviews, x)
	}
}

// settleReviews carries out the reviews of this Step.
func (in *interests) settleReviews() {
	for i := 0; i < len(in.zones.reviews); i++ {
		switch x := in.zones.reviews[i]; {
		case x.session != nil && x.session.ended:
		case x.watch != nil:
			if !x.watch.closed {
				in.reviewWatch(x.watch)
			}
		case x.rules == nil:
			in.reviewAll(x.session)
		default:
			in.reviewTree(x.rules, x.session)
		}
	}
	clear(in.zones.reviews)
	in.zones.reviews = in.zones.reviews[:0]
}

// reviewAll reviews all that a session covers or watches.
func (in *interests) reviewAll(t *session) {
	for _, l := range slices.SortedFunc(maps.Keys(t.watches), do.Location.Compare) {
		in.reviewWatch(t.watches[l])
	}
	if t.watchList != nil {
		for _, id := range t.watchList.sorted() {
			in.watching.review(id, t)
		}
	}
	in.notePermissions(t)
}

// reviewTree reviews the views of a parent and its descendants: those of one session, or of all if that is nil.
func (in *interests) reviewTree(top *zoneRules, only *session) {
	for queue := []*zoneRules{top}; len(queue) > 0; queue = queue[1:] {
		r := queue[0]
		for _, child := range r.below {
			if child != top { // see upward
				queue = append(queue, child)
			}
		}

		in.zones.noteChange(r)
		in.watching.review(r.parent, only)
		for _, p := range r.places {
			for _, w := range p.watches {
				if only == nil || w.session == only {
					in.reviewWatch(w)
				}
			}
		}
	}
}

// reviewWatch ends the views at a place that a session may not have, and loads what it may be missing there.
func (in *interests) reviewWatch(w *placeWatch) {
	t, p := w.session, w.place
	reload := w.incomplete
	for i := len(p.objects) - 1; i >= 0; i-- { // the last object takes the place of one that leaves
		in.views.evict(t.known.get(p.objects[i].alias))
	}

	switch o := cmp.Or(w.opening, w.late); {
	case o != nil && o.parked:
		in.openings.ask(o)
	case !reload:
	case w.opening != nil:
		w.opening.reviewAgain = true
	default:
		w.incomplete = false
		here := []do.Location{p.loc}
		in.cover(&operation{t: t, anew: true, answered: true}, here, here)
	}
}

// undecided reports whether an opening has to wait until the agent knows what its session may see. Otherwise its
// interest would be done without these objects.
func (ld *openings) undecided(o *opening) bool {
	schema := ld.zones.schema
	if o.t == nil || !schema.secrets {
		return false
	}
	return o.t.watchList.awaitsOwned() || (schema.hides && ld.zones.byParent[o.parent].pending())
}

// review ends the views of a watched object that are forbidden, and asks for it if a session may be missing it. only is
// the one session to look at, or nil.
func (ws *watching) review(id do.ID, only *session) {
	w := ws.byID[id]
	if w == nil {
		return
	}

	for _, t := range w.sessions {
		if only != nil && t != only {
			continue
		}

		ws.views.evict(ws.objects.known(t, id))
		k := ws.objects.known(t, id)
		awaited := t.watchList.ids[id] || (k != nil && k.suspended)
		missing := (k == nil || !k.watched) && w.rules.class != nil
		if (awaited && !w.rules.pending()) || (missing && ws.zones.sightOf(t, w.rules) == sightClear) {
			ws.zones.askAfter(w.rules)
		}
	}
}

// secretsChanged shows all sessions their views again, after a new schema has changed what is hidden or watched.
func (s *State) secretsChanged() {
	for _, l := range slices.SortedFunc(maps.Keys(s.views.places), do.Location.Compare) {
		p := s.views.places[l]
		p.withheld = true
		s.zones.holdParent(p)
	}
	for _, r := range slices.Clone(s.zones.all()) {
		s.zones.link(r)
	}

	for _, o := range s.objects.sorted() {
		s.views.askOwner(o)
	}
	for _, t := range s.sessions.order {
		s.zones.reviews = append(s.zones.reviews, review{session: t}) // also if the last secret has gone
	}
	s.watching.askAll(true)
}

// secretFields lists the fields of a schema that are hidden or watched, and the parties in a game that hides.
// schema may be nil.
func secretFields(schema *do.Schema) (names []string) {
	if schema == nil {
		return nil
	}

	words := fields.Hidden | fields.Watched
	if schema.Marks().Has(fields.Hidden) {
		words |= fields.PartyID
	}

	for _, class := range schema.Classes() {
		for _, f := range class.Fields() {
			if f.Keywords.Any(words) {
				names = append(names, f.String())
			}
		}
	}
	return names
}
