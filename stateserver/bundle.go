package stateserver

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// bundles checks and applies bundles.
type bundles struct {
	state *State // does the steps

	// Memory that is used again.
	writers []*rowWriter // of the bundle that is being done
	before  []int32      // see stepsBefore
	lives   []int32      // see livesBefore
}

// handle applies all that a handler did, or nothing of it: sets, events, moves, creations, deletions, and the reply to the call that it
// served, which is sent after the effects of the steps before it. All steps are checked first.
func (bs *bundles) handle(m *wire.Message, b *wire.Bundle, out *wire.Outbox) error {
	s := bs.state
	r := requestOf(m)
	if s.refusals.dooms(m.From, b.After, s.waits.lines) {
		return s.fail(r, wire.CodeConflict, wire.EarlierRefused, out)
	}
	for i := 0; i < len(b.Ops) && m.From.Kind == do.KindSession; i++ {
		if s.sets.hasLateInputs(s.objects[b.Ops[i].DO], m.From, b.Ops[i].Fields) {
			return s.fail(r, wire.CodeDenied, lateInputs, out)
		}
	}
	asked := *m // participants apply the patches when they hold the objects
	b, refusal := s.wholeBundle(b)
	if m.Body = b; refusal != nil {
		return s.failWith(r, refusal, out)
	}
	d, refusal := bs.check(b, m.From)
	if d.unknown != wire.AnyClass {
		return s.unknownClass(m, d.unknown, r, out)
	}
	if refusal == nil && d.review && m.From.Kind == do.KindSession {
		refusal = refused(wire.CodeDenied, "a field with review is set by itself")
	}
	if refusal == nil {
		_, refusal = s.confirms(b)
	}
	if refusal == nil {
		refusal = s.mayKeep(b.Ops...)
	}
	if refusal == nil && (d.elsewhere || len(b.Rows) > 0 || d.takesOut() || d.storesBesidesUnique()) {
		return s.coordinator.begin(&asked, out)
	}
	if refusal == nil && len(d.moves) > 0 {
		if waits := s.loans.holdMoves(&asked, nil, b.Ops, out); waits {
			return nil
		}
	}
	if refusal == nil && len(d.grids) > 0 {
		var waits bool
		if refusal, waits = s.grids.admit(&asked, nil, d.grids); waits {
			return nil
		}
	}
	if refusal == nil && d.unique != nil {
		if refusal, _, _ = s.moves.checkHere(d.moves); refusal == nil {
			s.uniques.hold(m, d.unique, d.uniqueFields, out)
			return nil
		}
	}
	if refusal == nil {
		var waits bool
		if refusal, waits = s.moves.mayCome(m, nil, out, d.moves...); waits {
			return nil
		}
	}
	if refusal != nil {
		return s.failWith(r, refusal, out)
	}
	bs.apply(m, b, nil, out)
	return nil
}

// apply does the steps of a checked bundle. What it sets of written, which may be nil, is in the database already.
func (bs *bundles) apply(m *wire.Message, b *wire.Bundle, written *object, out *wire.Outbox) {
	s := bs.state
	s.handles(m.From, b)
	writers := bs.writers[:0]
	postponements := s.rows.postponements
	about := s.objects[b.DO]
	confirms, _ := s.confirms(b)
	ops := s.hideFirst(b.Ops)
	calls, passes := s.calls.take(ops), passing(ops)
	s.withdrawals.begin(ops, m.From, nil)
	for i := range ops {
		s.withdrawals.step(i, out)
		if ops[i].Kind == wire.OpReply && confirms && len(calls) == 1 { // it follows below
			continue
		}
		if ops[i].Kind == wire.OpReply {
			s.calls.reply(calls[0], &ops[i], nil, out)
			calls = calls[1:]
			continue
		}
		if w := bs.doStep(&ops[i], s.objects[ops[i].DO], passes != nil && passes[i], m.From, written, out); w != nil {
			writers = append(writers, w)
		}
	}
	s.sets.leaving = nil
	s.withdrawals.end(out)
	writers = s.rows.tieAll(writers)
	s.rows.bind(writers, postponements)
	bs.writers = writers
	if confirms {
		s.calls.reply(calls[0], &b.Ops[len(b.Ops)-1], writers, out)
	}
	r, others := requestOf(m), s.changedBy(b, true)
	if o := s.objects[b.DO]; o != nil {
		about = o
	}
	if b.Durable { // also what was set of it before
		about = cmp.Or(about, new(object)) // the bundle may have created and deleted it
		s.rows.commit(&commit{request: r, version: about.version(), others: others}, out, append(writers, about.row())...)
		return
	}
	s.doneWith(r, about, others, out)
}

