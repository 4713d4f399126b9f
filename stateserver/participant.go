package stateserver

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/receipt"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// participant checks this State's parts of transactions, holds their objects, and does what is decided. docs/development/consistency.md has the steps.
// indoubt.go has how it finds a decision that does not come.
//
// Every message for a held object waits, not only those about the fields of the transaction, because events and moves may depend on them.
// The object can still be deleted with its AI or a parent. The vote holds all the same: of its steps, what is set in its row is written.
// The end of this file has the exception.
type participant struct {
	*env
	world   *world
	post    *loopback
	waits   *waits
	schemas *schemas
	bundles *bundles
	sets    *fieldSets
	moves   *moves
	rows    *rows
	whole   func(*wire.Bundle) (*wire.Bundle, *wire.Failed) // applies patches

	open      map[attempt]*part
	due       agenda.List[*part]
	questions map[uint32]*part         // by the context of the question to the database
	writing   map[attempt]wire.Message // decisions whose answers wait for rows
	committed recent[do.ID, attempt]   // what other participants may ask about, by the id of its image
}

// attempt names an attempt at a transaction.
type attempt struct {
	coordinator do.Channel
	context     uint32
}

// part is what a transaction has to do in this State.
type part struct {
	agenda.Entry
	wire.Prepare // Parts has those of this State; Held: it is prepared
	key          attempt
	at           do.ID   // the object to which the coordinator sends
	ids          []do.ID // its objects here
	block        *block  // nil while it waits for them
	objects      []*object
	died         []do.Channel // AIs, since it was prepared
	confirms     bool         // the reply of its bundle has to wait for rows of this State

	index stepIndex // of the steps of its bundle

	allParts    []wire.DBPart // those of other States, too
	elsewhere   []do.ID       // its objects that withdraw rights in other States, if this one has to wait for them
	publication *publication  // not nil: it is applied, and this waits for these withdrawals

	orphaned bool    // the coordinator is dead, and is not listened to any more
	unheard  []do.ID // with orphaned: an object of each partition that has not said what it has heard
	question uint32  // the context of the last question to the database
	reloaded int     // how many of Parts have what their rows have
}

// has reports whether the part's bundle has a step of a kind about an object.
func (p *part) has(kind wire.OpKind, id do.ID) bool { return p.index.has(p.Bundle.Ops, kind, id) }

// prepare handles Prepare when it arrives, and again when it has waited for its objects. With first it passes the messages that wait.
func (ps *participant) prepare(m *wire.Message, first bool, out *wire.Outbox) {
	b, at := m.Body.(*wire.Prepare), ps.world.addressed(m)
	p := ps.open[attempt{m.From, b.Context}]
	switch {
	case len(at) == 0:
		return
	case b.Held && (p == nil || !p.Held || p.orphaned): // the State that was prepared has died
		ps.post.send(ps.vote(b, &wire.Failed{Code: wire.CodeGone, DO: at[0]}), out, m.From)
		return
	case b.Held && !p.Recorded && slices.ContainsFunc(p.Bundle.Ops, ps.bundles.state.resets.stale):
		p.Recorded = true // only now do all participants hold the rows
		ps.refuse(p, refused(wire.CodeConflict, zoneWoke), out)
		return
	case b.Held:
		p.Recorded = true
		ps.flush(p, out)
		return
	case p == nil:
		p = ps.add(m, at[0])
	case p.Held:
		return
	default:
		first = true
	}
	writer := p.Writer
	if isReset(&p.Bundle) { // it also waits for what OnDisable saves in the process that sends it
		writer = do.Channel{}
	}
	word := slices.IndexFunc(p.ids, func(id do.ID) bool { return ps.waits.awaitsWord(id, writer) && p.usesRow(id) })
	busy := slices.ContainsFunc(p.ids, func(id do.ID) bool { return ps.waits.blockOf(id) != nil || !first && ps.waits.busy(id) })
	switch {
	case word < 0 && !busy:
		ps.hold(m, p, out)
	case uint32(slices.Min(ps.cfg.Partitions)) < p.After: // the coordinator did not know the rank, and learns it from the vote
		ps.refuse(p, refused(wire.CodeNotReady, "its objects are in use"), out)
	case word >= 0:
		ps.waits.queue(m, p.ids[word:word+1], true)
	default:
		ps.waits.queue(m, p.ids, false)
	}
}

