package aicore

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// An object that inherits its AI is run by the AI of its parent. But a move shows here at once, and the change of AI
// only when the State reports it. In between, this process runs an object in a place of which it sees nothing, so
// every check of the surroundings would pass. The same goes for an object whose parent has gone to another AI, for
// one that has come here ahead of its parent, and for a persistent one that is created below another AI's parent.
//
// Such an object is in transit, together with the descendants that inherit their AI from it:
//
//   - Its calls, events, reviews, inputs and timers wait in their lines (line.go). Afterwards they run here if the
//     object has stayed, and otherwise go to the new AI or end with the object.
//   - Ticks do not find it.
//   - Any other handler that looks into its new place, or sets one of its stored latest fields, is undone, and runs
//     again after the transit.
//
// Entries do not say whether an AI is inherited. Unless this process knows that it is not, the transit begins, and the
// State is asked.

const (
	// transitAskEvery is how often the questions about a transit are repeated, since a failover may lose them.
	transitAskEvery = time.Second
	// transitRounds is after how many such rounds an object stays here, if the State has nothing more to say.
	transitRounds = 5
)

// transits finds out which AI runs an object that has moved, and holds its handlers back meanwhile.
type transits struct {
	*env
	link *clusterLink
	view *zoneView

	byParent index[do.ID] // the objects that are in transit by themselves
}

// residence is what an AI knows about the right to run an object below its present parent.
type residence struct {
	tracked bool     // this side runs the object, and has looked at its parent
	settled bool     // it goes on running the object below parent, whoever runs that
	parent  do.ID    // with settled
	transit *transit // nil: the object is not in transit by itself, though it may be with an ancestor
	tenure  *tenure  // nil: it has no OnRunHere

	contestedUntil int64 // until when writes of its previous AI may still be applied
}

// transit is the time until it is known which AI runs an object.
type transit struct {
	loop.Gate // is open when the transit is over

	transits *transits
	o        *Object
	parent   do.ID // the key in transits.byParent
	timer    *loop.Timer
	requests []uint32 // the contexts of its open questions
	rounds   int      // of questions, since the object has had no open move
	released bool     // it is part of a release, which ends it if the object stays
}

// TransitQuestion is the request for the AI of an object in transit, or of its parent.
type TransitQuestion struct {
	t     *transit
	about do.ID
}

// check is called when an object may have another parent or another AI.
func (ts *transits) check(o *Object) {
	r := &o.residence
	if !o.Runs {
		r.transit.end()
		r.tenure.stopTimers()
		*r = residence{}
		return
	}
	if r.transit != nil && r.transit.released {
		return
	}
	if !r.tracked {
		// A new persistent object has its creator as its AI only until it inherits that of its parent.
		arriving := o.Creating != nil && !o.At.IsZero()
		r.tracked, r.settled, r.parent = true, !arriving, o.ConfirmedLocation().Parent
	}

	parent := o.At.Parent
	switch {
	case r.settled && r.parent == parent:
		r.transit.end()
	case o.OwnAI, ts.runs(parent):
		ts.stay(o)
	case r.transit == nil:
		ts.begin(o)
	case r.transit.parent != parent:
		ts.byParent.remove(r.transit.parent, o)
		ts.byParent.add(parent, o)
		r.transit.parent = parent
	}
}

// stay notes that this side goes on running the object below its present parent.
func (ts *transits) stay(o *Object) {
	o.residence.settled = true
	o.residence.parent = o.At.Parent
	o.residence.transit.end()
}

func (ts *transits) begin(o *Object) {
	t := &transit{transits: ts, o: o, parent: o.At.Parent}
	o.residence.transit = t
	ts.byParent.add(t.parent, o)
	t.timer = ts.Timers.After(0, t.ask) // not at once: the move may be undone, or the news be in the same batch

	if a := ts.running(); a != nil {
		a.movedAway = true
		a.movedTo = t.parent
	}
}