// changedBy lists the objects here of which a bundle has changed something, with their versions. By these its writer can tell what others
// set before the bundle from what they set later. With others, the bundle's DO is left out: its version is in the answer itself.
func (w *world) changedBy(b *wire.Bundle, others bool) (list []wire.Applied) {
	for i := range b.Ops {
		op := &b.Ops[i]
		o := w.objects[op.DO]
		if o == nil || op.Kind != wire.OpSet && op.Kind != wire.OpUnset || others && op.DO == b.DO {
			continue
		}
		if n := len(list); n == 0 || list[n-1].DO != op.DO {
			list = append(list, wire.Applied{DO: op.DO, Version: o.version()})
		}
	}
	return list
}

// doStep does a step on o, and returns the writer of its row if the step sets fields. With onward, a later step moves the object
// again.
func (bs *bundles) doStep(op *wire.Op, o *object, onward bool, from do.Channel, written *object, out *wire.Outbox) *rowWriter {
	s := bs.state
	switch op.Kind {
	case wire.OpSet:
		if len(s.withheld) > 0 && s.withdrawals.keepsEvent(o, op) {
			return nil
		}

		set := op.Fields
		c, _, _ := s.sets.check(o.class, set)
		if c.molecular {
			set = o.class.parts(set)
			c, _, _ = s.sets.check(o.class, set)
		}
		o.holdEvent(op, out)
		s.tellSecrecy(o, op, out)
		s.sets.apply(o, set, c, from, o != written, out)
		return o.row()
	case wire.OpUnset:
		if op.IsEjection() {
			s.withdrawals.eject(op, out)
			return nil
		}

		set, c, _, _ := unsetting(o.class, op.Fields.Numbers())
		s.sets.unset(o, set, c, from, true, out)
		return o.row()
	case wire.OpMove:
		if op.Final && op.Location == o.location() && o.entered { // see publication.rest
			s.enter(o, out)
		}
		onward = onward || s.withdrawals.keepsAI(o)
		if s.move(o, op.Location, onward, from, out); o.persistent() {
			return o.row()
		}
	case wire.OpCreate:
		s.createStep(op, nil, from, out)
	case wire.OpDelete:
		s.remove(o, from, removalBy(op), out)
	case wire.OpLeave:
		s.departures.finish(o, from, out)
	case wire.OpZone:
		s.paging.hookDone(op, out)
	case wire.OpReset:
		s.resets.apply(op, out)
	}
	return nil
}

// createStep does an OpCreate. inserted is the row that a transaction has written for the object, or nil.
func (s *State) createStep(op *wire.Op, inserted *wire.DBWrite, from do.Channel, out *wire.Outbox) {
	o, _, _ := s.newObject(op.DO, s.class(op.Class), op.Fields)
	o.setOwner(op.Owner)
	s.giveRow(o, op.Fields, op.Location, inserted)
	s.addObject(o, op.Location, op.AI, from, out)
}

// passing reports, for each step that moves an object, whether a later step moves it elsewhere. It is nil if there is no such step.
func passing(ops []wire.Op) []bool {
	moves := 0
	for i := range ops {
		if ops[i].Kind == wire.OpMove {
			moves++
		}
	}
	if moves < 2 {
		return nil
	}
	passes, next := make([]bool, len(ops)), make(map[do.ID]int, moves)
	for i := len(ops) - 1; i >= 0; i-- {
		op := &ops[i]
		if op.Kind != wire.OpMove {
			continue
		}
		if n, ok := next[op.DO]; ok {
			to := ops[n].Location
			passes[i] = passes[n] || to != op.Location && !(to.IsZero() && op.Location.IsZero())
		}
		next[op.DO] = i
	}
	return passes
}

