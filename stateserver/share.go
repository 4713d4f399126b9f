package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// share is the part of a bundle over several States that concerns this one. Its objects are blocked until the bundle is decided.
type share struct {
	bundle     *wire.Bundle
	writer     do.Channel // the sender of the bundle
	block      *block
	lost       map[do.ID]*object // deleted meanwhile, with an AI or a parent
	lostImages []wire.Image      // the same for a successor
	key        promiseKey

	joint   *joint   // if this State decides
	promise *promise // if another one does
}

// promise is a share that will be applied if another State decides so.
type promise struct {
	key   promiseKey
	share *share
	dos   []do.ID      // the recipients of PrepareBundle in this State
	until int64        // when to ask for the decision
	alone bool         // the State that decides is dead: the others are asked, and a late decision is ignored
	left  []do.ID      // objects of the others that have not answered yet
	died  []do.Channel // AIs, since it was given
	over  bool
}

// promiseKey names an attempt. Contexts are unique for the State that decides.
type promiseKey struct {
	decides do.Channel
	context uint32
}

// reserve blocks the objects of a bundle. Walks that come by an object that the bundle moves wait, too, since what was promised about
// the move must stay true.
func (js *joints) reserve(m *wire.Message, key promiseKey, b *wire.Bundle, writer do.Channel, ids []do.ID, d *draft) *share {
	s := js.state
	sh := &share{bundle: b, writer: writer, key: key}
	if asked, ok := m.Body.(*wire.PrepareBundle); ok {
		js.takeLost(sh, asked.Lost)
	}
	sh.block = &block{ids: ids, until: untilDecided, share: sh}
	if d.unique != nil {
		sh.block.held = &held{message: *m, object: d.unique, set: d.uniqueFields}
	}
	s.waits.block(sh.block)
	if len(d.moves) == 0 {
		return sh
	}
	mo := &pendingMove{block: sh.block, moves: d.moves, held: true, of: key}
	seen := make(map[do.ID]bool)
	for i := range mo.moves {
		mo.moves[i].walk = js.mustWalk(d, mo.moves[i], seen)
	}
	for i := range mo.moves {
		mv := mo.moves[i]
		if s.mine(mv.id) {
			s.moves.pending[mv.id] = mo
		}
		if !mv.parent.IsZero() && s.mine(mv.parent) {
			s.moves.expect(mv.parent, arrival{id: mv.id, class: mv.class, by: key.decides}) // maybe no walk says so: see mustWalk
		}
	}
	sh.block.move = mo
	return sh
}

// mustWalk reports whether the parents above the target of a move must be looked at, for an object of this State. An object that leaves
// the world needs no walk. One with nothing below it closes no cycle, but a parent in another State has to know that a child comes: one
// walk for each such parent does, and seen has those that have one.
func (js *joints) mustWalk(d *draft, mv planned, seen map[do.ID]bool) bool {
	s := js.state
	if mv.parent.IsZero() || !s.mine(mv.id) {
		return false
	}
	until := len(d.ops)
	if len(d.moves) > longPlan { // a later move below the object has a walk of its own, if it can close a cycle
		until = mv.step + 1
	}
	if !s.moves.leaf(mv.id) || d.putsBelow(mv.id, until) {
		return true
	}
	if s.mine(mv.parent) || seen[mv.parent] && !s.moves.anyChoosy() {
		return false
	}
	seen[mv.parent] = true
	return true
}

// ready reports whether a share can be promised now. If it sets a unique value the database has to accept that first: see shareReady.
func (js *joints) ready(sh *share, d *draft, out *wire.Outbox) bool {
	if d.unique == nil {
		return true
	}
	if w := d.unique.row(); w.pending() {
		sh.block.until = untilDrained
		js.state.rows.hurry(w)
	} else {
		js.state.uniques.ask(sh.block, out)
	}
	return false
}

// shareReady is called when the database has accepted the unique value.
func (js *joints) shareReady(sh *share, out *wire.Outbox) {
	sh.block.until = untilDecided
	if sh.joint != nil {
		js.askOthers(sh.joint, out)
	} else {
		js.promised(sh.promise, out)
	}
}

// shareRefused is called when the database has refused the unique value.
func (js *joints) shareRefused(sh *share, code wire.Code, text string, out *wire.Outbox) {
	h := sh.block.held
	h.dropped = true // the database does not have it
	refusal := &wire.Failed{Code: code, Text: text, DO: h.object.id, Version: h.object.version(), Now: h.object.serial, Fields: h.object.current(h.set)}
	if sh.joint != nil {
		js.refuse(sh.joint, refusal, out)
		return
	}
	_ = js.failWith(requestOf(&h.message), refusal, out)
	js.keep(sh.promise, false, out)
}

// giveBack ends a share of which nothing is done.
func (js *joints) giveBack(sh *share) {
	if h := sh.block.held; h != nil && !h.dropped {
		h.dropped = true
		if sh.block.until != untilDrained { // the database has it, or may have it
			js.state.uniques.takeBack(h)
		}
	}
	js.state.release(sh.block)
}

