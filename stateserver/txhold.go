package stateserver

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// txHolds has the objects that transactions hold.
type txHolds struct {
	*env
	state *State // for the objects and their rows

	all []*txHold // oldest first
}

// txHold blocks an object for a transaction over several objects: its row stays as it is in memory, and every message for it waits
// until the database role has told the outcome. The object may leave memory meanwhile, or not be there at all, since only the row
// counts. All of the object is held, not only the fields of the transaction, because events and moves may depend on them.
type txHold struct {
	tx       do.ID
	id       do.ID
	block    *block
	by       do.Channel // the asker of the transaction
	fields   fields.Map
	draining bool   // earlier writes are on their way
	frozen   bool   // the database role was told so: from then on the transaction may be committed
	attempt  uint64 // the first that was told so
	at       int64  // when the transaction was last heard of
	asked    bool   // a question for the outcome is open
	thawing  bool   // the database role has told the end, and waits for Thawed
	over     bool
}

// freeze holds an object, or tells why not.
func (hs *txHolds) freeze(b *wire.Freeze, out *wire.Outbox) {
	h := hs.of(b.DO)
	if h != nil && h.tx == b.Tx {
		if h.frozen {
			hs.reportFrozen(h, out) // to another coordinator: the one that was told before has died
			return
		}
		h.attempt = b.Attempt
		if !h.draining { // the attempt before was refused
			hs.drain(h, out)
		}
		return
	}
	if code, text := hs.check(b); code != wire.CodeOK {
		out.SendTo(database, hs.self, &wire.Frozen{Tx: b.Tx, DO: b.DO, Code: code, Text: text})
		return
	}
	h = &txHold{tx: b.Tx, id: b.DO, by: b.By, attempt: b.Attempt, fields: b.Fields, at: hs.now}
	h.block = &block{ids: []do.ID{b.DO}, until: untilThawed, txHold: h}
	hs.state.waits.block(h.block)
	hs.all = append(hs.all, h)
	hs.drain(h, out)
}

// drain writes what the object has to write, and then reports that it is frozen.
func (hs *txHolds) drain(h *txHold, out *wire.Outbox) {
	rows := &hs.state.rows
	w := rows.all[h.id]
	if w == nil || !w.pending() {
		hs.reportFrozen(h, out)
		return
	}
	h.draining = true
	if r := rows.refusing[w.class]; r.code != wire.CodeOK {
		hs.refuseDraining(w, r.code, r.text, out)
		return
	}
	rows.hurry(w)
}

// of is what holds an object, nil if nothing does.
func (hs *txHolds) of(id do.ID) *txHold {
	if b := hs.state.waits.blockOf(id); b != nil {
		return b.txHold
	}
	return nil
}

// refuseDraining refuses a transaction that waits for an earlier write of its object, because the database does not take that.
func (hs *txHolds) refuseDraining(w *rowWriter, code wire.Code, text string, out *wire.Outbox) {
	if h := hs.of(w.id); h != nil && h.draining {
		h.draining = false
		out.SendTo(database, hs.self, &wire.Frozen{Tx: h.tx, DO: h.id, Code: code, Text: text})
	}
}

// check looks at what a transaction wants of an object.
func (hs *txHolds) check(b *wire.Freeze) (code wire.Code, text string) {
	s := hs.state
	switch {
	case s.cfg.NoDatabase:
		return wire.CodeNotDB, "there is no database"
	case b.DO.IsZero() || !s.mine(b.DO):
		return wire.CodeOtherPartition, ""
	case hs.of(b.DO) != nil:
		return wire.CodeOverload, "another transaction holds it"
	}
	if w := s.rows.all[b.DO]; w != nil && w.pending() {
		if r := s.rows.refusing[w.class]; r.code != wire.CodeOK {
			return r.code, r.text
		}
	}
	o := s.objects[b.DO]
	if o == nil || b.Fields.Len() == 0 {
		return wire.CodeOK, ""
	}
	if o.row() == nil {
		return wire.CodeNotDB, ""
	}
	c, code, text := s.sets.check(o.class, b.Fields)
	if code != wire.CodeOK {
		return code, text
	}
	for i := range c.found {
		if f := c.found[i].field; f.Kind != do.FieldState || !f.Keywords.Has(fields.DB) {
			return wire.CodeNoField, f.Name + " is no db field"
		}
	}
	return wire.CodeOK, ""
}

func (hs *txHolds) reportFrozen(h *txHold, out *wire.Outbox) {
	h.draining, h.frozen = false, true
	out.SendTo(database, hs.self, &wire.Frozen{Tx: h.tx, DO: h.id, Epoch: hs.cfg.Epoch})
}

