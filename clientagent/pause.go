package clientagent

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// A game that loads a level may not read for a while. Up to Config.Backlog bytes wait for it. With more, the connection
// is paused: the client is told only which objects leave. When it has read everything, it is shown the present state of
// its view, in entries that replace its old values (rule 157). So the game sees what has changed, and not every step of
// it. Events are lost, and counted. Interests that the client has opened meanwhile are done when the view was shown, and calls
// are answered then, or at their deadline.

// pause has the connection drop what is sent about its session's view.
func (c *connection) pause() {
	if !c.paused {
		c.paused = true
		c.output.stats.Pauses++
	}
}

// sessionDrained handles how much output of a session is not written yet.
func (s *State) sessionDrained(b *wire.SessionDrained) {
	if t := s.sessions.byConnection(b.Session); t != nil {
		t.conn.drained(int(b.Pending))
		s.interests.resume(t)
	}
}

// resume shows a paused session the present state of its view, if the client has read all output.
func (in *interests) resume(t *session) {
	if !t.conn.paused || t.conn.overdue.stopped || t.conn.waiting() > 0 || t.conn.away() || t.ended || t.closing.set {
		return
	}
	in.showAgain(t)
}

// showAgain shows a session the present state of its view.
func (in *interests) showAgain(t *session) {
	in.outdate(t)
	locs := slices.SortedFunc(maps.Keys(t.watches), do.Location.Compare)
	op := &operation{t: t, anew: true}
	in.cover(op, locs, locs)
	in.watching.reload(t, op)
	for _, o := range t.owned {
		in.views.askOwner(o)
	}
	t.conn.paused, t.catchingUp = false, true
	if op.waits == 0 {
		op.caughtUp()
	}
}

// outdate has the next entry of each object shown, from wherever it comes: an object that moves is in no list until it
// arrives. Views that began while the session was paused end, so that they are shown as new.
func (in *interests) outdate(t *session) {
	for _, k := range t.known.sorted() {
		if k.outdated = k.view >= 0; k.unshown {
			in.views.removeViewer(k)
			in.objects.release(k, false)
		}
	}
}

// miss counts events that a paused session does not get.
func (t *session) miss(events int) {
	t.missed += uint64(events)
	t.env.stats.Missed += uint64(events)
}

// eventsOf returns the number of events in a set.
func eventsOf(class *do.Class, set fields.Map) (n int) {
	for it := set.Iter(); class != nil && it.Next(); {
		if f := class.Field(it.Number()); f != nil && f.Kind == do.FieldEvent {
			n++
		}
	}
	return n
}