// promise handles PrepareBundle: it promises the steps of this State, or refuses them. It never waits for a busy object, since others may
// wait for this State.
func (js *joints) promise(m *wire.Message, b *wire.PrepareBundle, out *wire.Outbox) error {
	s := js.state
	r := requestOf(m)
	key := promiseKey{m.From, b.Context}
	if p := js.promises[key]; p != nil {
		for _, id := range s.addressed(m) { // the successor of two States gets the question of each
			if !slices.Contains(p.dos, id) {
				p.dos = append(p.dos, id)
			}
		}
		return nil
	}
	var ids []do.ID
	for _, id := range bundleObjects(&b.Bundle) {
		if !s.mine(id) {
			continue
		}
		if j := js.weaker(id, b.Bundle.DO); j != nil {
			js.postpone(j, out)
		}
		if s.waits.busy(id) {
			return s.failWith(r, &wire.Failed{Code: wire.CodeNotReady, DO: id, Text: "it waits for something else"}, out)
		}
		ids = append(ids, id)
	}
	if whole, refusal := s.wholeBundle(&b.Bundle); refusal != nil {
		return s.failWith(r, refusal, out)
	} else if whole != &b.Bundle {
		copied := *b
		copied.Bundle, b, m.Body = *whole, &copied, &copied
	}
	d, refusal := s.bundles.check(withoutLost(b))
	if d.unknown != wire.AnyClass && !s.cfg.NoDatabase {
		s.askSchema(out)
		refusal.Code = wire.CodeNotReady
	}
	if refusal != nil {
		return s.failWith(r, refusal, out)
	}
	p := &promise{key: key, until: s.now + int64(s.cfg.AnswerTimeout), dos: s.addressed(m)}
	js.promises[key] = p
	js.openPromises = append(js.openPromises, p)
	p.share = js.reserve(m, key, &b.Bundle, b.Writer, ids, &d)
	p.share.promise = p
	if js.ready(p.share, &d, out) {
		js.promised(p, out)
	}
	return nil
}

// weaker returns the bundle that blocks an object here and gives way to another bundle. Of two that are in each other's way the one with
// the lower DoID goes on.
func (js *joints) weaker(id, than do.ID) *joint {
	p := js.state.waits.blockOf(id)
	if p == nil || p.share == nil || p.held != nil || p.share.joint == nil {
		return nil
	}
	if j := p.share.joint; j.stage == jointPrepares && than.Compare(j.bundle().DO) < 0 {
		return j
	}
	return nil
}

// addressed returns the recipients of a message that are objects of this State.
func (w *world) addressed(m *wire.Message) (ids []do.ID) {
	for _, to := range m.To {
		if to.Kind == do.KindObject && w.mine(to.ID) {
			ids = append(ids, to.ID)
		}
	}
	return ids
}

// promised sends a promise to the State that decides.
func (js *joints) promised(p *promise, out *wire.Outbox) {
	answer := &wire.BundlePrepared{Context: p.key.context, DOs: p.dos}
	if mo := p.share.block.move; mo != nil {
		for _, mv := range mo.moves {
			if mv.walk {
				answer.Moves, answer.Classes = append(answer.Moves, uint32(mv.step)), append(answer.Classes, mv.class)
			}
		}
	}
	out.SendTo(p.key.decides, js.self, answer)
}

// decide handles the decision. A repeated one is answered again.
func (js *joints) decide(m *wire.Message, b *wire.DecideBundle, out *wire.Outbox) {
	p := js.promises[promiseKey{m.From, b.Context}]
	switch {
	case p != nil && !p.alone:
		js.keep(p, b.Committed, out)
	case p == nil && b.Committed:
		out.SendTo(m.From, js.self, &wire.BundleApplied{Context: b.Context, DOs: js.state.addressed(m)})
	}
}

// keep ends a promise: it applies the steps, or nothing. parts is the number of States that set something in rows.
func (js *joints) keep(p *promise, committed bool, out *wire.Outbox) {
	s := js.state
	delete(js.promises, p.key)
	p.over = true
	if !committed {
		js.giveBack(p.share)
		return
	}
	js.kept.add(p.key, struct{}{}, s.now)
	orphans := js.orphans(p)
	writers := js.apply(p.share, out)
	s.release(p.share.block)
	for _, m := range orphans {
		_ = s.Step(m, out)
	}
	answer := &wire.BundleApplied{Context: p.key.context, DOs: p.dos, Changed: s.changedBy(p.share.bundle, false)}
	if p.share.bundle.Durable {
		s.rows.commit(&commit{part: answer, decides: p.key.decides}, out, writers...)
		return
	}
	out.SendTo(p.key.decides, s.self, answer)
}

// orphans returns the messages that delete what a bundle creates for AIs that have died since. The State that decided sends them, too,
// unless it dies first: see noteBirths.
func (js *joints) orphans(p *promise) (deletes []wire.Message) {
	for i := range p.share.bundle.Ops {
		op := &p.share.bundle.Ops[i]
		if op.Kind != wire.OpCreate || !js.state.mine(op.DO) {
			continue
		}
		if slices.Contains(p.died, op.AI) || p.alone && js.state.waits.deadAIs.has(op.AI.ID, js.now) {
			deletes = append(deletes, wire.Message{To: []do.Channel{do.ObjectChannel(op.DO)}, From: js.self, Body: &wire.DeleteAIObjects{AI: op.AI}})
		}
	}
	return deletes
}