// end lets the handlers go on that have waited for the transit. t may be nil.
func (t *transit) end() {
	if t == nil {
		return
	}
	t.o.residence.transit = nil
	t.transits.byParent.remove(t.parent, t.o)
	t.transits.Timers.Stop(t.timer)
	t.forgetQuestions()
	t.Open(&t.transits.Scheduler)
}

func (t *transit) forgetQuestions() {
	for _, context := range t.requests {
		t.transits.Requests.Remove(context)
	}
	t.requests = nil
}

// ask asks for the two reasons why an object keeps its AI: that is not inherited, or the parent does not exist.
func (t *transit) ask() {
	o := t.o
	if o.moving.count == 0 && o.Creating == nil && o.Doubt == nil {
		t.rounds++
	}
	if t.rounds > transitRounds {
		t.transits.stay(o)
		return
	}

	t.forgetQuestions()
	for _, id := range []do.ID{o.ID, t.parent} {
		if !id.IsZero() {
			context := t.transits.Requests.Add(&TransitQuestion{t, id})
			t.requests = append(t.requests, context)
			t.transits.link.AskAI(context, id)
		}
	}
	t.timer = t.transits.Timers.After(transitAskEvery, t.ask)
}

// Answered takes the State's answer.
func (q *TransitQuestion) Answered(b *wire.GetAIResp) {
	if o := q.t.o; q.about == o.ID && !b.Inherited {
		q.t.transits.keepsAI(o)
	}
}

// Refused takes the reason why the State has no answer.
func (q *TransitQuestion) Refused(code wire.Code) {
	o := q.t.o
	if code == wire.CodeNoObject && q.about == o.At.Parent && q.t.transits.Objects[q.about] == nil {
		q.t.transits.stay(o)
	}
}

// keepsAI is called when this side learns that it is the object's own AI, and not that of its parent.
func (ts *transits) keepsAI(o *Object) {
	o.OwnAI = true
	ts.check(o)
}

// beginsToInherit is called when the State says that the object's AI, which is this side, is inherited from now on.
func (ts *transits) beginsToInherit(o *Object) {
	o.OwnAI = false
	ts.unsettle(o)
}

// unsettle stops relying on what was known about the object's parent.
func (ts *transits) unsettle(o *Object) {
	ts.check(o)
	o.residence.settled = false
	ts.check(o)
}

// handedOver is called when this side has stopped running the object, whose children may follow it.
func (ts *transits) handedOver(o *Object) {
	o.OwnAI = false
	ts.check(o)

	var children []*Object
	for _, byZone := range ts.places[o.ID] {
		for _, set := range byZone {
			for child := range set {
				children = append(children, child)
			}
		}
	}
	for _, child := range sortByID(children) {
		ts.unsettle(child)
	}
}

// takenOver is called when this side has begun to run the object, whose children then stay with it.
func (ts *transits) takenOver(o *Object) {
	if waiting := ts.byParent[o.ID]; waiting != nil {
		for _, child := range waiting.Sorted() {
			ts.check(child)
		}
	}
}

// mayHaveOvertaken is called when an object has come to this AI, perhaps by inheritance. What a ship carries can arrive
// before the ship if they are in different shards, and is then in transit until that is here. The children of a
// well-known object are not: maps do not travel, and many games give each object on a map an AI of its own.
func (ts *transits) mayHaveOvertaken(o *Object) {
	parent, shards := o.At.Parent, &ts.link.Shards
	if !parent.IsZero() && !parent.IsWellKnown() && shards.Of(parent) != shards.Of(o.ID) {
		ts.unsettle(o)
	}
}

// of returns the transit of the object, or of an ancestor whose AI it may inherit, or nil. o may be nil.
func (ts *transits) of(o *Object) *transit {
	if o == nil || len(ts.byParent) == 0 {
		return nil
	}

	for range len(ts.Objects) { // own moves may have made a cycle, which the State will refuse
		if o == nil || !o.Runs {
			return nil
		}
		if t := o.residence.transit; t != nil || o.OwnAI {
			return t
		}
		o = ts.Objects[o.At.Parent]
	}
	return nil
}