// usesRow reports whether the transaction is about the row of one of its objects, which then need not be in memory.
func (p *part) usesRow(id do.ID) bool {
	return len(p.Parts) > 0 || slices.ContainsFunc(p.Bundle.Rows, func(row wire.DBWrite) bool { return row.DO == id })
}

// add makes the record of a Prepare.
func (ps *participant) add(m *wire.Message, at do.ID) *part {
	b := m.Body.(*wire.Prepare)
	p := &part{Prepare: *b, key: attempt{m.From, b.Context}, at: at, allParts: b.Parts}
	p.ids = slices.DeleteFunc(objectsOf(b), func(id do.ID) bool { return !ps.world.mine(id) })
	p.Parts = slices.DeleteFunc(slices.Clone(b.Parts), func(part wire.DBPart) bool { return !ps.world.mine(part.DO) })
	ps.open[p.key] = p
	ps.waitFor(p, int64(ps.cfg.AnswerTimeout))
	return p
}

// waitFor sets when a part has waited too long.
func (ps *participant) waitFor(p *part, nanos int64) {
	ps.due.Remove(p)
	ps.due.Add(ps.now+nanos, p)
}

// hold checks a part whose objects are free, holds them, and votes.
func (ps *participant) hold(m *wire.Message, p *part, out *wire.Outbox) {
	b, refusal := ps.whole(&p.Bundle)
	if refusal != nil {
		ps.refuse(p, refusal, out)
		return
	}
	p.Bundle, p.index = *b, stepIndex{}
	d, refusal := ps.bundles.check(b, p.Writer)
	if d.unknown != wire.AnyClass && !ps.cfg.NoDatabase {
		ps.schemas.askSchema(out)
		refusal.Code = wire.CodeNotReady
	}
	if refusal == nil {
		p.confirms, refusal = ps.bundles.state.confirms(b)
	}
	if refusal == nil {
		refusal = ps.bundles.state.mayKeep(b.Ops...)
	}
	for i := 0; i < len(p.Parts) && refusal == nil; i++ {
		refusal = ps.checkPart(&p.Parts[i])
	}
	for i := 0; i < len(b.Rows) && refusal == nil; i++ {
		s, row := ps.bundles.state, &b.Rows[i]
		if k := s.class(row.Class); row.Kind == wire.DBWriteCreate && s.mine(row.DO) && k != nil && k.persistent && (!s.reads.scanned || s.paging.sweeps(row.DO)) {
			refusal = &wire.Failed{DO: row.DO, Code: wire.CodeNotReady, Text: "the rows below an earlier object with this id are still being removed"}
		}
	}
	if refusal != nil {
		ps.refuse(p, refusal, out)
		return
	}
	if waits := ps.sets.loans.holdMoves(m, p.ids, b.Ops, out); waits {
		return
	}
	if !ps.admitGrids(m, p, d.grids, out) {
		return
	}
	if len(d.unseen) > 0 {
		ps.askForUnseen(p, d.unseen, out)
		return
	}
	p.Held, p.Writes = true, ps.writes(&p.Bundle)
	ps.block(p, &d)
	ps.bundles.state.paging.setPrepared(&p.Bundle, true)
	if receipt.Is(p.Tx) { // a missing receipt proves nothing if the database has gone back
		ps.rows.checkVersions(p.ids)
	}
	if p.Recorded {
		ps.flush(p, out)
		return
	}
	v := ps.vote(&p.Prepare, nil)
	v.Unseen = ps.withdrawers(p)
	v.Stores, v.Unique = len(p.Writes) > 0, d.unique != nil || d.takesOut()
	for i := 0; i < len(p.Writes) && v.Unwritable == wire.CodeOK; i++ {
		if code, text := ps.rows.mayWrite(p.Writes[i].Class); text != wire.NoDatabaseRole { // a role that moves is soon back
			v.Unwritable = code
		}
	}
	for _, mv := range d.moves {
		if mv.walk {
			v.Moves, v.Classes = append(v.Moves, uint32(mv.step)), append(v.Classes, mv.class)
		}
	}
	ps.post.send(v, out, p.key.coordinator)
}

