package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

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
	case s.cfg.NoDatabase || b.DO.IsZero() || !s.mine(b.DO) || o == nil && s.dormants.recentlyDeleted.has(b.DO, s.now):
		return s.fail(r, wire.CodeNoObject, "", out)
	case o != nil && o.row() == nil:
		return s.fail(r, wire.CodeNotDB, errNoRow.Error(), out)
	}
	e := &erasure{state: s, message: *m, again: s.images.unsure[b.DO] != nil}
	e.block = &block{ids: []do.ID{b.DO}, erase: e}
	s.waits.block(e.block)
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
	s.note(e.block.ids[0])
	out.SendTo(database, s.self, &wire.DBDelete{Context: s.requests.ask(&dbRequest{block: e.block}), DO: e.block.ids[0], Epoch: s.cfg.Epoch})
}

// done is called when the row is gone. The object stays in memory, without a row; location, AI and owner are told (rule 136).
func (e *erasure) done(out *wire.Outbox) {
	s := e.state
	id := e.block.ids[0]
	o := s.objects[id]
	if o == nil {
		s.dormants.recentlyDeleted.add(id, struct{}{}, s.now)
	} else if o.row() != nil {
		s.rows.retire(o.row())
		o.extra.row = nil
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
