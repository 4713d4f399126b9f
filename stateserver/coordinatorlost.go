package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// This file has what a coordinator does when an answer does not come, when somebody dies, and when its State moves.

// askAgain is the time after which a question for an outcome record is repeated if the database role has refused it.
const askAgain = int64(250 * time.Millisecond)

// expire continues the transactions that have waited long enough.
func (c *coordinator) expire(out *wire.Outbox) {
	for c.due.Due(c.now) {
		switch t := c.due.First(); t.phase {
		case backingOff:
			c.attempt(t, false, out)
		case committing:
			c.askOutcome(t, out)
		case applying:
			c.tell(t, nil, out)
		case flushing:
			c.refuse(t, refused(wire.CodeTimeout, "the database has not written the earlier changes of its objects"), out)
		default:
			c.failed(t, refused(wire.CodeNotReady, "its objects are in use, or their State does not answer"), false, out)
		}
	}
}

func (c *coordinator) askOutcome(t *transaction, out *wire.Outbox) {
	c.enter(t, committing, c.now+int64(c.cfg.AnswerTimeout))
	out.SendTo(database, c.self, &wire.DBOutcome{Context: t.Prepare.Context, Tx: t.Prepare.Tx})
}

// asked answers a participant in doubt, once there is a decision.
func (c *coordinator) asked(m *wire.Message, b *wire.AskDecision, out *wire.Outbox) {
	switch t := c.open[b.Context]; {
	case t == nil || t.phase == backingOff:
		c.post.send(&wire.Decision{Context: b.Context, DO: b.DO}, out, m.From)
	case t.phase == applying:
		c.tell(t, nil, out)
	}
}

// linkLost is called when messages to and from other States or the database role may be lost. A participant that has died has nothing
// left to do. If it died before the decision, its objects are gone.
func (c *coordinator) linkLost(b *wire.LinkLost, out *wire.Outbox) {
	for _, t := range c.due.All() {
		i := slices.IndexFunc(t.Voters, func(v wire.Voter) bool { return b.Holds(v.DO) && !c.world.mine(v.DO) })
		switch {
		case t.phase >= committing:
			for i, v := range t.Voters {
				if b.Dead && b.Ends(v.State) {
					t.voterDied(i)
					c.note(t.Prepare.Bundle.DO)
				}
			}
			if t.phase == committing && b.Ends(database) {
				c.askOutcome(t, out)
			} else if t.phase == applying && i >= 0 {
				c.tell(t, nil, out)
				c.finish(t, out)
			}
		case i >= 0 && b.Dead && t.isBundle():
			c.refuse(t, &wire.Failed{Code: wire.CodeGone, DO: t.Voters[i].DO}, out)
		case i >= 0:
			c.failed(t, refused(wire.CodeNotReady, "the link to a State was lost"), false, out)
		case t.phase == walking:
			plan := c.plan(t)
			plan.next = 0
			c.moves.advance(plan, out)
		}
	}
}

// voterDied notes that a participant will never answer the decision.
func (t *transaction) voterDied(i int) {
	if !t.Voters[i].Answered && t.awaitsRows() && t.Code == wire.CodeOK {
		t.Code, t.Text = wire.CodeUnknown, "a State has died, and the database may not have what it had to write"
	}
	t.Voters[i].Answered = true
}

// aiGone sees to it that no transaction leaves objects to an AI that is gone.
func (c *coordinator) aiGone(ai do.Channel, out *wire.Outbox) {
	for _, t := range c.due.All() {
		switch {
		case t.phase == applying || !givesAI(&t.Prepare.Bundle, ai):
		case t.phase == committing:
			t.Died = append(t.Died, ai)
			c.note(t.Prepare.Bundle.DO)
		default:
			c.refuse(t, refused(wire.CodeGone, ""), out)
		}
	}
	c.births.aiGone(ai, out)
}

// depose answers the open transactions when the partitions have a newer owner.
func (c *coordinator) depose(out *wire.Outbox) {
	for _, t := range c.due.All() {
		if t.phase < committing {
			c.refuse(t, refused(wire.CodeEpoch, ""), out)
			continue
		}
		c.forget(t)
		_ = c.answerFailed(t, refused(wire.CodeUnknown, ""), out)
	}
}

// images adds what a successor needs to the images of some objects.
func (c *coordinator) images(add func(do.ID, wire.Message)) {
	c.births.images(add)
	for _, t := range c.due.All() {
		open := t.OpenTransaction
		open.Voters, open.Changed, open.Died = slices.Clone(open.Voters), slices.Clip(open.Changed), slices.Clip(open.Died)
		for _, call := range t.calls {
			if call != nil {
				add(call.object.id, call.message())
			}
		}
		add(open.Prepare.Bundle.DO, wire.Message{To: []do.Channel{c.self}, From: c.self, Body: &open})
	}
}

// resume continues a transaction of the State before. An attempt that was not decided or submitted begins again.
func (c *coordinator) resume(b *wire.OpenTransaction, out *wire.Outbox) {
	t := &transaction{OpenTransaction: *b, about: c.world.objects[b.Prepare.Bundle.DO], deadline: c.now + int64(c.cfg.AnswerTimeout)}
	t.Voters, t.Changed, t.Died = slices.Clone(t.Voters), slices.Clip(t.Changed), slices.Clip(t.Died)
	c.open[t.Prepare.Context] = t
	switch {
	case t.Committed:
		t.calls = c.calls.take(t.Prepare.Bundle.Ops)
		c.tell(t, nil, out)
	case t.Submitted: // the answer is on its way here, unless the State before has died with the request
		c.enter(t, committing, c.now+askAgain)
	default:
		c.abort(t, out)
		c.enter(t, backingOff, c.now)
	}
}

// births are the objects that bundles have lately created for AIs. Their State may hear that the AI has died before it hears of the
// bundle, and would keep them. The coordinator hears of both in order.
type births struct {
	*env
	post *loopback
	all  []birth // oldest first
}

type birth struct {
	ai do.Channel
	id do.ID
	at int64
}

// add remembers what the steps of a committed bundle create.
func (bs *births) add(ops []wire.Op) {
	for len(bs.all) > 0 && bs.now-bs.all[0].at > recently {
		bs.note(bs.all[0].id)
		bs.all = bs.all[1:]
	}
	for i := range ops {
		if op := &ops[i]; op.Kind == wire.OpCreate && !op.AI.IsZero() && !bs.post.world.mine(op.DO) {
			bs.note(op.DO)
			bs.all = append(bs.all, birth{op.AI, op.DO, bs.now})
		}
	}
}

// aiGone has the objects deleted that were created for an AI.
func (bs *births) aiGone(ai do.Channel, out *wire.Outbox) {
	var to []do.Channel
	bs.all = slices.DeleteFunc(bs.all, func(b birth) bool {
		if b.ai == ai {
			bs.note(b.id)
			to = append(to, do.ObjectChannel(b.id))
		}
		return b.ai == ai
	})
	for some := range slices.Chunk(to, wire.MaxTo) {
		bs.post.send(&wire.DeleteAIObjects{AI: ai}, out, some...)
	}
}

func (bs *births) images(add func(do.ID, wire.Message)) {
	for _, b := range bs.all {
		add(b.id, wire.Message{To: []do.Channel{bs.self}, From: bs.self, Body: &wire.DeleteAIObjects{AI: b.ai}})
	}
}
