package stateserver

import (
	"iter"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// fieldSets checks and stores sets of fields, and sends the updates.
type fieldSets struct {
	*env
	rows    *rows
	grids   *grids
	loans   *loans
	scratch []found                     // see checked
	drivers recent[ownership, struct{}] // former owners of objects with inputs

	// leaving has objects that the current bundle has yet to move. One that stops hiding is not shown before that.
	leaving map[do.ID]bool
}

// checked is the result of checking a valid set.
type checked struct {
	n         int             // entries
	any       fields.Keyword  // of at least one field
	to        fields.Relation // that may see at least one field
	latest    bool            // every field is a latest one
	molecular bool            // one of several entries is a molecular and has to be taken apart
	report    bool            // it is a report, which has its serial already
	skips     uint16          // how many serials it leaves out
	found     []found         // the entries, in fieldSets.scratch: valid until the next check
}

// found is an entry of a set and its field.
type found struct {
	field *do.Field
	value []byte
}

// check checks a whole set before any of it is applied (rule 63). It allocates only for refusals.
func (fs *fieldSets) check(k *class, m fields.Map) (c checked, code wire.Code, text string) {
	c.latest = true
	c.found = fs.scratch[:0]

	// Positions and inputs are read only once.
	lone, value := fieldset.Lone(k.Class, m)
	if lone != nil && lone.Keywords&(fields.Latest|fields.DB) == fields.Latest && lone.Check(value) == nil {
		fs.scratch = append(fs.scratch[:0], found{lone, value})
		c = checked{n: 1, any: lone.Keywords, to: lone.Keywords.Audience(), latest: true, found: fs.scratch}
		return c, wire.CodeOK, ""
	}

	it := m.Iter()
	for it.Next() {
		f := k.Field(it.Number())
		if f == nil {
			return c, wire.CodeNoField, it.Number().String()
		}
		if f.Kind == do.FieldCall {
			return c, wire.CodeNoField, f.Name + " is a call"
		}
		if err := f.Check(it.Value()); err != nil {
			return c, wire.ValueCode(err), f.Name + ": " + err.Error()
		}
		if f.Keywords.Has(fields.DB) && f.Kind == do.FieldState && f.Type.HoldsNUL(it.Value()) {
			return c, wire.CodeValue, f.Name + ": a NUL character, which the database cannot store"
		}
		c.n++
		c.found = append(c.found, found{f, it.Value()})
		c.any |= f.Keywords
		c.to |= fieldset.Audience(f)
		c.latest = c.latest && f.Keywords.Has(fields.Latest)
		c.molecular = c.molecular || f.Kind == do.FieldMolecular
	}
	if err := it.Err(); err != nil {
		return c, wire.CodeMalformed, err.Error()
	}
	if len(it.Rest()) > 0 {
		return c, wire.CodeMalformed, "bytes after the values"
	}
	if c.n == 0 {
		return c, wire.CodeMalformed, "no fields"
	}
	c.molecular = c.molecular && c.n > 1
	fs.scratch = c.found
	return c, wire.CodeOK, ""
}

// setFields applies a set, sends the updates, and answers the writer (rules 54 to 63).
func (s *State) setFields(m *wire.Message, b *wire.SetFields, out *wire.Outbox) error {
	o := s.objects[b.DO]
	if o == nil {
		return s.inactives.ask(m, requestOf(m), out)
	}
	if s.sets.hasLateInputs(o, m.From, b.Fields) {
		return s.fail(requestOf(m), wire.CodeDenied, lateInputs, out)
	}
	b, refusal := o.wholeSet(m, b)
	if refusal != nil {
		return s.sets.refuseSet(m, b, o, refusal.Code, refusal.Text, out)
	}
	c, code, text := s.sets.check(o.class, b.Fields)
	switch {
	case code != wire.CodeOK:
	case b.Row != 0:
		code, text = wire.CodeConflict, aliveAgain
	case b.Had != 0 && fieldset.Had(o.class.Class, b.Fields, o.value) != b.Had:
		code, text = wire.CodeConflict, overwrites
	case isReport(m, b) && !o.loan().covers(m.From, &c):
		code, text = wire.CodeConflict, loanEnded
	case b.Latest && !c.latest:
		code, text = wire.CodeMalformed, "not every field is a latest one"
	case b.Durable && o.row() == nil:
		code = wire.CodeNotDB
	case b.Durable:
		code, text = s.rows.mayCommit(o.class.number)
	}
	if code != wire.CodeOK {
		return s.sets.refuseSet(m, b, o, code, text, out)
	}
	if c.any.Has(fields.DB) {
		if refusal := s.mayKeep(wire.Op{Kind: wire.OpSet, DO: o.id, Fields: b.Fields}); refusal != nil {
			return s.sets.refuseSet(m, b, o, refusal.Code, refusal.Text, out)
		}
	}
	if c.any.Has(fields.Review) && m.From != o.ai {
		return s.review(m, b, o, out)
	}
	if c.any.Has(fields.Grid) {
		refusal, waits := s.grids.admit(m, nil, s.grids.claims(o.id, o.class, b.Fields))
		if waits {
			return nil
		}
		if refusal != nil {
			return s.sets.refuseSet(m, b, o, refusal.Code, refusal.Text, out)
		}
	}
	set := b.Fields
	if c.molecular {
		set = o.class.parts(set)
	}
	if b.Latest {
		if set = o.newer(set, m.From, b.Serial); set == nil {
			s.done(requestOf(m), o, out)
			return nil
		}
	}
	if len(set) != len(b.Fields) || c.molecular {
		c, _, _ = s.sets.check(o.class, set)
	}
	if w := o.row(); w != nil && c.any.Has(fields.Unique|fields.DB) {
		s.uniques.hold(m, o, set, out)
		return nil
	}
	serial := o.serial
	if isReport(m, b) {
		s.loans.applyReport(o, set, c, b.Serial, out)
		s.loans.batch.Close()
	} else if !b.Durable && (b.Latest || c.any.Has(fields.Predicted)) {
		s.sets.applyLone(o, set, c, m.From, out)
	} else {
		s.sets.apply(o, set, c, m.From, true, out)
	}
	if b.Durable {
		s.rows.commit(&commit{request: requestOf(m), version: o.version()}, out, o.row())
		return nil
	}
	if b.Context != 0 { // the same as done, but faster: this is the most frequent answer
		d := out.Done()
		d.Context, d.Of, d.DO, d.Serial, d.Latest = b.Context, wire.TypeSetFields, o.id, b.Serial, b.Latest
		d.Version, d.Now = o.version(), o.serial
		if b.Latest && o.serial == serial { // inputs take none during a loan
			d.Now = 0
		}
		out.SendTo(m.From, s.speaker(o.id), d)
	}
	return nil
}

// refuseSet refuses a set. The answer contains the current values of its fields.
func (fs *fieldSets) refuseSet(m *wire.Message, b *wire.SetFields, o *object, code wire.Code, text string, out *wire.Outbox) error {
	return fs.failWith(requestOf(m), &wire.Failed{
		Code: code, Text: text, Version: o.version(), Fields: o.current(b.Fields), Now: o.serial,
	}, out)
}

// apply stores a set that was just checked and sends one Update to the location, the AI and the owner, as far as they may see it
// (rules 49, 54, 63). The sender of the Update is the writer (rule 59). The Update shares the memory of the set, and the object
// stores a copy. If write is true, db fields are also written to the database.
func (fs *fieldSets) apply(o *object, set fields.Map, c checked, writer do.Channel, write bool, out *wire.Outbox) {
	if fs.observer != nil {
		fs.observer.Set(Object{o}, set, writer)
	}
	w := o.row()
	if !write || !c.any.Has(fields.DB) {
		w = nil
	}
	if w != nil {
		fs.rows.noteSet(o, set)
	}
	for i := range c.found {
		f, v := c.found[i].field, c.found[i].value
		if f.Kind == do.FieldMolecular {
			_ = f.Split(v, func(part *do.Field, v []byte) { fs.store(o, w, part, v) })
			continue
		}
		fs.store(o, w, f, v)
	}
	fs.counters.Updates++
	fs.announce(o, set, c, writer, writer, out)
}

// store stores a checked value in memory and in the database, if the field is kept there.
func (fs *fieldSets) store(o *object, w *rowWriter, f *do.Field, v []byte) {
	if f.Slot >= 0 {
		o.put(f.Slot, v)
	}
	if f.Keywords.Has(fields.Grid) {
		fs.grids.changed(o)
	}
	switch {
	case w == nil || !f.Keywords.Has(fields.DB):
	case f.Save > 0:
		fs.rows.postpone(w, f.Save)
	default:
		fs.rows.write(w, f.Number, v)
	}
}

// announce sends the Update of a set that was stored, with its writer as the sender. If knows is the AI or the owner, it is not a
// recipient: it gets its own reply.
func (fs *fieldSets) announce(o *object, set fields.Map, c checked, writer, knows do.Channel, out *wire.Outbox) {
	if len(fs.withheld) > 0 && fs.withheld[o.id] != nil {
		if set, c = fs.withheld[o.id].keepValues(o, set, c, knows); set == nil {
			fs.note(o.id)
			return
		}
	}

	rise := 1 + c.skips
	if l := o.loan(); c.report {
		fs.loans.publish(l, set, c.to, out)
		return
	} else if l != nil && c.any.Has(fields.Latest) {
		rise = fs.loans.beforeSet(l, set, &c, writer, out)
	}

	to := fs.recipients(o, c.to, knows)
	if c.to.Any(fields.Views) && o.place != nil {
		fs.published(o)
	} else {
		fs.told(o)
	}
	if c.any.Has(fields.Latest) {
		defer fs.tellSerial(o, o.serial, out)
		o.serial += rise
	}
	if fs.mail.keepsAny() {
		to = fs.mail.keepEvents(o, set, to, writer, out)
	}
	if len(to) == 0 {
		return
	}
	u := out.Update()
	u.DO, u.Version, u.Fields = o.id, o.version(), set
	if c.any.Has(fields.Latest) {
		u.Serial, u.Latest = o.serial, c.latest
	}
	out.Send(to, writer, u)
	if c.any.Any(fields.Hidden | fields.PartyID) {
		fs.showAgain(o, c.any, out)
	}
}

// recipients returns the channels of those relations to the object. knows is left out if it is the AI or the owner.
func (fs *fieldSets) recipients(o *object, to fields.Relation, knows do.Channel) []do.Channel {
	if to.Any(fields.Views) && o.hasWatchers() {
		to |= fields.Enters
	}
	ai := to.Any(fields.Runs) && o.ai != knows && !o.ai.IsZero()
	owner := to.Any(fields.Owns) && o.owner() != knows && !o.owner().IsZero()
	if !ai && !to.Any(fields.Enters) {
		switch viewed := to.Any(fields.Views) && o.place != nil; {
		case viewed && owner:
			return o.placeAndOwner()
		case viewed:
			return o.place.to
		case !owner:
			return nil
		}
	}

	var list [4]do.Channel
	if to.Any(fields.Views) {
		list[0] = do.At(o.location())
	}
	if ai {
		list[1] = o.ai
	}
	if owner {
		list[2] = o.owner()
	}
	if to.Any(fields.Enters) {
		list[3] = do.Children(o.id)
	}
	return fs.audience(list[:]...)
}

// parts returns a set with its moleculars taken apart. If a field has several values, the last one counts.
func (k *class) parts(set fields.Map) fields.Map {
	var pairs []fields.Pair
	it := set.Iter()
	for it.Next() {
		f := k.Field(it.Number())
		if f.Kind != do.FieldMolecular {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: it.Value()})
			continue
		}
		_ = f.Split(it.Value(), func(part *do.Field, v []byte) {
			pairs = append(pairs, fields.Pair{Number: part.Number, Value: v})
		})
	}
	return fields.MapOf(pairs...)
}