// admitGrids reports whether a part may give its objects their grids. If not, it is refused, or its Prepare waits.
func (ps *participant) admitGrids(m *wire.Message, p *part, claims []gridClaim, out *wire.Outbox) bool {
	gs := ps.sets.grids
	for i := range p.Parts {
		if o := ps.world.objects[p.Parts[i].DO]; o != nil {
			claims = append(claims, gs.claims(o.id, o.class, p.Parts[i].Fields)...)
		}
	}

	refusal, waits := gs.admit(m, p.ids, claims)
	if refusal != nil {
		ps.refuse(p, refusal, out)
	}
	return refusal == nil && !waits
}

// block makes messages for the objects of a part wait, and walks that come by an object that it moves.
func (ps *participant) block(p *part, d *draft) {
	p.block = &block{ids: p.ids, until: untilDecided, part: p}
	ps.waits.block(p.block)
	ps.moves.hold(p.block, d, p.key)
	ps.waitFor(p, int64(ps.cfg.AnswerTimeout))
	for _, id := range p.ids {
		if o := ps.world.objects[id]; o != nil {
			p.objects = append(p.objects, o)
		}
	}
}

// checkPart checks what a DBTransact sets of an object. The database compares the expected values, and checks an object that is not in
// memory.
func (ps *participant) checkPart(part *wire.DBPart) *wire.Failed {
	refusal := func(code wire.Code, text string) *wire.Failed {
		return &wire.Failed{DO: part.DO, Code: code, Text: text}
	}
	o := ps.world.objects[part.DO]
	switch {
	case ps.cfg.NoDatabase:
		return refusal(wire.CodeNotDB, "there is no database")
	case o == nil || part.Fields.Len() == 0:
		return nil
	case o.row() == nil:
		return refusal(wire.CodeNotDB, "")
	}
	c, code, text := ps.sets.check(o.class, part.Fields)
	if code != wire.CodeOK {
		return refusal(code, text)
	}
	for i := range c.found {
		if f := c.found[i].field; f.Kind != do.FieldState || !f.Keywords.Has(fields.DB) {
			return refusal(wire.CodeNoField, f.Name+" is not a db field")
		}
	}
	return nil
}

