package clientagent

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// place is a location that at least one session watches.
type place struct {
	loc      do.Location
	watches  []*placeWatch // one for each session
	objects  []*object     // objects in view
	ready    bool          // the subscription is acknowledged, so no message is missed from now on
	absent   bool          // The parent does not exist, and nothing has entered since that is known. Objects that move here are not in view.
	withheld bool          // an object was not shown, since the schema does not explain its entry
	refresh  *opening      // the current repair; may be nil
	feed     feed          // latest values of its objects
}

// placeWatch is one session that watches one place.
type placeWatch struct {
	place   *place
	session *session
	at      int      // index in place.watches
	handles int      // number of interests that cover the place
	told    int      // number of values in the feed that the session was sent
	wrote   int      // values in the feed before this index may be the session's own
	owed    bool     // in output.owing
	closed  bool     // not in place.watches any more
	opening *opening // loads the place; nil if the session has seen all objects
	late    *opening // has timed out, but may still load the place (rule 114)
}

// watch makes a session watch a location. Places that have to be subscribed to are added to fresh.
func (ld *openings) watch(t *session, l do.Location, fresh *[]*place) *placeWatch {
	p := ld.views.places[l]
	if p == nil {
		p = &place{loc: l}
		ld.views.places[l] = p
		*fresh = append(*fresh, p)
	}
	w := &placeWatch{place: p, session: t, at: len(p.watches), told: len(p.feed.values)}
	p.watches = append(p.watches, w)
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
		t.keepOwedValues(w.place)
		w.told = len(w.place.feed.values) // the session gets no more values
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
	if p.refresh != nil {
		ld.drop(p.refresh)
	}
	return append(silent, do.At(p.loc), do.Children(p.loc.Parent))
}
