package stateserver

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// An AI writes what OnDisable and OnDelete have changed after the object has left memory. Any other write of an
// inactive object is refused unless the database takes it. These last writes have no caller who could try again, so the
// State keeps them like the changes of an active object, and the journal and the world file have them.

// departedFor returns the object of which a message may be a last write, or nil.
func (ds *inactives) departedFor(m *wire.Message) *object {
	s := ds.state
	word, own := s.waits.wordBefore(m)
	if !own {
		return nil
	}

	if b := s.waits.blockOf(word.id); b != nil && (b.inactive.failure == nil || !passes(b.inactive.failure.Code)) {
		return nil // the messages behind this one are served from the row that was loaded
	}
	return word.departed
}

// lastWrite returns the step of a set or unset that needs nothing from the row. It returns nil for any other message.
func (ds *inactives) lastWrite(k *class, m *wire.Message) *wire.Op {
	var op wire.Op
	var c checked
	var code wire.Code

	switch b := m.Body.(type) {
	case *wire.SetFields:
		if b.Row != 0 || b.Had != 0 {
			return nil
		}
		c, code, _ = ds.state.sets.check(k, b.Fields)
		op = wire.Op{Kind: wire.OpSet, DO: b.DO, Fields: b.Fields}
	case *wire.DeleteFields:
		if b.Row != 0 || b.Had != 0 {
			return nil
		}
		op = wire.Op{Kind: wire.OpUnset, DO: b.DO}
		op.Fields, c, code, _ = unsetting(k, slices.Values(b.Fields))
	default:
		return nil
	}

	if code != wire.CodeOK || !c.any.Has(fields.DB) || c.any.Has(fields.Unique) { // only the database knows if it is
		return nil
	}
	return &op
}

// keepLastWrite handles a message if it is a last write, and reports whether it is one. The answer waits for the
// database. If that fails, the AI is told so and sends the write again, which keeps its last word awaited.
func (ds *inactives) keepLastWrite(m *wire.Message, r request, out *wire.Outbox) bool {
	s, o := ds.state, ds.departedFor(m)
	if o == nil {
		return false
	}
	op := ds.lastWrite(o.class, m)
	if op == nil {
		return false
	}

	pairs := slices.DeleteFunc(o.class.forRow(op), func(p fields.Pair) bool { return s.rows.isWriting(o.id, p) })
	if len(pairs) > 0 {
		ds.writeDeparted(o, pairs, m.From)
	}
	if r.Context != 0 {
		s.rows.commit(&commit{request: r, ofLastWrite: true}, out, s.rows.all[o.id])
	}
	return true
}

// isWriting reports whether a value is the newest that a row has yet to get.
func (rs *rows) isWriting(id do.ID, p fields.Pair) bool {
	w := rs.all[id]
	if w == nil {
		return false
	}

	value, unwritten := w.unwritten(p.Number)
	return unwritten && bytes.Equal(value, p.Value)
}

// writeDeparted adds values to the next write of the row of an object that has left memory.
func (ds *inactives) writeDeparted(o *object, pairs []fields.Pair, writer do.Channel) {
	s := ds.state
	w := &wire.DBWrite{DO: o.id}
	w.Fields, w.Delete = split(pairs)

	if s.observer != nil { // it needs the values before, also at the next write
		set := o.class.withRemovals(w.Fields, w.Delete)
		s.observer.Set(Object{&object{id: o.id, class: o.class, values: o.values}}, set, writer)
		o.takeValues(set)
	}

	s.rows.writeGone(o.id, o.class.number, pairs)
	s.rows.noteGone(w, o.class)
	s.awakeRows.wrote(o.id, w.Fields)
}

// takeValues stores a set in an object that nobody sees.
func (o *object) takeValues(set fields.Map) {
	for it := set.Iter(); it.Next(); {
		switch f := o.class.Field(it.Number()); {
		case !f.Stored():
		case fields.IsNil(it.Value()):
			o.unset(f.Slot)
		default:
			o.put(f.Slot, it.Value())
		}
	}
}

// refuseBeforeLastWrites is called when an inactive object's row cannot be drained. If its message comes from the AI
// whose last word is awaited, it is refused: that AI's last writes would wait behind it, where nothing keeps them.
func (d *inactive) refuseBeforeLastWrites(code wire.Code, text string, out *wire.Outbox) {
	if _, own := d.state.waits.wordBefore(&d.block.served.Message); own {
		d.failure = refused(code, text)
		d.resume(out)
	}
}
