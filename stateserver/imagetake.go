package stateserver

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// take takes in what another State knew. Nobody is told of it, and before Start nothing is done about it.
func (im *Images) take(b *wire.Replica, out *wire.Outbox) error {
	im.out = new(wire.Outbox)
	if im.serves {
		im.out = out
	}
	im.state.contexts = max(im.state.contexts, b.Asked)
	if b.Epoch == im.state.cfg.Epoch {
		im.state.lives = max(im.state.lives, b.Lives)
	}
	for _, id := range b.Gone {
		im.state.restorer.drop(id)
		im.drop(id)
	}
	for i := range b.Images {
		if err := im.takeOne(&b.Images[i]); err != nil {
			return err
		}
	}
	if im.partial = b.More; im.serves && !im.partial {
		im.goOn(out)
	}
	return nil
}

// drop forgets all about an id.
func (im *Images) drop(id do.ID) {
	s := im.state
	if o := s.objects[id]; o != nil {
		im.place(o, do.Location{}, false)
		delete(s.objects, id)
		if f := s.families[id]; f != nil {
			f.parent = nil
		}
	}
	if c := s.away[id]; c != nil {
		s.unlist(c)
	}
	s.autoDeletes.forget(id)
	delete(s.loose.all, id)
	s.rows.forget(id)
	delete(s.moves.expected, id)
	delete(im.open, id)
	delete(im.turns, id)
}

func (im *Images) takeOne(img *wire.Image) error {
	s, id := im.state, img.Entry.DO
	if s.note(id); img.Is == wire.ImageLoose {
		s.takeLatest(img)
		return nil
	}
	s.restorer.drop(id)
	if !img.Is.Has(wire.ImageAlive) {
		im.drop(id)
	}
	if img.Is.Has(wire.ImageChild) {
		s.list(id, img.Entry.Class, img.Entry.Version, img.Entry.Location)
	}
	if delete(s.moves.expected, id); img.Is.Has(wire.ImageExpects) {
		s.moves.expect(id)
	}
	delete(im.turns, id)
	if delete(im.open, id); len(img.Open) > 0 {
		if im.open == nil {
			im.open, im.turns = make(map[do.ID][]wire.Message), make(map[do.ID][]wire.Turn)
		}
		im.open[id], im.turns[id] = img.Open, img.Turns
	}
	if img.Is.Has(wire.ImageAsleep) {
		pending := wire.Image{Entry: img.Entry, Is: img.Is & (wire.ImageAsleep | wire.ImageExplicit)}
		if len(img.Row) > 0 {
			pending.Row = []wire.RowImage{{Class: img.Entry.Class}}
		}
		s.restorer.add(&pending)
	}
	w := s.rows.takeImage(id, img.Row, !img.Is.Has(wire.ImageAlive))
	if !img.Is.Has(wire.ImageAlive) {
		return nil
	}
	k := s.class(img.Entry.Class)
	if k == nil {
		return fmt.Errorf("stateserver: image of %v: class %d: %w", id, img.Entry.Class, wire.CodeNoClass)
	}
	o := s.objects[id]
	if o == nil {
		o = &object{id: id}
		s.objects[id] = o
		if f := s.families[id]; f != nil {
			f.parent = o
		}
	}
	if o.class != nil && o.class.number != k.number { // another life
		im.place(o, do.Location{}, false)
	}
	o.takeImage(k, img)
	if delete(s.loose.all, id); img.Is.Has(wire.ImageLoose) {
		s.loose.add(id)
	}
	s.autoDeletes.added(o)
	if w != nil || o.extra != nil {
		o.more().row = w
	}
	if w != nil {
		w.object = o
	}
	im.place(o, img.Entry.Location, img.Is.Has(wire.ImageEntered))
	return nil
}

// place puts an object where it is, without a word to anybody.
func (im *Images) place(o *object, at do.Location, entered bool) {
	s := im.state
	if o.location() != at {
		if p := o.place; p != nil {
			o.place = nil
			s.leave(o, p, o.at, im.out)
		}
		if !at.IsZero() {
			s.join(o, s.placeAt(at), im.out)
		}
	}
	o.entered = entered && o.place != nil
}

// takeImage gives an object what its image has, but for its row and its place.
func (o *object) takeImage(k *class, img *wire.Image) {
	e := &img.Entry
	values := make([][]byte, len(k.stored))
	for it := e.Fields.Iter(); it.Next(); {
		if f := k.Field(it.Number()); f != nil && f.Stored() {
			values[f.Slot] = it.Value()
		}
	}
	o.class, o.values = k, packValues(values)
	o.inc, o.n, o.m = e.Version.Inc, e.Version.N, e.Version.M
	o.ai, o.serial = e.AI, e.Serial
	o.setOwner(e.Owner)
	o.explicit, o.watched = img.Is.Has(wire.ImageExplicit), img.Is.Has(wire.ImageWatched)
	o.arrived = img.Arrived
	if img.Writer.IsZero() && o.extra == nil {
		return
	}
	x := o.more()
	x.by, x.writes = img.Writer, slices.Clone(img.Written)
}

