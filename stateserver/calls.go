package stateserver

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// calls tracks calls, and sets under review, until the object's AI or owner answers them. Each gets exactly one answer: a reply
// in a bundle, or the reason why there will be none.
type calls struct {
	*env
	state *State // has the objects, and answers reviewed sets

	open      map[callKey]*call
	deadlines agenda.List[*call]
}

// callKey identifies a call. Each caller uses a context only once at a time.
type callKey struct {
	caller  do.Channel
	context uint32
}

// call was forwarded to an object's AI or owner, which has not answered it yet.
type call struct {
	agenda.Entry
	key      callKey
	object   *object
	asked    *wire.Call
	set      *wire.SetFields // set if the AI reviews a set, nil for a call
	owner    bool            // the owner was asked, not the AI
	ai       do.Channel      // the AI that was asked
	moved    bool            // the object has been given another AI since
	turn     keptTurn        // while it waits in the mail; 0: it has been sent
	deadline int64
}

func (c *call) isKept() bool { return c.turn != 0 }

// forward passes a call on to the object's AI or owner. A repeated call is ignored while the first one is open.
func (cs *calls) forward(m *wire.Message, b *wire.Call, out *wire.Outbox) error {
	s := cs.state
	o := s.objects[b.DO]
	if o == nil {
		return cs.refuse(b, wire.CodeNoObject, "", out)
	}
	f := o.class.Field(b.Field)
	switch {
	case f == nil || f.Kind != do.FieldCall:
		return cs.refuse(b, wire.CodeNoField, b.Field.String(), out)
	case f.OwnerAnswers() && o.owner().IsZero():
		return cs.refuse(b, wire.CodeNoOwner, "", out)
	case !f.OwnerAnswers() && o.ai.IsZero():
		return cs.refuse(b, wire.CodeNoAI, "", out)
	case b.Deadline != 0 && b.Deadline <= s.now:
		return cs.refuse(b, wire.CodeTimeout, "", out)
	}
	if err := f.Check(b.Args); err != nil {
		return cs.refuse(b, wire.ValueCode(err), f.Name+": "+err.Error(), out)
	}
	if s.mail.refuses(o, o.answers(f)) {
		return cs.refuse(b, wire.CodeOverload, mailFull(), out)
	}
	key := callKey{b.Caller, b.Context}
	if cs.open[key] != nil {
		return nil
	}
	c := &call{key: key, object: o, asked: b, owner: f.OwnerAnswers(), deadline: b.Deadline}
	c.deadline = cmp.Or(c.deadline, s.now+int64(s.cfg.CallTimeout))
	cs.ask(c, m.From, out)
	return nil
}

// answers returns the owner or the AI, whichever answers calls of a field.
func (o *object) answers(f *do.Field) do.Channel {
	if f.OwnerAnswers() {
		return o.owner()
	}
	return o.ai
}

// ask sends c to the current AI or owner, and tracks it until it is answered. A set without a context is not tracked: its writer
// only learns of a refusal, which comes from the AI.
func (cs *calls) ask(c *call, from do.Channel, out *wire.Outbox) {
	returned := !c.ai.IsZero()
	cs.remember(c)
	to := c.object.owner()
	if !c.owner {
		to = c.object.ai
		c.ai, c.moved = to, false
	}

	k := keptMessage{to: to, from: from, body: c.question(), call: c}
	switch {
	case !cs.mail.keeps(c.object, to), c.key.caller == to && cs.isLeaving(to): // or its handler could never finish
		out.SendTo(to, from, k.body)
	case returned:
		cs.mail.keepReturned(c.object, k)
	default:
		cs.mail.keep(c.object, k)
	}
}

// question returns what the AI or the owner is sent.
func (c *call) question() wire.Body {
	if c.set == nil {
		return c.asked
	}
	if c.set.IsBarrier() {
		return wire.BarrierCall(c.key.context, c.key.caller, c.set.DO)
	}
	return &wire.ReviewFields{Context: c.set.Context, DO: c.set.DO, Fields: c.object.class.parts(c.set.Fields)}
}

func (cs *calls) remember(c *call) {
	if c.key.context == 0 && c.set != nil {
		return
	}

	cs.open[c.key] = c
	cs.deadlines.Add(c.deadline, c)
	e := c.object.more()
	e.calls = append(e.calls, c)
	cs.note(c.object.id)
}

// goOnWith remembers a call or a review from an image.
func (cs *calls) goOnWith(o *object, m *wire.Message) *call {
	c := &call{object: o}
	switch b := m.Body.(type) {
	case *wire.Call:
		c.key, c.asked, c.deadline = callKey{b.Caller, b.Context}, b, b.Deadline
		c.owner = o.class != nil && o.class.Field(b.Field).OwnerAnswers()
	case *wire.SetFields:
		c.key, c.asked, c.set = callKey{m.From, b.Context}, &wire.Call{DO: o.id}, b
		c.deadline = cs.now + int64(cs.cfg.CallTimeout)
	}

	if !c.owner {
		c.ai, c.moved = m.To[0], m.To[0] != o.ai
	}
	cs.remember(c)
	return c
}

