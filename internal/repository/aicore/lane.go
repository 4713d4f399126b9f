package aicore

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// lane keeps the unanswered sets of ticks and inputs in one array. Nearly all of them are a position that the State
// applies before anything else happens to its object. Such a set needs no Write: it is no open request, its fields are
// not Pending, and no list has it. Its acknowledgement only raises the object's version.
//
// Whatever would look for the set in those places books it first, which makes it the Write that it would have been:
// a refusal, a value from elsewhere, another write that follows it, a lost link, or an answer that is overdue.
//
// An object may have several sets in the lane, but then it has no other open write. Those of ticks depend on
// nothing. A step names the step before it, and the State refuses it if it has refused that one.
type lane struct {
	*env
	link    *clusterLink
	reloads *reloads
	Writes  *writes
	loans   *loans

	StepCounts StepCounts

	sets    []laneSet // in the order in which they were sent
	head    int       // the index of the first set that is open, or len(sets)
	dropped laneSeq   // how many sets there were before sets[0]

	// Memory for the values of sets. It is used again whenever the lane is empty.
	bytes []byte
	olds  []repository.OldValue
	spare []Op // see takeChanges
}

// laneSeq counts the sets of a lane from 1.
type laneSeq uint64

// laneSet is what is needed to make a Write of a set.
type laneSet struct {
	object   *Object // nil: the set is answered or booked
	previous laneSeq // the object's set before this one, if that was open then
	context  uint32
	borrows  bool // it asks for a loan
	number   uint64
	sentAt   int64
	fields   fields.Map
	old      []repository.OldValue

	// One of the two.
	tick *ticker
	step *Handler // the handler of an input, which ends with the answer
}

const (
	// laneMaxBytes limits the values of a set, and those that they replace. A Write keeps larger ones without a copy.
	laneMaxBytes = 256
	// laneChunk is for how many values memory is allocated at once, and laneChunkBytes how much that is.
	laneChunk      = 512
	laneChunkBytes = 16 << 10
)

// send sends the ops of a tick or a step, if they are one set that the lane can carry, and reports whether it
// has. It then takes over their memory.
func (l *lane) send(a *Handler, ops []Op) bool {
	if isPlainStep(ops) {
		l.StepCounts.All.Add(1)
	}

	l.bookOverdue()
	if len(ops) != 1 || !ops[0].fitsLane() || len(l.Writes.eventsRevealedBy(&ops[0])) > 0 {
		return false
	}

	p := &ops[0]
	o := p.Object
	if !o.Runs || o.UberDOG || o.held != nil || o.Doubt != nil || len(o.Unanswered) > 0 {
		return false
	}
	if a.tick == nil && !a.onlySteps(p) {
		return false
	}

	loan := l.loans.noteStep(p)
	if sent := l.loans.sendStep(a, p, loan); sent {
		p.Object = nil
		l.spare = ops
		if a.tick == nil {
			a.ended(nil)
		}
		return true
	}

	l.loans.report(o)
	if moving := l.noteBelow(o); moving {
		return false
	}

	context := l.Requests.Next(0)
	borrow := l.loans.ask(o, loan, context)
	set := laneSet{context: context, tick: a.tick, borrows: borrow != 0}

	var after uint32
	if a.tick == nil {
		after = l.lastStep(o)
		set.step = a
	}
	if sent := l.transmit(context, after, borrow, p, a.tick != nil); !sent {
		return false
	}

	l.add(set, p)
	if o.loan != nil {
		o.loan.lastSet = o.inLane
	}

	p.Object = nil
	l.spare = ops
	return true
}

// noteBelow tells the ancestors of an object that the lane's next set is below them. It reports whether one of
// them is being deleted, or given another parent.
func (l *lane) noteBelow(o *Object) (moving bool) {
	seq := l.dropped + laneSeq(len(l.sets)) + 1
	l.Writes.walks++
	l.Writes.upwards(o.At.Parent, func(above *Object) {
		above.open.inLaneBelow = seq
		moving = moving || len(above.open.moves) > 0
	})
	return moving
}

// add completes a set that was sent from its op, and keeps it until its answer.
func (l *lane) add(set laneSet, p *Op) {
	o := p.Object
	l.Requests.Last = set.context
	l.Writes.last++

	set.object = o
	set.previous = o.inLane
	set.number = l.Writes.last
	set.sentAt = l.Now()
	set.fields = l.keep(p.Fields)
	set.old = l.keepOld(p.Old)

	l.sets = append(l.sets, set)
	o.inLane = l.dropped + laneSeq(len(l.sets))
}

