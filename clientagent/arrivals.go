package clientagent

import (
	"slices"

	"github.com/otpd/otpd/wire"
)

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
		vs.objects.learn(o, e)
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
