package stateserver

import (
	"github.com/otpd/otpd/wire"
)

// review passes a set that has a field with the keyword review to the object's AI. The AI gets the whole set from its writer,
// with moleculars taken apart. It checks the values, sets the result, and then sends an OpReply, as for a call. The State then
// sends the writer its only answer, after the Update. The answer also says if the AI was lost or too slow. For a set without a
// context, only a refusal by the AI is answered.
func (s *State) review(m *wire.Message, b *wire.SetFields, o *object, out *wire.Outbox) error {
	if o.ai.IsZero() {
		return s.sets.refuseSet(m, b, o, wire.CodeNoAI, "", out)
	}
	c := &call{
		key: callKey{m.From, b.Context}, object: o, asked: &wire.Call{DO: b.DO}, set: b,
		deadline: s.now + int64(s.cfg.CallTimeout),
	}
	if s.calls.open[c.key] != nil {
		return s.sets.refuseSet(m, b, o, wire.CodeOverload, "the context is in use", out)
	}
	if s.resting[o.ai].full() {
		return s.sets.refuseSet(m, b, o, wire.CodeOverload, restingFull(), out)
	}
	s.calls.ask(c, m.From, out)
	return nil
}

// reviewed answers the writer of a reviewed set. If the set is durable, the answer waits for the database. A refusal contains the
// current values.
func (s *State) reviewed(c *call, code wire.Code, text string, out *wire.Outbox) {
	m := &wire.Message{From: c.key.caller, Body: c.set}
	if code == wire.CodeOK {
		// The AI may have changed the values. A writer that does not see the object gets them only here.
		out.SendTo(m.From, c.object.channel(), &wire.SendFields{DO: c.set.DO, Fields: c.object.current(c.set.Fields)})
	}
	switch {
	case code == wire.CodeOK && c.set.Durable:
		s.rows.commit(&commit{request: requestOf(m), version: c.object.version()}, out, c.object.row())
		return
	case code == wire.CodeOK:
		s.done(requestOf(m), c.object, out)
		return
	}
	_ = s.sets.refuseSet(m, c.set, c.object, code, text, out)
}