// fitsLane reports whether the op is a small set of values that are kept in memory.
func (p *Op) fitsLane() bool {
	replaced := 0
	for i := range p.Old {
		replaced += cap(p.Old[i].Value) // the next object gets this memory
	}
	return p.Kind == OpSet && max(len(p.Fields), replaced) <= laneMaxBytes
}

// onlySteps reports whether the handler of an input has set nothing but the predicted field, has used no other object,
// and follows no handler that has read its own.
func (a *Handler) onlySteps(p *Op) bool {
	o := a.Object
	if p.Object != o || len(a.used)+len(a.builtOn) > 0 || (o.open != nil && len(o.open.readers) > 0) {
		return false
	}

	f, _ := fieldset.Lone(o.Class, p.Fields)
	return f != nil && f.Keywords.Has(fields.Predicted)
}

// takeChanges is Object.TakeChanges with the memory that the last set in the lane has left.
func (l *lane) takeChanges(o *Object) ([]Op, error) {
	ops, err := o.takeChanges(l.spare)
	if len(ops) > 0 {
		l.spare = nil
	}
	return ops, err
}

// keep returns a copy of a value, which is valid until the lane is empty. An unset value stays nil.
func (l *lane) keep(value []byte) []byte {
	if value == nil {
		return nil
	}
	if cap(l.bytes)-len(l.bytes) < len(value) {
		l.bytes = make([]byte, 0, laneChunkBytes)
	}

	from := len(l.bytes)
	l.bytes = append(l.bytes, value...)
	return l.bytes[from:]
}

// keepOld is keep for the values that a set replaces.
func (l *lane) keepOld(old []repository.OldValue) []repository.OldValue {
	if cap(l.olds)-len(l.olds) < len(old) {
		l.olds = make([]repository.OldValue, 0, laneChunk)
	}

	from := len(l.olds)
	for _, x := range old {
		l.olds = append(l.olds, repository.OldValue{Field: x.Field, Value: l.keep(x.Value)})
	}
	return l.olds[from:]
}

func (l *lane) empty() bool { return l.head == len(l.sets) }

// passed reports whether a set and all before it are answered or booked.
func (l *lane) passed(seq laneSeq) bool { return seq <= l.dropped+laneSeq(l.head) }

// at returns a set if it is open, and otherwise nil.
func (l *lane) at(seq laneSeq) *laneSet {
	if l.passed(seq) || l.sets[seq-l.dropped-1].object == nil {
		return nil
	}
	return &l.sets[seq-l.dropped-1]
}

// lastStep returns the context of the object's last open step, or 0.
func (l *lane) lastStep(o *Object) uint32 {
	for set := l.at(o.inLane); set != nil; set = l.at(set.previous) {
		if set.step != nil {
			return set.context
		}
	}
	return 0
}

// find returns the open set with a context, or nil.
func (l *lane) find(context uint32) *laneSet {
	open := l.sets[l.head:]
	if len(open) == 0 {
		return nil
	}

	first := open[0].context
	if context == first {
		return &open[0]
	}

	i, found := slices.BinarySearchFunc(open, context, func(set laneSet, context uint32) int {
		// contexts wrap around
		return cmp.Compare((set.context-first)&repository.MaxContext, (context-first)&repository.MaxContext)
	})
	if !found || open[i].context != context || open[i].object == nil {
		return nil
	}
	return &open[i]
}

// close marks a set as answered or booked. Its context stays, since find relies on their order.
func (set *laneSet) close() { *set = laneSet{context: set.context} }

// advance drops the closed sets at the front. It may move the others in memory.
func (l *lane) advance() {
	for !l.empty() && l.sets[l.head].object == nil {
		l.head++
	}

	if l.empty() {
		l.bytes = l.bytes[:0]
		l.olds = l.olds[:0]
	} else if l.head < max(laneChunk, len(l.sets)/2) {
		return
	}

	l.sets = slices.Delete(l.sets, 0, l.head)
	l.dropped += laneSeq(l.head)
	l.head = 0
}