// forget drops what an earlier image has said of a row.
func (rs *rows) forget(id do.ID) {
	if w := rs.all[id]; w != nil {
		rs.fileBelow(w, "")
	}
	delete(rs.all, id)
}

// takeImage takes in what is known of a row. What may not be in the database is written after Start.
func (rs *rows) takeImage(id do.ID, list []wire.RowImage, gone bool) *rowWriter {
	if len(list) == 0 || gone && list[0].Fields.Len()+len(list[0].Delete) == 0 {
		rs.forget(id)
		return nil
	}
	img := &list[0]
	w := rs.all[id]
	if w == nil {
		w = &rowWriter{id: id}
		rs.all[id] = w
	}
	w.class, w.row, w.gone, w.object, w.parent, w.dirty = img.Class, img.Row, gone, nil, img.Parent, pairsOf(img.Fields, img.Delete)
	w.notes = rs.takeNotes(img.Notes)
	rs.fileGone(w)
	return w
}

// pairsOf is the opposite of split.
func pairsOf(set fields.Map, remove []fields.Number) (pairs []fields.Pair) {
	for it := set.Iter(); it.Next(); {
		pairs = append(pairs, fields.Pair{Number: it.Number(), Value: slices.Clone(it.Value())})
	}
	for _, n := range remove {
		pairs = append(pairs, fields.Pair{Number: n})
	}
	slices.SortFunc(pairs, func(a, b fields.Pair) int { return cmp.Compare(a.Number, b.Number) })
	return pairs
}

// serve begins to act on what was taken in.
func (im *Images) serve(out *wire.Outbox) {
	s := im.state
	im.serves = true
	for _, id := range sortedIDs(s.families) {
		if f := s.families[id]; f.foreign && f.members > 0 {
			out.SendTo(director, s.self, &wire.AddChannels{Channels: []do.Channel{do.Children(id)}})
		}
	}
	im.goOn(out)
}

// goOn goes on with what was under way when the images were made.
func (im *Images) goOn(out *wire.Outbox) {
	s := im.state
	s.grids.reviewAll()
	var unwritten []*rowWriter
	for _, id := range sortedIDs(s.rows.all) {
		w := s.rows.all[id]
		w.used = s.now // images do not say when, since reading changes none
		if len(w.dirty) > 0 {
			s.rows.enqueue(w, s.now)
			unwritten = append(unwritten, w)
		}
	}
	tie(unwritten) // nothing tells which of them belong together
	s.rows.recountNotes(unwritten)
	s.jumpLoose()
	im.goOnWithOpen(out)
	s.passes.step(out)
	// Nobody has heard what others said meanwhile to the parents and children of the objects here.
	s.remotes.compare(&wire.LinkLost{Hosts: []do.Range{{Lo: do.Channel{Kind: do.KindObject}, Hi: do.PartitionRange(do.KindObject, math.MaxUint16).Hi}}}, out)
	s.restorer.restore(do.Channel{}, math.MaxInt, out) // these need no AI
}

func sortedIDs[V any](m map[do.ID]V) []do.ID { return slices.SortedFunc(maps.Keys(m), do.ID.Compare) }

// What is under way about an object is in its image as messages. Those that are addressed to the object have changed nothing yet, or only
// hold it: the successor handles them as if they had just come. The others were sent, to an AI, say, and the successor only has to know
// that.

