package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/rights"
	"github.com/otpd/otpd/wire"
)

// withdrawals has a transaction withdraw the rights of clients before it shows them anything else. The steps are still
// applied in their order, but values and entries are published only after the last withdrawal. An event keeps its
// place, because it reaches those who see its object when the game sends it. withdrawnfirst.go has the order between
// States, and "Withdrawals come first" in docs/development/consistency.md the rules.
type withdrawals struct {
	state    *State
	present  *publication                  // of the transaction that is being applied; nil if nothing has to wait
	barriers map[uint32]func(*wire.Outbox) // see afterAgents
}

// publication is what a transaction has yet to publish.
type publication struct {
	state  *State
	ops    []wire.Op
	writer do.Channel
	steps  []int // of the withdrawals in this State, ascending
	at     int   // the step that is being applied
	until  int   // the last step for which values and entries wait

	// foreign is the first step of an object that withdraws a right in another State, or len(ops). If there is one,
	// everything waits for the coordinator.
	foreign  int
	imagedIn do.ID // the object whose image has the part while it waits

	losers fields.Relation // who may lose sight of an object. Only an ejection takes it from its owner

	lastSet  map[do.ID]int // the last step that changes a value of each object
	withheld []*withheld   // in the order of their first steps
	events   []*wire.Op    // in their order; nil in place of one that has been sent ahead
}

// withheld is what the viewers of an object have not been told.
type withheld struct {
	of     *publication
	id     do.ID
	values fields.Map
	to     fields.Relation // of values
	knows  do.Channel      // as in fieldSets.announce

	enters   bool // its entry is due
	inherits bool // it has moved, and takes the AI of its parent when its values are out

	events []int // the places in publication.events of its events that wait
	hushed bool  // one of them follows a withdrawal in another State
}

func (p *publication) waitsForOthers() bool { return p.foreign < len(p.ops) }

// withdraws reports whether a step can end a client's view of something. It compares with the objects as they are
// before the transaction.
func (w *world) withdraws(op *wire.Op) bool {
	if op.IsEjection() {
		return w.mine(op.DO)
	}

	o := w.objects[op.DO]
	if o == nil {
		return false
	}

	switch op.Kind {
	case wire.OpMove:
		return !op.Final && o.place != nil && op.Location != o.location()
	case wire.OpDelete, wire.OpLeave:
		return w.holdsPlayer(o)
	case wire.OpSet, wire.OpUnset:
		return o.class.Marks().Any(rights.Words) && o.narrows(op)
	default:
		return false
	}
}

// holdsPlayer reports whether a client owns the object, or one of its descendants in this State.
func (w *world) holdsPlayer(o *object) bool {
	if rights.Owner(o.owner()) {
		return true
	}

	f := w.families[o.id]
	return f != nil && slices.ContainsFunc(f.places, func(p *place) bool {
		return slices.ContainsFunc(p.members, w.holdsPlayer)
	})
}

// narrows reports whether a set or unset takes a right away.
func (o *object) narrows(op *wire.Op) bool {
	set := op.Fields
	if op.Kind == wire.OpSet {
		set = o.class.parts(set)
	}

	for f, value := range fieldset.Entries(o.class.Class, set) {
		if f != nil && f.Stored() && rights.Narrows(f, o.value(f.Slot), value, o.owner()) {
			return true
		}
	}
	return false
}