// acknowledge settles a set that was applied, if the lane has it. Otherwise it reports false, and the answer
// is for a Write, if for anything.
func (l *lane) acknowledge(done *wire.SetDone) bool {
	set := l.find(done.Context)
	if set == nil {
		return false
	}

	o, step := set.object, set.step
	if l.at(set.previous) != nil { // its answer is missing
		l.book(o)
		return false
	}

	for _, x := range set.old {
		if done.Now != 0 && x.Field.Keywords.Has(fields.Latest) {
			o.Serials.Accept(x.Field.Number, done.Now)
		}
	}
	o.Renew(done.Version)
	l.Writes.sweeper.noteAnswer(o, set.sentAt)

	if l.at(o.inLane) == set {
		o.inLane = 0
	}
	o.loan.confirm(done.Now)
	if set.borrows {
		l.loans.answered(o, done)
	}
	set.close()
	l.advance()

	if step != nil {
		step.ended(nil)
	}
	return true
}

// book makes writes of the object's sets in the lane, and of the report that it owes.
func (l *lane) book(o *Object) {
	l.loans.report(o)
	if o.inLane == 0 {
		return
	}

	var sets []*laneSet
	for set := l.at(o.inLane); set != nil; set = l.at(set.previous) {
		sets = append(sets, set)
	}
	o.inLane = 0

	var lastStep *Write
	for _, set := range slices.Backward(sets) {
		w := l.bookSet(set)
		if w.OfTick() {
			continue
		}

		if lastStep != nil {
			lastStep.addFollower(follower{Write: w, depends: true, named: true})
		}
		lastStep = w
	}
	l.advance()
}

// bookSet does for a set all that writes.send would have done, except sending it.
func (l *lane) bookSet(set *laneSet) *Write {
	p := Op{Kind: OpSet, Object: set.object, Fields: slices.Clone(set.fields), Old: slices.Clone(set.old)}
	for i := range p.Old {
		p.Old[i].Value = bytes.Clone(p.Old[i].Value)
	}

	var w *Write
	if a := set.step; a != nil {
		w = a.lastWrite(true)
		whenSettled([]*Write{w}, func(err error) { a.answer(nil, err) })
	} else {
		w = &Write{tick: set.tick}
	}
	w.Ops = []Op{p}
	w.Context = set.context
	w.number = set.number
	w.sentAt = set.sentAt
	w.Delivery = loop.Sent
	set.close()

	l.Requests.Open[w.Context] = w
	w.Ops[0].begin()
	l.Writes.track(w)
	l.Writes.ancestors(w, func(above *Object) {
		if above.open.bookedBelow == nil {
			above.open.bookedBelow = make(map[*Write]struct{})
		}
		above.open.bookedBelow[w] = struct{}{}
		w.bookedIn = append(w.bookedIn, above.open)
	})
	return w
}

// bookContext books the set with a context, if the lane has it, so that it is among the open requests.
func (l *lane) bookContext(context uint32) {
	if set := l.find(context); set != nil {
		l.book(set.object)
	}
}

// bookAll returns all loans, and books all sets in the lane.
func (l *lane) bookAll() {
	l.loans.giveBackAll()
	for !l.empty() {
		l.book(l.sets[l.head].object)
	}
}

// bookBelow books the sets of all objects below one, and perhaps others. Deleting a coin books nothing.
func (l *lane) bookBelow(o *Object) {
	for o.open != nil && !l.empty() && !l.passed(o.open.inLaneBelow) {
		l.book(l.sets[l.head].object)
	}
}

// bookOverdue books the sets whose State is behind. That bounds the lane, and has later ticks held back.
func (l *lane) bookOverdue() {
	for !l.empty() && l.Now()-l.sets[l.head].sentAt >= holdAfter {
		l.book(l.sets[l.head].object)
	}
}

// transmit sends a copy of a set of a tick, or else of a step. It reports false if it cannot do that now.
// after is the context of the step that it depends on, or 0. borrow is as in wire.Set.
func (l *lane) transmit(context, after, borrow uint32, p *Op, ofTick bool) bool {
	id := p.Object.ID
	if l.link.failure != nil || l.reloads.away || !l.link.Shards.Known(id) {
		return false
	}

	phase := stepPhase
	if ofTick {
		phase = l.link.Phase
	}

	sum := had(p, p.Fields)
	set := wire.Set{Context: context, DO: id, Fields: patched(p, sum), Had: sum, After: after, Borrow: borrow}
	set.Paced = borrow != 0
	l.link.sendInTick(l.link.Shards.Of(id), set, phase)
	return true
}