// current returns the current values of the fields of a set, with moleculars taken apart. Fields that are unset, not stored or
// unknown are left out.
func (o *object) current(set fields.Map) fields.Map {
	var pairs []fields.Pair
	add := func(f *do.Field) {
		if f.Slot >= 0 {
			if v := o.value(f.Slot); v != nil {
				pairs = append(pairs, fields.Pair{Number: f.Number, Value: v})
			}
		}
	}
	for it := set.Iter(); it.Next(); {
		f := o.class.Field(it.Number())
		switch {
		case f == nil:
		case f.Kind == do.FieldMolecular:
			for _, part := range f.Parts {
				add(part)
			}
		default:
			add(f)
		}
	}
	return fields.MapOf(pairs...)
}

// aliveAgain is the reason for refusing a last write of an AI for an object that was activated again.
const aliveAgain = "it is alive again"

// deleteFields resets fields that have a declared default and removes ram fields. Other required fields are refused (rule 70).
// The Update contains the default of a reset field, and nil for a removed one.
func (s *State) deleteFields(m *wire.Message, b *wire.DeleteFields, out *wire.Outbox) error {
	r := requestOf(m)
	o := s.objects[b.DO]
	if o == nil {
		return s.inactives.ask(m, r, out)
	}
	switch {
	case endsSession(m, b, o):
		if m.From == o.owner() {
			s.sets.endInputs(o, out)
		}
		return nil
	case len(b.Fields) == 0:
		return s.fail(r, wire.CodeMalformed, "no fields", out)
	case b.Row != 0:
		return s.fail(r, wire.CodeConflict, aliveAgain, out)
	case b.Durable && o.row() == nil:
		return s.fail(r, wire.CodeNotDB, "", out)
	case b.Durable:
		if code, text := s.rows.mayCommit(o.class.number); code != wire.CodeOK {
			return s.fail(r, code, text, out)
		}
	}
	set, c, code, text := unsetting(o.class, slices.Values(b.Fields))
	if code == wire.CodeOK && b.Had != 0 && fieldset.Had(o.class.Class, set, o.value) != b.Had {
		f := &wire.Failed{Code: wire.CodeConflict, Text: overwrites, Version: o.version(), Now: o.serial, Fields: o.current(set)}
		return s.failWith(r, f, out)
	}
	if code != wire.CodeOK {
		return s.fail(r, code, text, out)
	}
	if refusal := s.mayKeep(wire.Op{Kind: wire.OpUnset, DO: o.id, Fields: set}); refusal != nil {
		refusal.Version, refusal.Now, refusal.Fields = o.version(), o.serial, o.current(set)
		return s.failWith(r, refusal, out)
	}
	s.sets.unset(o, set, c, m.From, true, out)
	if b.Durable {
		s.rows.commit(&commit{request: r, version: o.version()}, out, o.row())
		return nil
	}
	s.done(r, o, out)
	return nil
}