// writes returns what a bundle changes in the rows of this State. Rows below a deleted object follow later, by its tombstone.
func (ps *participant) writes(b *wire.Bundle) (writes []wire.DBWrite) {
	s := ps.bundles.state
	changes, classes, named, parents := map[do.ID][]fields.Pair{}, map[do.ID]*class{}, map[do.ID]wire.DBWrite{}, map[do.ID]bool{}
	change := func(id do.ID, k *class, pairs ...fields.Pair) {
		if changes[id] == nil && len(pairs) > 0 {
			writes = append(writes, wire.DBWrite{DO: id, Class: k.number})
		}
		changes[id] = overlay(changes[id], pairs)
	}
	for _, row := range b.Rows {
		named[row.DO] = row
	}
	for i := range b.Ops {
		parents[b.Ops[i].Location.Parent] = true
	}
	for i := range b.Ops {
		op := &b.Ops[i]
		k, known := classes[op.DO] // nil: it has no row after the steps before
		o := s.objects[op.DO]
		if !known && o != nil && o.row() != nil {
			k = o.class
		}
		switch _, inserted := named[op.DO]; {
		case op.Kind == wire.OpReply || !s.mine(op.DO):
		case op.Kind == wire.OpZone:
			change(cmp.Or(op.Mark, op.DO), s.class(s.markClass), generatedMark(op)...)
		case op.Kind == wire.OpCreate:
			if classes[op.DO], k = nil, s.class(op.Class); k.persistent || inserted {
				classes[op.DO] = k
				change(op.DO, k, (&object{class: k}).firstRow(op.Fields, op.Location)...)
			}
			if k.persistent && parents[op.DO] {
				change(op.DO, k, isParent)
			}
		case k == nil:
		case op.Kind == wire.OpSet || op.Kind == wire.OpUnset:
			change(op.DO, k, k.forRow(op)...)
		case op.Kind == wire.OpMove && k.persistent:
			change(op.DO, k, placePair(op.Location.String()))
		case op.Kind == wire.OpDelete:
			if classes[op.DO] = nil; !k.persistent {
				break
			}
			if change(op.DO, k, eraseRow); o != nil && o.row() != nil && hasRowsBelow(op.DO, k, o.row().parent) {
				tomb, pairs := sweepOf(op).tombstone(op.DO)
				change(tomb, s.class(s.markClass), pairs...)
			}
		}
	}
	for i, w := range writes {
		writes[i] = rowWrite(w.DO, w.Class, changes[w.DO])
		switch row, ok := named[w.DO]; {
		case ok && row.Kind == wire.DBWriteDelete:
			writes[i] = row
		case ok && writes[i].Kind != wire.DBWriteErase: // the database has to refuse an id that is taken
			writes[i].Kind = wire.DBWriteCreate
		}
	}
	for _, row := range b.Rows {
		if s.mine(row.DO) && changes[row.DO] == nil {
			writes = append(writes, row)
		}
	}
	return writes
}

// flush writes what the rows of a part lack, and then votes. A transaction of the database must not have changes without those that they
// build on.
func (ps *participant) flush(p *part, out *wire.Outbox) {
	ps.note(p.at)
	ps.waitFor(p, int64(ps.cfg.AnswerTimeout))
	ids := slices.Clip(p.ids)
	for i := 0; p.block.move != nil && i < len(p.block.move.moves); i++ {
		if mv := p.block.move.moves[i]; ps.bundles.state.markParent(mv.parent, mv.class) != nil {
			ids = append(ids, mv.parent)
		}
	}
	ps.rows.await(ids, false, func(code wire.Code, text string, out *wire.Outbox) {
		switch {
		case ps.open[p.key] != p:
		case code != wire.CodeOK && code != wire.CodeEpoch && !passes(code): // a value that will never be written is no reason to refuse
			ps.flush(p, out)
		case code == wire.CodeLinkLost || code == wire.CodeConflict: // these would say something else about the transaction
			ps.refuse(p, refused(wire.CodeNotReady, text), out)
		case code != wire.CodeOK:
			ps.refuse(p, refused(code, text), out)
		default:
			v := ps.vote(&p.Prepare, nil)
			v.Unseen = ps.withdrawers(p)
			v.Writes = slices.Clone(p.Writes)
			v.Notes = ps.explain(p)
			for i := range v.Writes {
				v.Writes[i].Epoch = ps.cfg.Epoch
			}
			ps.post.send(v, out, p.key.coordinator)
		}
	}, out)
}

func (ps *participant) vote(b *wire.Prepare, refusal *wire.Failed) *wire.Vote {
	v := &wire.Vote{Context: b.Context, Partitions: ps.cfg.Partitions, Recorded: b.Recorded}
	if refusal != nil {
		v.Refusal = []wire.Failed{*refusal}
	} else if b.Recorded {
		v.Epoch = ps.cfg.Epoch
	}
	return v
}

