package stateserver

import (
	"slices"
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// moves decides whether objects may get another parent. Creations, moves, activations and bundles all ask it. The parent must accept the
// object: see create.go. And an object must not become its own ancestor (rule 29), so moves checks the chain of ancestors above the new parent. If the chain is in this State,
// it is checked within the Step. If it continues in another State, a Probe walks it there, and the message waits for the answer.
// See probe.go.
//
// Simultaneous moves must not make a cycle together. So the objects of waiting moves are recorded as pending. If a walk meets a
// pending object, the move with the lower DoID continues, and the other one has to repeat its walk. If the walk has the higher
// DoID, it waits until the pending move is decided. Moves that are decided within one Step never wait. The moves that they meet
// repeat their walks.
//
// An object without children cannot be an ancestor of its new parent, so most moves need no walk. If the new parent is in another
// State, a short Probe tells it that it will have a child.
//
// This finds every cycle. Take the move of a cycle that is decided last. Its object is pending when its final walk begins. The
// walk can miss a link of the cycle only if the walk for that link begins later. But that one meets the pending object, and then
// either waits or makes this walk repeat.
type moves struct {
	state *State // handles the messages when their moves are decided

	pending map[do.ID]*pendingMove  // by moving object
	asked   map[uint32]*pendingMove // by the context of the last Probe
	order   []*pendingMove          // oldest first; decided ones may remain, but not at the front
	resumed []*wire.Probe           // walks that waited for a move and continue before the end of the Step
	cleared bool                    // the current message has had its walks
	walked  map[do.ID]do.Channel    // the AIs of the new parents, if the current message has had walks

	expected  map[do.ID]arrivals // by parent
	nextPrune int64              // when to remove old entries of expected
}

func newMoves(s *State) moves {
	return moves{
		state:    s,
		pending:  make(map[do.ID]*pendingMove),
		asked:    make(map[uint32]*pendingMove),
		expected: make(map[do.ID]arrivals),
	}
}

// pendingMove is a message with moves that are not decided yet.
type pendingMove struct {
	message wire.Message
	block   *block
	moves   []planned
	plan    []wire.PlannedMove // the same for Probes, which share it; nil before the first walk
	long    *longWalks         // nil: the plan is short
	next    int                // index of the move whose chain is being walked
	context uint32             // of the last Probe
	again   bool               // the chain may have changed: repeat the walks
	lead    do.ID              // rank: the lower DoID goes first
	held    bool               // the moves belong to a bundle over several States and cannot change until that is decided
	of      attempt            // that bundle
	until   int64
	decided bool
	waiting []*wire.Probe // walks of other moves that wait for the decision
}

// writer returns who has asked for the moves.
func (p *pendingMove) writer() do.Channel {
	if p.held {
		return p.block.part.Writer
	}
	return p.message.From
}

// planned is a move that a message will make.
type planned struct {
	id, parent do.ID
	class      uint32     // AnyClass if only the State of the object knows it
	step       int        // of a bundle, or -1
	walk       bool       // in a bundle over several States: the chain must be walked
	ai         do.Channel // of a parent in another State, as the answer to the walk says
}

// mayCome decides whether objects may get other parents: no parent may be below its own child, and the parent has to accept them. refusal is
// the reason if they may not. If waits is true, the decision needs other States: m waits in b, or in a new block if b is nil, and is
// handled again later.
func (ms *moves) mayCome(m *wire.Message, b *block, out *wire.Outbox, plan ...planned) (refusal *wire.Failed, waits bool) {
	walked := ms.cleared
	if ms.cleared || len(plan) == 0 || len(plan) == 1 && ms.simple(plan[0]) {
		ms.cleared = false
	} else {
		refusal, waits = ms.decide(m, slices.Clone(plan), b, out)
	}
	if refusal == nil && !waits && !walked {
		refusal = ms.checkLeaveHook(m.From, plan)
	}
	if refusal == nil && !waits {
		refusal = ms.accepted(plan)
	}
	return refusal, waits
}

// simple reports whether a move makes no cycle without any check. That is the usual case. After a restart, objects come back to where
// they were: too many do at once to ask for each.
func (ms *moves) simple(mv planned) bool {
	return mv.parent.IsZero() || ms.state.restorer.loading[mv.id] != nil ||
		mv.parent != mv.id && len(ms.pending) == 0 && ms.state.mine(mv.parent) && ms.leaf(mv.id)
}

func (ms *moves) decide(m *wire.Message, plan []planned, b *block, out *wire.Outbox) (refusal *wire.Failed, waits bool) {
	refusal, elsewhere, met := ms.checkHere(plan)
	if refusal != nil || !elsewhere {
		for _, p := range met {
			p.again = true
		}
		return refusal, false
	}
	s := ms.state
	p := &pendingMove{message: *m, block: b, moves: plan, lead: lead(plan), until: s.now + int64(s.cfg.ProbeTimeout)}
	if b == nil {
		p.block = &block{ids: concerns(m)}
		s.waits.block(p.block)
	}
	p.block.until, p.block.move = untilWalked, p
	for _, mv := range plan {
		ms.pending[mv.id] = p
	}
	ms.order = append(ms.order, p)
	ms.advance(p, out)
	return nil, true
}

// lead returns the rank of the moves of a message: the lowest DoID.
func lead(plan []planned) do.ID {
	return slices.MinFunc(plan, func(a, b planned) int { return a.id.Compare(b.id) }).id
}

// leaf reports whether an object has no children, and none are on their way.
func (ms *moves) leaf(id do.ID) bool {
	if f := ms.state.families[id]; f != nil && f.members+f.away > 0 {
		return false
	}
	awaited := ms.state.remotes.awaited
	if len(ms.expected)+len(awaited) == 0 {
		return true
	}
	return ms.expected[id].until <= ms.state.now && len(awaited[id]) == 0
}

// checkHere checks the chains of all moves of a message as far as they are in this State. refusal is for the first move that
// makes a cycle. elsewhere is true if a chain continues in another State. met has the pending moves on the way. Nothing is
// changed.
func (ms *moves) checkHere(plan []planned) (refusal *wire.Failed, elsewhere bool, met []*pendingMove) {
	var before map[do.ID]do.ID // the parents that earlier moves of the message give
	if len(plan) > 1 {
		before = make(map[do.ID]do.ID, len(plan))
	}
	for _, mv := range plan {
		cycle, leaves := ms.checkChain(mv, before, &met)
		if cycle {
			return mv.refused(wire.CodeCycle, ""), false, nil
		}
		elsewhere = elsewhere || leaves
		if before != nil {
			before[mv.id] = mv.parent
		}
	}
	return nil, elsewhere, met
}

// checkChain checks one move, as if the moves before it were done.
func (ms *moves) checkChain(mv planned, before map[do.ID]do.ID, met *[]*pendingMove) (cycle, leaves bool) {
	s := ms.state
	leaf := len(before) == 0 && ms.leaf(mv.id)
	for at := mv.parent; !at.IsZero(); {
		if at == mv.id {
			return true, false
		}
		if parent, moved := before[at]; moved {
			at = parent
			continue
		}
		if !s.mine(at) {
			return false, true
		}
		if p := ms.pending[at]; p != nil {
			if p.held && !leaf {
				return false, true
			}
			*met = append(*met, p)
		}
		if leaf {
			return false, false
		}
		o := s.objects[at]
		if o == nil {
			return false, false
		}
		at = o.location().Parent
	}
	return false, false
}

// refused returns the refusal of a message because of this move.
func (mv planned) refused(code wire.Code, text string) *wire.Failed {
	f := &wire.Failed{Code: code, DO: mv.id, Text: text}
	if mv.step >= 0 {
		f.Text = "step " + strconv.Itoa(mv.step)
		if text != "" {
			f.Text += ": " + text
		}
	}
	return f
}

// expire refuses moves whose walks took too long. Nothing was changed for them.
func (ms *moves) expire(out *wire.Outbox) {
	for len(ms.order) > 0 && ms.order[0].until <= ms.state.now {
		ms.decided(ms.order[0], refused(wire.CodeTimeout, "no answer about the parents"), out)
	}
}

// decided ends a pending move. Its message is handled or refused. Then the walks that waited for it continue.
func (ms *moves) decided(p *pendingMove, refusal *wire.Failed, out *wire.Outbox) {
	s, b := ms.state, p.block
	ms.walked = parentsAIs(p.moves)
	defer func() { ms.walked = nil }()
	if refusal == nil {
		refusal = ms.checkLeaveHook(p.writer(), p.moves)
	}
	if p.held {
		s.coordinator.walked(p.of.context, refusal, out)
		return
	}
	ms.settle(p)
	switch {
	case b.held != nil:
		s.uniques.walked(b, refusal, out)
	case b.inactive != nil:
		if refusal != nil {
			_ = s.failWith(requestOf(&p.message), refusal, out)
			s.waits.remove(b.served)
		}
		ms.cleared = refusal == nil
		b.inactive.resume(out)
		ms.cleared = false
	default:
		s.release(b)
		if refusal == nil {
			ms.cleared = true
			_ = s.dispatch(&p.message, out)
			ms.cleared = false
		} else {
			_ = s.failWith(requestOf(&p.message), refusal, out)
		}
	}
	ms.withdraw(p.moves, out)
	ms.resume(p)
}

// parentsAIs returns the AIs of the parents in other States, as far as the answers to walks have named them.
func parentsAIs(plan []planned) map[do.ID]do.Channel {
	ais := make(map[do.ID]do.Channel)
	for _, mv := range slices.Backward(plan) {
		if !mv.ai.IsZero() {
			ais[mv.parent] = mv.ai
		}
	}
	return ais
}

// settle removes a move from the pending ones.
func (ms *moves) settle(p *pendingMove) {
	delete(ms.asked, p.context)
	for _, mv := range p.moves {
		if ms.pending[mv.id] == p {
			delete(ms.pending, mv.id)
		}
		if ms.state.mine(mv.id) { // it has arrived, or will not come
			ms.arrived(mv.parent, mv.id)
		}
	}
	p.decided, p.block.move = true, nil
	for len(ms.order) > 0 && ms.order[0].decided {
		ms.order = ms.order[1:]
	}
}

// resume lets the walks continue that waited for a move: see goOn.
func (ms *moves) resume(p *pendingMove) {
	ms.resumed = append(ms.resumed, p.waiting...)
	p.waiting = nil
}

// release ends the moves of a block, if it has any.
func (ms *moves) release(b *block) {
	if p := b.move; p != nil {
		ms.settle(p)
		ms.resume(p)
	}
}

// hold makes the moves of a prepared bundle pending until its block ends, and marks those that need a walk. Walks that come by an object
// that the bundle moves wait, since what the vote says about the move must stay true.
func (ms *moves) hold(b *block, d *draft, of attempt) {
	if len(d.moves) == 0 {
		return
	}
	b.move = &pendingMove{block: b, moves: d.moves, held: true, of: of}
	seen := make(map[do.ID]bool)
	for i, mv := range d.moves {
		d.moves[i].walk = ms.mustWalk(d, mv, seen)
	}
	for _, mv := range d.moves {
		if ms.state.mine(mv.id) {
			ms.pending[mv.id] = b.move
		}
		if !mv.parent.IsZero() && ms.state.mine(mv.parent) {
			ms.expect(mv.parent, arrival{id: mv.id, class: mv.class, by: of.coordinator}) // maybe no walk says so
		}
	}
}

// mustWalk reports whether the parents above the target of a move must be looked at, for an object of this State. An object that leaves
// the world needs no walk. One with nothing below it closes no cycle, but a parent has to know that a child comes if it is in another
// State, or waits for a move of its own. One walk for each such parent does, and seen has those that have one.
func (ms *moves) mustWalk(d *draft, mv planned, seen map[do.ID]bool) bool {
	if mv.parent.IsZero() || !ms.state.mine(mv.id) {
		return false
	}
	until := len(d.ops)
	if len(d.moves) > longPlan { // a later move below the object has a walk of its own, if it can close a cycle
		until = mv.step + 1
	}
	if !ms.leaf(mv.id) || d.putsBelow(mv.id, until) || d.earlier[d.lastMove(mv.id)] >= 0 { // one move would hide the next from votedChildless
		return true
	}
	if met := ms.pending[mv.parent]; ms.state.mine(mv.parent) && (met == nil || met.held) || seen[mv.parent] && !ms.hearsOfEach(mv.parent) {
		return false
	}
	seen[mv.parent] = true
	return true
}

// setLocation moves an object. If it is there already, only the sender gets an answer (rule 28).
func (s *State) setLocation(m *wire.Message, b *wire.SetLocation, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	if o == nil {
		return s.fail(r, wire.CodeNoObject, "", out)
	}
	if refusal := s.capacity.checkOne(o.class, o.location(), b.Location); refusal != nil {
		return s.failWith(r, refusal, out)
	}
	if refusal := s.mayKeep(wire.Op{Kind: wire.OpMove, DO: o.id, Location: b.Location}); refusal != nil {
		return s.failWith(r, refusal, out)
	}
	if parent := b.Location.Parent; parent != o.location().Parent {
		if o.insideForeign() { // see takesOut
			bundle := wire.Message{To: m.To, From: m.From, Body: &wire.Bundle{Context: b.Context, DO: b.DO, Ops: []wire.Op{{Kind: wire.OpMove, DO: b.DO, Location: b.Location}}}}
			return s.bundles.handle(&bundle, bundle.Body.(*wire.Bundle), out)
		}
		move := []wire.Op{{Kind: wire.OpMove, DO: o.id, Location: b.Location}}
		if waits := s.loans.holdMoves(m, nil, move, out); waits {
			return nil
		}
		if refusal, waits := s.moves.mayCome(m, nil, out, planned{id: o.id, parent: parent, class: o.class.number, step: -1}); waits {
			return nil
		} else if refusal != nil {
			return s.failWith(r, refusal, out)
		}
	}
	s.move(o, b.Location, false, m.From, out)
	s.done(r, o, out)
	return nil
}

// move moves an object to another location (rules 30 to 36). Its AI, its owner, the old location and both parents are told first.
// The new location gets the object once the new parent has it in its list. from is the sender of the request. With passing, the
// bundle will move the object on: it does not inherit the AI of this parent, so that the result does not depend on which State
// has the parents in between.
func (s *State) move(o *object, to do.Location, passing bool, from do.Channel, out *wire.Outbox) {
	if to.IsZero() {
		to = do.Location{}
	}
	old := o.location()
	if to == old {
		return
	}
	if s.observer != nil {
		s.observer.Move(Object{o}, to, from)
	}
	delete(s.sets.leaving, o.id)
	left, at := o.place, o.at
	o.place, o.entered = nil, false
	if !to.IsZero() {
		s.join(o, s.placeAt(to), out)
	}
	if left != nil {
		s.published(o)
	} else {
		s.told(o)
	}
	o.arrived = o.n
	var below do.Channel
	if o.watched {
		below = do.Children(o.id)
	}
	out.Send(s.audience(do.At(old), o.ai, o.owner(), left.foreignParent(), o.place.foreignParent(), below), from, o.changing(to, old))
	if left != nil {
		s.leave(o, left, at, out)
	}
	if o.persistent() {
		s.moved(o, old)
	}
	s.paging.arrived(to, o.class.number, out)
	if !passing {
		s.inheritAfterMove(o, from, out)
	}
	if o.place != nil && o.place.family.parent != nil {
		s.enter(o, out)
	}
}

// inheritAfterMove gives an object the AI of its new parent, if that is known, unless it has its own.
func (s *State) inheritAfterMove(o *object, from do.Channel, out *wire.Outbox) {
	if o.explicit {
		return
	}

	if o.place == nil {
		s.changeAI(o, do.Channel{}, from, out)
	} else if ai, known := s.parentsAI(o.place.family); known {
		s.changeAI(o, ai, from, out)
	}
}

// foreignParent returns the channel of the place's parent if another State has it. p may be nil.
func (p *place) foreignParent() do.Channel {
	if p == nil || !p.family.foreign {
		return do.Channel{}
	}
	return do.ObjectChannel(p.loc.Parent)
}

// longPlan is the number of moves above which a message no longer gets one walk for each. A walk can take a round trip to another
// State, and walks follow each other.
const longPlan = 64

// longWalks saves walks in a long plan, so that their number depends on the new parents and not on the objects. After the first
// walk to a parent, that parent expects children, and further moves there need a walk only if they can close a cycle:
//
//   - A leaf cannot.
//   - No object of the plan can if none of them is the parent or above it. One screening walk finds that out. Its plan puts all
//     objects below its mover, so it reports a cycle as soon as it meets one of them.
type longWalks struct {
	first     map[do.ID]int      // by parent: the index of the first move there
	visited   map[do.ID]bool     // the parents that have had a walk
	free      map[do.ID]bool     // by screened parent: no object of the plan is at or above it
	screen    []wire.PlannedMove // the plan of screening walks
	screening do.ID              // the parent whose screening walk is under way; zero: none

	firstOf map[do.ID]int // by object: the index of its first move
	alike   int           // how many moves at the beginning have the same parent
}

func newLongWalks(plan []planned) *longWalks {
	l := &longWalks{first: make(map[do.ID]int), visited: make(map[do.ID]bool), free: make(map[do.ID]bool)}
	l.firstOf, l.alike = make(map[do.ID]int, len(plan)), len(plan)
	for i, mv := range slices.Backward(plan) {
		l.first[mv.parent], l.firstOf[mv.id] = i, i
		if mv.parent != plan[0].parent {
			l.alike = i
		}
		l.screen = append(l.screen, wire.PlannedMove{DO: mv.id, Parent: plan[0].id})
	}
	return l
}

// nothingBelow reports whether no move before a certain one puts something below an object.
func (l *longWalks) nothingBelow(id do.ID, move int) bool {
	first, ok := l.first[id]
	return !ok || first > move
}

// shorten returns the walk to make for a move: its own, a screening walk, or nil.
func (l *longWalks) shorten(probe *wire.Probe) *wire.Probe {
	parent := probe.At
	free, screened := l.free[parent]
	switch {
	case parent.IsZero():
		return nil
	case !l.visited[parent]:
	case probe.Leaf || free:
		return nil
	case !screened:
		l.screening, probe.Mover, probe.Plan = parent, l.screen[0].Parent, l.screen
	}
	if probe.Leaf {
		probe.Plan = nil // it would only make the message long
	}
	return probe
}

// planForLeaf returns as much of the earlier moves as the new parent of a leaf has to know: whether they move the
// parent itself, and which children they take away if parents have limits. See announce.
func (l *longWalks) planForLeaf(probe *wire.Probe, limits bool) []wire.PlannedMove {
	before := probe.Plan
	if limits && len(before) >= l.alike {
		return before
	}
	if i, moved := l.firstOf[probe.At]; moved && i < len(before) {
		return before[i : i+1 : i+1]
	}
	return nil
}

// screened takes the answer to a screening walk, and reports whether it was one. The move still has to be decided. l may be nil.
func (l *longWalks) screened(answer *wire.Probed) bool {
	if l == nil || l.screening.IsZero() || answer.Code != wire.CodeOK && answer.Code != wire.CodeCycle {
		return false
	}
	l.free[l.screening], l.screening = answer.Code == wire.CodeOK, do.ID{}
	return true
}