// hideFromTick reports whether the object is in transit, and the running handler is a tick, which cannot wait.
func (ts *transits) hideFromTick(o *Object) bool { return len(ts.byParent) > 0 && ts.meetsTick(o) }

// meetsTick is the rare part of hideFromTick, which is inlined without it.
func (ts *transits) meetsTick(o *Object) bool {
	a := ts.running()
	return a != nil && a.tick != nil && ts.of(o) != nil
}

// wentToAnotherAI reports whether this side has run the object, and has lost it to another AI.
func (o *Object) wentToAnotherAI() bool { return o.RanBefore && !o.Runs && !o.RanAtEnd }

// holdBack keeps a handler that has waited for something else from continuing while its object is in transit,
// and reports whether it does. The handler that has moved the object goes on, and so does one whose transaction may be
// what the move waits for.
func (ts *transits) holdBack(r loop.Runnable) bool {
	if len(ts.byParent) == 0 || r.Resumes() == nil {
		return false
	}
	a := handlerAt(r.Resumes())
	if a == nil || a.movedAway || a.AwaitsTransaction || a.turn != nil {
		return false
	}

	t := ts.of(a.Object)
	if t != nil {
		t.Add(r)
	}
	return t != nil
}

// transitError returns the error of a handler that cannot act here, because an object is going or has gone to another
// AI. It can run again after until, unless that is nil.
func transitError(until *transit, err error) error {
	return &retryError{cause: retryTransit, err: err, until: until}
}

// isTransit reports whether an error is a transitError. That is no fault of the game, and is not logged.
func isTransit(err error) bool {
	e, ok := errors.AsType[*retryError](err)
	return ok && e.cause == retryTransit
}

// lookAbroad is called when the running handler lists what is below a parent. If that is another AI's, and the handler
// looks there because of an object that is going or has gone there, it would take the place for empty.
func (ts *transits) lookAbroad(parent do.ID) {
	a := ts.running()
	if a == nil || (len(ts.byParent) == 0 && !a.waited) || ts.runs(parent) {
		return
	}

	if a.movedAway && a.movedTo == parent {
		ts.refuseBlindLook(a, parent)
		return
	}
	if a.ranObject && !a.movedAway && a.Object.wentToAnotherAI() {
		ts.fail(a, nil)
		return
	}

	if t := ts.usedBy(a, parent); t != nil && (a.repeatable() || !ts.view.watchesZonesOf(parent)) {
		ts.fail(a, t)
	}
}

// missParent is called when the running handler does not find an object, which may be the new parent of one in transit.
func (ts *transits) missParent(id do.ID) {
	a := ts.running()
	if a == nil || len(ts.byParent) == 0 || a.movedAway || !a.repeatable() {
		return
	}
	if t := ts.usedBy(a, id); t != nil {
		ts.fail(a, t)
	}
}

// usedBy returns the transit of one of the handler's objects that has a certain parent, or nil.
func (ts *transits) usedBy(a *Handler, parent do.ID) *transit {
	var first *Object
	for o := range ts.byParent[parent] {
		if a.uses(o) && (first == nil || o.ID.Compare(first.ID) < 0) {
			first = o
		}
	}
	if first == nil {
		return nil
	}
	return first.residence.transit
}

// fail undoes the running handler, whatever it returns.
func (ts *transits) fail(a *Handler, until *transit) {
	_ = a.Abort(fmt.Errorf("repository: %w", transitError(until, errHandedOver)))
}