// appendOpen adds what is under way about an id.
func (im *Images) appendOpen(img *wire.Image, o *object) {
	s, id := im.state, img.Entry.DO
	s.refusals.appendOpen(img)
	s.loans.appendOpen(img)
	s.closures.appendOpen(img)
	s.departures.appendOpen(img)
	s.handBacks.appendOpen(img)
	s.passes.appendOpen(img)
	s.participant.appendOpen(img)
	s.rewrite.appendOpen(img)
	if s.paging.appendOpen(img); o != nil || s.paging.byID[id] != nil {
		s.autoDeletes.appendOpen(img)
	}
	if o != nil && o.extra != nil {
		for _, c := range o.extra.calls {
			if !c.isKept() {
				img.Open = append(img.Open, c.message())
			}
		}
	}
	s.kept.appendOpen(img)
	for _, a := range s.moves.expected[id].coming {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: a.by, Body: &wire.Probe{
			Asker: a.by, Mover: a.id, At: id, Arrival: true, Leaf: true, Class: a.class, // without a context: it has its answer
		}})
	}
	if children := s.remotes.awaited[id]; children != nil {
		say := &wire.ChildrenHere{Parent: id}
		for _, child := range sortedIDs(children) {
			say.Children = append(say.Children, wire.Child{DO: child})
		}
		img.Open = append(img.Open, wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: s.self, Body: say})
	}
	l := s.waits.lines[id]
	if l == nil {
		return
	}
	if m := l.block.message(id); m.Body != nil {
		img.Open = append(img.Open, m)
	}
	if m := l.block.unanswered(); m != nil {
		img.Open = append(img.Open, *m)
	}
	if w := l.word; w != nil {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{w.ai}, From: do.ObjectChannel(id), Body: &wire.AskLastWord{DO: id, Version: w.version}})
	}
	for _, m := range l.queue {
		if m.ids[0] == id {
			img.Turns = append(img.Turns, wire.Turn{Message: uint32(len(img.Open)), Turn: m.turn})
			img.Open = append(img.Open, m.Message)
		}
	}
}

// message is what was asked of the AI or the owner.
func (c *call) message() wire.Message {
	m := wire.Message{To: []do.Channel{c.ai}, From: c.key.caller, Body: c.set}
	if c.set == nil {
		asked := *c.asked
		asked.Deadline = c.deadline
		m.Body = &asked
	}
	if c.owner {
		m.To[0] = c.object.owner()
	}
	return m
}

// message is what blocks an object, if it is not in its line and a successor has to handle it. It is in the image of one of its objects.
func (b *block) message(id do.ID) (m wire.Message) {
	m.To = []do.Channel{do.ObjectChannel(id)}
	switch {
	case b == nil:
	case b.part != nil && b.part.at == id:
		return b.part.image()
	case b.part != nil || b.ids[0] != id:
	case b.held != nil && !b.held.dropped:
		return b.held.message
	case b.erase != nil:
		return b.erase.message
	case b.move != nil && b.inactive == nil:
		return b.move.message
	}
	return m
}

// unanswered returns the write to an inactive row, or the deletion of a row, that the database may have done, or nil. It has the sender and
// the context of the request that it serves.
func (b *block) unanswered() *wire.Message {
	switch {
	case b == nil:
	case b.inactive != nil && b.until == untilWritten:
		w := *b.inactive.write
		w.Context = requestOf(&b.served.Message).Context
		return &wire.Message{To: []do.Channel{database}, From: b.served.From, Body: &w}
	case b.inactive != nil:
		return b.inactive.unsure
	case b.erase != nil && (b.until == untilWritten || b.erase.again):
		return &wire.Message{To: []do.Channel{database}, From: b.erase.message.From, Body: &wire.DBDelete{DO: b.ids[0]}}
	}
	return nil
}

// message is the answer that waits for the database. It is in the images of all objects that it waits for.
func (c *commit) message() (m wire.Message) {
	switch {
	case c.end != nil || c.failed: // the first is in the image of a participant
	case c.held != nil:
		m.To, m.Body = []do.Channel{c.From}, new(c.held.reply)
	case c.Context != 0:
		m.To = []do.Channel{c.From}
		m.Body = &wire.Done{Context: c.Context, Of: c.Of, DO: c.DO, Version: c.version, Others: c.others}
	}
	return m
}

// waitingAnswers are those that wait for the database, from the images of several objects.
type waitingAnswers struct {
	list  []*waitingAnswer
	byKey map[waitingKey]*waitingAnswer
}

type waitingKey struct {
	callKey
	reply bool
}

type waitingAnswer struct {
	commit  *commit
	writers []*rowWriter
}

func (as *waitingAnswers) add(c *commit, w *rowWriter) {
	key := waitingKey{callKey{c.From, c.Context}, c.held != nil}
	a := as.byKey[key]
	if a == nil {
		if as.byKey == nil {
			as.byKey = make(map[waitingKey]*waitingAnswer)
		}

		a = &waitingAnswer{commit: c}
		as.byKey[key] = a
		as.list = append(as.list, a)
	}
	a.writers = append(a.writers, w)
}

// resume lets the answers wait again. An image does not have the deadline of a call, so its time begins anew.
func (as *waitingAnswers) resume(rs *rows, out *wire.Outbox) {
	for _, a := range as.list {
		if h := a.commit.held; h != nil {
			rs.holdReply(h, rs.now+int64(rs.cfg.CallTimeout), a.writers, out)
		} else {
			rs.commit(a.commit, out, a.writers...)
		}
	}
	*as = waitingAnswers{}
}

