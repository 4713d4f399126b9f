package stateserver

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// create makes an object (rules 17 to 27). A DoID that exists is refused, and so are an unknown class and a bad value (rule 18).
func (s *State) create(m *wire.Message, b *wire.Create, out *wire.Outbox) error {
	r := requestOf(m)
	switch {
	case b.DO.IsZero():
		return s.fail(r, wire.CodeMalformed, "no DoID", out)
	case !s.mine(b.DO):
		return s.fail(r, wire.CodeOtherPartition, "", out)
	case s.objects[b.DO] != nil:
		return s.fail(r, wire.CodeExists, "", out)
	}
	k := s.class(b.Class)
	if k == nil {
		return s.unknownClass(m, b.Class, r, out)
	}
	if refusal := s.capacity.checkOne(k, do.Location{}, b.Location); refusal != nil {
		return s.failWith(r, refusal, out)
	}
	if refusal := s.mayKeep(wire.Op{Kind: wire.OpCreate, DO: b.DO, Class: b.Class}); refusal != nil {
		return s.failWith(r, refusal, out)
	}
	skipped := s.counters.Skipped
	o, code, text := s.newObject(b.DO, k, b.Fields)
	if code != wire.CodeOK {
		return s.fail(r, code, text, out)
	}
	if refusal, waits := s.grids.admit(m, nil, s.grids.claims(b.DO, k, b.Fields)); waits {
		s.counters.Skipped = skipped
		return nil
	} else if refusal != nil {
		return s.failWith(r, refusal, out)
	}
	if refusal, waits := s.moves.mayCome(m, nil, out, planned{id: b.DO, parent: b.Location.Parent, class: b.Class, step: -1}); waits {
		s.counters.Skipped = skipped // it is made anew then
		return nil
	} else if refusal != nil {
		return s.failWith(r, refusal, out)
	}
	o.setOwner(b.Owner)
	s.giveRow(o, b.Fields, b.Location, nil)
	s.addObject(o, b.Location, b.AI, m.From, out)
	s.done(r, o, out)
	return nil
}

// newObject returns an object with the values of a Create. It is not in the world yet.
func (s *State) newObject(id do.ID, k *class, set fields.Map) (o *object, code wire.Code, text string) {
	values := make([][]byte, len(k.stored))
	if code, err := s.take(k, set, values); err != nil {
		return nil, code, err.Error()
	}
	if k.persistent && s.cfg.NoDatabase {
		return nil, wire.CodeNotDB, "there is no database for a persistent object"
	}
	for it := set.Iter(); k.persistent && it.Next(); {
		if f := k.Field(it.Number()); f != nil && f.Keywords.Has(fields.DB) && f.Kind == do.FieldState && (f.Check(it.Value()) != nil || f.Type.HoldsNUL(it.Value())) {
			return nil, wire.CodeValue, f.Name + ": the database cannot store its value"
		}
	}
	for slot, f := range k.stored {
		if values[slot] != nil || !f.Keywords.Has(fields.Required) {
			continue
		}
		if f.Default == nil {
			return nil, wire.CodeRequired, f.Name
		}
		values[slot] = f.Default
	}
	return &object{id: id, class: k, values: packValues(values)}, wire.CodeOK, ""
}

// take checks the fields of a Create or Activate and puts their values into their slots. Fields that are not kept in memory or
// that the class does not have are skipped and counted (rule 19). The values are not copied from the message.
func (s *State) take(k *class, m fields.Map, values [][]byte) (wire.Code, error) {
	it := m.Iter()
	for it.Next() {
		f := k.Field(it.Number())
		switch {
		case f == nil:
			s.counters.Skipped++
			continue
		case f.Kind == do.FieldMolecular:
			if err := f.Check(it.Value()); err != nil {
				return wire.ValueCode(err), errors.New(f.Name + ": " + err.Error())
			}
			_ = f.Split(it.Value(), func(part *do.Field, v []byte) { s.keep(part, v, values) })
			continue
		case !f.Stored():
			s.counters.Skipped++
			continue
		}
		if err := f.Check(it.Value()); err != nil {
			return wire.ValueCode(err), errors.New(f.Name + ": " + err.Error())
		}
		s.keep(f, it.Value(), values)
	}
	if err := it.Err(); err != nil {
		return wire.CodeMalformed, err
	}
	if len(it.Rest()) > 0 {
		return wire.CodeMalformed, fields.ErrTrailing
	}
	return wire.CodeOK, nil
}

// keep puts a checked value into its slot.
func (s *State) keep(f *do.Field, v []byte, values [][]byte) {
	if !f.Stored() {
		s.counters.Skipped++
		return
	}
	values[f.Slot] = v
}

