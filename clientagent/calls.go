package clientagent

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// clientCalls has the calls of one client: those without a reply, and the last replies. A call that the client repeats
// is answered from memory, and is not made twice.
type clientCalls struct {
	known    map[uint32]*wire.ClientReply // nil while there is no reply
	answered []uint32                     // ids of answered calls, ascending by time
	bytes    int                          // size of the remembered replies
}

// At most rememberedCalls replies are remembered, with at most rememberedBytes together.
const (
	rememberedCalls = 256
	rememberedBytes = 64 << 10
)

// clientCall forwards a call to an UberDOG, or by the object's State to its AI. The client gets exactly one reply. If
// nobody answers, the agent does so a second after the deadline.
func (rq *requests) clientCall(t *session, f *wire.ClientCall) {
	if t.answerRepeated(f.Call) {
		return
	}
	to, v := rq.permissions.resolve(t, f.Ref)
	if v.ok() {
		v = rq.guard(func() verdict {
			if v := rq.permissions.allowed(t, &to); !v.ok() {
				return v
			}
			return rq.permissions.checkField(t, &to, f.Field, f.Args, true)
		})
	}
	switch {
	case v.reason != 0:
		t.eject(v.reason, v.text)
		return
	case v.code != 0:
		rq.reply(t, &wire.ClientReply{Call: f.Call, Code: v.code, Text: v.text})
		return
	case len(t.asked) >= rq.cfg.MaxRequests:
		rq.reply(t, &wire.ClientReply{Call: f.Call, Code: wire.CodeOverload, Text: rq.tooManyRequests()})
		return
	}
	deadline := rq.now + rq.callTime(to.class.Field(f.Field), f.Timeout)
	context := t.ask(request{kind: requestCall, client: f.Call, alias: to.alias, to: to.channel(), deadline: deadline + callGrace})
	t.calls.begin(f.Call)
	rq.stats.Calls++
	rq.out.SendTo(to.channel(), t.channel, &wire.Call{
		Context: context, Caller: t.channel, Account: t.account, DO: to.id, Field: f.Field, Args: f.Args, Deadline: deadline,
	})
}

// answerRepeated reports whether the client has made a call before, and sends its reply again if there is one.
func (t *session) answerRepeated(call uint32) bool {
	reply, repeated := t.calls.known[call]
	if reply != nil {
		t.conn.send(reply)
	}
	return repeated
}

// callGrace is how long after the deadline the agent answers a call itself, in nanoseconds.
const callGrace = int64(1e9)

// callTime converts the timeout of a call from milliseconds to nanoseconds, and limits it.
func (e *env) callTime(f *do.Field, ms uint32) int64 {
	longest := int64(cmp.Or(f.Timeout, e.cfg.CallTimeout))
	if d := int64(ms) * 1e6; d > 0 && d < longest {
		return d
	}
	return longest
}

// answeredCall passes the first reply to a call on to the client.
func (rq *requests) answeredCall(m *wire.Message, b *wire.CallReply) {
	t := rq.sessions.addressed(m.To)
	if t == nil {
		return
	}
	q, ok := rq.answered(t, b.Context)
	if !ok || q.kind != requestCall {
		return
	}
	q.reply = cmp.Or(q.reply, &wire.ClientReply{Call: q.client, Code: b.Code, Text: b.Text, Result: b.Result})
	if t.holdsReplies() {
		t.asked = append(t.asked, q)
		return
	}
	rq.reply(t, q.reply)
	t.endIfAnswered()
}

// holdsReplies reports whether the session may not see yet what a call has done.
func (t *session) holdsReplies() bool {
	if t.ejection.waits() {
		return false // it never will
	}
	return t.arriving || t.conn.paused || t.catchingUp || t.watchList.opening()
}

// sendHeldReplies sends the replies that have waited until a paused session saw what their calls have done.
func (t *session) sendHeldReplies() {
	t.asked = slices.DeleteFunc(t.asked, func(q request) bool {
		if q.hasReply() {
			t.calls.end(q.reply)
			t.conn.send(q.reply)
		}
		return q.hasReply()
	})
}

// reply answers a call and remembers the reply.
func (rq *requests) reply(t *session, r *wire.ClientReply) {
	if r.Code == wire.CodeUnknown {
		rq.stats.CallsUnknown++
	}
	if t.failsForMaintenance(r.Code) {
		t.turnAway()
		return
	}
	t.calls.end(r)
	t.conn.send(r)
}

func (c *clientCalls) begin(id uint32) {
	if c.known == nil {
		c.known = map[uint32]*wire.ClientReply{}
	}
	c.known[id] = nil
}

func (c *clientCalls) end(r *wire.ClientReply) {
	if c.known == nil {
		c.known = map[uint32]*wire.ClientReply{}
	}
	c.known[r.Call] = r
	c.answered = append(c.answered, r.Call)
	c.bytes += replySize(r)
	for len(c.answered) > rememberedCalls || c.bytes > rememberedBytes {
		c.bytes -= replySize(c.known[c.answered[0]])
		delete(c.known, c.answered[0])
		c.answered = c.answered[1:]
	}
}

// replySize returns the approximate size of a reply in bytes.
func replySize(r *wire.ClientReply) int { return len(r.Text) + len(r.Result) }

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
	c.deadline = cmp.Or(c.deadline, s.now+int64(s.cfg.CallTimeout))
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
