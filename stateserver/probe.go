package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// advance walks the chains of the remaining moves until one of them continues in another State.
func (ms *moves) advance(p *pendingMove, out *wire.Outbox) {
	p.again = false
	if p.next == 0 {
		p.startWalks()
	}
	for p.next < len(p.moves) {
		probe := ms.nextProbe(p)
		if probe == nil {
			p.next++
			continue
		}
		delete(ms.asked, p.context)
		p.context = ms.state.newContext()
		ms.asked[p.context], probe.Context = p, p.context
		switch answer := ms.walk(probe, out); {
		case answer == nil:
			return
		case p.long.screened(answer):
		case answer.Code != wire.CodeOK:
			ms.refuse(p, answer, out)
			return
		default:
			p.next++
		}
	}
	ms.decided(p, nil, out)
}

// startWalks prepares the first walk, also when all walks are repeated.
func (p *pendingMove) startWalks() {
	p.plan = make([]wire.PlannedMove, len(p.moves))
	for i, mv := range p.moves {
		p.plan[i] = wire.PlannedMove{DO: mv.id, Parent: mv.parent}
	}
	if len(p.moves) > longPlan {
		p.long = newLongWalks(p.moves)
	}
}

// nextProbe returns the Probe for the next move, without a context, or nil if the move needs no walk.
func (ms *moves) nextProbe(p *pendingMove) *wire.Probe {
	s, mv := ms.state, p.moves[p.next]
	if p.held && !mv.walk {
		return nil
	}
	// Children may come to the objects of a prepared bundle, so its first walk to each parent goes all the way up: see votedChildless.
	short := p.next == 0 && !p.held || p.long != nil && p.long.nothingBelow(mv.id, p.next) && (!p.held || p.long.visited[mv.parent])
	probe := &wire.Probe{
		Asker: s.self, Mover: mv.id, Lead: p.lead, At: mv.parent, Class: mv.class, Arrival: true, Attempt: p.of.context,
		Leaf: short && s.mine(mv.id) && ms.leaf(mv.id), Plan: slices.Clip(p.plan[:p.next]),
	}
	if p.long == nil {
		return probe
	}
	if !ms.hearsOfEach(mv.parent) { // a choosy parent has to hear of each object
		probe = p.long.shorten(probe)
	} else if probe.Leaf {
		probe.Plan = p.long.planForLeaf(probe, s.schema.Marks().Any(choosy))
	}
	p.long.visited[mv.parent] = true
	return probe
}

// refuse refuses a pending move because of the answer to a walk.
func (ms *moves) refuse(p *pendingMove, answer *wire.Probed, out *wire.Outbox) {
	if answer.Code == wire.CodeNotReady {
		ms.decided(p, refused(answer.Code, answer.Text), out)
		return
	}
	ms.decided(p, p.moves[p.next].refused(answer.Code, answer.Text), out)
}

