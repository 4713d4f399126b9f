package stateserver

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// A participant is in doubt from its vote until it knows the decision. If the outcome record is the decision, it asks the database.
// Otherwise it asks the coordinator, or the other participants if that is dead. The two ways never disagree: the coordinator submits a
// transaction to the database only after all participants have voted on a Prepare with Recorded, and one that asks the others never does.

// expire gives up the parts that could not get their objects, and asks for decisions that are overdue.
func (ps *participant) expire(out *wire.Outbox) {
	for ps.due.Due(ps.now) {
		if p := ps.due.First(); p.Held {
			ps.askDecision(p, out)
		} else {
			ps.refuse(p, refused(wire.CodeNotReady, "its objects are in use"), out)
		}
	}
}

// linkLost asks for the decisions that may be lost. The news of a death can come when another State has taken over and coordinates
// transactions already, so a dead coordinator is told by its own channel.
func (ps *participant) linkLost(b *wire.LinkLost, out *wire.Outbox) {
	for _, p := range ps.due.All() {
		switch {
		case b.Dead && (p.orphaned || b.Ends(p.key.coordinator)):
			ps.orphan(p, b.Holds, out)
		case p.Held && b.Holds(p.Bundle.DO), p.question != 0 && b.Ends(database):
			ps.askDecision(p, out)
		}
	}
}

// orphan finds the decision of a dead coordinator. A Decision that comes late is ignored, so that what this State tells the other
// participants stays true. Those for whose objects dead returns true are not asked.
func (ps *participant) orphan(p *part, dead func(do.ID) bool, out *wire.Outbox) {
	if !p.Held {
		ps.release(p)
		return
	}
	if p.publication != nil { // it is applied already
		ps.finish(p, out)
		return
	}
	if !p.orphaned {
		p.orphaned, p.unheard = true, onePerPartition(objectsOf(&p.Prepare))[1:] // the first is the coordinator's
	}
	p.unheard = slices.DeleteFunc(p.unheard, func(id do.ID) bool { return ps.world.mine(id) || dead != nil && dead(id) })
	ps.askDecision(p, out)
}

func (ps *participant) askDecision(p *part, out *wire.Outbox) {
	ps.waitFor(p, int64(ps.cfg.AnswerTimeout))
	ask := &wire.AskDecision{Coordinator: p.key.coordinator, Context: p.Context, DO: p.Bundle.DO}
	switch {
	case p.Recorded:
		out.SendTo(database, ps.self, &wire.DBOutcome{Context: ps.newQuestion(p), Tx: p.Tx})
	case !p.orphaned: // whichever State has the object now
		ps.post.send(ask, out, do.ObjectChannel(ask.DO))
	case len(p.unheard) == 0:
		ps.release(p)
	default:
		for _, id := range p.unheard {
			ps.post.send(ask, out, do.ObjectChannel(id))
		}
	}
}

func (ps *participant) newQuestion(p *part) uint32 {
	delete(ps.questions, p.question)
	p.question = ps.newContext()
	ps.questions[p.question] = p
	return p.question
}

// imageID returns the id of the image that says that a transaction was committed. In that of an object, each would repeat the earlier ones.
func (a attempt) imageID() do.ID {
	sum := sha256.Sum256(binary.BigEndian.AppendUint32(a.coordinator.ID[:], a.context))
	return do.ID(sum[:])
}

// remember notes a commit for those who may ask this State, or its successor.
func (ps *participant) remember(key attempt) {
	id := key.imageID()
	if ps.note(id); len(ps.committed.ring) == maxRecent {
		ps.note(ps.committed.ring[ps.committed.at]) // which makes room
	}
	ps.committed.add(id, key, ps.now)
}

// appendOpen adds the commit that an image is about, if there is one.
func (ps *participant) appendOpen(img *wire.Image) {
	if c, ok := ps.committed.all[img.Entry.DO]; ok {
		heard := &wire.DecisionHeard{Coordinator: c.value.coordinator, Context: c.value.context, Committed: true}
		img.Open = append(img.Open, wire.Message{To: []do.Channel{ps.self}, Body: heard})
	}
}

