package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// uniques asks the database to accept unique values before they are applied. Until then the message is held.
type uniques struct {
	*env
	state *State // applies the held messages
}

// held is a set or bundle with a unique value. All of it is applied after the database has accepted the value. All that
// it stores is in the write of that value: see storesBesidesUnique.
type held struct {
	message wire.Message
	object  *object
	set     fields.Map // all fields that it sets on object
	dropped bool       // it was answered because the object is gone
	late    bool       // it creates an object whose AI is gone
	unsure  bool       // an unanswered attempt may have written it
	origin  origin     // of the message, for the ledger
}

// storesBesidesUnique reports whether a bundle sets a unique value, and also changes rows in a way that the write of
// that value would not carry. Such a bundle takes the two-phase commit, or a crash could keep half of it.
func (d *draft) storesBesidesUnique() bool {
	if d.unique == nil {
		return false
	}

	rest := slices.DeleteFunc(slices.Clone(d.ops), func(op wire.Op) bool {
		return op.Kind == wire.OpSet && op.DO == d.unique.id
	})
	return len(d.state.participant.writes(&wire.Bundle{Ops: rest})) > 0
}

// hold makes m and all later messages for its objects wait for the database.
func (us *uniques) hold(m *wire.Message, o *object, set fields.Map, out *wire.Outbox) {
	from := us.causes.originOf(m.From, m.Body)
	p := &block{ids: []do.ID{o.id}, held: &held{message: *m, object: o, set: set, origin: from}}
	if b, ok := m.Body.(*wire.Bundle); ok {
		p.ids = bundleObjects(b)
	}
	us.state.waits.block(p)
	us.state.rows.catchUp(o.row()) // the message may build on postponed changes
	if w := o.row(); w.pending() {
		p.until = untilDrained
		us.state.rows.hurry(w)
		return
	}
	us.ask(p, out)
}

// ask writes the fields of the object with the unique value.
func (us *uniques) ask(p *block, out *wire.Outbox) {
	p.until = untilWritten
	h := p.held
	us.note(h.object.id)
	set := h.object.class.inDatabase(h.set)
	w := h.object.row()
	out.SendTo(database, us.self, &wire.DBSet{
		Context: us.state.requests.ask(&dbRequest{block: p}), DO: h.object.id, Epoch: us.cfg.Epoch, Row: w.row, Fields: set,
		Notes: us.causes.appendWhole(nil, &h.origin, h.object.id, h.object),
	})
}

// accepted applies the held message. Its objects may have been deleted with a parent or an AI.
func (us *uniques) accepted(p *block, row uint64, out *wire.Outbox) {
	h, m := p.held, &p.held.message
	us.handles(m.From, m.Body)
	h.object.row().row = row
	us.note(h.object.id)
	switch b := m.Body.(type) {
	case *wire.SetFields:
		c, _, _ := us.state.sets.check(h.object.class, h.set)
		us.state.sets.apply(h.object, h.set, c, m.From, false, out)
		us.done(requestOf(m), h.object, out)
	case *wire.Bundle:
		d, refusal := us.state.bundles.check(b, m.From)
		if refusal == nil {
			var waits bool
			if refusal, waits = us.state.moves.mayCome(m, p, out, d.moves...); waits {
				return
			}
		}
		us.end(p, refusal, out)
		return
	}
	us.state.release(p)
}

// walked continues with a bundle after its unique value was accepted and its moves were checked.
func (us *uniques) walked(p *block, refusal *wire.Failed, out *wire.Outbox) {
	if refusal == nil {
		_, refusal = us.state.bundles.check(p.held.message.Body.(*wire.Bundle), p.held.message.From)
	}
	us.end(p, refusal, out)
}

// end applies a bundle whose unique value is in the database, or restores the old value there.
func (us *uniques) end(p *block, refusal *wire.Failed, out *wire.Outbox) {
	m := &p.held.message
	if p.held.late {
		refusal = &wire.Failed{Code: wire.CodeGone}
	}
	p.held.dropped = true // it is answered below, even if it deletes the object itself
	if refusal == nil {
		us.causes.present = p.held.origin
		us.state.bundles.apply(m, m.Body.(*wire.Bundle), p.held.object, out)
	} else {
		us.takeBack(p.held)
		_ = us.failWith(requestOf(m), refusal, out)
	}
	us.state.release(p)
}

// refused handles a refusal by the database. After the first missing answer, or if the row was changed by somebody else, the
// write is repeated.
func (us *uniques) refused(p *block, code wire.Code, text string, out *wire.Outbox) {
	if w := p.held.object.row(); unanswered(code) && !p.held.unsure || code == wire.CodeConflict && w.row != 0 {
		w.row = 0
		p.held.unsure = p.held.unsure || unanswered(code)
		us.ask(p, out)
		return
	}
	if code == wire.CodeAway || p.held.unsure {
		us.takeBack(p.held)
	}
	us.refuse(p, code, text, out)
}

// refuse refuses a held message and releases its objects.
func (us *uniques) refuse(p *block, code wire.Code, text string, out *wire.Outbox) {
	m := &p.held.message
	if b, ok := m.Body.(*wire.SetFields); ok {
		_ = us.state.sets.refuseSet(m, b, p.held.object, code, text, out)
	} else {
		_ = us.fail(requestOf(m), code, text, out)
	}
	us.state.release(p)
}

// takeBack writes the values in memory to the database again, over those of a refused message.
func (us *uniques) takeBack(h *held) {
	w := h.object.row()
	w.row = 0
	for _, p := range h.before() {
		us.state.rows.write(w, p.Number, p.Value)
	}
}

// before is what the object has in memory of the db fields that the message sets.
func (h *held) before() (pairs []fields.Pair) {
	for it := h.object.class.parts(h.set).Iter(); it.Next(); {
		if f := h.object.class.Field(it.Number()); f.Slot >= 0 && f.Keywords.Has(fields.DB) {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: h.object.value(f.Slot)})
		}
	}
	return pairs
}

// objectGone is called when an object is deleted while it is blocked. A message that was held for it is refused.
func (us *uniques) objectGone(o *object, out *wire.Outbox) {
	p := us.state.waits.blockOf(o.id)
	if p == nil || p.held == nil || p.held.object != o || p.held.dropped {
		return
	}
	p.held.dropped = true
	code := wire.CodeGone
	if p.until == untilWritten || p.until == untilWalked {
		code = wire.CodeUnknown // the database may have the value
	}
	_ = us.fail(requestOf(&p.held.message), code, "", out)
	us.state.release(p)
}