// others returns what is under way in transactions, by id.
func (im *Images) others() map[do.ID][]wire.Message {
	all := make(map[do.ID][]wire.Message)
	add := func(id do.ID, m wire.Message) { all[id] = append(all[id], m) }
	im.state.coordinator.images(add)
	im.state.participant.images(add)
	return all
}

// goOnWithOpen goes on with what is in Image.Open. What holds objects comes first.
func (im *Images) goOnWithOpen(out *wire.Outbox) {
	open, turns := im.open, im.turns
	im.open, im.turns, im.unsure = nil, nil, make(map[do.ID]*wire.Message)
	defer func() { im.unsure = nil }()
	var later []waiting
	var coordinated []*wire.OpenTransaction
	for _, id := range sortedIDs(open) {
		if turn, isKept := keptTurnOf(id); isKept {
			im.state.goOnWithKept(turn, &open[id][0])
			continue
		}

		for i, m := range open[id] {
			prepare, _ := m.Body.(*wire.Prepare)
			t, _ := m.Body.(*wire.OpenTransaction)
			_, children := m.Body.(*wire.ChildrenHere)
			turn := turnOf(turns[id], i) // a question about several objects may wait in the line of any of them
			switch {
			case t != nil:
				coordinated = append(coordinated, t)
			case turn == 0 && !slices.Contains(m.To, do.ObjectChannel(id)):
				im.goOnWith(id, &m, out)
			case prepare != nil && prepare.Held:
				if p := im.state.participant.resume(&m); p.Recorded { // it may not have voted yet
					im.state.participant.flush(p, out)
				}
			case children:
				im.state.remotes.childrenReported(&m, m.Body.(*wire.ChildrenHere), out)
			default:
				later = append(later, waiting{Message: m, turn: turn})
			}
		}
	}
	im.answers.resume(&im.state.rows, out)
	for _, t := range coordinated {
		im.state.coordinator.resume(t, out)
	}
	im.state.goOn(out)
	slices.SortStableFunc(later, func(a, b waiting) int { return cmp.Compare(a.turn, b.turn) })
	for i := range later {
		_ = im.state.Step(later[i].Message, out)
	}
}

// turnOf returns the turn of the waiting message with an index, or 0.
func turnOf(turns []wire.Turn, index int) uint64 {
	at, ok := slices.BinarySearchFunc(turns, index, func(t wire.Turn, i int) int { return int(t.Message) - i })
	if !ok {
		return 0
	}
	return turns[at].Turn
}

// goOnWith takes over what was sent about an object.
func (im *Images) goOnWith(id do.ID, m *wire.Message, out *wire.Outbox) {
	s := im.state
	o := s.objects[id]
	switch b := m.Body.(type) {
	case *wire.Done:
		im.answers.add(&commit{request: request{From: m.To[0], Context: b.Context, Of: b.Of, DO: b.DO}, version: b.Version, others: b.Others}, s.rows.all[id])
	case *wire.CallReply:
		im.answers.add(&newHeldReply(m.To[0], *b).commit, s.rows.all[id])
	case *wire.RestAI, *wire.WakeAI, *wire.TakeRole, *wire.LeaveRole, *wire.ServeUberDOG:
		s.goOnWithRole(m)
	case *wire.Tick:
		s.restorer.markOnDemand(id)
		s.autoDeletes.goOnWith(id, b)
	case *wire.FindPlayers:
		s.autoDeletes.goOnWith(id, b)
	case *wire.ZoneState:
		s.paging.resume(*b)
	case *wire.DecisionHeard:
		s.participant.remember(attempt{b.Coordinator, b.Context})
	case *wire.DBWentBack:
		s.rewrite.left = distinct(append(s.rewrite.left, id))
	case *wire.DeleteAIObjects:
		s.coordinator.births.all = append(s.coordinator.births.all, birth{b.AI, id, s.now})
	case *wire.Failed:
		s.note(s.refusals.add(refusedWrite{m.To[0], wire.Earlier{DO: b.DO, Context: b.Context}}))
	case *wire.DBSet, *wire.DBDelete:
		im.unsure[id] = m
	case *wire.LeaveHook, *wire.DeleteRAM, *wire.Unload:
		s.departures.goOnWith(id, m)
	case *wire.AskShard, *wire.ChangingAI:
		s.handBacks.goOnWith(o, m)
	case *wire.PassTrees:
		s.passes.goOnWith(b)
	case *wire.RecallLoan:
		s.loans.goOnWith(o, m.To[0], out)
	case *wire.AskLastWord:
		s.waits.await(&lastWord{id: id, version: b.Version, ai: m.To[0]}, out)
	case *wire.Call:
		s.calls.goOnWith(cmp.Or(o, &object{id: id}), m) // the bundle that answers the call may have deleted it
	case *wire.SetFields:
		if o != nil {
			s.calls.goOnWith(o, m)
		}
	}
}
