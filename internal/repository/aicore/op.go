package aicore

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// opKind says what an op does.
type opKind uint8

const (
	OpSet    opKind = iota // state fields, or a molecular of them
	OpEvent                // an event
	OpUnset                // fields that were unset
	OpMove                 // another location
	OpDelete               // a deletion
	OpCreate               // a creation
	OpInsert               // a new row: see rows.go
	OpRemove               // the removal of a row
	OpZone                 // the answer to the hook of a zone: see sleeping.go
	OpLeave                // the end of a logout: see leaving.go
	opNone                 // joined with another op
	OpSend                 // a message to another channel, sent when the other ops are applied
)

// Op is one effect of a handler that has not been sent yet. It owns all its bytes.
type Op struct {
	Kind    opKind
	Mode    RowMode // OpInsert, OpRemove
	Class   uint32  // OpInsert, OpRemove: the class that the handler named
	Object  *Object
	Fields  fields.Map            // OpSet, OpEvent, OpCreate, OpInsert
	Row     uint64                // OpRemove, OpInsert: the version that the row must have, or 0; OpZone: the turn
	Numbers []fields.Number       // OpUnset
	Old     []repository.OldValue // OpSet, OpUnset: the values before, of stored fields
	To      do.Location           // OpMove, OpCreate
	from    do.Location
	of      *do.Object // OpInsert: the Go object with its values
	walked  bool       // OpMove: to the cell of its position, which the game has not named
	Send    func()     // OpSend: sends it
	Channel do.Channel // OpSend: where to; OpZone: that of the mark

	Ejection *wire.Op // OpSend of an Eject or a Drop: see ejections.go

	hearing     *hearing // OpEvent; nil: no secret can matter
	early       bool     // an event has had it saved, perhaps with half a list, so the next set joins it in any case
	unchecked   bool     // OpEvent: an assignment before it may hide it, see saveWithdrawals
	behindEvent bool     // it must not join an earlier op of its object, which would take it past an event
}

// begin notes that the op's fields, or its object's location, have one more open write.
func (p *Op) begin() {
	switch p.Object.s.lane.book(p.Object); p.Kind {
	case OpSet, OpUnset:
		for _, x := range repository.OncePerField(p.Old) {
			p.Object.Pending.Begin(x.Field.Number, x.Value)
		}
	case OpMove:
		if p.Object.moving.count == 0 {
			p.Object.moving.confirmed = p.from
		}
		p.Object.moving.count++
		p.Object.ReindexZone()
	}
}

// undo reverts the op on this side.
func (p *Op) undo() {
	switch p.Kind {
	case OpSet, OpUnset:
		for i := len(p.Old) - 1; i >= 0; i-- {
			p.Object.Store(p.Old[i].Field, p.Old[i].Value)
		}
	case OpMove:
		p.Object.At = p.from
		p.Object.UpdateTarget()
	case OpDelete, OpLeave:
		p.Object.setDeleting(false)
	case OpCreate:
		p.Object.remove()
	}
}

// TakeChanges makes ops of what changed on the object since its last save, and marks that as saved. If a value is refused,
// nothing is taken. The refused field gets its saved value again, so that it does not block later saves; the others stay
// changed.
func (o *Object) TakeChanges() ([]Op, error) { return o.takeChanges(nil) }

// takeChanges is TakeChanges with the memory of ops that nothing refers to any more.
func (o *Object) takeChanges(spare []Op) ([]Op, error) {
	if o.Instance == nil || o.Gone {
		return nil, nil
	}

	stamped := o.trail == nil || o.stampIfMoved()
	m, removed, bad, err := o.checkedChanges()
	if !stamped && err == nil && o.trail.isIn(m) && !o.betweenSteps() { // another member has changed, such as an angle
		o.stamp()
		m, removed, bad, err = o.checkedChanges()
	}
	if a := o.s.running(); err != nil && a.inTick() {
		err = a.refuseChanges(o, bad, err)
	} else if err != nil {
		a.tear(err)
	}
	if err != nil || m.Len() == 0 && len(removed) == 0 {
		return nil, err
	}
	out := spare[:0]
	if m.Len() > 0 {
		o.noteMove(m)
		out = slices.Grow(out, 1)[:1]
		p := &out[0]
		*p = Op{Kind: OpSet, Object: o, Fields: append(p.Fields[:0], m...), Old: p.Old[:0]}
		if len(o.s.ordinary) > 0 {
			for _, x := range o.s.ordinary {
				p.Old = o.saveField(p.Old, x.Field, x.Value)
				o.Instance.MarkSavedAs(x.Field.Number, x.Value) // MarkSaved would compare all fields again
			}
			return out, nil
		}
		p.Old = o.saveFields(p.Fields)
	}
	if len(removed) > 0 {
		p := Op{Kind: OpUnset, Object: o, Numbers: removed}
		for _, n := range removed {
			if f := o.Class.Field(n); f != nil && f.Slot >= 0 {
				p.Old = append(p.Old, repository.OldValue{Field: f, Value: bytes.Clone(o.Values[f.Slot])})
				o.noteReveal(f, f.Default)
				o.valueChanged(f)
				o.Values[f.Slot] = nil
				if f.Default != nil {
					o.Values[f.Slot] = bytes.Clone(f.Default)
				}
			}
		}
		out = append(out, p)
	}
	o.Instance.MarkSaved()
	return out, nil
}

