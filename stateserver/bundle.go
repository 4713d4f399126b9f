package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// bundles checks and applies bundles.
type bundles struct {
	state *State // does the steps

	// Memory that is used again.
	writers []*rowWriter // of the bundle that is being done
	before  []int32      // see stepsBefore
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
	d, refusal := bs.check(b)
	if d.unknown != wire.AnyClass {
		return s.unknownClass(m, d.unknown, r, out)
	}
	if refusal == nil && d.review && m.From.Kind == do.KindSession {
		refusal = refused(wire.CodeDenied, "a field with review is set by itself")
	}
	if refusal == nil && (d.elsewhere || len(b.Rows) > 0) {
		return s.coordinator.begin(&asked, out)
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
	about := s.objects[b.DO]
	calls, passes := s.calls.take(b.Ops), passing(b.Ops)
	for i := range b.Ops {
		if b.Ops[i].Kind == wire.OpReply {
			s.calls.reply(calls[0], &b.Ops[i], out)
			calls = calls[1:]
			continue
		}
		if w := bs.doStep(&b.Ops[i], s.objects[b.Ops[i].DO], passes != nil && passes[i], m.From, written, out); w != nil {
			writers = append(writers, w)
		}
	}
	tie(writers)
	bs.writers = writers
	r, others := requestOf(m), s.changedBy(b, true)
	if o := s.objects[b.DO]; o != nil {
		about = o
	}
	if b.Durable { // also what was set of it before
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
		set := op.Fields
		c, _, _ := s.sets.check(o.class, set)
		if c.molecular {
			set = o.class.parts(set)
			c, _, _ = s.sets.check(o.class, set)
		}
		s.sets.apply(o, set, c, from, o != written, out)
		return o.row()
	case wire.OpUnset:
		set, c, _, _ := unsetting(o.class, op.Fields.Numbers())
		s.sets.unset(o, set, c, from, true, out)
		return o.row()
	case wire.OpMove:
		s.move(o, op.Location, onward, from, out)
	case wire.OpCreate:
		o, _, _ = s.newObject(op.DO, s.class(op.Class), op.Fields)
		o.setOwner(op.Owner)
		s.addObject(o, op.Location, op.AI, from, out)
	case wire.OpDelete:
		s.remove(o, from, removal{tellParent: true}, out)
	}
	return nil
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
