package stateserver

import (
	"bytes"
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// inactives serves messages for stored objects that are not in memory.
type inactives struct {
	state *State // handles the messages

	recentlyDeleted recent[do.ID, struct{}] // objects without a row: the database is not asked about late messages for them
}

// inactive is a stored object that is not in memory. Messages for it are served from its row, in order, until one of them
// activates it or none are left. Then it is forgotten.
type inactive struct {
	state *State // handles the messages
	block *block

	class    *class // nil if it is not known yet
	number   uint32 // of the class
	row      uint64 // the row's version
	fields   fields.Map
	write    *wire.DBSet   // the write for the message that is being served
	unsure   *wire.Message // a write that the State before may have done: see block.unanswered
	patience int64         // until when the row is asked for again, to find that out
	failure  *wire.Failed  // why the row could not be loaded; nil if it was
}

// version returns the version for answers about an inactive object. It has no incarnation, and the version of the row as n.
func (d *inactive) version() do.Version { return do.Version{N: uint32(d.row)} }

// activate loads a stored object into memory (rules 125 to 132). If it is there already, the request is refused (rule 128).
func (ds *inactives) activate(m *wire.Message, b *wire.Activate, out *wire.Outbox) error {
	s := ds.state
	r := requestOf(m)
	switch {
	case b.DO.IsZero():
		return s.fail(r, wire.CodeMalformed, "no DoID", out)
	case !s.mine(b.DO):
		return s.fail(r, wire.CodeOtherPartition, "", out)
	case s.objects[b.DO] != nil:
		return s.fail(r, wire.CodeActive, "", out)
	case s.cfg.NoDatabase:
		return s.fail(r, wire.CodeNotDB, "there is no database", out)
	}
	if refusal, _, _ := s.moves.checkHere([]planned{{id: b.DO, parent: b.Location.Parent, step: -1}}); refusal != nil {
		return s.failWith(r, refusal, out)
	}
	return ds.load(m, r, out)
}

// ask serves a request for an object that is not in memory from the database, if the object may be there (rules 126, 134).
func (ds *inactives) ask(m *wire.Message, r request, out *wire.Outbox) error {
	s := ds.state
	if s.waits.blockOf(r.DO) == nil && (s.cfg.NoDatabase || r.DO.IsZero() || !s.mine(r.DO) || ds.recentlyDeleted.has(r.DO, s.now)) {
		return s.fail(r, wire.CodeNoObject, "", out)
	}
	if ds.keepLastWrite(m, r, out) {
		return nil
	}
	return ds.load(m, r, out)
}

// load serves m from the row of the object. m waits until earlier writes are finished and the row is loaded.
func (ds *inactives) load(m *wire.Message, r request, out *wire.Outbox) error {
	s := ds.state
	if b := s.waits.blockOf(r.DO); b != nil { // resume is handling it
		return b.inactive.serve(m, r, out)
	}
	d := &inactive{state: s, block: &block{ids: []do.ID{r.DO}}, unsure: s.images.unsure[r.DO], patience: s.now + int64(s.cfg.AnswerTimeout)}
	d.block.inactive = d
	s.waits.blockFor(d.block, m)
	if w := s.rows.all[r.DO]; w != nil {
		d.block.until = untilDrained
		s.rows.hurry(w)
	} else {
		d.fetch(out)
	}
	return nil
}

func (d *inactive) fetch(out *wire.Outbox) {
	s := d.state
	d.block.until = untilLoaded
	s.note(d.block.ids[0])
	out.SendTo(database, s.self, &wire.DBGet{Context: s.requests.ask(&dbRequest{block: d.block}), DO: d.block.ids[0]})
}

// loaded handles the answer to fetch.
func (d *inactive) loaded(b *wire.DBObject, out *wire.Outbox) {
	d.number, d.row, d.fields = b.Class, b.Row, b.Fields
	d.resume(out)
}

// resume serves the waiting messages until one has to wait for something else, or until the object is active. An active object
// handles the rest itself, after its entry was sent (rule 132).
func (d *inactive) resume(out *wire.Outbox) {
	s, b := d.state, d.block
	if d.failure == nil {
		d.class = s.class(d.number)
		if d.class == nil && !s.last && !s.cfg.NoDatabase {
			s.askSchema(out)
			s.awaitSchema(b, d.number)
			return
		}
		if d.class == nil {
			d.failure = refused(s.noClass(), "")
		}
	}
	b.until = untilLoaded
	for b.served = s.waits.nextOf(b); b.served != nil; b.served = s.waits.nextOf(b) {
		_ = s.dispatch(&b.served.Message, out)
		if b.until != untilLoaded {
			return
		}
		s.waits.remove(b.served)
	}
	s.release(b)
}

// serve handles a message with the data of the row. If the row could not be loaded, the message is refused (rules 130, 131).
func (d *inactive) serve(m *wire.Message, r request, out *wire.Outbox) error {
	if d.unsure != nil && d.unsure.From == r.From && d.unsure.Body.Facts().Context == r.Context {
		w, _ := d.unsure.Body.(*wire.DBSet)
		switch d.unsure = nil; {
		case d.failure != nil:
			return d.state.fail(r, wire.CodeLinkLost, d.failure.Text, out)
		case w != nil && d.row != w.Row && d.has(w):
			d.done(r, out)
			return nil
		}
	}
	if d.failure != nil {
		return d.state.fail(r, d.failure.Code, d.failure.Text, out)
	}
	switch b := m.Body.(type) {
	case *wire.Activate:
		return d.activate(m, b, r, out)
	case *wire.SetFields:
		return d.set(b, r, out)
	case *wire.DeleteFields:
		return d.unset(b, r, out)
	case *wire.GetField:
		return d.get([]fields.Number{b.Field}, true, r, out)
	case *wire.GetFields:
		return d.get(b.Fields, false, r, out)
	case *wire.GetAll:
		d.getAll(r, out)
	case *wire.GetClass:
		out.SendTo(r.From, d.state.speaker(r.DO), &wire.GetClassResp{Context: r.Context, DO: r.DO, Class: d.number})
	}
	return nil
}

// activate creates the object. The value of a required field comes from the request, else from the database, else it is the
// declared default or zero. A ram field has no default (rule 129).
func (d *inactive) activate(m *wire.Message, b *wire.Activate, r request, out *wire.Outbox) error {
	s, k, at := d.state, d.class, b.Location
	if refusal, waits := s.moves.mayCome(m, d.block, out, planned{id: b.DO, parent: at.Parent, class: d.number, step: -1}); waits {
		return nil
	} else if refusal != nil {
		return s.failWith(r, refusal, out)
	}
	if b.Class != wire.AnyClass && b.Class != d.number {
		return s.fail(r, wire.CodeNoClass, "the database has "+k.Name(), out)
	}
	if refusal := s.capacity.checkOne(k, wire.StoredAt(d.fields), at); refusal != nil {
		return s.failWith(r, refusal, out)
	}
	o, code, err := s.objectOf(k, b.DO, d.row, d.fields, b.Fields)
	if err != nil {
		return s.fail(r, code, err.Error(), out)
	}
	o.setOwner(b.Owner)
	if k.persistent && wire.StoredAt(d.fields) != at {
		s.rows.place(o.row(), placePair(at.String()))
	}
	s.addObject(o, at, b.AI, m.From, out)
	s.done(r, o, out)
	return nil
}

// objectOf returns the object of a row, with some more values. It is not in the world yet.
func (s *State) objectOf(k *class, id do.ID, version uint64, row, more fields.Map) (*object, wire.Code, error) {
	values := make([][]byte, len(k.stored))
	stored := row.Filter(func(n fields.Number) bool {
		f := k.Field(n)
		return f != nil && f.Stored()
	})
	code, err := s.take(k, stored, values)
	if err == nil {
		code, err = s.take(k, more, values)
	}
	if err != nil {
		return nil, code, err
	}
	for slot := range k.stored {
		if values[slot] == nil {
			values[slot] = k.stored[slot].unset
		}
	}
	o := &object{id: id, class: k, values: packValues(values)}
	s.inactives.recentlyDeleted.drop(id)
	_, s.rows.attach(o, version).parent = row.Get(decl.ParentField)
	return o, wire.CodeOK, nil
}

// set writes the db fields of a set. Other fields are dropped, and there is no Update (rule 126). A client cannot set a field
// with review, because there is no AI to review it.
func (d *inactive) set(b *wire.SetFields, r request, out *wire.Outbox) error {
	set, refusal := d.whole(b.Fields)
	switch {
	case refusal != nil:
		return d.refuse(r, refusal.Code, refusal.Text, out)
	case set.Len() == 0 && b.Fields.Len() > 0:
		return d.store(&wire.DBSet{}, b.Row, r, out)
	}
	c, code, text := d.state.sets.check(d.class, set)
	if code == wire.CodeOK && c.any.Has(fields.Review) && r.From.Kind == do.KindSession {
		code = wire.CodeNoAI
	}
	if code == wire.CodeOK && !d.had(b.Fields, b.Had) {
		code, text = wire.CodeConflict, overwrites
	}
	if code != wire.CodeOK {
		return d.refuse(r, code, text, out)
	}
	return d.store(&wire.DBSet{Fields: d.class.inDatabase(set)}, b.Row, r, out)
}

// unset removes db fields from the row.
func (d *inactive) unset(b *wire.DeleteFields, r request, out *wire.Outbox) error {
	set, _, code, text := unsetting(d.class, slices.Values(b.Fields))
	if code == wire.CodeOK && !d.had(set, b.Had) {
		code, text = wire.CodeConflict, overwrites
	}
	if code != wire.CodeOK {
		return d.refuse(r, code, text, out)
	}
	remove := slices.DeleteFunc(slices.Clone(b.Fields), func(n fields.Number) bool { return !d.class.Field(n).Keywords.Has(fields.DB) })
	return d.store(&wire.DBSet{Delete: remove}, b.Row, r, out)
}

// store writes to the row. row is the version of the row that the last write of an AI is based on, or 0 for other writes. If the
// row has another version, the write was already done or comes too late.
func (d *inactive) store(w *wire.DBSet, row uint32, r request, out *wire.Outbox) error {
	s := d.state
	late := row != 0 && row != d.version().N
	switch {
	case w.Fields.Len()+len(w.Delete) == 0, late && d.has(w):
		d.done(r, out)
		return nil
	case late:
		return d.refuse(r, wire.CodeConflict, "its row was written since", out)
	}
	d.write, d.block.until = w, untilWritten
	s.note(r.DO)
	w.Context, w.DO, w.Epoch, w.Row = s.requests.ask(&dbRequest{block: d.block}), r.DO, s.cfg.Epoch, d.row
	w.Notes = s.causes.explain(&d.block.served.Message, r.DO, nil)
	out.SendTo(database, s.self, w)
	return nil
}

// has reports whether the row already has the result of w.
func (d *inactive) has(w *wire.DBSet) bool {
	for it := w.Fields.Iter(); it.Next(); {
		if v, _ := d.fields.Get(it.Number()); !bytes.Equal(v, it.Value()) {
			return false
		}
	}
	return !slices.ContainsFunc(w.Delete, func(n fields.Number) bool {
		v, ok := d.fields.Get(n)
		return ok && !bytes.Equal(v, d.class.Field(n).Default)
	})
}

// had reports whether the row has the values that a set replaces. If some of them were only in memory, they cannot be compared
// any more, and had returns true.
func (d *inactive) had(set fields.Map, sum uint32) bool {
	if sum == 0 {
		return true
	}
	for n := range d.class.parts(set).Numbers() {
		if f := d.class.Field(n); f.Stored() && !f.Keywords.Has(fields.DB) && (!f.Keywords.Has(fields.Latest) || f.Keywords.Has(fields.Predicted)) {
			return true
		}
	}
	return fieldset.Had(d.class.Class, set, func(slot int) []byte { return d.value(d.class.stored[slot].Field) }) == sum
}

// refuse refuses a request. The answer has the version of the row.
func (d *inactive) refuse(r request, code wire.Code, text string, out *wire.Outbox) error {
	return d.state.failWith(r, &wire.Failed{Code: code, Text: text, Version: d.version()}, out)
}

// done acknowledges a request with the version of the row.
func (d *inactive) done(r request, out *wire.Outbox) {
	a := r.Done(d.state.speaker(r.DO), out)
	a.Version, a.Row = d.version(), d.row
}

// written is called when a write was done.
func (d *inactive) written(row uint64, out *wire.Outbox) {
	if d.state.observer != nil {
		d.observeWrite()
	}
	d.state.awakeRows.wrote(d.block.ids[0], d.write.Fields)
	d.row = row
	d.fields = fields.Merge(d.fields, d.write.Fields)
	for _, n := range d.write.Delete {
		d.fields = d.fields.Without(n)
		if v := d.class.Field(n).Default; v != nil { // which is what the row has now (rule 145)
			d.fields = fields.Merge(d.fields, fields.MapOf(fields.Pair{Number: n, Value: v}))
		}
	}
	served := d.block.served
	d.state.waits.remove(served)
	d.done(requestOf(&served.Message), out)
	d.resume(out)
}

// refused handles the refusal of a fetch or a write.
func (d *inactive) refused(code wire.Code, text string, out *wire.Outbox) {
	s, b := d.state, d.block
	restores := s.restorer.loading[b.ids[0]] != nil && code != wire.CodeDBError // a slow database must not cost the world the object
	switch {
	case b.until == untilLoaded && passes(code) && (restores || d.unsure != nil && s.now < d.patience): // the database role may have died with that State
		if code == wire.CodeTimeout {
			d.fetch(out)
			return
		}
		pause := &dbRequest{block: b} // which nobody answers
		s.requests.ask(pause)
		pause.at += askAgain - int64(s.cfg.AnswerTimeout)
		return
	case b.until == untilLoaded:
		d.failure = refused(code, text)
	case code == wire.CodeConflict && d.row != 0: // somebody else wrote the row
		d.fetch(out)
		return
	default:
		s.waits.remove(b.served)
		_ = s.fail(requestOf(&b.served.Message), code, text, out)
		if unsure := code == wire.CodeAway || unanswered(code); unsure && s.waits.lines[b.ids[0]].first() != nil {
			d.fetch(out) // the write may have been done, and the next message must not get what was there before
			return
		}
	}
	d.resume(out)
}

// get returns fields from the row. Only fields that an active object keeps in memory can be read. Fields that are not in the
// database have their declared default, if there is one (rule 134).
func (d *inactive) get(numbers []fields.Number, one bool, r request, out *wire.Outbox) error {
	s := d.state
	var pairs []fields.Pair
	for _, n := range numbers {
		f := d.class.Field(n)
		if f == nil || !f.Stored() {
			return s.fail(r, wire.CodeNoField, n.String(), out)
		}
		if v := d.value(f); v != nil {
			pairs = append(pairs, fields.Pair{Number: n, Value: v})
		} else if one {
			return s.fail(r, wire.CodeUnset, f.Name, out)
		}
	}
	out.SendTo(r.From, s.speaker(r.DO), &wire.GetFieldsResp{Context: r.Context, DO: r.DO, Version: d.version(), Fields: fields.MapOf(pairs...)})
	return nil
}

// value returns the value of a field in the database, else its declared default, else nil.
func (d *inactive) value(f *do.Field) []byte {
	if f.Keywords.Has(fields.DB) {
		if v, ok := d.fields.Get(f.Number); ok {
			return v
		}
	}
	return f.Default
}

// getAll returns all fields. Only a persistent object has a location. Required fields have their defaults (rule 134).
func (d *inactive) getAll(r request, out *wire.Outbox) {
	var pairs []fields.Pair
	for _, f := range d.class.stored {
		v, ok := d.fields.Get(f.Number)
		if !ok {
			v = f.unset
		}
		if v != nil {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: v})
		}
	}
	out.SendTo(r.From, d.state.speaker(r.DO), &wire.GetAllResp{Context: r.Context, Entry: wire.Entry{
		DO: r.DO, Class: d.number, Version: d.version(), Location: wire.StoredAt(d.fields), Fields: fields.MapOf(pairs...),
	}})
}