// draft is a bundle that is being checked. Each step is checked as if those before it were done.
type draft struct {
	state  *State
	writer do.Channel
	ops    []wire.Op
	before []int32   // see stepsBefore
	lives  []int32   // see livesBefore
	moves  []planned // to another parent, or out of the world

	earlier []int                    // for each of moves, the index of the one before it of the same object, or -1
	latest  map[do.ID]int            // the index in moves of each object's last move
	below   map[do.ID]int            // the parents in moves, with the first step that names each
	left    map[do.ID][]deletionStep // deletions of objects that may have something below them

	unique       *object    // the object of which it sets a unique value; the database has to accept that first
	uniqueFields fields.Map // all that the bundle sets of unique
	review       bool       // sets a field with review
	elsewhere    bool       // some steps concern objects of other States
	unseen       []do.ID    // children in other States, of objects that it deletes, that it does not name
	unknown      uint32     // with a refusal: the class that the schema does not have; AnyClass: none

	grids []gridClaim
}

// deletionStep is a deletion in a draft.
type deletionStep struct {
	step  int
	moves int // the number of moves before it
}

// check looks at every step. refusal is that of the first one that cannot be done.
func (bs *bundles) check(b *wire.Bundle, writer do.Channel) (d draft, refusal *wire.Failed) {
	s := bs.state
	d.state, d.unknown = s, wire.AnyClass
	d.writer = writer
	if b.Durable {
		if code, text := d.mayCommitAll(b); code != wire.CodeOK {
			return d, &wire.Failed{Code: code, Text: text}
		}
	}
	bs.before = stepsBefore(bs.before[:0], b.Ops)
	bs.lives = livesBefore(bs.lives[:0], b.Ops, bs.before)
	d.ops, d.before, d.lives = b.Ops, bs.before, bs.lives
	for i := range b.Ops {
		if f := d.checkStep(i); f != nil {
			return d, d.atStep(f, &b.Ops[i], i)
		}
	}
	if refusal = cmp.Or(s.moves.accepted(d.moves, b.Rows...), s.checkRows(b)); refusal != nil {
		return d, refusal
	}
	if refusal = d.checkExpected(b); refusal != nil {
		return d, refusal
	}
	if refusal = s.capacity.checkSteps(b.Ops); refusal != nil {
		return d, refusal
	}
	if d.unique == nil {
		return d, nil
	}
	for i := range b.Ops {
		if op := &b.Ops[i]; op.Kind == wire.OpSet && op.DO == d.unique.id {
			d.uniqueFields = fields.Merge(d.uniqueFields, d.unique.class.parts(op.Fields))
		}
	}
	return d, nil
}

// checkRows checks the rows that a bundle creates or deletes, as far as this State can. The database checks values and versions.
func (w *world) checkRows(b *wire.Bundle) *wire.Failed {
	var steps stepIndex
	for i := range b.Rows {
		switch row := &b.Rows[i]; {
		case row.DO.IsZero() || (row.Kind == wire.DBWriteSet && row.Row == 0):
			return refused(wire.CodeMalformed, "a row lacks its id, or is set without its version")
		case w.cfg.NoDatabase:
			return refused(wire.CodeNotDB, "there is no database")
		case row.Kind == wire.DBWriteDelete && steps.has(b.Ops, wire.OpDelete, row.DO):
		case w.objects[row.DO] != nil:
			return &wire.Failed{DO: row.DO, Code: wire.CodeActive, Text: "the object of a row that the handler inserts or removes is in memory"}
		}
	}
	return nil
}

// stepIndex finds the steps of one bundle by their kind and object. The zero value is ready to use.
type stepIndex struct {
	first map[stepKey]int // nil until a long bundle is searched
}

type stepKey struct {
	kind wire.OpKind
	id   do.ID
}

// fewSteps is how many steps are searched faster than they are indexed.
const fewSteps = 16

// find returns the first step of a kind about an object, or -1. ops must have the same steps in each call.
func (x *stepIndex) find(ops []wire.Op, kind wire.OpKind, id do.ID) int {
	if len(ops) <= fewSteps {
		return slices.IndexFunc(ops, func(op wire.Op) bool { return op.Kind == kind && op.DO == id })
	}

	if x.first == nil {
		x.first = make(map[stepKey]int, len(ops))
		for i := range slices.Backward(ops) {
			x.first[stepKey{ops[i].Kind, ops[i].DO}] = i
		}
	}
	if i, ok := x.first[stepKey{kind, id}]; ok {
		return i
	}
	return -1
}

// has reports whether there is a step of a kind about an object.
func (x *stepIndex) has(ops []wire.Op, kind wire.OpKind, id do.ID) bool {
	return x.find(ops, kind, id) >= 0
}

