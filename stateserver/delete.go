package stateserver

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// deleteRAM deletes an object and everything below it from memory. A row in the database stays (rule 79), unless the game deletes a
// persistent object.
func (s *State) deleteRAM(m *wire.Message, b *wire.DeleteRAM, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	if o == nil {
		return s.fail(r, wire.CodeNoObject, "", out)
	}
	if b.Owned && o.owner() != m.From {
		return s.fail(r, wire.CodeDenied, "the sender does not own it", out)
	}
	if s.departures.hold(m, o, out) {
		return nil
	}
	how := removal{tellParent: true}
	if b.Erase {
		if refusal := s.mayKeep(wire.Op{Kind: wire.OpDelete, DO: o.id}); refusal != nil {
			return s.failWith(r, refusal, out)
		}
		how = byGame
	}
	s.remove(o, m.From, how, out)
	s.done(r, o, out)
	return nil
}

// removal says how an object is removed.
type removal struct {
	tellParent bool         // false if the parent ordered it (rule 75)
	unloaded   bool         // the database still has it
	rows       wire.RowFate // of persistent objects
	named      bool         // the game has deleted this very object, so its row goes even if it belongs to an account
	removed    bool         // a transaction has removed its row
	asleep     bool         // its zone goes to sleep
	sweep      sweepKind    // of the rows below it
	unchecked  bool         // with sweepUnowned: objects of other accounts may be in memory below it
}

// byGame is the removal of an object that the game deletes.
var byGame = removal{tellParent: true, rows: wire.RowsErased, named: true}

// remove removes an object from memory, in the order of rule 74. Its parent is told first. Location, owner and AI then get one
// Deleted with the original sender. Its children follow: those in other States by a message, those in this State one by one in
// the same way (rule 75). Deleted also goes to the children's channel, because an interest below the object has to close even if
// the session does not see the object itself (rule 123). States ignore it there.
func (s *State) remove(o *object, from do.Channel, how removal, out *wire.Outbox) {
	s.withdrawals.publishObject(o.id, out)
	s.handBacks.end(s.handBacks.byID[o.id], out) // what was sent before the removal comes before it
	at, below := o.location(), removal{unloaded: how.unloaded}
	if below.rows = s.settleRow(o, &how); s.observer != nil {
		s.observer.Remove(Object{o}, from)
	}
	if how.tellParent {
		if parent := o.place.foreignParent(); !parent.IsZero() {
			s.told(o)
			out.SendTo(parent, from, o.changing(do.Location{}, at))
		}
	}
	s.published(o)
	out.Send(s.audience(do.At(at), do.Children(o.id), o.owner(), o.ai), from, &wire.Deleted{
		DO: o.id, Version: o.version(), Location: at, Unloaded: how.unloaded && o.row() != nil,
	})
	s.loans.forget(o.loan())
	s.calls.objectGone(o, from, out)
	s.mail.objectGone(o, out)
	s.passes.stopAwaiting(o.id)
	if o.place != nil {
		s.leave(o, o.place, o.at, out)
	}
	delete(s.objects, o.id)
	if w := o.row(); w != nil {
		s.rows.retire(w)
		s.waits.awaitWord(o, below.rows, out)
	} else {
		s.inactives.recentlyDeleted.add(o.id, struct{}{}, s.now)
	}
	s.departures.objectGone(o.id, out)
	s.uniques.objectGone(o, out)
	s.waits.beginWord(o.id)
	if s.hasPlaces {
		s.paging.parentRemoved(o.id, out)
		s.awakeRows.removed(o)
		if how.tellParent && !how.asleep && o.class.comesWithZone && o.row() != nil {
			s.paging.lost(at, out)
		}
	}
	f := s.families[o.id]
	if f == nil {
		return
	}
	s.removeChildren(f, from, below, fateElsewhere(below.rows), out)
	f.parent = nil
}

// fateElsewhere returns what becomes of the rows below a removed object in other States. They must not go before its own row has.
func fateElsewhere(here wire.RowFate) wire.RowFate {
	if here == wire.RowsErased {
		return wire.RowsSwept
	}
	return here
}

// removeChildren deletes everything below the parent of f and empties the list of its children (rule 76). away is for the rows of other States.
func (s *State) removeChildren(f *family, from do.Channel, how removal, away wire.RowFate, out *wire.Outbox) {
	if f.away > 0 {
		out.SendTo(do.Children(f.id), from, &wire.DeleteChildren{Parent: f.id, Unloaded: how.unloaded, Rows: away})
	}
	for _, p := range slices.Clone(f.places) {
		for len(p.away) > 0 {
			s.unlist(p.away[len(p.away)-1])
		}
	}
	for _, c := range f.children() {
		s.remove(c, from, how, out)
	}
}