// walk follows a chain of ancestors as far as it is in this State, and returns the answer. It returns nil if the walk continues
// in another State or has to wait.
func (ms *moves) walk(p *wire.Probe, out *wire.Outbox) *wire.Probed {
	s := ms.state
	answer := &wire.Probed{Context: p.Context, Mover: p.Mover}
	for at := p.At; !at.IsZero(); {
		if at == p.Mover {
			answer.Code = wire.CodeCycle
			return answer
		}
		if p.Arrival && s.mine(at) {
			if answer.Code, answer.Text = ms.announce(at, arrival{id: p.Mover, class: p.Class, by: p.Asker}, p.Plan); answer.Code != wire.CodeOK {
				return answer
			}
			if w := s.markParent(at, p.Class); w != nil && !s.mine(p.Mover) { // or a crash could leave a row that is never looked for
				again := *p
				s.rows.await([]do.ID{at}, true, func(wire.Code, string, *wire.Outbox) { ms.resumed = append(ms.resumed, &again) }, out)
				return nil
			}
			if parent := s.objects[at]; parent != nil {
				answer.AI = parent.ai
			}
		}
		if i := ms.plannedMove(p, at); i >= 0 && (s.mine(at) || !p.Arrival || !ms.anyChoosy()) {
			at, p.Arrival = p.Plan[i].Parent, false
			// The planned moves and a move of another message may have closed a cycle that does not include the mover. A walk that
			// comes back to this object is in such a cycle.
			p.Plan = slices.Clone(p.Plan)
			p.Plan[i].Parent = p.Mover
			continue
		}
		next := *p
		next.At = at
		if !s.mine(at) {
			out.SendTo(do.ObjectChannel(at), s.self, &next)
			return nil
		}
		if met := ms.pending[at]; met != nil {
			switch {
			case met.isOf(p) && (p.Arrival || !met.votedChildless(at)):
			case met.held && p.Leaf: // it cannot close a cycle, and later children of it have to wait here
			case met.held && p.Attempt != 0:
				answer.Code = wire.CodeNotReady
				return answer
			case met.held || p.Attempt == 0 && met.lead.Compare(p.Lead) < 0:
				met.waiting = append(met.waiting, &next)
				return nil
			default:
				met.again = true
			}
		}
		o := s.objects[at]
		if p.Leaf || o == nil {
			return answer
		}
		at, p.Arrival = o.location().Parent, false
	}
	return answer
}

// isOf reports whether a walk belongs to this move.
func (p *pendingMove) isOf(probe *wire.Probe) bool {
	if p.held {
		return p.of == attempt{probe.Asker, probe.Attempt}
	}
	return p.lead == probe.Lead
}

// votedChildless reports whether a prepared bundle gives an object another parent without a walk, because it had no children at the vote.
// If a walk of the same bundle comes to it from below, it has got one since, and the bundle has to be prepared again.
func (p *pendingMove) votedChildless(id do.ID) bool {
	return p.held && slices.ContainsFunc(p.moves, func(mv planned) bool { return mv.id == id && !mv.walk && !mv.parent.IsZero() })
}

// plannedMove returns the index of the last move of an object in the plan of a walk, or -1. A long plan is searched only for an
// object that is pending here. For one in another State the walk continues there, where it is pending if the plan moves it. The
// walk of a leaf ends at the new parent, wherever that goes.
func (ms *moves) plannedMove(p *wire.Probe, id do.ID) int {
	plan := p.Plan
	if p.Leaf || len(plan) > longPlan && ms.pending[id] == nil {
		return -1
	}
	for i := len(plan) - 1; i >= 0; i-- {
		if plan[i].DO == id {
			return i
		}
	}
	return -1
}

// probe continues a walk of this or another State.
func (ms *moves) probe(b *wire.Probe, out *wire.Outbox) {
	if b.Withdrawn {
		ms.withdrawn(b)
		return
	}
	p := *b // messages must not be changed
	answer := ms.walk(&p, out)
	switch {
	case answer == nil, p.Context == 0:
	case p.Asker == ms.state.self:
		ms.probed(answer, out)
	default:
		out.SendTo(p.Asker, ms.state.self, answer)
	}
}

// probed handles the answer to a Probe. Answers to earlier walks are ignored.
func (ms *moves) probed(b *wire.Probed, out *wire.Outbox) {
	p := ms.asked[b.Context]
	switch {
	case p == nil:
	case b.Code == wire.CodeNotReady:
		ms.refuse(p, b, out)
	case p.again:
		p.next = 0
		ms.advance(p, out)
	case p.long.screened(b):
		ms.advance(p, out)
	case b.Code != wire.CodeOK:
		ms.refuse(p, b, out)
	default:
		p.moves[p.next].ai = b.AI
		p.next++
		ms.advance(p, out)
	}
}

// probeAgain repeats all walks, because some may have been lost with the old owner of a partition.
func (ms *moves) probeAgain(out *wire.Outbox) {
	for _, p := range slices.Clone(ms.order) {
		if !p.decided {
			p.next = 0
			ms.advance(p, out)
		}
	}
}