// createsRow reports whether a bundle creates its own object with a row.
func (s *State) createsRow(b *wire.Bundle) bool {
	i := slices.IndexFunc(b.Ops, func(op wire.Op) bool { return op.Kind == wire.OpCreate && op.DO == b.DO })
	return i >= 0 && (s.class(b.Ops[i].Class) == nil || s.class(b.Ops[i].Class).persistent ||
		slices.ContainsFunc(b.Rows, func(row wire.DBWrite) bool { return row.DO == b.DO }))
}

// mayCommitAll is mayCommit for all that a bundle sets. The object that it is about must have a row; others may.
func (d *draft) mayCommitAll(b *wire.Bundle) (code wire.Code, text string) {
	s := d.state
	if s.mine(b.DO) && (s.objects[b.DO] != nil || !s.createsRow(b)) { // else another State decides, which looks at it
		switch o := s.objects[b.DO]; {
		case o == nil:
			return wire.CodeNoObject, ""
		case o.row() == nil:
			return wire.CodeNotDB, ""
		}
		if code, text = s.rows.mayCommit(s.objects[b.DO].class.number); code != wire.CodeOK {
			return code, text
		}
	}
	for i := range b.Ops {
		o := s.objects[b.Ops[i].DO]
		if kind := b.Ops[i].Kind; kind != wire.OpSet && kind != wire.OpUnset || o == nil || o.row() == nil {
			continue
		}
		if code, text = s.rows.mayCommit(o.class.number); code != wire.CodeOK {
			return code, text
		}
	}
	return wire.CodeOK, ""
}

// plan notes that a step gives an object another parent.
func (d *draft) plan(id, parent do.ID, class uint32, step int) {
	if d.latest == nil {
		d.latest, d.below = make(map[do.ID]int), make(map[do.ID]int)
	}
	d.earlier = append(d.earlier, d.lastMove(id))
	d.latest[id] = len(d.moves)
	d.moves = append(d.moves, planned{id: id, parent: parent, class: class, step: step})
	if _, ok := d.below[parent]; !ok && !parent.IsZero() {
		d.below[parent] = step
	}
}

// putsBelow reports whether a step before a certain one puts something below an object.
func (d *draft) putsBelow(id do.ID, before int) bool {
	step, ok := d.below[id]
	return ok && step < before
}

// lastMove returns the index in moves of the last move of an object so far, or -1.
func (d *draft) lastMove(id do.ID) int {
	if i, ok := d.latest[id]; ok {
		return i
	}
	return -1
}

// parentAfter returns the parent that an object has after one of its moves, or before all of them if move is -1. It is zero if
// there is none, or if this State does not know it.
func (d *draft) parentAfter(id do.ID, move int) do.ID {
	if move >= 0 {
		return d.moves[move].parent
	}
	if o := d.state.objects[id]; o != nil {
		return o.location().Parent
	}
	return do.ID{}
}

// atStep completes the refusal of a step with the object, and with the present values of the fields that it sets.
func (d *draft) atStep(f *wire.Failed, op *wire.Op, step int) *wire.Failed {
	at := "step " + strconv.Itoa(step)
	if f.Text != "" {
		at += ": "
	}
	f.Text, f.DO = at+f.Text, op.DO
	if o := d.state.objects[op.DO]; o != nil && f.Code != wire.CodeNoObject && (op.Kind == wire.OpSet || op.Kind == wire.OpUnset) {
		f.Version, f.Now, f.Fields = o.version(), o.serial, o.current(op.Fields)
	}
	return f
}

func refused(code wire.Code, text string) *wire.Failed { return &wire.Failed{Code: code, Text: text} }