// checkedChanges returns the fields that are set or unset since the last save. m is valid until the next use of State.Builder. bad is the
// field that an error is about, if that is known. It leaves the values in State.ordinary if they are all that.
func (o *Object) checkedChanges() (m fields.Map, removed []fields.Number, bad *do.Field, err error) {
	a := o.s.running()
	if scope := a.scopeToTake(o); scope != tracking.All {
		if m, ok := o.skim(scope); ok {
			a.noteSkimmed(o)
			return m, nil, nil, nil
		}
	}
	if (a == nil || !a.visit) && o.hasUnseenChange() {
		o.s.sendUnseen(append(o.s.otherUnseen(), o))
	}

	o.stray.skimmed = false
	o.s.ordinary = o.s.ordinary[:0]
	if bad, err := o.EncodeChanges(&o.s.Builder); err != nil {
		return nil, nil, bad, err
	}
	removed = o.Instance.Removed(nil)
	if o.s.Builder.Len() == 0 && len(removed) == 0 {
		return nil, nil, nil, nil
	}
	m = o.s.Builder.Map()
	if len(removed) == 0 && o.Doubt == nil && o.splitOrdinary(m) {
		return m, nil, nil, nil
	}
	for it := m.Iter(); it.Next(); {
		if err := o.CheckKnown(it.Number()); err != nil {
			return nil, nil, nil, err
		}
	}
	if err := o.checkDoubt(m, removed); err != nil {
		if a == nil || !a.visit { // a visit is undone as a whole, and keeps its steps
			o.Instance.Undo()
		}
		return nil, nil, nil, err
	}
	if a.inTick() {
		bad, err = o.checkTickSets(m, removed)
	}
	return m, removed, bad, err
}

// splitOrdinary puts the values of a set into State.ordinary, and reports whether all of them are kept in memory and may be set now. Nearly all
// sets are like that, and need no further pass.
func (o *Object) splitOrdinary(m fields.Map) bool {
	s := o.s
	tick := s.running().inTick()
	for f, value := range fieldset.Entries(o.Class, m) {
		if f == nil || f.Kind != do.FieldState || !f.Stored() || tick && needsAtomic(f) {
			s.ordinary = s.ordinary[:0]
			return false
		}
		s.ordinary = append(s.ordinary, repository.FieldValue{Field: f, Value: value})
	}
	return true
}

// saveField makes a value the saved one of the record, and appends the value before to old, whose spare memory is used again.
func (o *Object) saveField(old []repository.OldValue, f *do.Field, value []byte) []repository.OldValue {
	o.noteReveal(f, value)
	o.valueChanged(f)
	old = o.SaveField(old, f, value)
	if o.trail.isOf(f) {
		o.addOwnSample()
	}
	return old
}

// saveFields makes the values of a set the saved ones of the record, and returns the values before. The Go object has them
// already.
func (o *Object) saveFields(m fields.Map) (old []repository.OldValue) {
	put := func(f *do.Field, value []byte) { old = o.saveField(old, f, value) }
	for it := m.Iter(); it.Next(); {
		f := o.Class.Field(it.Number())
		switch {
		case f == nil:
		case f.Kind == do.FieldMolecular:
			// The Go object has encoded the value from its parts, so it can be split.
			_ = f.Split(it.Value(), func(part *do.Field, value []byte) {
				if part.Slot >= 0 {
					put(part, value)
				}
			})
		case f.Slot >= 0:
			put(f, it.Value())
		}
	}
	return old
}

// Emit sends ops, and keeps their memory. They leave together as the write w. Messages to other channels among them
// follow when it is applied. The result is valid until the next call.
func (ws *writes) Emit(ops []Op, w *Write) []*Write {
	var sends []Op
	deletes := false
	w.ejections = ejectionsOf(ops)
	w.Ops = ops[:0]
	for _, p := range ops {
		deletes = deletes || p.Kind == OpDelete
		switch {
		case p.Kind == OpSend:
			sends = append(sends, p)
		case p.Object.UberDOG:
			alone := &Write{Ops: []Op{p}} // a closure over p would move every op to the heap
			sends = append(sends, Op{Kind: OpSend, Channel: do.UberDOG(p.Object.ID), Send: func() { ws.send(alone) }})
		default:
			w.Ops = append(w.Ops, p)
		}
	}
	if w.Ops, w.sends = mergeSets(w.Ops), w.sends || len(sends) > 0; w.Lead() != nil {
		if deletes {
			ws.expectDeleted(w)
		}
		ws.s.followUps.add(w, sends)
		return append(ws.emitted[:0], ws.send(w))
	}
	// Nothing is for a State. The write stands for the wait for those that it follows.
	if ws.follow(w, ws.predecessorsOf(w)); !w.Queued() {
		ws.s.followUps.add(nil, sends)
		return nil
	}
	ws.s.followUps.add(w, sends)
	return []*Write{ws.post(w)}
}

