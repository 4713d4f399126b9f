package clientagent

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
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
	if reply, ok := t.calls.known[f.Call]; ok {
		if reply != nil {
			t.conn.send(reply)
		}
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
	if t.arriving || t.conn.paused || t.catchingUp {
		t.asked = append(t.asked, q)
		return
	}
	rq.reply(t, q.reply)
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