// refuse votes against a transaction.
func (ps *participant) refuse(p *part, why *wire.Failed, out *wire.Outbox) {
	ps.release(p)
	ps.post.send(ps.vote(&p.Prepare, why), out, p.key.coordinator)
}

// release forgets a part. What waits for its objects is handled at the end of the Step.
func (ps *participant) release(p *part) {
	delete(ps.open, p.key)
	delete(ps.questions, p.question)
	ps.due.Remove(p)
	if p.block != nil {
		ps.bundles.state.paging.setPrepared(&p.Bundle, false)
		ps.moves.release(p.block)
		ps.waits.unblock(p.block)
		return
	}
	for _, id := range p.ids {
		ps.waits.removeIf(id, func(m *wire.Message) bool {
			b, ok := m.Body.(*wire.Prepare)
			return ok && p.key == attempt{m.From, b.Context}
		})
	}
}

// plan returns the moves of a prepared bundle, or nil.
func (ps *participant) plan(key attempt) *pendingMove {
	if p := ps.open[key]; p != nil && p.block != nil {
		return p.block.move
	}
	return nil
}

// intact reports whether a part is prepared, and none of its objects has been deleted since.
func (ps *participant) intact(key attempt) bool {
	p := ps.open[key]
	return p != nil && !slices.ContainsFunc(p.objects, func(o *object) bool { return ps.world.objects[o.id] != o })
}

// decided handles a Decision. One that is repeated is answered again.
func (ps *participant) decided(m *wire.Message, b *wire.Decision, out *wire.Outbox) {
	if first := ps.decidedFirst(m, b, out); first {
		return
	}

	key := attempt{m.From, b.Context}
	switch p := ps.open[key]; {
	case p != nil && p.publication != nil:
		ps.answer(m, ps.finish(p, out), out)
	case p == nil && b.Committed:
		ps.answer(m, &wire.DecisionDone{Context: b.Context, DOs: ps.world.addressed(m)}, out)
	case p == nil || p.orphaned:
	case !b.Committed:
		ps.release(p)
	case !p.Held:
	case len(b.Rows) == 0 && len(p.Parts) > 0:
		ps.reload(p, out)
	default:
		ps.answer(m, ps.commit(p, b.Rows, out), out)
	}
}

// answer answers a decision to commit, after the rows that it names are written.
func (ps *participant) answer(m *wire.Message, done *wire.DecisionDone, out *wire.Outbox) {
	key, await := attempt{m.From, done.Context}, m.Body.(*wire.Decision).Await
	if _, repeated := ps.writing[key]; repeated || len(done.DOs) == 0 {
		return
	}
	first := *done
	first.More = len(await) > 0
	if !first.More || len(first.Changed) > 0 {
		ps.post.send(&first, out, key.coordinator)
	}
	if !first.More {
		return
	}
	ps.writing[key] = wire.Message{To: []do.Channel{do.ObjectChannel(done.DOs[0])}, From: m.From, Body: m.Body}
	ps.note(done.DOs[0])
	ps.rows.await(await, true, func(code wire.Code, text string, out *wire.Outbox) {
		delete(ps.writing, key)
		ps.note(done.DOs[0])
		ps.post.send(&wire.DecisionDone{Context: done.Context, DOs: done.DOs, Code: code, Text: text}, out, key.coordinator)
	}, out)
}