func (d *draft) checkStep(step int) *wire.Failed {
	s := d.state
	op := &d.ops[step]
	if op.Kind == wire.OpReply {
		return nil
	}
	if op.DO.IsZero() {
		return refused(wire.CodeMalformed, "no DoID")
	}
	if op.Kind == wire.OpLeave && step != len(d.ops)-1 {
		return refused(wire.CodeMalformed, "no step can follow a leave")
	}
	if !s.mine(op.DO) {
		d.elsewhere = true
		if op.Kind == wire.OpLeave {
			return nil
		}
		if op.Kind != wire.OpSet && op.Kind != wire.OpUnset && op.Kind != wire.OpZone && op.Kind != wire.OpReset {
			d.plan(op.DO, op.Location.Parent, wire.AnyClass, step)
		}
		return nil
	}
	if op.Kind == wire.OpZone {
		return s.paging.checkHook(op)
	}
	if op.Kind == wire.OpReset {
		if s.resets.stale(*op) {
			return refused(wire.CodeConflict, zoneWoke)
		}
		return nil
	}
	k, o := d.drafted(step)
	if op.Kind == wire.OpCreate {
		return d.checkCreate(step, k != nil)
	}
	if k == nil || o != nil && changesParent(*op) && op.Had != 0 && op.Had != uint32(o.inc) { // its writer meant an earlier life
		return refused(wire.CodeNoObject, "")
	}
	switch op.Kind {
	case wire.OpMove:
		if d.parentAfter(op.DO, d.lastMove(op.DO)) != op.Location.Parent {
			if op.Within {
				return refused(wire.CodeDenied, "it has been moved elsewhere")
			}
			d.plan(op.DO, op.Location.Parent, k.number, step)
		}
	case wire.OpDelete:
		if !s.moves.leaf(op.DO) || d.putsBelow(op.DO, step) {
			if d.left == nil {
				d.left = make(map[do.ID][]deletionStep)
			}
			d.left[op.DO] = append(d.left[op.DO], deletionStep{step, len(d.moves)})
		}
		d.plan(op.DO, do.ID{}, 0, step)
	case wire.OpLeave:
		if o == nil || (op.Had != 0 && op.Had != uint32(o.inc)) {
			return refused(wire.CodeNoObject, "")
		}
	case wire.OpUnset:
		if _, _, code, text := unsetting(k, op.Fields.Numbers()); code != wire.CodeOK {
			return refused(code, text)
		}
		return d.conflict(step, k, o)
	case wire.OpSet:
		return d.checkSet(step, k, o)
	default:
		return refused(wire.CodeMalformed, "kind "+strconv.Itoa(int(op.Kind)))
	}
	return nil
}

func (d *draft) checkSet(step int, k *class, o *object) *wire.Failed {
	s := d.state
	c, code, text := s.sets.check(k, d.ops[step].Fields)
	if code != wire.CodeOK {
		return refused(code, text)
	}
	if c.any.Has(fields.Grid) {
		d.grids = append(d.grids, s.grids.claims(d.ops[step].DO, k, d.ops[step].Fields)...)
	}
	d.review = d.review || c.any.Has(fields.Review)
	if c.any.Has(fields.Unique|fields.DB) && o != nil && o.row() != nil {
		if d.unique != nil && d.unique != o {
			return refused(wire.CodeDenied, "a handler can set unique fields of only one object")
		}
		d.unique = o
	}
	return d.conflict(step, k, o)
}

func (d *draft) checkCreate(step int, exists bool) *wire.Failed {
	s := d.state
	op := &d.ops[step]
	k := s.class(op.Class)
	switch {
	case exists:
		return refused(wire.CodeExists, "")
	case k == nil:
		d.unknown = op.Class
		return refused(s.noClass(), "")
	}
	skipped := s.counters.Skipped
	_, code, text := s.newObject(op.DO, k, op.Fields)
	s.counters.Skipped = skipped // it is made anew when the bundle is applied
	if code != wire.CodeOK {
		return refused(code, text)
	}
	d.grids = append(d.grids, s.grids.claims(op.DO, k, op.Fields)...)
	if !op.Location.IsZero() || k.persistent {
		d.plan(op.DO, op.Location.Parent, k.number, step)
	}
	return nil
}

// drafted returns the class of a step's object after the steps before it, nil if the object does not exist then; and the object itself,
// nil if the bundle creates it.
func (d *draft) drafted(step int) (k *class, o *object) {
	s := d.state
	id := d.ops[step].DO
	if i := d.lives[step]; i >= 0 {
		if d.ops[i].Kind == wire.OpDelete || d.wentWith(id, int(i)) {
			return nil, nil
		}
		return s.class(d.ops[i].Class), nil
	}
	if o = s.objects[id]; o == nil || d.wentWith(id, -1) {
		return nil, nil
	}
	return o.class, o
}

// wentWith reports whether a deletion after a certain step takes an object along, because it is below the deleted one.
func (d *draft) wentWith(id do.ID, after int) bool {
	return len(d.left) > 0 && d.deletedAbove(id, after, 0, math.MaxInt, make(map[do.ID]bool))
}