// apply does the steps of this State in order, without the replies. For an object that was deleted after the promise, only what is set in
// its row is written.
func (js *joints) apply(sh *share, out *wire.Outbox) (writers []*rowWriter) {
	s := js.state
	var written *object
	if h := sh.block.held; h != nil {
		written, h.dropped = h.object, true
	}
	passes := passing(sh.bundle.Ops)
	for i := range sh.bundle.Ops {
		op := &sh.bundle.Ops[i]
		if op.Kind == wire.OpReply || !s.mine(op.DO) {
			continue
		}
		o := s.objects[op.DO]
		if o == nil && op.Kind != wire.OpCreate {
			if lost := js.objectOf(sh, op.DO); lost != nil {
				writers = append(writers, js.writeLost(lost, op))
			}
			continue
		}
		if w := s.bundles.doStep(op, o, passes != nil && passes[i], sh.writer, written, out); w != nil {
			writers = append(writers, w)
		}
	}
	tie(writers)
	return writers
}

// promisesLost is ownerChanged for promises. If the State that decides is dead, the others are asked for its decision. If none has heard
// of one the bundle is not done. Word of a death can come when another State has taken over and has already asked for a promise.
func (js *joints) promisesLost(b *wire.LinkLost, out *wire.Outbox) {
	for _, p := range slices.Clone(js.openPromises) {
		switch {
		case p.over:
		case b.Dead && b.Ends(p.key.decides):
			js.goAlone(p, b, out)
		case b.Dead && p.alone:
			p.left = slices.DeleteFunc(p.left, b.Holds)
			js.askAbout(p, out)
		case b.Holds(p.share.bundle.DO):
			js.askAbout(p, out)
		}
	}
}

// goAlone asks the other States for the decision of one that is dead. From now on a decision that comes late from that one is ignored,
// so that what this State answers to the others stays true. dead is nil if another State brought the news.
func (js *joints) goAlone(p *promise, dead *wire.LinkLost, out *wire.Outbox) {
	p.alone = true
	p.left = awayFrom(p.share.bundle, func(id do.ID) bool {
		return js.state.mine(id) || id.Partition() == p.share.bundle.DO.Partition() || dead != nil && dead.Holds(id)
	})
	js.askAbout(p, out)
}

// askAbout asks for the decision about a bundle.
func (js *joints) askAbout(p *promise, out *wire.Outbox) {
	ask := &wire.AskBundle{Decides: p.key.decides, Context: p.key.context, DO: p.share.bundle.DO}
	switch {
	case !p.alone: // whoever has the object now
		out.SendTo(do.ObjectChannel(ask.DO), js.self, ask)
	case len(p.left) == 0:
		js.keep(p, false, out)
	default:
		out.Send(objectChannels(p.left), js.self, ask)
	}
}

// asked answers AskBundle. An attempt that this State does not know was not done.
func (js *joints) asked(m *wire.Message, b *wire.AskBundle, out *wire.Outbox) {
	s := js.state
	if b.Decides == s.self {
		j := js.attempts[b.Context]
		if j == nil || j.stage == jointApplied {
			out.SendTo(m.From, s.self, decision(j, b.Context, b.DO))
		}
		return
	}
	key := promiseKey{b.Decides, b.Context}
	if p := js.promises[key]; p != nil && !p.alone {
		js.goAlone(p, nil, out)
	}
	committed := js.kept.has(key, s.now)
	out.SendTo(m.From, s.self, &wire.BundleHeard{
		Decides: b.Decides, Context: b.Context, DOs: s.addressed(m), Committed: committed,
	})
}

// heard handles the answer to AskBundle of another State that has promised a part.
func (js *joints) heard(b *wire.BundleHeard, out *wire.Outbox) {
	p := js.promises[promiseKey{b.Decides, b.Context}]
	switch {
	case p == nil:
		return
	case !p.alone: // the State that decides is gone, and another one has its objects
		js.goAlone(p, nil, out)
		return
	}
	p.left = slices.DeleteFunc(p.left, func(id do.ID) bool { return slices.Contains(b.DOs, id) })
	if b.Committed || len(p.left) == 0 {
		js.keep(p, b.Committed, out)
	}
}

// expirePromises asks for decisions that are overdue.
func (js *joints) expirePromises(out *wire.Outbox) {
	s := js.state
	for len(js.openPromises) > 0 && (js.openPromises[0].over || js.openPromises[0].until <= s.now) {
		p := js.openPromises[0]
		js.openPromises = js.openPromises[1:]
		if !p.over {
			p.until = s.now + int64(s.cfg.AnswerTimeout)
			js.openPromises = append(js.openPromises, p)
			js.askAbout(p, out)
		}
	}
}