// commit does a part and releases its objects. rows has the versions of the rows that the database has written, as far as they are known.
// It returns nil if the part has to wait for the withdrawals of other States.
func (ps *participant) commit(p *part, rows []wire.DBRow, out *wire.Outbox) *wire.DecisionDone {
	if p.publication != nil {
		return ps.finish(p, out)
	}

	ps.handles(p.Writer, &p.Bundle)
	if ps.causes.wanted {
		ps.causes.present = originOfPart(&p.Prepare)
	}
	if p.Recorded {
		for i := range p.Writes {
			ps.rows.wrote(p.Writes[i].DO, 0)
		}
		for i := range p.Parts {
			ps.rows.wrote(p.Parts[i].DO, 0)
		}
		for _, row := range rows {
			ps.rows.wrote(row.DO, row.Row)
		}
	} else if len(onePerPartition(objectsOf(&p.Prepare))) > 2 { // there may be a participant besides this one and the coordinator
		ps.remember(p.key)
	}
	ps.applyParts(p, out)
	ps.deleteOrphans(p, out)
	ps.applySteps(p, out)
	ps.bundles.state.paging.rowsInserted(&p.Bundle, out)
	if p.publication != nil {
		p.publication.imagedIn = p.at
		p.publication.noteImage()
		return nil
	}
	return ps.finish(p, out)
}

// finish publishes what an applied part has withheld, and releases its objects.
func (ps *participant) finish(p *part, out *wire.Outbox) *wire.DecisionDone {
	if p.publication != nil {
		ps.bundles.state.withdrawals.publish(p.publication, out)
	}
	ps.release(p)
	return &wire.DecisionDone{Context: p.Context, DOs: []do.ID{p.at}, Changed: ps.world.changedBy(&p.Bundle, false)}
}

// applySteps does the steps of a bundle that concern this State, in order, without the replies.
func (ps *participant) applySteps(p *part, out *wire.Outbox) {
	var writers []*rowWriter
	postponements := ps.rows.postponements
	s, written := ps.bundles.state, map[do.ID]*wire.DBWrite{}
	for i := range p.Parts {
		s.awakeRows.wrote(p.Parts[i].DO, p.Parts[i].Fields)
	}
	for i := range p.Writes {
		s.awakeRows.wrote(p.Writes[i].DO, p.Writes[i].Fields)
		if p.Writes[i].Kind == wire.DBWriteCreate { // a restore brings back the id of a deleted row
			s.inactives.recentlyDeleted.drop(p.Writes[i].DO)
		}
		switch w := &p.Writes[i]; {
		case p.Recorded:
			written[w.DO] = w
			k := s.class(w.Class)
			erased := w.Kind == wire.DBWriteErase && (k == nil || k.persistent) // an alarm has no rows below it
			if erased && ps.world.objects[w.DO] == nil {                        // it was unloaded meanwhile
				s.paging.sweep(w.DO, p.sweepBelow(w.DO))
			}
		case ps.world.objects[w.DO] != nil:
		case w.Kind == wire.DBWriteSet:
			writers = append(writers, ps.rows.writeGone(w.DO, w.Class, pairsOf(w.Fields, w.Delete)))
			ps.rows.noteGone(w, s.class(w.Class))
		case w.Kind == wire.DBWriteErase:
			s.erase(w.DO, s.class(w.Class), true, p.sweepBelow(w.DO))
			ps.rows.noteErased(&ps.causes.present, w.DO, s.class(w.Class), do.Location{})
		}
	}
	if plan := p.block.move; plan != nil {
		ps.moves.walked = parentsAIs(plan.moves)
		defer func() { ps.moves.walked = nil }()
	}
	ops := s.hideFirst(p.Bundle.Ops)
	passes := passing(ops)
	s.withdrawals.begin(ops, p.Writer, p.elsewhere)
	for i := range ops {
		s.withdrawals.step(i, out)
		op := &ops[i]
		o := ps.world.objects[op.DO]
		switch {
		case op.Kind == wire.OpMove && o == nil && s.hasPlaces && ps.world.mine(op.DO): // only its row has moved
			s.paging.lost(op.Location, out)
		case op.IsEjection() && ps.world.mine(op.DO):
			s.withdrawals.eject(op, out)
		case op.Kind == wire.OpReset && ps.world.mine(op.DO):
			s.resets.apply(op, out)
		case op.Kind == wire.OpReply || !ps.world.mine(op.DO) || o == nil && op.Kind != wire.OpCreate && op.Kind != wire.OpZone:
		case op.Kind == wire.OpCreate && written[op.DO] != nil && written[op.DO].Kind != wire.DBWriteErase:
			s.createStep(op, written[op.DO], p.Writer, out)
		case op.Kind == wire.OpDelete && written[op.DO] != nil && written[op.DO].Kind == wire.DBWriteDelete:
			how := removalBy(op)
			how.removed = true
			s.remove(o, p.Writer, how, out)
		case p.Recorded && op.Kind == wire.OpUnset:
			set, c, _, _ := unsetting(o.class, op.Fields.Numbers())
			ps.sets.unset(o, set, c, p.Writer, false, out)
		case p.Recorded:
			ps.bundles.doStep(op, o, passes != nil && passes[i], p.Writer, o, out)
		default:
			writers = append(writers, ps.bundles.doStep(op, o, passes != nil && passes[i], p.Writer, nil, out))
		}
	}
	s.sets.leaving = nil
	p.publication = cmp.Or(p.publication, s.withdrawals.end(out))
	ps.rows.bind(ps.rows.tieAll(writers), postponements)
}

