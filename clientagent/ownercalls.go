package clientagent

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/wire"
)

// ownerCalls has the calls to objects that a session owns. They are numbered, so that a late reply can be told from a
// reply to a call that never was.
type ownerCalls struct {
	last uint32
	open []ownerCall // unanswered calls, ascending by id
}

// ownerCall is a call that the client has not answered.
type ownerCall struct {
	id       uint32 // number of the call in the session
	context  uint32 // the caller's context
	caller   do.Channel
	do       do.ID
	field    *do.Field
	deadline int64 // the object's State answers after it
}

// callOwner forwards a call to the owner of an object. The object's State waits for the reply until the deadline.
func (s *State) callOwner(m *wire.Message, b *wire.Call) {
	t := s.sessions.addressed(m.To)
	if t == nil {
		if answer, ok := messagedirector.Nobody(m); ok { // the session ended before the call came
			s.out.Send(answer.To, answer.From, answer.Body)
		}
		return
	}
	c := ownerCall{context: b.Context, caller: b.Caller, do: b.DO, deadline: b.Deadline}
	if c.deadline == 0 {
		c.deadline = s.now + int64(s.cfg.CallTimeout)
	}
	k := s.objects.known(t, b.DO)
	if k != nil && k.o.class == nil {
		k.o.class = s.schema.class(k.o.number)
	}
	switch {
	case k == nil || !k.owned:
		t.answerOwnerCall(&c, wire.CallReply{Field: b.Field, Code: wire.CodeNoOwner, Text: "the session does not own it"})
		return
	case k.awaited:
		t.answerOwnerCall(&c, wire.CallReply{Field: b.Field, Code: wire.CodeUnknown, Text: "the owner's daemon has failed"})
		return
	case k.o.class == nil:
		t.answerOwnerCall(&c, wire.CallReply{Field: b.Field, Code: wire.CodeNoClass, Text: "the agent does not know the class yet"})
		return
	case len(t.ownerCalls.open) >= s.cfg.MaxRequests:
		t.answerOwnerCall(&c, wire.CallReply{Field: b.Field, Code: wire.CodeOverload, Text: fmt.Sprintf("too many unanswered calls: the limit is %d", s.cfg.MaxRequests)})
		return
	}
	if c.field = k.o.class.Field(b.Field); c.field == nil || !c.field.OwnerAnswers() {
		t.answerOwnerCall(&c, wire.CallReply{Field: b.Field, Code: wire.CodeNoField, Text: b.Field.String()})
		return
	}
	t.ownerCalls.last++
	c.id = t.ownerCalls.last
	t.ownerCalls.open = append(t.ownerCalls.open, c)
	t.conn.send(&wire.ClientCalled{Call: c.id, Alias: k.o.alias, Field: b.Field, Timeout: s.timeLeft(b.Deadline), Args: b.Args})
}

// timeLeft returns the milliseconds until a deadline, at least 1. Without a deadline it returns 0.
func (e *env) timeLeft(deadline int64) uint32 {
	if deadline == 0 {
		return 0
	}
	return uint32(min(max(1, (deadline-e.now)/1e6), 1<<31))
}

// clientAnswer forwards the reply of a client, once. If the result does not have the type of the field, the session
// ends and the caller gets an error.
func (s *State) clientAnswer(t *session, f *wire.ClientAnswer) {
	i := slices.IndexFunc(t.ownerCalls.open, func(c ownerCall) bool { return c.id == f.Call })
	if i < 0 {
		if f.Call == 0 || f.Call > t.ownerCalls.last {
			t.eject(wire.ReasonBadType, "an answer to an unknown call")
		}
		return
	}
	c := t.ownerCalls.open[i]
	t.ownerCalls.open = slices.Delete(t.ownerCalls.open, i, i+1)
	r := wire.CallReply{Field: c.field.Number, Code: f.Code, Text: f.Text}
	if f.Code == wire.CodeOK {
		v := s.guard(func() verdict { return checkResult(c.field, f.Result) })
		if !v.ok() {
			t.answerOwnerCall(&c, wire.CallReply{Field: c.field.Number, Code: wire.CodeValue, Text: v.text})
			t.eject(v.reason, v.text)
			return
		}
		r.Text, r.Result = "", f.Result
	}
	t.answerOwnerCall(&c, r)
}

// checkResult checks the result of a call like the value of a field (rule 88).
func checkResult(f *do.Field, result []byte) verdict {
	if err := f.Reply.Check(result); err != nil {
		return fault(valueReason(err), "result of %s: %v", f, err)
	}
	return verdict{}
}

// answerOwnerCall sends a reply to the object's State, which ignores all but the first one.
func (t *session) answerOwnerCall(c *ownerCall, r wire.CallReply) {
	r.Context, r.DO = c.context, c.do
	t.env.out.SendTo(do.ObjectChannel(c.do), t.channel, &wire.Bundle{
		DO: c.do, Ops: []wire.Op{{Kind: wire.OpReply, DO: c.do, Reply: r, Caller: c.caller}},
	})
}

// abandonOwnerCalls answers the open calls of a client that will not.
func (t *session) abandonOwnerCalls(why string) {
	for i := range t.ownerCalls.open {
		c := &t.ownerCalls.open[i]
		t.answerOwnerCall(c, wire.CallReply{Field: c.field.Number, Code: wire.CodeGone, Text: why})
	}
	t.ownerCalls.open = nil
}

// forgetOwnerCalls removes calls that the object's State has answered itself.
func (t *session) forgetOwnerCalls() {
	t.ownerCalls.open = slices.DeleteFunc(t.ownerCalls.open, func(c ownerCall) bool { return c.deadline+callGrace <= t.env.now })
}