// deletedAbove reports whether a deletion after a certain step has an ancestor of id as its object. It looks only at deletions
// with from to until moves before them, and splits that range where the parent of id changes. path has the objects by which the
// walk came: the moves may make a cycle, which is refused later.
func (d *draft) deletedAbove(id do.ID, after, from, until int, path map[do.ID]bool) bool {
	path[id] = true
	defer delete(path, id)
	for move := d.lastMove(id); from <= until; move = d.earlier[move] {
		parent, since := d.parentAfter(id, move), max(from, move+1)
		if since <= until && !parent.IsZero() && d.state.mine(parent) {
			for _, l := range d.left[parent] {
				if l.step >= after && since <= l.moves && l.moves <= until {
					return true
				}
			}
			if !path[parent] && d.deletedAbove(parent, after, since, until, path) {
				return true
			}
		}
		if move < 0 {
			break
		}
		until = min(until, move)
	}
	return false
}

// conflict refuses a step that replaces values of which its writer has not heard.
func (d *draft) conflict(step int, k *class, o *object) *wire.Failed {
	op := &d.ops[step]
	value := func(slot int) []byte { return d.value(step, k, o, slot) }
	if op.Had == 0 || fieldset.Had(k.Class, op.Fields, value) == op.Had {
		return nil
	}
	return refused(wire.CodeConflict, overwrites)
}

// overwrites is why a set with Had is refused.
const overwrites = "it would overwrite a change that its writer has not seen"

// value is the value of a slot after the steps before one.
func (d *draft) value(step int, k *class, o *object, slot int) []byte {
	n := k.stored[slot].Number
	for i := d.before[step]; i >= 0; i = d.before[i] {
		op := &d.ops[i]
		if op.Kind == wire.OpMove {
			continue
		}
		v, ok := k.parts(op.Fields).Get(n)
		if ok && op.Kind != wire.OpUnset {
			return v
		}
		if ok || op.Kind == wire.OpCreate {
			return k.stored[slot].unset
		}
	}
	return o.value(slot)
}

// stepsBefore appends, for each step of a bundle, the last step before it about the same object, or -1.
func stepsBefore(dst []int32, ops []wire.Op) []int32 {
	var last map[do.ID]int32
	if len(ops) > fewSteps {
		last = make(map[do.ID]int32, len(ops))
	}
	for i := range ops {
		at := int32(-1)
		switch {
		case ops[i].Kind == wire.OpReply:
		case last != nil:
			if j, ok := last[ops[i].DO]; ok {
				at = j
			}
			last[ops[i].DO] = int32(i)
		default:
			for j := i - 1; j >= 0 && at < 0; j-- {
				if ops[j].DO == ops[i].DO && ops[j].Kind != wire.OpReply {
					at = int32(j)
				}
			}
		}
		dst = append(dst, at)
	}
	return dst
}

// livesBefore appends, for each step of a bundle, the last step before it that creates or deletes the same object, or
// -1. before is the result of stepsBefore.
func livesBefore(dst []int32, ops []wire.Op, before []int32) []int32 {
	for _, at := range before {
		if at >= 0 && ops[at].Kind != wire.OpCreate && ops[at].Kind != wire.OpDelete {
			at = dst[at]
		}
		dst = append(dst, at)
	}
	return dst
}

// bundleObjects are the objects that a bundle is about, each once.
func bundleObjects(b *wire.Bundle) []do.ID {
	ids := []do.ID{b.DO}
	for i, before := range stepsBefore(nil, b.Ops) {
		if op := &b.Ops[i]; before < 0 && op.Kind != wire.OpReply && op.DO != b.DO {
			ids = append(ids, op.DO)
		}
	}
	if len(b.Rows)+len(b.Expect) == 0 {
		return ids
	}
	named := make(map[do.ID]bool, len(ids)+len(b.Rows)+len(b.Expect))
	for _, id := range ids {
		named[id] = true
	}
	for i := range b.Rows {
		if id := b.Rows[i].DO; !named[id] {
			ids, named[id] = append(ids, id), true
		}
	}
	for i := range b.Expect {
		if id := b.Expect[i].DO; !named[id] {
			ids = append(ids, id)
			named[id] = true
		}
	}
	return ids
}