// applyParts sets in memory what a DBTransact has set in the rows of this State.
func (ps *participant) applyParts(p *part, out *wire.Outbox) {
	if len(p.Parts) == 0 {
		return
	}

	var ops []wire.Op
	for _, id := range p.elsewhere {
		ops = append(ops, wire.Op{Kind: wire.OpSet, DO: id})
	}
	for _, x := range p.Parts {
		ops = append(ops, wire.Op{Kind: wire.OpSet, DO: x.DO, Fields: x.Fields})
	}

	ws := &ps.bundles.state.withdrawals
	ws.begin(ops, p.Writer, p.elsewhere)
	for i := range p.Parts {
		ws.step(len(p.elsewhere)+i, out)
		ps.applyPart(&p.Parts[i], p.Writer, out)
	}
	p.publication = ws.end(out)
}

// applyPart sets in memory what a DBTransact has set in a row. Its writer is told, too: the answer may come before the object enters there.
func (ps *participant) applyPart(part *wire.DBPart, writer do.Channel, out *wire.Outbox) {
	o := ps.world.objects[part.DO]
	if o == nil || o.row() == nil || part.Fields.Len() == 0 {
		return
	}
	c, code, _ := ps.sets.check(o.class, part.Fields)
	if code != wire.CodeOK {
		return
	}
	if ps.observer != nil {
		ps.observer.Set(Object{o}, part.Fields, writer)
	}
	for i := range c.found {
		ps.sets.store(o, nil, c.found[i].field, c.found[i].value)
	}
	ps.counters.Updates++
	if writer == o.ai {
		c.to |= fields.Runs
	}
	ps.sets.announce(o, part.Fields, c, writer, do.Channel{}, out)
}

// aiGone notes an AI for which no prepared bundle may leave objects.
func (ps *participant) aiGone(ai do.Channel) {
	for _, p := range ps.open {
		p.died = append(p.died, ai)
	}
}

// deleteOrphans has what a bundle creates for AIs that have died deleted at the end of the Step. The coordinator sees to that, too, unless
// it dies first: see births.
func (ps *participant) deleteOrphans(p *part, out *wire.Outbox) {
	for i := range p.Bundle.Ops {
		op := &p.Bundle.Ops[i]
		if op.Kind == wire.OpCreate && ps.world.mine(op.DO) &&
			(slices.Contains(p.died, op.AI) || p.orphaned && ps.waits.deadAIs.has(op.AI.ID, ps.now)) {
			ps.post.send(&wire.DeleteAIObjects{AI: op.AI}, out, do.ObjectChannel(op.DO))
		}
	}
}