// begin is called before the checked steps of a transaction are applied. elsewhere has its objects that withdraw rights
// in other States. The caller calls step before each step, and end after the last.
func (ws *withdrawals) begin(ops []wire.Op, writer do.Channel, elsewhere []do.ID) {
	s := ws.state
	alone := len(ops) < 2 || (len(ops) == 2 && ops[1].Kind == wire.OpReply)
	if (alone && len(elsewhere) == 0) || writer.Kind == do.KindSession {
		return
	}

	var steps []int
	for i := range ops {
		if s.withdraws(&ops[i]) {
			steps = append(steps, i)
		}
	}
	if len(steps) == 0 && len(elsewhere) == 0 {
		return
	}

	p := &publication{state: s, ops: ops, writer: writer, steps: steps, foreign: len(ops), lastSet: map[do.ID]int{}}
	if len(steps) > 0 {
		p.until = steps[len(steps)-1]
	}
	if len(elsewhere) > 0 { // the steps that a promoted standby has inherited include none of other States
		p.foreign = max(0, slices.IndexFunc(ops, func(op wire.Op) bool { return slices.Contains(elsewhere, op.DO) }))
	}
	p.losers = fields.Views
	inherited := len(elsewhere) > 0 && !slices.ContainsFunc(ops, s.isForeign)
	if inherited || slices.ContainsFunc(ops, func(op wire.Op) bool { return op.IsEjection() }) {
		p.losers |= fields.Owns
	}
	for i := range ops {
		if ops[i].Kind == wire.OpSet || ops[i].Kind == wire.OpUnset {
			p.lastSet[ops[i].DO] = i
		}
	}
	ws.present = p
}

// step is called before a step is applied.
func (ws *withdrawals) step(i int, out *wire.Outbox) {
	s, p := ws.state, ws.present
	if p == nil {
		return
	}

	op := &p.ops[i]
	p.at = i
	if !p.waitsForOthers() && (i > p.until || op.Kind == wire.OpReply) {
		ws.end(out)
		return
	}
	if op.Kind == wire.OpReply || op.IsEjection() || !s.mine(op.DO) {
		return
	}

	// The events of an object that is shown only for a moment must not miss that moment.
	if h := s.withheld[op.DO]; h != nil && len(h.events) > 0 && !h.hushed && p.withdrawsNow() {
		ws.publishObject(op.DO, out)
	}
	if p.onlyDeletionFollows() {
		ws.publishObject(op.DO, out)
	} else if s.withheld[op.DO] == nil {
		s.withheld[op.DO] = &withheld{of: p, id: op.DO}
		p.withheld = append(p.withheld, s.withheld[op.DO])
	}
}

func (p *publication) withdrawsNow() bool {
	_, is := slices.BinarySearch(p.steps, p.at)
	return is
}

// onlyDeletionFollows reports whether the only withdrawal that is left is the deletion of the present step's object,
// or of an ancestor. The object's viewers may have its last values.
func (p *publication) onlyDeletionFollows() bool {
	next, _ := slices.BinarySearch(p.steps, p.at)
	if p.waitsForOthers() || next != len(p.steps)-1 {
		return false
	}

	last := &p.ops[p.steps[next]]
	if last.Kind != wire.OpDelete && last.Kind != wire.OpLeave {
		return false
	}

	for o := p.state.objects[p.ops[p.at].DO]; o != nil; o = p.state.objects[o.location().Parent] {
		if o.id == last.DO {
			return true
		}
	}
	return false
}

// eject does a step that is an ejection.
func (ws *withdrawals) eject(op *wire.Op, out *wire.Outbox) {
	out.SendTo(op.Caller, do.ObjectChannel(op.DO), op.EjectionOrder())
}

// keepValues keeps the values of a stored set that must wait, and returns those to announce now, or nil. The latter are
// the fields that give rights.
func (h *withheld) keepValues(o *object, set fields.Map, c checked, knows do.Channel) (fields.Map, checked) {
	p, waiting := h.of, h.values.Len() > 0
	isLast := p.at == p.until && p.withdrawsNow() && !p.waitsForOthers()
	if !hasValue(o.class, set) || c.skips > 0 || (!waiting && (isLast || !c.to.Any(p.losers))) {
		return set, c
	}

	if waiting || c.any.Any(rights.Words) {
		set = o.class.parts(set)
		h.values = o.class.parts(h.values)
	}
	isRight := func(n fields.Number) bool { return o.class.Field(n).Keywords.Any(rights.Words) }
	h.values = fields.Merge(h.values, set.Filter(func(n fields.Number) bool { return !isRight(n) }))
	h.to |= c.to & fields.Runs
	h.knows = knows
	p.noteImage()

	if set = set.Filter(isRight); set.Len() == 0 {
		return nil, c
	}
	return set, describe(o.class, set, c.to&fields.Runs)
}