// checkLatest refuses a transaction that sets a stored latest field of an object that an earlier one has put
// in transit. The set would arrive behind the change of AI, and latest values have no conflicts. So the new
// AI could go on with the old value, which the handler may have paid out. A lone set pays nothing, and is let through
// if the handler would otherwise fail.
func (ts *transits) checkLatest(a *Handler) error {
	if len(ts.byParent) == 0 {
		return nil
	}
	if len(a.ops) == 1 && len(a.ops[0].Old) == 1 && !a.repeatable() {
		return nil
	}

	for i := range a.ops {
		p := &a.ops[i]
		if !slices.ContainsFunc(p.Old, isStoredLatest) {
			continue
		}

		if t := ts.of(p.Object); t != nil && !a.sendsAway(t.o) {
			return fmt.Errorf("repository: save %s: %w", p.Object, transitError(t, errHandedOver))
		}
	}
	return nil
}

// setsFirst serves the same purpose within one transaction. It moves the sets of an object in transit in front
// of the first move, if one of them has a stored latest field. The object's next AI then gets the values in its entry.
func (ts *transits) setsFirst(ops []Op) []Op {
	if len(ts.byParent) == 0 {
		return ops
	}

	first := slices.IndexFunc(ops, func(p Op) bool { return p.Kind == OpMove })
	if first < 0 {
		return ops
	}

	early := map[*Object]bool{}
	for _, p := range ops[first:] {
		if slices.ContainsFunc(p.Old, isStoredLatest) && ts.of(p.Object) != nil {
			early[p.Object] = true
		}
	}
	for _, p := range ops[first:] {
		if p.Kind == OpCreate { // no set can precede that
			delete(early, p.Object)
		}
	}

	var sets, rest []Op
	for _, p := range ops[first:] {
		if early[p.Object] && (p.Kind == OpSet || p.Kind == OpUnset) {
			sets = append(sets, p)
		} else {
			rest = append(rest, p)
		}
	}
	return slices.Concat(ops[:first], sets, rest)
}

func isStoredLatest(x repository.OldValue) bool {
	return x.Field.Keywords.Has(fields.DB) && x.Field.Keywords.Has(fields.Latest)
}

// sendsAway reports whether the handler's present transaction moves or creates an object.
func (a *Handler) sendsAway(o *Object) bool {
	return slices.ContainsFunc(a.ops, func(p Op) bool {
		return p.Object == o && (p.Kind == OpMove || p.Kind == OpCreate)
	})
}

// refuseBlindLook fails a handler that looks around in the place to which it has just moved an object, if this process
// sees nothing there.
func (ts *transits) refuseBlindLook(a *Handler, parent do.ID) {
	if ts.view.watchesZonesOf(parent) {
		return
	}

	_ = a.Abort(Mistake("the handler has moved an object below a parent that this process does not run, and then "+
		"looks around there%s, where In and Near find nothing. Look before the move, or in OnRunHere, which the "+
		"object's next AI runs", atGameLine()))
}

// checkLatestAbroad refuses a change of a stored latest field of an object that another process runs. Such a field has
// no conflicts, so a change by that process would overwrite it.
func (a *Handler) checkLatestAbroad() error {
	for i := range a.ops {
		p := &a.ops[i]
		if len(p.Old) == 0 || !p.Object.hasOtherAI() {
			continue
		}

		for _, old := range p.Old {
			if err := a.CheckLatest(old.Field); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasOtherAI reports whether another process may be the AI of the object.
func (o *Object) hasOtherAI() bool {
	return !o.Runs && !o.Gone && o.Creating == nil && (!o.Owned || !o.AI.IsZero())
}

// CheckLatest fails a handler that changes a stored latest field without being its object's AI.
// Games want a position to be overwritten.
func (a *Handler) CheckLatest(f *do.Field) error {
	if !isStoredLatest(repository.OldValue{Field: f}) || f.Keywords.Has(fields.Position) {
		return nil
	}

	return a.Abort(Mistake("the handler changes %s of an object or row that this process does not run. That field is "+
		"latest, so the object's AI could overwrite the change without a conflict. Remove latest from the field "+
		"(save= works without it), or send the object a message", f))
}
