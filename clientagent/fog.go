package clientagent

import (
	"math/bits"

	"github.com/otpd/otpd/do"
)

// The values of a hidden object enter no feed, because a feed goes to all who watch its place. They are marked for each
// viewer. If detail or a budget puts off the object's cell, the marks wait in the viewer's placeWatch, and leave when
// the cell has its turn.

// markViewers is broadcastLatest for a hidden object.
func (o *object) markViewers(i int, writer *session) (lost bool) {
	for _, k := range o.viewers {
		if k.t == writer {
			continue
		}

		lost = k.mark(i) || lost
		if k.t.conn.rationed {
			k.t.conn.scheduleView() // an older mark may be waiting for this tick
		}
	}
	return lost
}

// favors reports whether a watch field without seehidden names an object, which exempts it from detail. l may be nil.
func (l *watchList) favors(id do.ID) bool { return l != nil && listed(l.favored, id) }

// goesWithCell reports whether an object in view has the rate and the priority of its cell.
func (k *knownObject) goesWithCell() bool {
	switch {
	case k.owned:
		return false
	case k.watched:
		return !k.t.watchList.favors(k.o.id)
	}
	return !k.o.hidden || k.t.inPartyOf(k.o)
}

// rationedCell returns the watch for whose turn the marks of a hidden object wait, or nil.
func (k *knownObject) rationedCell() *placeWatch {
	if !k.o.hidden || !k.t.conn.rationed || k.view < 0 || !k.goesWithCell() {
		return nil
	}

	if w := k.placeWatch(); w != nil && w.rationed() {
		return w
	}
	return nil
}

// markAgain is called when marks may be waiting for the wrong cell. Their references there find nothing left to send.
func (k *knownObject) markAgain() {
	c := &k.t.conn
	if !c.rationed || c.paused || c.away() || c.behind() { // references must not pile up while none are sent
		return
	}

	marks := k.marks
	k.marks = 0
	for ; marks != 0; marks &= marks - 1 {
		k.mark(bits.TrailingZeros64(marks))
	}
}

// markAgain is knownObject.markAgain for all viewers.
func (o *object) markAgain() {
	for _, k := range o.viewers {
		k.markAgain()
	}
}

// releaseMarks hands the marks of a closing watch to its session, which may go on seeing their objects.
func (w *placeWatch) releaseMarks() {
	if t := w.session; len(w.marked) > 0 && !t.ended {
		t.latest = append(t.latest, w.marked...)
		t.conn.scheduleView()
	}
	w.marked = nil
}