// unsetting returns the Update for fields that lose their values: the default, or nil. c says who may see it.
func unsetting(class *class, numbers iter.Seq[fields.Number]) (set fields.Map, c checked, code wire.Code, text string) {
	var pairs []fields.Pair
	for n := range numbers {
		f := class.Field(n)
		switch {
		case f == nil || f.Kind != do.FieldState:
			return nil, c, wire.CodeNoField, n.String()
		case f.Keywords.Has(fields.Required) && f.Default == nil:
			return nil, c, wire.CodeRequired, f.Name
		case f.Keywords.Has(fields.Required):
			pairs = append(pairs, fields.Pair{Number: n, Value: f.Default})
		default:
			pairs = append(pairs, fields.Pair{Number: n, Value: removed})
		}
		c.any |= f.Keywords
		c.to |= fieldset.Audience(f)
	}
	return fields.MapOf(pairs...), c, wire.CodeOK, ""
}

// unset applies the result of unsetting and sends the Update. write is as in apply.
func (fs *fieldSets) unset(o *object, set fields.Map, c checked, writer do.Channel, write bool, out *wire.Outbox) {
	if fs.observer != nil {
		fs.observer.Set(Object{o}, set, writer)
	}
	w := o.row()
	if !write {
		w = nil
	}
	if w != nil {
		fs.rows.noteSet(o, set)
	}
	for it := set.Iter(); it.Next(); {
		f := o.class.Field(it.Number())
		if !fields.IsNil(it.Value()) {
			fs.store(o, w, f, it.Value())
			continue
		}
		if f.Slot >= 0 {
			o.unset(f.Slot)
		}
		if w != nil && f.Keywords.Has(fields.DB) {
			fs.rows.write(w, f.Number, nil)
		}
	}
	fs.counters.Updates++
	fs.announce(o, set, c, writer, writer, out)
}

