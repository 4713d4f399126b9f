package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/rights"
	"github.com/otpd/otpd/wire"
)

// The messages of different States reach an agent in any order. So the participants of a transaction that withdraw
// rights get its decision first, and the others only when all agents have these withdrawals. withdrawals.go has the
// order within one State.

// firstDecisions is what a coordinator knows of the participants that withdraw rights.
type firstDecisions struct {
	objects []do.ID      // whose steps withdraw rights; nil if any may
	voters  []do.ID      // the participants among Voters whose withdrawals may not have reached the agents
	rows    []wire.DBRow // for the decisions that follow
}

// findWithdrawals reads from the votes which participants get the decision first.
func (t *transaction) findWithdrawals(rows []wire.DBRow) {
	t.first.rows = rows
	for _, voter := range t.Voters {
		i := slices.IndexFunc(t.votes, func(v *wire.Vote) bool {
			return len(v.Unseen) > 0 && slices.Contains(v.Partitions, voter.DO.Partition())
		})
		if i >= 0 {
			t.first.objects = append(t.first.objects, t.votes[i].Unseen...)
			t.first.voters = append(t.first.voters, voter.DO)
		}
	}
}

// assumeWithdrawals has all participants withdraw first. It is for a promoted standby, which lacks the votes.
func (t *transaction) assumeWithdrawals() {
	if len(t.Voters) < 2 {
		return
	}

	for _, voter := range t.Voters {
		t.first.voters = append(t.first.voters, voter.DO)
	}
}

// tellFirst sends a decision to commit to the participants that withdraw rights. It reports false if the agents have
// all withdrawals, or these participants have died.
func (c *coordinator) tellFirst(t *transaction, d *wire.Decision, out *wire.Outbox) bool {
	if d.Rows == nil {
		d.Rows = t.first.rows
	}

	var to []do.Channel
	for _, v := range t.Voters {
		if !v.Answered && slices.Contains(t.first.voters, v.DO) {
			to = append(to, do.ObjectChannel(v.DO))
		}
	}
	if len(to) == 0 {
		t.first.voters = nil
		return false
	}

	d.Await = slices.Concat(d.Await, []do.ID{{}}, t.first.objects)
	c.enter(t, applying, c.now+askAgain) // a promoted standby does not know that it owes an answer
	c.post.send(d, out, to...)
	return true
}

// withdrawn is told of each DecisionDone. It sends the decision to all when the agents have the last withdrawal.
func (c *coordinator) withdrawn(t *transaction, b *wire.DecisionDone, out *wire.Outbox) {
	if t.phase != applying || len(t.first.voters) == 0 || (b.More && len(b.Changed) > 0) {
		return
	}

	t.first.voters = slices.DeleteFunc(t.first.voters, func(id do.ID) bool { return slices.Contains(b.DOs, id) })
	if len(t.first.voters) == 0 {
		c.tell(t, nil, out)
	}
}

// steps returns the steps of a part's transaction. Those of a DBTransact are its sets.
func (p *part) steps() []wire.Op {
	if len(p.allParts) == 0 {
		return p.Bundle.Ops
	}

	ops := make([]wire.Op, len(p.allParts))
	for i, x := range p.allParts {
		ops[i] = wire.Op{Kind: wire.OpSet, DO: x.DO, Fields: x.Fields}
	}
	return ops
}

// withdrawers returns, for a vote, the objects by which a part withdraws rights. It returns nil if no other State has
// steps.
func (ps *participant) withdrawers(p *part) []do.ID {
	ops := p.steps()
	if !slices.ContainsFunc(ops, ps.world.isForeign) {
		return nil
	}

	var ids []do.ID
	for i := range ops {
		if ps.world.withdraws(&ops[i]) {
			ids = append(ids, ops[i].DO)
		}
	}
	return distinct(ids)
}

func (w *world) isForeign(op wire.Op) bool { return op.Kind != wire.OpReply && !w.mine(op.DO) }

// decidedFirst handles a Decision that only the participants with withdrawals get, and reports whether it is one.
func (ps *participant) decidedFirst(m *wire.Message, b *wire.Decision, out *wire.Outbox) bool {
	i := slices.Index(b.Await, do.ID{})
	key, at := attempt{m.From, b.Context}, ps.world.addressed(m)
	p := ps.open[key]
	if i < 0 || (p != nil && (p.orphaned || !p.Held)) {
		return false
	}

	if p != nil && p.publication == nil {
		withdrawers := b.Await[i+1:]
		if len(withdrawers) == 0 {
			withdrawers = objectsOf(&p.Prepare)
		}
		p.elsewhere = slices.DeleteFunc(slices.Clone(withdrawers), ps.world.mine)

		if len(b.Rows) == 0 && len(p.Parts) > 0 {
			ps.reload(p, out) // the coordinator repeats the decision
			return true
		}
		if done := ps.commit(p, b.Rows, out); done != nil && len(done.Changed) > 0 {
			done.More = true
			ps.post.send(done, out, key.coordinator)
		}
	}

	last := ps.open[key] == nil && i == 0 // it neither withholds anything, nor has to wait for rows
	ps.bundles.state.withdrawals.afterAgents(out, func(out *wire.Outbox) {
		ps.post.send(&wire.DecisionDone{Context: b.Context, DOs: at, More: !last}, out, key.coordinator)
	})
	return true
}