// image is a prepared part as a successor needs it.
func (p *part) image() wire.Message {
	b := p.Prepare
	b.Parts = slices.Clone(b.Parts)
	if p.publication != nil {
		b.Bundle = p.publication.rest(&p.Prepare)
		b.Parts = nil
		b.Writes = nil
	}
	return wire.Message{To: []do.Channel{do.ObjectChannel(p.at)}, From: p.key.coordinator, Body: &b}
}

// images adds the decisions whose answers wait for rows to the images of their objects.
func (ps *participant) images(add func(do.ID, wire.Message)) {
	byName := func(a, b attempt) int {
		return cmp.Or(a.coordinator.ID.Compare(b.coordinator.ID), cmp.Compare(a.context, b.context))
	}
	for _, key := range slices.SortedFunc(maps.Keys(ps.writing), byName) {
		add(ps.writing[key].To[0].ID, ps.writing[key])
	}
}

// resume holds the objects of a part that the State before has prepared.
func (ps *participant) resume(m *wire.Message) *part {
	p := ps.add(m, m.To[0].ID)
	// The check only plans the moves again. It skips replies, so the steps of objects that are gone become replies.
	left, created := wire.Bundle{DO: p.Bundle.DO, Ops: slices.Clone(p.Bundle.Ops)}, map[do.ID]bool{}
	for i := range left.Ops {
		op := &left.Ops[i]
		if created[op.DO] = created[op.DO] || op.Kind == wire.OpCreate; ps.world.mine(op.DO) && ps.world.objects[op.DO] == nil && !created[op.DO] {
			op.Kind = wire.OpReply
		}
	}
	d, _ := ps.bundles.check(&left, p.Writer)
	ps.block(p, &d)
	return p
}

// Participants hear of a decision at different times. If a bundle deletes an object, the order to delete its children can reach a State
// before the decision does. It would delete what the bundle first moves away. So it waits for the decision, for those children that a
// prepared part needs. The order does not say which deletion has caused it, so this holds for every part of a bundle that deletes something.

// anyVersion, as the number of a Version in ChildrenKnown.Deleted, means the child in any zone of the parent. A State says that only to itself.
const anyVersion = math.MaxUint32

// awaitedBelow returns the children of a parent in another State whose deletion has to wait, each with an object that is held until then.
func (ps *participant) awaitedBelow(parent do.ID) (held map[do.ID]do.ID) {
	for _, p := range ps.open {
		ops := p.Bundle.Ops
		if !p.Held || !slices.ContainsFunc(ops, func(op wire.Op) bool { return op.Kind == wire.OpDelete }) {
			continue
		}
		for i := range ops {
			if ops[i].Kind == wire.OpReply || !ps.world.mine(ops[i].DO) {
				continue
			}
			for _, id := range []do.ID{ops[i].DO, ops[i].Location.Parent} {
				child, below := ps.world.childAbove(id, parent)
				if other, ok := held[child]; !below || ok && other.Compare(p.at) < 0 { // the same in each run
					continue
				}
				if held == nil {
					held = map[do.ID]do.ID{}
				}
				held[child] = p.at
			}
		}
	}
	return held
}

// deleteAfter deletes a child when another object is no longer held, unless it has left its parent by then. That is a waiting message, so a
// successor has it, too.
func (ps *participant) deleteAfter(held do.ID, child *object, from do.Channel) {
	ps.waits.queue(&wire.Message{To: []do.Channel{do.ObjectChannel(held)}, From: from, Body: &wire.ChildrenKnown{
		Parent:  child.location().Parent,
		Deleted: []wire.Listed{{DO: child.id, Version: do.Version{Inc: child.inc, N: anyVersion}}},
	}}, []do.ID{held}, false)
}

// childAbove returns the child of a parent that is id or an ancestor of it, if all objects on the way are in this State.
func (w *world) childAbove(id, parent do.ID) (do.ID, bool) {
	for range len(w.objects) {
		o := w.objects[id]
		if o == nil {
			break
		}
		if id = o.location().Parent; id == parent {
			return o.id, true
		}
	}
	return do.ID{}, false
}
