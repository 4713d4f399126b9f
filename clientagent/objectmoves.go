package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// relocate moves an object to another location. Sessions that watch the new location keep the object in view, and the
// others lose it (rule 120). The mover gets only the acknowledgement of its own move (rule 33). Views change after all
// frames are sent.
func (vs *views) relocate(o *object, to do.Location, mover *session) {
	vs.beforeMove(o, to)
	var losing []*knownObject
	vs.enc.location = wire.AppendFrame(vs.enc.location[:0], &wire.ClientLocation{Alias: o.alias, Location: to})
	for _, k := range o.viewers {
		covered := k.watched || k.t.covers(to)
		switch {
		case !covered && slices.Contains(k.t.objects, o.id) && !k.owned:
			k.t.eject(wire.ReasonSessionObject, "a session object left its view")
			continue
		case !covered:
			losing = append(losing, k)
			if !k.owned {
				continue
			}
			// An owner is always told the location (rule 55), but not that a session object left its view (rule 120).
			if slices.Contains(k.t.objects, o.id) {
				k.lingers, k.silent = k.shownInView(), true
			}
		}
		if k.t != mover {
			k.t.conn.append(vs.enc.location, 1)
		}
		k.checkInterval()
	}
	if k := o.owner; k != nil && k.view < 0 && k.t != mover {
		k.t.conn.append(vs.enc.location, 1)
	}
	for _, k := range losing {
		vs.leave(k, wire.LeaveMoved)
	}
	vs.rebook(o, to)
}

// rebook moves an object and its remaining viewers to a new location.
func (vs *views) rebook(o *object, to do.Location) {
	o.unplace()
	vs.zones.setLocation(o, to)
	o.moved = vs.seq
	if len(o.viewers) > 0 {
		vs.placeObject(o)
	}
	if o.hidden {
		o.markAgain()
	}
}

// changingLocation handles the departure of an object. If no session knows the object, there is nothing to do: sessions
// at the new location get its entry (rule 120).
func (vs *views) changingLocation(m *wire.Message, b *wire.ChangingLocation) {
	vs.zones.moved(b.DO, b.Version, b.New)
	o := vs.objects.byID[b.DO]
	if o == nil || b.Version.Compare(o.version) <= 0 || o.newToNobody(b.Version) {
		return
	}
	o.version = b.Version
	vs.relocate(o, b.New, o.leftOut(b.Version, vs.sessions.sender(m)))
	if len(o.viewers) > 0 {
		o.entered = false
		vs.moving = append(vs.moving, arrival{o: o, moved: vs.seq, due: vs.now + arriveWithin})
	}
}

// enterLocation shows an object to the sessions that watch its new location and do not see it yet (rule 32).
func (vs *views) enterLocation(e *wire.Entry) {
	vs.zones.moved(e.DO, e.Version, e.Location)
	p := vs.places[e.Location]
	if p != nil {
		p.absent = false
	}
	o := vs.objects.byID[e.DO]
	if o != nil {
		if e.Version.Compare(o.version) <= 0 {
			return
		}
		if o.otherLife(e.Version) {
			vs.refreshObject(o, e, true)
			return
		}
		vs.learn(o, e)
		if o.location != e.Location {
			vs.relocate(o, e.Location, o.leftOut(e.Version, nil))
		}
		o.entered = true
	}
	if p != nil && p.ready {
		vs.showAll(p, e)
	}
}

// showAll shows an object to every session that watches the place and does not see it yet.
func (vs *views) showAll(p *place, e *wire.Entry) {
	if len(p.watches) == 0 || !vs.mayShow(e) {
		return
	}
	o := vs.objects.get(e.DO, e.Class)
	if len(o.viewers) == 0 {
		o.unplace()
		vs.zones.setLocation(o, e.Location)
		o.moved, o.entered = vs.seq, true
	}
	vs.learn(o, e)
	for _, w := range p.watches {
		// A repair may make up for the session's own opening. Then no newer entry follows one that the session has had.
		if !w.session.ahead(e) || vs.repairing && e.Version == w.session.versions[e.DO] {
			vs.addViewer(w.session, o, e, false)
		}
	}
	vs.objects.drop(o) // if all were ahead
}

// arrival is an object whose arrival at its new location is awaited. Viewers may see it there already, although its new
// parent does not exist. It may also be an object that a repair did not find, and whose State was asked for its
// location.
type arrival struct {
	o      *object
	moved  uint64
	due    int64
	asked  uint32 // context of the question after a repair
	unseen bool   // its State said that it waits for its parent
}

// arriveWithin is how long an arrival may take, in nanoseconds. After that, the object's State is asked where it is. If
// that does not help either, the object leaves the view.
const arriveWithin = int64(2e9)

// sweepMoving asks for objects that did not arrive in time, and removes those from view that cannot be found.
func (vs *views) sweepMoving() {
	n := 0
	for ; n < len(vs.moving) && vs.moving[n].due <= vs.now; n++ {
		a := vs.moving[n]
		switch {
		case vs.objects.byID[a.o.id] != a.o || a.o.moved != a.moved || len(a.o.viewers) == 0:
		case a.asked != 0:
			if a.o.asked == a.asked {
				vs.hide(a.o) // its parent does not list it, and its State does not say where it is
			}
		case !a.o.entered && a.unseen:
			vs.hide(a.o)
		case !a.o.entered:
			vs.askEntry(a.o)
		}
	}
	vs.moving = append(vs.moving[:0], vs.moving[n:]...)
}

// hide removes an object from all views that depend on its location.
func (vs *views) hide(o *object) {
	for _, k := range slices.Clone(o.viewers) {
		if !k.watched {
			vs.leave(k, wire.LeaveMoved)
		}
	}
}

// askEntry asks for the entry of an object after messages about it may have been lost.
func (vs *views) askEntry(o *object) {
	if vs.objects.ask(o) {
		vs.stats.Gaps++
	}
}

// answeredGap handles the reply to askEntry.
func (vs *views) answeredGap(o *object, b *wire.ZoneEntries) {
	delete(vs.objects.gaps, b.Context)
	o.asked = 0
	for i := range b.Entries {
		if b.Entries[i].DO == o.id {
			unseen := slices.Contains(b.Unseen, o.id)
			vs.refreshObject(o, &b.Entries[i], !unseen)
			if unseen && len(o.viewers) > 0 {
				vs.moving = append(vs.moving, arrival{o: o, moved: o.moved, due: vs.now + arriveWithin, unseen: true})
			}
			return
		}
	}
	vs.remove(o)
}

// refreshObject replaces what is known of an object by an entry, after messages were lost or the object began a new
// life. Its viewers get all values again. If seen is false, the object waits for its parent: it has not arrived, and
// gets no new viewers.
func (vs *views) refreshObject(o *object, e *wire.Entry, seen bool) {
	if o.otherLife(e.Version) {
		vs.remove(o)
		if p := vs.places[e.Location]; seen && p != nil && p.ready {
			vs.showAll(p, e)
		}
		return
	}
	if e.Version.Compare(o.version) >= 0 {
		vs.learn(o, e)
		vs.checkOwner(o, e)
	}
	if o.location != e.Location {
		vs.relocate(o, e.Location, nil)
	}
	o.entered = seen
	if !vs.mayShow(e) {
		return
	}
	for _, k := range o.viewers {
		vs.zones.setAuto(k, e.Fields)
		vs.present(k, e, false)
	}
	o.supersedeUpTo(e.Serial)
	if p := vs.places[e.Location]; seen && p != nil && p.ready {
		vs.showAll(p, e)
	}
}