// errNoRow is the reason why an object cannot be unloaded.
var errNoRow = errors.New("it has no row in the database")

// unload removes an object and everything below it from memory. The answer comes when all changes are in the database.
func (s *State) unload(m *wire.Message, b *wire.Unload, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	if o == nil {
		return s.fail(r, wire.CodeNoObject, "", out)
	}
	if o.row() == nil {
		return s.fail(r, wire.CodeNotDB, errNoRow.Error(), out)
	}
	if !s.departures.hold(m, o, out) {
		s.unloadNow(m, o, out)
	}
	return nil
}

// unloadNow does an Unload of an object with a row.
func (s *State) unloadNow(m *wire.Message, o *object, out *wire.Outbox) {
	w := o.row()
	s.remove(o, m.From, removal{tellParent: true, unloaded: true}, out)
	s.rows.hurry(w)
	s.rows.commit(&commit{request: requestOf(m), version: o.version()}, out, w)
}

// lastWord is awaited from the AI of a stored object that was deleted from memory. OnDelete or OnDisable may still be running
// there and write. Other requests for the row wait until the AI has finished, is dead, or takes too long. So the next life of the
// object begins with the last writes of this one and is never overwritten by them (K6, K7).
type lastWord struct {
	agenda.Entry
	id      do.ID
	version do.Version // of the deleted object
	ai      do.Channel
	wrote   int64 // time of the last write of the AI

	departed *object // for keepLastWrite; nil if its row is about to go, or if the word is from an image
}