// removed is the value in an Update that removes a field. No type has nil as a value.
var removed = fields.AppendNil(nil)

// newer returns the fields of a set that are newer than earlier ones of the same writer, or nil. Datagrams may overtake each
// other and arrive twice. The serial is stored.
func (o *object) newer(set fields.Map, writer do.Channel, serial uint16) fields.Map {
	e := o.more()
	if e.by != writer {
		e.by, e.writes = writer, e.writes[:0]
	}

	if n, entry, _ := fields.ReadMapHeader(set); n == 1 { // an iterator would walk through all inputs
		number, _, _ := fields.ReadUint(entry)
		if accepted := e.writes.Accept(fields.Number(number), serial); !accepted {
			return nil
		}
		return set
	}

	stale := 0
	n := 0
	for it := set.Iter(); it.Next(); n++ {
		if !e.writes.Accept(it.Number(), serial) {
			stale++
		}
	}
	switch stale {
	case 0:
		return set
	case n:
		return nil
	}
	return set.Filter(func(f fields.Number) bool {
		return slices.Contains(e.writes, wire.WrittenField{Field: f, Serial: serial})
	})
}

// review passes a set that has a field with the keyword review to the object's AI. The AI gets the whole set from its writer,
// with moleculars taken apart. It checks the values, sets the result, and then sends an OpReply, as for a call. The State then
// sends the writer its only answer, after the Update. The answer also says if the AI was lost or too slow. For a set without a
// context, only a refusal by the AI is answered.
func (s *State) review(m *wire.Message, b *wire.SetFields, o *object, out *wire.Outbox) error {
	if o.ai.IsZero() {
		return s.sets.refuseSet(m, b, o, wire.CodeNoAI, "", out)
	}
	c := &call{
		key: callKey{m.From, b.Context}, object: o, asked: &wire.Call{DO: b.DO}, set: b,
		deadline: s.now + int64(s.cfg.CallTimeout),
	}
	if s.calls.open[c.key] != nil {
		return s.sets.refuseSet(m, b, o, wire.CodeOverload, "the context is in use", out)
	}
	if s.mail.refuses(o, o.ai) {
		return s.sets.refuseSet(m, b, o, wire.CodeOverload, mailFull(), out)
	}
	s.calls.ask(c, m.From, out)
	return nil
}

// reviewed answers the writer of a reviewed set. If the set is durable, the answer waits for the database. A refusal contains the
// current values.
func (s *State) reviewed(c *call, code wire.Code, text string, out *wire.Outbox) {
	m := &wire.Message{From: c.key.caller, Body: c.set}
	if code == wire.CodeOK {
		// The AI may have changed the values. A writer that does not see the object gets them only here.
		out.SendTo(m.From, c.object.channel(), &wire.SendFields{DO: c.set.DO, Fields: c.object.current(c.set.Fields)})
	}
	switch {
	case code == wire.CodeOK && c.set.Durable:
		s.rows.commit(&commit{request: requestOf(m), version: c.object.version()}, out, c.object.row())
		return
	case code == wire.CodeOK:
		s.done(requestOf(m), c.object, out)
		return
	}
	_ = s.sets.refuseSet(m, c.set, c.object, code, text, out)
}