// addObject adds a complete object to the world. In the order of rule 22 this concerns its place, its AI, its parent, the
// watchers of its location, and children that existed before it. from is the channel that created or activated the object (rule
// 137).
func (s *State) addObject(o *object, at do.Location, ai, from do.Channel, out *wire.Outbox) {
	if s.observer != nil {
		s.observer.Add(Object{o}, at, from)
	}
	o.ai, o.explicit = ai, !ai.IsZero()
	restored := s.restorer.restored(o)
	if !restored {
		s.lives++
		o.inc = do.NewIncarnation(s.cfg.Epoch, s.lives)
	}
	s.objects[o.id] = o
	s.note(o.id)
	s.closures.reborn(o.id)
	s.autoDeletes.added(o)
	s.grids.changed(o)
	s.remotes.ownParentCreated(o.id)
	s.waits.deadAIs.drop(ai.ID)
	if !at.IsZero() {
		p := s.placeAt(at)
		s.join(o, p, out)
		if p.family.foreign {
			out.SendTo(do.ObjectChannel(at.Parent), from, o.changing(at, do.Location{}))
		}
		if parents, known := s.parentsAI(p.family); known && !o.explicit {
			o.ai = parents
		}
		// A persistent object is as it will be when its zone wakes: it follows the AI of its parent.
		o.explicit = o.explicit && (restored || !o.class.comesWithZone || ai != from)
		s.paging.arrived(at, o.class.number, out)
	}
	s.autoDeletes.keepIfAsked(o.id)
	s.paging.parentAdded(o, out)
	later := restored && s.backlogged(o)
	if !o.ai.IsZero() && !later {
		s.paging.enterAI(o, out)
	}
	if !o.owner().IsZero() && (!later || o.owner() != o.ai) {
		out.SendTo(o.owner(), o.channel(), &wire.EnterOwner{Entry: o.entry(ownerView)})
	}
	if o.place != nil && o.place.family.parent != nil {
		if !o.explicit { // whoever has created it has had its entry
			s.inherit(o, from, out)
		}
		s.enter(o, out)
	}
	s.wakeChildren(o, from, out)
}

// parentsAI returns the AI that a new child inherits, if it is known. If the parent is in another State it may have changed since.
func (s *State) parentsAI(f *family) (ai do.Channel, known bool) {
	if f.parent != nil {
		return f.parent.ai, true
	}
	ai = s.moves.walked[f.id]
	return ai, !ai.IsZero()
}

// wakeChildren tells children that existed before their parent that it is there now. Those in other States get a message and
// answer it as if they had just arrived. Those in this State enter their location at once (rules 22, 24 to 26).
func (s *State) wakeChildren(o *object, from do.Channel, out *wire.Outbox) {
	out.SendTo(do.Children(o.id), o.channel(), &wire.WakeChildren{Parent: o.id})
	f := s.families[o.id]
	if f == nil {
		return
	}
	f.parent = o
	for _, c := range f.children() {
		if !c.explicit {
			s.changeAI(c, o.ai, from, out)
		}
		s.enter(c, out)
	}
}

// enter sends the object to the watchers of its location (rule 32).
func (e *env) enter(o *object, out *wire.Outbox) {
	o.entered = true
	if h := e.withheld[o.id]; h != nil {
		h.keepEntry()
		e.note(o.id)
		return
	}

	e.published(o)
	to := o.place.to
	if o.hasWatchers() {
		to = e.audience(to[0], do.Children(o.id))
	}
	out.Send(to, o.channel(), &wire.EnterLocation{Entry: o.entry(viewers)})
}

// changing returns the message that the object moves.
func (o *object) changing(to, from do.Location) *wire.ChangingLocation {
	return &wire.ChangingLocation{DO: o.id, Class: o.class.number, Version: o.version(), New: to, Old: from}
}

// choosy are the keywords of fields by which a parent refuses some objects. Where no class has one, nobody has to be asked.
const choosy = fields.Limit

// closed refuses all objects for a parent that autodelete is about to delete, or has just deleted.
func (ms *moves) closed(parent do.ID) (code wire.Code, text string) {
	if ms.state.closures.has(parent) {
		return wire.CodeGone, "autodelete has deleted the parent"
	}
	return wire.CodeOK, ""
}

// accepts refuses objects that do not fit below a parent, from this State or another one. leave has the children that the same bundle
// takes away. A field with the keyword limit says how many of a class fit: it is a map of class to number. Those on their way count, so
// that two objects never get the last room.
func (ms *moves) accepts(parent *object, come []arrival, leave []do.ID) (code wire.Code, text string) {
	f := parent.class.Marked(fields.Limit)
	if f == nil || len(parent.value(f.Slot)) == 0 {
		return wire.CodeOK, ""
	}
	n, rest, _ := fields.ReadMapHeader(parent.value(f.Slot))
	for range n {
		name, most := []byte(nil), uint64(0)
		name, rest, _ = fields.ReadString(rest)
		most, rest, _ = fields.ReadUint(rest)
		kind := ms.state.schema.Class(string(name))
		more := 0
		for _, a := range come {
			if ms.state.isA(a.class, kind) && !ms.state.isBelow(a.id, parent.id) {
				more++
			}
		}
		if more > 0 && ms.countBelow(parent.id, kind, come, leave)+more > int(min(most, math.MaxInt32)) {
			return wire.CodeFull, fmt.Sprintf("%s takes %d %s", parent.class.Name(), most, kind)
		}
	}
	return wire.CodeOK, ""
}

// countBelow counts the objects of a class that are below a parent or on their way there, without those in come.
func (ms *moves) countBelow(parent do.ID, kind *do.Class, come []arrival, leave []do.ID) (n int) {
	s := ms.state
	if f := s.families[parent]; f != nil {
		for class, number := range f.counted() {
			if s.isA(class, kind) {
				n += number
			}
		}
	}
	for _, id := range leave {
		if class, below := s.childOf(id, parent); below && s.isA(class, kind) {
			n--
		}
	}
	for _, a := range ms.expected[parent].coming {
		if a.until > s.now && s.isA(a.class, kind) && !s.isBelow(a.id, parent) && !slices.Contains(leave, a.id) &&
			!slices.ContainsFunc(come, func(c arrival) bool { return c.id == a.id }) {
			n++
		}
	}
	return n
}