// awaitWord asks the AI of a deleted object for its last word, unless the AI is dead. An object that inherited a dead AI from a
// parent in another State is deleted after this State has heard of the death.
func (w *waits) awaitWord(o *object, row wire.RowFate, out *wire.Outbox) {
	if w.cfg.LastWord < 0 || o.ai.IsZero() || w.cfg.NoDatabase || w.deadAIs.has(o.ai.ID, w.now) || w.isGone(o.ai) {
		return
	}

	word := &lastWord{id: o.id, version: o.version(), ai: o.ai}
	if row == wire.RowsStay {
		word.departed = o
	}
	w.await(word, out)
}

func (w *waits) await(word *lastWord, out *wire.Outbox) {
	l := w.line(word.id)
	if l.word != nil { // it was created again in the meantime
		w.words.Remove(l.word)
	}
	l.word = word
	w.note(word.id)
	w.words.Add(w.now+int64(w.cfg.LastWord), word)
	w.askWord(word, out)
}

func (w *waits) askWord(word *lastWord, out *wire.Outbox) {
	out.SendTo(word.ai, w.speaker(word.id), &wire.AskLastWord{DO: word.id, Version: word.version})
}

// wordSaid handles the last word of an AI.
func (w *waits) wordSaid(b *wire.LastWord) {
	if l := w.lines[b.DO]; l != nil && l.word != nil && l.word.version == b.Version {
		w.endWord(l.word)
	}
}