// asked tells another participant whether this State has committed a transaction whose coordinator is dead.
func (ps *participant) asked(m *wire.Message, b *wire.AskDecision, out *wire.Outbox) {
	key := attempt{b.Coordinator, b.Context}
	if p := ps.open[key]; p != nil && !p.orphaned {
		ps.orphan(p, nil, out)
	}
	heard := &wire.DecisionHeard{Coordinator: b.Coordinator, Context: b.Context, DOs: ps.world.addressed(m), Committed: ps.committed.has(key.imageID(), ps.now)}
	ps.post.send(heard, out, m.From)
}

// heard handles the answer of another State than the coordinator.
func (ps *participant) heard(b *wire.DecisionHeard, out *wire.Outbox) {
	switch p := ps.open[attempt{b.Coordinator, b.Context}]; {
	case p == nil || !p.Held || p.Recorded:
	case b.Committed:
		ps.commit(p, nil, out)
	case !p.orphaned: // another State has the coordinator's objects
		ps.orphan(p, nil, out)
	default:
		if p.unheard = slices.DeleteFunc(p.unheard, func(id do.ID) bool { return slices.Contains(b.DOs, id) }); len(p.unheard) == 0 {
			ps.release(p)
		}
	}
}

// databaseAnswered handles an answer to DBOutcome or DBGet. It returns false if no part waits for it.
func (ps *participant) databaseAnswered(b wire.Body, out *wire.Outbox) bool {
	p := ps.questions[b.Facts().Context]
	if p == nil {
		return false
	}
	delete(ps.questions, p.question)
	switch b := b.(type) {
	case *wire.DBDecided:
		if b.Committed {
			ps.reload(p, out)
		} else {
			ps.release(p)
		}
	case *wire.DBObject:
		ps.reloaded(p, b.Fields, out)
	case *wire.Failed:
		if b.Code == wire.CodeNoObject {
			ps.reloaded(p, nil, out)
		} else {
			ps.waitFor(p, askAgain)
		}
	}
	return true
}

// reload commits a part of which only the outcome is known. A DBTransact that was sent again may have been committed long ago, and others
// may have changed its objects since. So these get what their rows have.
func (ps *participant) reload(p *part, out *wire.Outbox) {
	for ; p.reloaded < len(p.Parts); p.reloaded++ {
		part := &p.Parts[p.reloaded]
		if o := ps.world.objects[part.DO]; o != nil && o.row() != nil && part.Fields.Len() > 0 {
			out.SendTo(database, ps.self, &wire.DBGet{Context: ps.newQuestion(p), DO: part.DO})
			return
		}
	}
	if done := ps.commit(p, nil, out); done != nil {
		ps.post.send(done, out, p.key.coordinator)
	}
}

// reloaded replaces what a DBTransact sets of an object by what its row has and the object has not.
func (ps *participant) reloaded(p *part, row fields.Map, out *wire.Outbox) {
	part := &p.Parts[p.reloaded]
	if o := ps.world.objects[part.DO]; o != nil {
		var differ []fields.Pair
		for n := range part.Fields.Numbers() {
			f := o.class.Field(n)
			if v, ok := row.Get(n); ok && (!f.Stored() || !bytes.Equal(v, o.value(f.Slot))) {
				differ = append(differ, fields.Pair{Number: n, Value: v})
			}
		}
		part.Fields = fields.MapOf(differ...)
		ps.note(p.at)
	}
	p.reloaded++
	ps.reload(p, out)
}

// The rest of this file has what a coordinator does when an answer does not come, when somebody dies, and when its State moves.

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
		t.confirms = true // no image says what the applied steps have changed
		t.assumeWithdrawals()
		c.tell(t, nil, out)
	case t.Submitted: // the answer is on its way here, unless the State before has died with the request
		t.assumeWithdrawals()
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