// mergeSets joins sets of one object without another op of it in between. The last value of a state field wins; moleculars
// are not joined. A set of a new object becomes part of its creation. The joined set takes the place of the first.
func mergeSets(ops []Op) []Op {
	if apart(ops) {
		return ops
	}
	out := make([]Op, 0, len(ops))
	last := make(map[*Object]int) // where the last op of an object is
	for _, p := range ops {
		j, ok := last[p.Object]
		if !ok || p.Kind != OpSet || p.behindEvent || !p.isPlain() || !out[j].joins() {
			last[p.Object] = len(out)
			out = append(out, p)
			continue
		}
		out[j].Fields = fields.Merge(out[j].Fields, p.Fields)
		out[j].Old = append(out[j].Old, p.Old...)
	}
	return out
}

// apart reports whether there are few ops, and no two of them have the same object.
func apart(ops []Op) bool {
	const few = 8
	for i := range ops {
		for j := range i {
			if i >= few || ops[i].Object == ops[j].Object {
				return false
			}
		}
	}
	return true
}

// joins reports whether a following set can become part of the op.
func (p *Op) joins() bool { return p.Kind == OpSet && p.isPlain() || p.Kind == OpCreate }

// isPlain reports whether a set contains no molecular.
func (p *Op) isPlain() bool { return !p.Object.HasMolecular(p.Fields) }

// EmitReply sends a reply to a call that is not the end of its handler, after ops: see Handler.send.
func (ws *writes) EmitReply(ops []Op, in *Incoming, reply wire.CallReply, o *Object) {
	if o != nil && !o.UberDOG {
		ws.Emit(ops, &Write{Call: in, Reply: &reply, Owner: o})
		return
	}
	whenSettled(ws.Emit(ops, &Write{}), func(err error) {
		if err != nil {
			reply, _ = PublicReply(in, err)
		}
		ws.s.AnswerCall(in, reply)
	})
}

// Delete is an op at once, but an assignment only becomes one when the handler's objects are compared. A State refuses the set of an
// object that an earlier step has deleted. So the sets of whatever a deletion may take along are moved in front of it before the ops
// leave. That includes assignments after Delete, which nothing tells apart from earlier ones.

// deletions has, for the objects that some ops delete, the results of outermost. It is nil if they delete nothing.
type deletions map[do.ID]bool

func deletionsOf(ops []Op) (d deletions) {
	for i := range ops {
		if ops[i].Kind != OpDelete {
			continue
		}
		if d == nil {
			d = deletions{}
		}
		d[ops[i].Object.outermost()] = true
	}
	return d
}

// outermost returns the first ancestor that is not in this process, or zero if all of them are.
func (o *Object) outermost() do.ID {
	id := o.At.Parent
	for range len(o.s.Objects) { // own moves may have made a cycle, which the State will refuse
		parent := o.s.Objects[id]
		if parent == nil {
			break
		}
		id = parent.At.Parent
	}
	return id
}

// mayTake reports whether the deletions may take an object along. An ancestor that is not here can be below any deleted object that
// is not below it.
func (d deletions) mayTake(o *Object) bool {
	if d == nil || o.UberDOG {
		return false
	}
	unknown := o.outermost()
	return o.isDeleting() || !unknown.IsZero() && (len(d) > 1 || !d[unknown])
}

// setsFirst moves the sets of objects that may be deleted in front of the deletions. The ops of each object keep their order otherwise.
func (d deletions) setsFirst(ops []Op) []Op {
	if d == nil {
		return ops
	}
	spans := [][]Op{nil}           // each but the first begins with a deletion
	first := make(map[*Object]int) // the first span that may get the object's sets
	for _, p := range ops {
		span := len(spans) - 1
		switch p.Kind {
		case OpSend:
		case OpDelete:
			first[p.Object], spans = span, append(spans, nil)
			span++
		case OpSet, OpUnset:
			if span > 0 && d.mayTake(p.Object) {
				span = first[p.Object]
			}
		default:
			first[p.Object] = span
		}
		spans[span] = append(spans[span], p)
	}
	return slices.Concat(spans...)
}

// gatherDeleted appends the changes of the objects that a tick may have deleted. It reports refused values itself.
func (a *Handler) gatherDeleted() {
	d := deletionsOf(a.ops)
	if d == nil {
		return
	}
	for o := range a.involved() {
		if d.mayTake(o) {
			ops, _ := o.TakeChanges()
			a.ops = append(a.ops, ops...)
		}
	}
}

// touched is involved without those for which a quick look shows that takeChanges has nothing to do. Each Atomic asks that twice of all
// that its tick has found. On a first look, or with a few objects, it would mostly compare changed ones twice.
func (a *Handler) touched(yield func(*Object) bool) {
	if a.Object != nil && !yield(a.Object) {
		return
	}
	quick := a.atomics+a.takes > 0 && len(a.used) > 16 && !a.visit
	for _, o := range a.used {
		quiet := quick && !o.Gone && o.Instance != nil && !o.stray.skimmed && o.Instance.Unchanged(tracking.All)
		if !quiet && !yield(o) {
			return
		}
	}
}