// stillAsks handles messages of an AI whose last word is awaited. A write shows that it has not finished. GetAll shows that it
// was disconnected: it has missed the deletion and the question, so it is asked again.
func (w *waits) stillAsks(word *lastWord, m *wire.Message, out *wire.Outbox) {
	switch m.Body.(type) {
	case *wire.SetFields, *wire.DeleteFields:
		word.wrote = w.now
	case *wire.GetAll:
		w.askWord(word, out)
	}
}

// expire stops waiting for last words that take too long. The time for which a write waits for its row does not count.
func (w *waits) expire(rs *rows) {
	words := &w.words
	for words.Due(w.now) {
		word := words.First()
		if row := rs.all[word.id]; word.wrote != 0 && row != nil && row.pending() {
			word.wrote = w.now
		}
		if word.wrote != 0 && w.now-word.wrote < int64(w.cfg.LastWord+w.cfg.AnswerTimeout) {
			// The database does not take the writes of the AI now, so it will repeat them.
			words.Remove(word)
			words.Add(w.now+int64(w.cfg.LastWord), word)
			continue
		}
		w.endWord(word)
	}
}

// wordBefore returns the last word that m has to wait for, or nil. own reports whether m comes from the AI that has to say it,
// and may pass. Questions whether the object is in memory do not wait.
func (w *waits) wordBefore(m *wire.Message) (word *lastWord, own bool) {
	f := m.Body.Facts()
	if f.Waits < wire.WhileSaving || w.world.objects[f.DO] != nil {
		return nil, false
	}
	l := w.lines[f.DO]
	if l == nil || l.word == nil {
		return nil, false
	}
	// An Activate begins a new life, which even the former AI has to wait for.
	return l.word, l.word.ai == m.From && m.Body.Type() != wire.TypeActivate
}