// thaw ends what freeze began. A Freeze that still waits is dropped.
func (hs *txHolds) thaw(b *wire.Thaw, out *wire.Outbox) {
	if h := hs.of(b.DO); h != nil && h.tx == b.Tx {
		h.thawing = true
		switch {
		case b.Committed && b.Again && hs.askRow(h, out):
			return
		case !b.Committed && h.frozen && b.Attempt != h.attempt:
			// This attempt did not commit, but an earlier one may have. Only the database knows.
			hs.askOutcome(h, out)
			return
		}
		hs.end(h, b.Committed, b.Row, out)
	} else {
		out.SendTo(database, hs.self, &wire.Thawed{Tx: b.Tx, DO: b.DO})
	}
	hs.state.waits.removeIf(b.DO, func(m *wire.Message) bool {
		order, ok := m.Body.(*wire.Freeze)
		return ok && order.Tx == b.Tx
	})
}

// end applies what was committed and announces it with the asker of the transaction as the writer. Then the waiting messages are
// handled.
func (hs *txHolds) end(h *txHold, committed bool, row uint64, out *wire.Outbox) {
	s := hs.state
	h.over = true
	s.release(h.block)
	hs.all = slices.DeleteFunc(hs.all, func(o *txHold) bool { return o == h })
	if o := s.objects[h.id]; o != nil && committed && o.row() != nil {
		o.row().row = row
		hs.note(o.id)
		hs.apply(h, o, out)
	}
	if h.thawing {
		out.SendTo(database, s.self, &wire.Thawed{Tx: h.tx, DO: h.id})
	}
}

// apply sets in memory what a transaction has set in the row.
func (hs *txHolds) apply(h *txHold, o *object, out *wire.Outbox) {
	s := hs.state
	if h.fields.Len() == 0 {
		return
	}
	c, code, _ := s.sets.check(o.class, h.fields)
	if code != wire.CodeOK {
		return
	}
	for i := range c.found {
		s.sets.store(o, nil, c.found[i].field, c.found[i].value)
	}
	s.counters.Updates++
	// Who asked is told all of it, too: the answer comes from the database, maybe before the object enters there.
	if h.by == o.ai {
		c.to |= fields.Runs
	}
	s.sets.announce(o, h.fields, c, h.by, do.Channel{}, out)
}

// expire asks for the outcome of transactions that were not heard of for long.
func (hs *txHolds) expire(out *wire.Outbox) {
	for _, h := range hs.all {
		if hs.now-h.at >= int64(hs.cfg.AnswerTimeout) {
			hs.askOutcome(h, out)
		}
	}
}

func (hs *txHolds) askOutcome(h *txHold, out *wire.Outbox) {
	if h.asked {
		return
	}
	h.asked = true
	out.SendTo(database, hs.self, &wire.DBOutcome{Context: hs.state.requests.ask(&dbRequest{txHold: h}), Tx: h.tx})
}

// decided handles the answer to askOutcome.
func (hs *txHolds) decided(b *wire.DBDecided, out *wire.Outbox) {
	r := hs.state.requests.answered(b.Context)
	if r == nil || r.txHold == nil || r.txHold.over || b.Committed && hs.askRow(r.txHold, out) {
		return
	}
	hs.end(r.txHold, b.Committed, 0, out)
}

// askRow asks for the row of an object that a committed transaction holds. If it was committed before the object was frozen, others
// may have changed since what it has set. There is no need if the object is not in memory: then askRow returns false.
func (hs *txHolds) askRow(h *txHold, out *wire.Outbox) bool {
	o := hs.state.objects[h.id]
	if o == nil || o.row() == nil {
		return false
	}
	h.asked = true
	out.SendTo(database, hs.self, &wire.DBGet{Context: hs.state.requests.ask(&dbRequest{txHold: h}), DO: h.id})
	return true
}

// loaded handles the answer to askRow: the object gets what the row has in the fields of the transaction.
func (hs *txHolds) loaded(h *txHold, b *wire.DBObject, out *wire.Outbox) {
	if h.over {
		return
	}
	if o := hs.state.objects[h.id]; o != nil {
		var differ fields.MapBuilder
		for it := h.fields.Iter(); it.Next(); { // ascending
			field := o.class.Field(it.Number())
			if v, ok := b.Fields.Get(it.Number()); ok && field != nil && field.Slot >= 0 && !bytes.Equal(v, o.value(field.Slot)) {
				_ = differ.Add(it.Number(), v)
			}
		}
		h.fields = differ.Map()
	}
	hs.end(h, true, b.Row, out)
}

// refused handles a question about the outcome, or for the row, that was refused. It is asked again later, unless there is no row
// any more.
func (hs *txHolds) refused(h *txHold, code wire.Code, out *wire.Outbox) {
	if code == wire.CodeNoObject && !h.over {
		hs.end(h, false, 0, out)
		return
	}
	h.asked, h.at = false, hs.now
}
