package stateserver

import (
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// departures keeps the objects of players who have logged out until their AI has handled what the player has sent, and
// has run OnBeforeLeave. docs/development/consistency.md has the steps.
//
// A departing object is not blocked: until the AI's OpLeave, it is an object like any other. So the hook has conflicts
// as any handler does, and its bundle is refused as a whole if the object has gone in another way.
type departures struct {
	state *State // removes the objects

	hooks map[do.Channel]uint64 // the AIs with OnBeforeLeave, each with the turn of the process that has said so
	byID  map[do.ID]*departure
	due   agenda.List[*departure] // by the time of the next question

	stopAt int64 // when the last departure ends because the State stops; 0: it does not stop
}

// departure is the wait of one object.
type departure struct {
	agenda.Entry
	id       do.ID
	requests []wire.Message // DeleteRAM or Unload, never empty. The first one removes the object
	asks     int            // how often the AI's present process was asked
	began    int64          // when this State has got the first request
	queued   bool           // the State has given up, and waits for its turn in the object's line
}

const (
	// askLeaveEvery is how often the AI is asked. That covers lost messages, and hooks that have failed for the moment.
	askLeaveEvery = int64(time.Second)
	// maxLeaveAsks is after how many questions a process counts as not answering.
	maxLeaveAsks = 10
	// maxDeparture limits the wait for the next process of a role.
	maxDeparture = int64(time.Minute)
	// maxDepartureWithoutHook replaces it for an AI without OnBeforeLeave, which waits 5 s for the player's handlers.
	maxDepartureWithoutHook = int64(6 * time.Second)
	// departureAtStop is how long a State that stops waits for its AIs. It needs the rest of its time to write rows.
	departureAtStop = int64(2 * time.Second)
)

func newDepartures(s *State) departures {
	return departures{state: s, hooks: make(map[do.Channel]uint64), byID: make(map[do.ID]*departure)}
}

// hook notes that an AI has OnBeforeLeave, unless the message is from a process that has been replaced.
func (ds *departures) hook(ai do.Channel, b *wire.LeaveHook) {
	if ai.Kind == do.KindAI && b.Turn >= max(ds.state.turns[ai], ds.hooks[ai]) {
		ds.hooks[ai] = b.Turn
		ds.state.note(ai.ID)
	}
}

// isLogout reports whether a DeleteRAM or Unload takes an object out of the world because its player leaves.
func (ds *departures) isLogout(m *wire.Message, o *object) bool {
	departs := ds.byID[o.id] != nil
	b, deletes := m.Body.(*wire.DeleteRAM)
	switch {
	case !deletes:
		return departs || o.owner().Kind == do.KindSession
	case b.Erase:
		return false
	}

	// An AI that deletes its own object hides it from handlers, so the hook could not run.
	return b.Logout || m.From.Kind == do.KindSession || (departs && m.From != o.ai)
}

// hold reports whether a request to remove an object has to wait for the object's AI. If so, it is answered later.
func (ds *departures) hold(m *wire.Message, o *object, out *wire.Outbox) bool {
	s, d := ds.state, ds.byID[o.id]
	if !ds.isLogout(m, o) {
		return false
	}

	switch {
	case d == nil && ds.nobodyAnswers(o):
		return false
	case d == nil:
		ds.ask(ds.add(o.id, m), o, out)
	case m.Body.Facts().Context == 0: // it needs no answer
	case len(d.requests) >= s.cfg.MaxParked:
		text := fmt.Sprintf("too many messages wait for the object: the limit is %d", s.cfg.MaxParked)
		_ = s.fail(requestOf(m), wire.CodeOverload, text, out)
	default:
		ds.add(o.id, m)
	}
	return true
}

// add adds a request to the departure of an object, which it begins if necessary.
func (ds *departures) add(id do.ID, m *wire.Message) *departure {
	s, d := ds.state, ds.byID[id]
	if d == nil {
		d = &departure{id: id, began: s.now}
		ds.byID[id] = d
		ds.due.Add(s.now, d)
	}

	d.requests = append(d.requests, *m)
	s.note(id)
	return d
}

// ask asks the object's AI, unless the object's calls and events are waiting, and plans the next question.
func (ds *departures) ask(d *departure, o *object, out *wire.Outbox) {
	s := ds.state
	if !s.mail.keeps(o, o.ai) {
		d.asks++
		out.SendTo(o.ai, d.player(o), &wire.AskLeave{DO: o.id, Version: o.version()})
	}
	ds.plan(d, s.now+askLeaveEvery)
}

// player returns the session whose object departs, or the object's channel if that is not known.
func (d *departure) player(o *object) do.Channel {
	for _, c := range []do.Channel{d.requests[0].From, o.owner()} {
		if c.Kind == do.KindSession {
			return c
		}
	}
	return o.channel()
}

func (ds *departures) plan(d *departure, at int64) {
	ds.due.Remove(d)
	ds.due.Add(at, d)
}

// nobodyAnswers reports whether it is of no use to wait for the object's AI.
func (ds *departures) nobodyAnswers(o *object) bool {
	s := ds.state
	_, hooked := ds.hooks[o.ai]
	needed := hooked || s.handBacks.able[o.ai] || len(s.mail.byID[o.id]) > 0
	stops := ds.stopAt != 0 && (s.now >= ds.stopAt || s.isGone(o.ai))
	return !needed || stops
}

// isOverdue reports whether a departure has taken too long.
func (ds *departures) isOverdue(d *departure, o *object) bool {
	limit := maxDepartureWithoutHook
	if _, hooked := ds.hooks[o.ai]; hooked {
		limit = maxDeparture
	}
	return d.asks >= maxLeaveAsks || ds.state.now-d.began >= limit
}

// passBarrier has the object's AI answer the barrier of a session. It is kept and returned like a set under review, so
// it stays behind the session's calls and events when the object changes hands.
func (ds *departures) passBarrier(m *wire.Message, b *wire.SetFields, out *wire.Outbox) error {
	s, o := ds.state, ds.state.objects[b.DO]
	if o == nil || (!s.handBacks.able[o.ai] && len(s.mail.byID[o.id]) == 0) {
		s.done(requestOf(m), o, out)
		return nil
	}
	return s.review(m, b, o, out)
}

// tick repeats the questions that are due, and ends the departures that have taken too long.
func (ds *departures) tick(out *wire.Outbox) {
	s := ds.state
	for ds.due.Due(s.now) {
		d := ds.due.First()
		o := s.objects[d.id]
		switch {
		case d.queued:
			ds.plan(d, s.now+askLeaveEvery)
		case ds.nobodyAnswers(o) || ds.isOverdue(d, o):
			ds.plan(d, s.now+askLeaveEvery)
			ds.giveUp(&wire.AskLeave{DO: o.id, Version: o.version()}, out)
		default:
			ds.ask(d, o, out)
		}
	}
}

// giveUp removes a departing object without its AI. If a transaction holds the object, which may be that of the hook,
// the question waits in the object's line instead, and comes back here.
func (ds *departures) giveUp(b *wire.AskLeave, out *wire.Outbox) {
	s, d := ds.state, ds.byID[b.DO]
	o := s.objects[b.DO]
	switch {
	case d == nil || o.inc != b.Version.Inc:
	case s.waits.blockOf(o.id) != nil:
		d.queued = true
		s.waits.queue(&wire.Message{To: []do.Channel{o.channel()}, From: s.self, Body: b}, []do.ID{o.id}, false)
	default:
		ds.finish(o, s.self, out)
	}
}

// finish removes an object as the request says that has begun its departure.
func (ds *departures) finish(o *object, from do.Channel, out *wire.Outbox) {
	s, d := ds.state, ds.byID[o.id]
	if d == nil { // the State that has asked is gone, and the player is, too
		s.remove(o, from, removal{tellParent: true}, out)
		return
	}

	first := &d.requests[0]
	d.requests = d.requests[1:] // objectGone answers these
	if _, unloads := first.Body.(*wire.Unload); unloads && o.row() != nil {
		s.unloadNow(first, o, out)
		return
	}

	s.remove(o, first.From, removal{tellParent: true}, out)
	s.done(requestOf(first), o, out)
}

// objectGone ends the departure of an object that is removed. Its requests are answered as if they had come later.
func (ds *departures) objectGone(id do.ID, out *wire.Outbox) {
	if d := ds.byID[id]; d != nil {
		ds.end(d, wire.CodeNoObject, out)
	}
}

func (ds *departures) end(d *departure, code wire.Code, out *wire.Outbox) {
	ds.due.Remove(d)
	delete(ds.byID, d.id)

	for i := range d.requests {
		if r := requestOf(&d.requests[i]); r.Context != 0 {
			_ = ds.state.fail(r, code, "", out)
		}
	}
}

// aiChanged has the new AI of a departing object asked at once.
func (ds *departures) aiChanged(id do.ID) {
	if d := ds.byID[id]; d != nil {
		d.asks = 0
		ds.plan(d, ds.state.now)
	}
}

// processBegan is called when a process of a role has all its objects. It may be of a release without the hook. Its
// LeaveHook can also be late, so its departures are not ended at once.
func (ds *departures) processBegan(ai do.Channel, turn uint64) {
	s := ds.state
	said, hooked := ds.hooks[ai]
	if !hooked {
		return
	}

	next := s.now
	if said < turn {
		ds.forget(ai)
		next += askLeaveEvery
	}
	for _, d := range ds.due.All() {
		if s.objects[d.id].ai == ai {
			d.asks = 0
			ds.plan(d, next)
		}
	}
}

// forget forgets that an AI has OnBeforeLeave.
func (ds *departures) forget(ai do.Channel) {
	delete(ds.hooks, ai)
	ds.state.note(ai.ID)
}

// stop shortens the waits, because the State is about to end.
func (ds *departures) stop() {
	ds.stopAt = ds.state.now + departureAtStop
	for _, d := range ds.due.All() {
		ds.plan(d, ds.state.now)
	}
}

// depose refuses all requests.
func (ds *departures) depose(out *wire.Outbox) {
	for _, d := range ds.due.All() {
		ds.end(d, wire.CodeEpoch, out)
	}
}

// appendOpen adds the hook of an AI, or the requests of a departure, to an image. They are addressed to the State, so
// that a successor knows of them before it goes on with a transaction that has the OpLeave.
func (ds *departures) appendOpen(img *wire.Image) {
	id, self := img.Entry.DO, ds.state.self
	if turn, hooked := ds.hooks[do.AI(id)]; hooked {
		hook := wire.Message{To: []do.Channel{self}, From: do.AI(id), Body: &wire.LeaveHook{Turn: turn}}
		img.Open = append(img.Open, hook)
	}

	if d := ds.byID[id]; d != nil {
		for _, m := range d.requests {
			img.Open = append(img.Open, wire.Message{To: []do.Channel{self}, From: m.From, Body: m.Body})
		}
	}
}

// appendKnown appends the ids that appendOpen has something for, other than those of objects.
func (ds *departures) appendKnown(ids []do.ID) []do.ID {
	for ai := range ds.hooks {
		ids = append(ids, ai.ID)
	}
	return ids
}

// goOnWith takes over what appendOpen has added. The time limits begin anew.
func (ds *departures) goOnWith(id do.ID, m *wire.Message) {
	if b, ok := m.Body.(*wire.LeaveHook); ok {
		ds.hooks[m.From] = b.Turn
	} else if ds.state.objects[id] != nil {
		ds.add(id, m)
	}
}

// departs reports whether an image is that of a departing object.
func departs(img *wire.Image) bool {
	return slices.ContainsFunc(img.Open, func(m wire.Message) bool {
		switch m.Body.(type) {
		case *wire.DeleteRAM, *wire.Unload:
			return !slices.Contains(m.To, do.ObjectChannel(img.Entry.DO))
		}
		return false
	})
}