// mayReturn reports whether another process than the one that was asked would get a call now.
func (cs *calls) mayReturn(c *call) bool {
	s := cs.state
	if c.owner || c.object.ai.IsZero() || s.objects[c.object.id] != c.object {
		return false
	}

	leaves := cs.isLeaving(c.ai) && s.handBacks.able[c.ai]
	cameBack := s.handBacks.byID[c.object.id] != nil // a promoted standby cannot tell that from moved
	return c.moved || ((leaves || cameBack) && c.key.caller != c.ai)
}

// moveCalls notes that the object has another AI than the one that was asked.
func (o *object) moveCalls() {
	if o.extra == nil {
		return
	}
	for _, c := range o.extra.calls {
		c.moved = true
	}
}

// refuse answers a call that is not forwarded.
func (cs *calls) refuse(b *wire.Call, code wire.Code, text string, out *wire.Outbox) error {
	cs.counters.Refused++
	out.SendTo(b.Caller, cs.speaker(b.DO), &wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field, Code: code, Text: text})
	return &Refusal{Role: role, Of: b.Type(), DO: b.DO, Code: code, Text: text}
}

// take closes the calls that a bundle answers and returns them, with nil for a call that is not open. It must run before the
// other steps of the bundle, because they may delete the object or change its AI, which ends open calls.
func (cs *calls) take(ops []wire.Op) (taken []*call) {
	for i := range ops {
		if op := &ops[i]; op.Kind == wire.OpReply {
			c := cs.open[callKey{op.Caller, op.Reply.Context}]
			if c != nil {
				cs.forget(c)
			}
			taken = append(taken, c)
		}
	}
	return taken
}

// reply forwards the answer to a call that take returned; c may be nil. If the AI was replaced before it started the call, it
// answers that it does not run the object. Then the current AI is asked. A handler's own error can have the same code,
// so the AI marks the reply as final if the call may have had an effect. stored has the rows for which the reply waits.
func (cs *calls) reply(c *call, op *wire.Op, stored []*rowWriter, out *wire.Outbox) {
	if c == nil {
		return
	}
	if !op.Final && cs.mayReturn(c) {
		switch op.Reply.Code {
		case wire.CodeNoObject, wire.CodeGone, wire.CodeNoAI:
			cs.ask(c, c.key.caller, out)
			return
		}
	}
	if c.set != nil {
		cs.state.reviewed(c, op.Reply.Code, op.Reply.Text, out)
		return
	}
	answer := op.Reply
	answer.DO, answer.Field = c.asked.DO, c.asked.Field
	if len(stored) > 0 {
		cs.state.rows.holdReply(newHeldReply(op.Caller, answer), c.deadline, stored, out)
		return
	}
	out.SendTo(op.Caller, c.object.channel(), &answer)
}

// end closes a call that will get no reply.
func (cs *calls) end(c *call, code wire.Code, out *wire.Outbox) {
	cs.forget(c)
	if c.set != nil {
		cs.state.reviewed(c, code, "", out)
		return
	}
	out.SendTo(c.key.caller, c.object.channel(), &wire.CallReply{
		Context: c.key.context, DO: c.asked.DO, Field: c.asked.Field, Code: code,
	})
}

func (cs *calls) forget(c *call) {
	if c.isKept() {
		cs.mail.dropCall(c)
	}

	cs.note(c.object.id)
	delete(cs.open, c.key)
	cs.deadlines.Remove(c)
	e := c.object.extra
	e.calls = ordered.Without(e.calls, c)
}

// objectGone ends the calls of a deleted object. If the AI deletes the object itself, it can still answer its calls, since their
// handlers may still be running.
func (cs *calls) objectGone(o *object, from do.Channel, out *wire.Outbox) {
	cs.endOf(o, func(c *call) bool { return c.owner || c.set != nil || c.ai != from }, out)
}

// ownerChanged ends the calls that the former owner has not answered.
func (cs *calls) ownerChanged(o *object, out *wire.Outbox) {
	cs.endOf(o, func(c *call) bool { return c.owner }, out)
}

// endOf ends some calls of an object, in the order of their arrival.
func (cs *calls) endOf(o *object, some func(*call) bool, out *wire.Outbox) {
	if o.extra == nil {
		return
	}
	for _, c := range slices.Clone(o.extra.calls) {
		if some(c) {
			cs.end(c, wire.CodeGone, out)
		}
	}
}

// aiDied ends the calls that a dead AI has not answered, in the order of their arrival. Their outcome is unknown. An AI that was
// only replaced still answers the calls that it has started.
func (cs *calls) aiDied(ai do.Channel, out *wire.Outbox) {
	for _, c := range cs.deadlines.All() {
		if !c.isKept() && ((!c.owner && c.ai == ai) || (c.owner && c.object.owner() == ai)) {
			cs.end(c, wire.CodeUnknown, out)
		}
	}
}

// expire ends the calls whose deadline has passed. Their outcome is unknown, except for those that were never sent.
func (cs *calls) expire(out *wire.Outbox) {
	for cs.deadlines.Due(cs.now) {
		c, code := cs.deadlines.First(), wire.CodeUnknown
		if c.isKept() {
			code = wire.CodeTimeout
		}
		cs.end(c, code, out)
	}
}