// awaitsWord reports whether a writer has to wait for the last word of another AI before it uses the row of an object.
func (w *waits) awaitsWord(id do.ID, writer do.Channel) bool {
	l := w.lines[id]
	return l != nil && l.word != nil && l.word.ai != writer && w.world.objects[id] == nil
}

// beginWord makes messages for a deleted object wait for the last word of its AI, if that is awaited.
func (w *waits) beginWord(id do.ID) {
	l := w.lines[id]
	if l == nil || l.word == nil {
		return
	}
	for _, m := range l.queue {
		if word, own := w.wordBefore(&m.Message); word != nil && !own {
			m.forWord = true
		}
	}
	w.look(id)
}

// endWord ends the wait for a last word. The waiting messages are put behind those of the AI itself.
func (w *waits) endWord(word *lastWord) {
	w.words.Remove(word)
	w.note(word.id)
	l := w.lines[word.id]
	l.word = nil
	slices.SortStableFunc(l.queue, func(a, b *waiting) int {
		switch {
		case a.forWord == b.forWord:
			return 0
		case a.forWord:
			return 1
		}
		return -1
	})
	for _, m := range l.queue {
		m.forWord = false
	}
	w.look(word.id)
}

// endWords ends the wait for all last words of an AI that is gone.
func (w *waits) endWords(ai do.Channel) {
	for _, word := range w.words.All() {
		if word.ai == ai {
			w.endWord(word)
		}
	}
}