// deleteChildren deletes the children of an object and keeps the object. If the parent is in another State, this is its order to
// delete the children here (rules 75, 76). A child that the parent has not listed yet tells it, or the parent would list it after
// its deletion.
func (s *State) deleteChildren(m *wire.Message, b *wire.DeleteChildren, out *wire.Outbox) error {
	r := requestOf(m)
	f := s.families[b.Parent]
	if !s.mine(b.Parent) {
		if f == nil {
			return nil
		}
		awaited := s.participant.awaitedBelow(b.Parent)
		for _, c := range f.children() {
			if held, ok := awaited[c.id]; ok && !b.Unloaded {
				s.participant.deleteAfter(held, c, m.From)
				continue
			}
			s.remove(c, m.From, removal{tellParent: !c.entered, unloaded: b.Unloaded, rows: b.Rows}, out)
		}
		return nil
	}
	o := s.objects[b.Parent]
	if o == nil {
		return s.fail(r, wire.CodeNoObject, "", out)
	}
	if s.paging.paged(o.id) != nil {
		advice := "name them in DeleteZones or ResetZones"
		if o.persistent() { // the deletion of any other parent leaves the rows
			advice = "name them in DeleteZones, or delete the parent"
		}
		return s.fail(r, wire.CodeDenied, "most zones of a paged parent are not in memory: "+advice, out)
	}
	if s.paging.park(m, o.id, []do.Zone{0}, false, out) {
		return nil
	}
	if fate := s.deletion(); f != nil {
		s.removeChildren(f, m.From, removal{rows: fate}, fate, out)
	}
	s.done(r, o, out)
	return nil
}

// deletion is what becomes of the rows of children that the game deletes.
func (s *State) deletion() wire.RowFate {
	if s.hasPlaces {
		return wire.RowsErased
	}
	return wire.RowsStay
}

// deleteZones deletes the children of a parent in some zones, in the order of the zones and then of rule 109. If the parent is in
// another State, this is its order to delete the children here (rules 75, 76).
func (s *State) deleteZones(m *wire.Message, b *wire.DeleteZones, out *wire.Outbox) error {
	if !s.mine(b.Parent) {
		for _, p := range s.placesIn(b.Parent, b.Zones) {
			s.removeMembers(p, m.From, false, out)
		}
		return nil
	}
	r := requestOf(m)
	o := s.objects[b.Parent]
	switch {
	case o == nil:
		return s.fail(r, wire.CodeNoParent, "", out)
	case len(b.Zones) == 0:
		return s.fail(r, wire.CodeMalformed, "no zones", out)
	case s.paging.park(m, b.Parent, b.Zones, true, out):
		return nil
	}
	places := s.placesIn(b.Parent, b.Zones)
	if f := s.families[b.Parent]; f != nil && f.away > 0 {
		// This is also sent for zones without a listed child. A child that is on its way there tells the parent when it is deleted.
		out.SendTo(do.Children(b.Parent), m.From, &wire.DeleteZones{Parent: b.Parent, Zones: b.Zones})
	}
	for _, p := range places {
		for len(p.away) > 0 {
			s.unlist(p.away[len(p.away)-1])
		}
		s.removeMembers(p, m.From, true, out)
	}
	s.done(r, o, out)
	return nil
}

// removeMembers deletes the children of this State in a place. A child that the parent has not listed yet tells it, or the parent
// would list it after its deletion.
func (s *State) removeMembers(p *place, from do.Channel, ours bool, out *wire.Outbox) {
	for _, c := range slices.Clone(p.ordered()) {
		if s.objects[c.id] == c {
			s.remove(c, from, removal{tellParent: !ours && !c.entered, rows: wire.RowsErased}, out)
		}
	}
}

// deleteAIObjects deletes all objects that were given this AI explicitly. Objects that inherit it are deleted with their
// ancestor. If the message was sent to an object, only that is deleted, even if it inherits its AI (rule 50).
func (s *State) deleteAIObjects(m *wire.Message, b *wire.DeleteAIObjects, out *wire.Outbox) error {
	r := requestOf(m)
	if b.AI.IsZero() {
		return s.fail(r, wire.CodeMalformed, "no AI", out)
	}
	var found []*object
	one := false
	for _, to := range m.To {
		if to.Kind != do.KindObject || to == do.PartitionChannel(to.ID.Partition()) {
			continue
		}
		one = true
		if o := s.objects[to.ID]; o != nil && o.ai == b.AI {
			found = append(found, o)
		}
	}
	if !one {
		for _, o := range s.objects {
			if o.explicit && o.ai == b.AI {
				found = append(found, o)
			}
		}
		slices.SortFunc(found, func(a, b *object) int { return a.id.Compare(b.id) })
		s.waits.deadAIs.add(b.AI.ID, struct{}{}, s.now)
		s.restorer.dropAll(b.AI)
		delete(s.backlogs, b.AI)
		s.refuseCreations(b.AI, out)
		s.coordinator.aiGone(b.AI, out)
		s.participant.aiGone(b.AI)
	}
	for _, o := range found {
		// It may have been deleted with an ancestor.
		if s.objects[o.id] == o {
			s.remove(o, m.From, removal{tellParent: true}, out)
		}
	}
	if !one {
		s.aiGone(b.AI, out)
		s.note(b.AI.ID)
		delete(s.resting, b.AI)
		s.mail.aiGone(b.AI, out)
		delete(s.turns, b.AI)
		s.departures.forget(b.AI)
	}
	s.done(r, nil, out)
	return nil
}