// afterAgents calls then when all daemons have the messages that the State has sent so far.
func (ws *withdrawals) afterAgents(out *wire.Outbox, then func(*wire.Outbox)) {
	context := ws.state.newContext()
	ws.barriers[context] = then
	out.SendTo(director, ws.state.self, &wire.AddChannels{Context: context})
}

// agentsHave handles the answer to the question of afterAgents.
func (ws *withdrawals) agentsHave(b *wire.ChannelsAdded, out *wire.Outbox) {
	if then := ws.barriers[b.Context]; then != nil {
		delete(ws.barriers, b.Context)
		then(out)
	}
}

// rest returns a bundle with what is withheld, for the image of a part that is applied. A successor that applies it
// changes no value, and publishes the same.
func (p *publication) rest(of *wire.Prepare) wire.Bundle {
	s, b := p.state, wire.Bundle{DO: of.Bundle.DO}
	for _, id := range objectsOf(of) {
		b.Expect = append(b.Expect, wire.Expected{Kind: wire.ExpectUnseen, DO: id})
	}

	for _, h := range p.withheld {
		o := s.objects[h.id]
		if o == nil || s.withheld[h.id] != h {
			continue
		}

		if now := o.current(h.values); now.Len() > 0 {
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpSet, DO: h.id, Fields: now})
		}
		if unset := o.unsetAmong(h.values); unset.Len() > 0 {
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpUnset, DO: h.id, Fields: unset})
		}
		if h.enters {
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpMove, DO: h.id, Location: o.location(), Final: true})
		}
	}
	for _, op := range p.events {
		if op != nil {
			b.Ops = append(b.Ops, *op)
		}
	}
	return b
}

// unsetAmong returns those fields of a set that have no value in the object.
func (o *object) unsetAmong(set fields.Map) fields.Map {
	return set.Filter(func(n fields.Number) bool {
		f := o.class.Field(n)
		return f != nil && f.Stored() && o.value(f.Slot) == nil
	})
}

// awaitsGrant has a question for entries wait, and reports true, if a transaction holds one of their objects and may
// let a client see it. Another State may have applied its part already, and the client would get the old values.
func (ps *participant) awaitsGrant(m *wire.Message, asksFor func(*object) bool) bool {
	var held []do.ID
	for _, p := range ps.open {
		if p.block == nil {
			continue
		}

		i := slices.IndexFunc(p.ids, func(id do.ID) bool {
			o := ps.world.objects[id]
			return o != nil && asksFor(o) && len(ps.waits.lines[id].queue) < ps.cfg.MaxParked
		})
		if i >= 0 && (p.publication != nil || slices.ContainsFunc(p.steps(), ps.mayGrant)) {
			held = append(held, p.ids[i])
		}
	}

	if len(held) > 0 {
		ps.waits.queue(m, distinct(held)[:1], false)
	}
	return len(held) > 0
}

// awaitsCreation has a question for entries wait, and reports true, if a prepared transaction creates one of their
// objects. A State that got the decision first may have moved something there, which a missing parent would hide.
func (ps *participant) awaitsCreation(m *wire.Message, ids []do.ID) bool {
	i := slices.IndexFunc(ids, func(id do.ID) bool {
		b := ps.waits.blockOf(id)
		return b != nil && b.part != nil && ps.world.objects[id] == nil && b.part.has(wire.OpCreate, id) &&
			len(ps.waits.lines[id].queue) < ps.cfg.MaxParked
	})

	if i >= 0 {
		ps.waits.queue(m, []do.ID{ids[i]}, false)
	}
	return i >= 0
}

// mayGrant reports whether a step in another State may let a client see more. Only that State knows the class of the
// step's object, so a field counts if it gives rights in any class.
func (ps *participant) mayGrant(op wire.Op) bool {
	if !ps.world.isForeign(op) {
		return false
	}
	if op.Kind != wire.OpSet {
		return (op.Kind == wire.OpMove && !op.Final) || rights.Owner(op.Owner)
	}

	for _, class := range ps.schemas.schema.Classes() {
		if !class.Marks().Any(rights.Words) {
			continue
		}
		for n := range op.Fields.Numbers() {
			if f := class.Field(n); f != nil && f.Keywords.Any(rights.Words) {
				return true
			}
		}
	}
	return false
}