// hasValue reports whether a set has more than events.
func hasValue(k *class, set fields.Map) bool {
	return changesObject(k, &wire.Op{Kind: wire.OpSet, Fields: set})
}

// describe returns what announce needs to know of a part of a checked set. It goes to the relations to as well.
func describe(k *class, set fields.Map, to fields.Relation) checked {
	c := checked{latest: true, to: to}
	for f, value := range fieldset.Entries(k.Class, set) {
		c.n++
		c.found = append(c.found, found{f, value})
		c.any |= f.Keywords
		c.to |= fieldset.Audience(f)
		c.latest = c.latest && f.Keywords.Has(fields.Latest)
	}
	return c
}

// keepEntry notes that the object's entry is due. It has to wait for the object's later values, or it would show the
// old ones to a new viewer.
func (h *withheld) keepEntry() {
	h.enters = true
	h.of.noteImage()
	h.of.until = max(h.of.until, h.of.lastSet[h.id])
}

// keepsEvent reports whether a step is an event that has to wait. It is then applied later.
func (ws *withdrawals) keepsEvent(o *object, op *wire.Op) bool {
	h := ws.state.withheld[op.DO]
	if h == nil || hasValue(o.class, op.Fields) {
		return false
	}

	p := h.of
	precedesWithdrawal := p.at < p.foreign && (p.waitsForOthers() || p.at < p.steps[len(p.steps)-1])
	if precedesWithdrawal && !h.enters && len(h.events) == 0 {
		return false
	}

	h.events = append(h.events, len(p.events))
	h.hushed = p.at > p.foreign
	p.events = append(p.events, op)
	return true
}

// keepsAI reports whether an object that is about to move keeps its AI for now. The next one would get the values
// twice otherwise: in its entry, and when they are published.
func (ws *withdrawals) keepsAI(o *object) bool {
	h := ws.state.withheld[o.id]
	if h != nil && !h.of.waitsForOthers() {
		h.inherits = true
	}
	return h != nil && h.inherits
}

// end publishes what the transaction has withheld. If that has to wait for other States, end returns it instead, and
// the caller passes it to publish later.
func (ws *withdrawals) end(out *wire.Outbox) *publication {
	p := ws.present
	ws.present = nil
	if p == nil || p.waitsForOthers() {
		return p
	}

	ws.publish(p, out)
	return nil
}

// publish publishes all that is withheld of a transaction.
func (ws *withdrawals) publish(p *publication, out *wire.Outbox) {
	for _, h := range p.withheld {
		if ws.state.withheld[h.id] == h {
			ws.release(h, out)
		}
	}
	ws.sendEvents(p, p.events, out)
}

// publishObject publishes what is withheld of one object, if anything.
func (ws *withdrawals) publishObject(id do.ID, out *wire.Outbox) {
	h := ws.state.withheld[id]
	if h == nil {
		return
	}

	ws.release(h, out)
	own := make([]*wire.Op, len(h.events))
	for i, at := range h.events {
		own[i], h.of.events[at] = h.of.events[at], nil
	}
	ws.sendEvents(h.of, own, out)
	h.of.noteImage()
}

// release publishes the values of an object, and then its entry.
func (ws *withdrawals) release(h *withheld, out *wire.Outbox) {
	s := ws.state
	delete(s.withheld, h.id)
	o := s.objects[h.id]
	if o == nil {
		return
	}

	if h.values.Len() > 0 {
		s.sets.announce(o, h.values, describe(o.class, h.values, h.to), h.of.writer, h.knows, out)
	}
	if h.inherits {
		s.inheritAfterMove(o, h.of.writer, out)
	}
	if h.enters && o.entered {
		s.enter(o, out)
	}
}

func (ws *withdrawals) sendEvents(p *publication, events []*wire.Op, out *wire.Outbox) {
	s := ws.state
	for _, op := range events {
		if op == nil {
			continue
		}
		if o := s.objects[op.DO]; o != nil {
			s.bundles.doStep(op, o, false, p.writer, nil, out)
		}
	}
}

// noteImage is called when the image of a part that waits for other States changes.
func (p *publication) noteImage() {
	if !p.imagedIn.IsZero() {
		p.state.note(p.imagedIn)
	}
}