// refuseCreations refuses waiting messages that would give an object to an AI that is gone. The object would be created after the
// order to delete those of this AI.
func (s *State) refuseCreations(ai do.Channel, out *wire.Outbox) {
	for _, id := range slices.SortedFunc(maps.Keys(s.waits.lines), do.ID.Compare) {
		p := s.waits.blockOf(id)
		s.waits.removeIf(id, func(m *wire.Message) bool { // first, or the end of the block would let them through
			if !givesAI(m.Body, ai) || p != nil && p.move != nil && p.move.message.Body == m.Body {
				return false
			}
			_ = s.fail(requestOf(m), wire.CodeGone, "", out)
			return true
		})
		if p != nil && p.move != nil && givesAI(p.move.message.Body, ai) {
			s.moves.decided(p.move, &wire.Failed{Code: wire.CodeGone}, out)
		} else if p != nil && p.held != nil && givesAI(p.held.message.Body, ai) {
			p.held.late = true
		}
	}
}

// givesAI reports whether a message makes ai the AI of an object, new or existing.
func givesAI(b wire.Body, ai do.Channel) bool {
	switch b := b.(type) {
	case *wire.Create:
		return b.AI == ai
	case *wire.Activate:
		return b.AI == ai
	case *wire.ClaimObject:
		return b.AI == ai
	case *wire.SetAI:
		return b.AI == ai && !b.Inherit
	case *wire.Bundle:
		return slices.ContainsFunc(b.Ops, func(op wire.Op) bool { return op.Kind == wire.OpCreate && op.AI == ai })
	}
	return false
}

// erasure is a DeleteDisk on its way. Until it is done its object is blocked.
type erasure struct {
	state   *State // of the object
	block   *block
	message wire.Message
	again   bool // it was sent before, with an unknown outcome
}

// deleteDisk deletes an object's row, behind the writes that are on their way to it.
func (s *State) deleteDisk(m *wire.Message, b *wire.DeleteDisk, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	switch {
	case s.cfg.NoDatabase || b.DO.IsZero() || !s.mine(b.DO) || o == nil && s.inactives.recentlyDeleted.has(b.DO, s.now):
		return s.fail(r, wire.CodeNoObject, "", out)
	case o != nil && o.row() == nil:
		return s.fail(r, wire.CodeNotDB, errNoRow.Error(), out)
	}
	e := &erasure{state: s, message: *m, again: s.images.unsure[b.DO] != nil}
	e.block = &block{ids: []do.ID{b.DO}, erase: e}
	s.waits.block(e.block)
	s.rows.catchUp(s.rows.all[b.DO])
	if w := s.rows.all[b.DO]; w != nil && w.pending() {
		e.block.until = untilDrained
		s.rows.hurry(w)
		return nil
	}
	e.ask(out)
	return nil
}

func (e *erasure) ask(out *wire.Outbox) {
	s := e.state
	e.block.until = untilWritten
	id := e.block.ids[0]
	s.note(id)
	out.SendTo(database, s.self, &wire.DBDelete{
		Context: s.requests.ask(&dbRequest{block: e.block}), DO: id, Epoch: s.cfg.Epoch,
		Notes: s.causes.explain(&e.message, id, s.objects[id]),
	})
}

// done is called when the row is gone. The object stays in memory, without a row; location, AI and owner are told (rule 136).
func (e *erasure) done(out *wire.Outbox) {
	s := e.state
	id := e.block.ids[0]
	o := s.objects[id]
	if o == nil {
		s.inactives.recentlyDeleted.add(id, struct{}{}, s.now)
	} else if o.row() != nil {
		s.rows.detach(o)
		s.note(id)
		out.Send(s.audience(do.At(o.location()), o.ai, o.owner()), e.message.From, &wire.DeleteDisk{DO: id})
	}
	s.done(requestOf(&e.message), o, out)
	s.release(e.block)
}

// refused answers that the row is still there. If the outcome is unknown the row is deleted again, and found deleted if it was.
func (e *erasure) refused(code wire.Code, text string, out *wire.Outbox) {
	switch {
	case code == wire.CodeNoObject && e.again:
		e.done(out)
		return
	case unanswered(code):
		e.again = true
		e.ask(out)
		return
	case code == wire.CodeAway, e.again && code != wire.CodeEpoch:
		code = wire.CodeUnknown
	}
	e.fail(code, text, out)
}

func (e *erasure) fail(code wire.Code, text string, out *wire.Outbox) {
	_ = e.state.fail(requestOf(&e.message), code, text, out)
	e.state.release(e.block)
}
