package stateserver

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// passings carries out the orders to give instances to another seat of their pool. AI and owner change at once. The
// heir then fetches the entries in pages, as the next process of a role does. Calls and events follow the last page.
type passings struct {
	state  *State
	byHeir map[do.Channel]*pass
}

// pass is what one heir is being given.
type pass struct {
	orders    []*wire.PassTrees // without their tops
	followers map[do.ID]bool    // tops that change their AI when the State of their parent says so
	until     int64             // when the pass stops waiting for these
}

// followTime is how long an heir waits for objects that follow their parents.
const followTime = int64(time.Second)

// passRest gives an heir what a seat without a process has got since its last survey.
func (ps *passings) passRest(b *wire.PassAI, out *wire.Outbox) {
	if s := ps.state; s.isGone(b.AI) && s.restoreSeat(b.AI, out) {
		ps.begin(&wire.PassTrees{AI: b.AI, Heir: b.Heir, Tops: s.topsOf(b.AI)}, out)
	}
}

// begin carries out this State's part of an order. It does not ask whether the seat has a process by now: the States
// could disagree about that, and would tear an instance apart.
func (ps *passings) begin(b *wire.PassTrees, out *wire.Outbox) {
	s := ps.state
	if b.Heir.IsZero() || b.AI.IsZero() || b.Heir == b.AI || !slices.ContainsFunc(b.Tops, s.mine) {
		return
	}

	if b.Pass == 0 {
		out.SendTo(b.Heir, s.self, &wire.Passing{})
		ps.changeHands(b, out)
		out.SendTo(b.Heir, s.self, &wire.Passing{Done: true})
		return
	}
	if s.isGone(b.Heir) { // the next survey of that seat finds them
		ps.changeHands(b, out)
		return
	}

	p := ps.open(&wire.PassTrees{AI: b.AI, Heir: b.Heir, Pass: b.Pass, States: b.States})
	out.SendTo(b.Heir, s.self, &wire.Passing{Pass: b.Pass, States: b.States})
	ps.changeHands(b, out)

	p.until = s.now + followTime
	for _, top := range b.Tops {
		if s.objects[top].follows(b.AI) {
			p.followers[top] = true
		}
	}
}

func (ps *passings) open(order *wire.PassTrees) *pass {
	p := ps.byHeir[order.Heir]
	if p == nil {
		p = &pass{followers: make(map[do.ID]bool)}
		ps.byHeir[order.Heir] = p
	}

	p.orders = append(p.orders, order)
	ps.state.note(order.Heir.ID)
	return p
}

func (ps *passings) changeHands(b *wire.PassTrees, out *wire.Outbox) {
	s := ps.state
	for _, top := range b.Tops {
		for _, o := range ps.objectsBelow(top, b) {
			if o.owner() == b.AI {
				s.changeOwner(o, b.Heir, s.self, out)
			}
			if o.explicit && o.ai == b.AI {
				s.changeAI(o, b.Heir, s.self, out)
			}
		}
	}
}

// objectsBelow returns a tree of an order. Its top may have followed its parent already, ahead of what it carries.
func (ps *passings) objectsBelow(top do.ID, b *wire.PassTrees) []*object {
	return ps.state.treeOf(top, func(o *object) bool { return o.belongsTo(b.AI) || o.follows(b.Heir) })
}

// defers reports whether the entry of an object that goes from one AI or owner to another comes with a page.
func (ps *passings) defers(o *object, from, to do.Channel) bool {
	p := ps.byHeir[to]
	if p == nil || !slices.ContainsFunc(p.orders, func(b *wire.PassTrees) bool { return b.AI == from }) {
		return false
	}

	ps.state.addToBacklog(to, o.id)
	return true
}

// stopAwaiting is called when an object has got another AI, or is gone.
func (ps *passings) stopAwaiting(id do.ID) {
	for _, p := range ps.byHeir {
		delete(p.followers, id)
	}
}

// step sends the first pages of new backlogs, and ends the passes that are complete.
func (ps *passings) step(out *wire.Outbox) {
	s := ps.state
	for _, heir := range slices.SortedFunc(maps.Keys(ps.byHeir), do.Channel.Compare) {
		p := ps.byHeir[heir]
		if s.now >= p.until {
			clear(p.followers)
		}

		s.offerBacklog(heir, out)
		if b := s.backlogs[heir]; (b != nil && !b.done) || len(p.followers) > 0 {
			continue
		}

		ps.forget(heir)
		s.mail.deliverAll(heir, out)
		for _, order := range p.orders {
			out.SendTo(heir, s.self, &wire.Passing{Done: true, Pass: order.Pass, States: order.States})
		}
	}
}

// due returns when a pass stops waiting for its followers, or 0.
func (ps *passings) due() (next int64) {
	for _, p := range ps.byHeir {
		if len(p.followers) > 0 && (next == 0 || p.until < next) {
			next = p.until
		}
	}
	return next
}

func (ps *passings) forget(heir do.Channel) {
	if ps.byHeir[heir] != nil {
		delete(ps.byHeir, heir)
		ps.state.note(heir.ID)
	}
}

// appendOpen adds the open orders to the image of their heir.
func (ps *passings) appendOpen(img *wire.Image) {
	if p, self := ps.byHeir[do.AI(img.Entry.DO)], ps.state.self; p != nil {
		for _, order := range p.orders {
			img.Open = append(img.Open, wire.Message{To: []do.Channel{self}, From: self, Body: order})
		}
	}
}

// appendKnown appends the ids that appendOpen has something for.
func (ps *passings) appendKnown(ids []do.ID) []do.ID {
	for heir := range ps.byHeir {
		ids = append(ids, heir.ID)
	}
	return ids
}

// goOnWith takes over an order. Images do not say which entries the heir has, so it gets all of its objects again.
func (ps *passings) goOnWith(order *wire.PassTrees) {
	if s, heir := ps.state, order.Heir; ps.byHeir[heir] == nil {
		for _, id := range s.held(heir, map[do.Channel]bool{heir: true}) {
			s.addToBacklog(heir, id)
		}
	}
	ps.open(order)
}
