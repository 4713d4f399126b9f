package repository

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// eachValue calls fn for each stored field of m that the class has, and for the parts of moleculars.
func (o *object) eachValue(m fields.Map, fn func(f *do.Field, value []byte)) {
	for it := m.Iter(); it.Next(); {
		f := o.class.Field(it.Number())
		switch {
		case f == nil:
			// The field belongs to a newer schema.
		case f.Kind == do.FieldMolecular:
			if err := f.Split(it.Value(), fn); err != nil {
				o.s.report(err)
			}
		case f.Slot >= 0:
			fn(f, it.Value())
		}
	}
}

// news says how a value became known, which decides whether handlers run (rule 167).
type news uint8

const (
	snapshot news = iota // the object had it when it entered: no handler runs
	missed               // others have set it earlier, and this side was not told
	live                 // somebody set it just now
)

// applyRemote applies a value that somebody else set, or that an entry has. While own writes of the field are open, it only
// becomes the confirmed value.
func (o *object) applyRemote(f *do.Field, value []byte, n news) {
	if fields.IsNil(value) {
		value = nil
	}
	if len(o.pending) > 0 {
		if p := o.pending.field(f.Number); p != nil {
			p.confirmed, p.foreignSince, p.at = bytes.Clone(value), true, o.version
			return
		}
	}
	o.apply(f, value, n)
}

// apply sets a field, or unsets it if value is nil, and runs its On handler.
func (o *object) apply(f *do.Field, value []byte, n news) {
	old := o.vals[f.Slot]
	if n != snapshot && o.behaviour != nil && o.behaviour.Handles(f.Number) {
		before := old
		if before == nil {
			before = f.Initial()
		}
		o.runHandler(o.changeHandler(f, before, n))
	}
	if o.view != nil && f.Keywords.Audience().Any(fields.Owns) {
		o.view.apply(f, value, n)
	}
	if equal(old, value) {
		return
	}
	if n != snapshot {
		o.tell(Changed, f, old, value)
	}
	o.store(f, value)
}

// update applies what somebody else set, and runs the handlers of events.
func (o *object) update(m fields.Map, from Caller) {
	for it := m.Iter(); it.Next(); {
		o.updateField(it.Number(), it.Value(), from)
	}
}

func (o *object) updateField(n fields.Number, value []byte, from Caller) {
	f := o.class.Field(n)
	switch {
	case f == nil:
	case f.Kind == do.FieldMolecular:
		o.updateMolecular(f, value, from, func(*do.Field) bool { return true })
	case f.Kind == do.FieldEvent:
		o.event(f, value, from)
	case f.Slot >= 0:
		o.applyRemote(f, value, live)
	}
}

// updateMolecular applies the wanted parts of a molecular, all of them before a handler runs. It reports whether there were
// any.
func (o *object) updateMolecular(f *do.Field, value []byte, from Caller, want func(part *do.Field) bool) (news bool) {
	if err := f.CheckForm(value); err != nil {
		o.s.report(fmt.Errorf("repository: update %s of %s: %w", f, o.id, err))
		return false
	}
	_ = f.Split(value, func(part *do.Field, v []byte) {
		if want(part) {
			news = true
			o.updateField(part.Number, v, from)
		}
	})
	if news && o.behaviour != nil && o.behaviour.Handles(f.Number) {
		o.runHandler(&activity{o: o, field: f, arg: bytes.Clone(value), from: from})
	}
	if v := o.view; news && v != nil && f.Keywords.Audience().Any(fields.Owns) && v.behaviour.Handles(f.Number) {
		o.s.spawn(&activity{o: o, view: v, field: f, arg: bytes.Clone(value), from: from})
	}
	return news
}

// event runs the handler of an event.
func (o *object) event(f *do.Field, arg []byte, from Caller) {
	o.tell(Happened, f, nil, arg)
	seen := o.behaviour != nil && o.behaviour.Handles(f.Number)
	owned := o.view != nil && f.Keywords.Audience().Any(fields.Owns) && o.view.behaviour.Handles(f.Number)
	if !seen && !owned {
		return
	}
	if err := f.CheckForm(arg); err != nil {
		o.s.report(fmt.Errorf("repository: event %s of %s: %w", f, o.id, err))
		return
	}
	if seen {
		o.runHandler(&activity{o: o, field: f, arg: bytes.Clone(arg), from: from})
	}
	if owned {
		o.s.spawn(&activity{o: o, view: o.view, field: f, arg: bytes.Clone(arg), from: from})
	}
}

// entry describes an object that enters, to any audience.
type entry struct {
	id      do.ID
	class   uint32
	at      do.Location
	ai      do.Channel
	owner   do.Channel
	version do.Version
	serial  uint16
	fields  fields.Map
	again   bool            // the object is here already: handlers run for what was missed
	as      fields.Relation // the audience: fields that it is shown are unset if they are missing in fields
}

// enter adds an object to the table, or applies the entry to the object that is there (rule 157). The order for a new object
// is: required fields, OnGenerate, other fields (rule 156).
func (s *State) enter(e entry, mark func(o *object)) (*object, error) {
	o := s.objects[e.id]
	if o != nil && o.isBefore(e.version) {
		// This is another life of the same id. The earlier one has ended unnoticed (rule 78).
		o.end(Delete)
		o = nil
	}
	fresh := o == nil
	if fresh {
		c, err := s.classOf(e.class)
		if err != nil {
			return nil, err
		}
		o = s.newObject(e.id, c)
		s.objects[e.id] = o
		if !o.restoreTarget(e.version.Inc) {
			o.createTarget()
		}
	}
	if !fresh && o.declared && !o.generated {
		fresh = true
		o.clearValues() // the entry replaces what this side wrote while the object was only declared
	}
	mark(o)
	if e.version.Compare(o.version) > 0 {
		o.version = e.version
	}
	if !e.ai.IsZero() {
		o.ai = e.ai
	}
	if !e.owner.IsZero() {
		o.owner = e.owner
	}
	if fresh || e.as == fields.Runs {
		o.filled = e.version
	}
	o.serials.reset(e.serial, fresh)
	o.setLocation(e.at)
	o.updateTarget()
	if !fresh {
		o.applyEntry(e)
		return o, nil
	}
	e.again = false
	o.applyFields(e, func(f *do.Field) bool { return f.Keywords.Has(fields.Required) })
	o.generate()
	s.sched.enqueue(runnable{step: func() {
		if !o.gone {
			// Values that OnGenerate has set, or that are in flight, stay. The entry's become the confirmed ones.
			o.applyFields(e, func(f *do.Field) bool {
				return !f.Keywords.Has(fields.Required) && (o.vals[f.Slot] == nil || o.pending.field(f.Number) != nil)
			})
			o.tell(Entered, nil, nil, nil)
		}
	}})
	return o, nil
}

// clearValues unsets fields without open writes.
func (o *object) clearValues() {
	for _, f := range o.class.Stored() {
		if o.vals[f.Slot] != nil && o.pending.field(f.Number) == nil {
			o.store(f, nil)
		}
	}
}

// createTarget makes the Go object, if the game has a type for the class.
func (o *object) createTarget() { o.createTargetAs(o.s.cfg.Side) }

func (o *object) createTargetAs(side do.Side) {
	if o.s.cfg.Registry == nil {
		return
	}
	b := o.s.cfg.Registry.Behaviour(o.class.Name(), side)
	if b == nil {
		return
	}
	in, err := o.s.newInstance(b)
	if err != nil {
		o.s.report(fmt.Errorf("repository: enter %s: %w", o, err))
		return
	}
	o.attach(in, b)
}

// newInstance makes a Go object by the game's function.
func (s *State) newInstance(b *do.Behaviour) (in *do.Instance, err error) {
	err = s.guarded(func() error {
		in, err = b.New()
		return err
	})
	return in, err
}

// attach gives the record its Go object.
func (o *object) attach(in *do.Instance, b *do.Behaviour) {
	o.inst, o.behaviour = in, b
	in.Attach(o.id, o.class, o.s)
	o.s.byType.add(in.GoType(), o)
	if o.s.port.bundles() && !o.uberdog {
		o.track()
	}
}

// applyEntry applies an entry of an object that is here already.
func (o *object) applyEntry(e entry) {
	o.applyFields(e, func(f *do.Field) bool { return !o.serials.heard.Has(f.Number) })
}

// applyFields applies the wanted values of an entry, and unsets fields that it covers and does not have.
func (o *object) applyFields(e entry, want func(f *do.Field) bool) {
	it := e.fields.Iter()
	more := it.Next()
	for _, f := range o.class.Stored() { // in ascending order, like the entry's fields
		for more && it.Number() < f.Number {
			more = it.Next()
		}
		if !want(f) {
			continue
		}
		old, value := o.vals[f.Slot], []byte(nil)
		switch {
		case more && it.Number() == f.Number:
			value = it.Value()
		case !f.Keywords.ShownTo(e.as) || old == nil || f.Keywords.Has(fields.Required):
			continue
		}
		n := snapshot
		if e.again && o.generated && !equal(old, value) {
			n = missed
		}
		o.applyRemote(f, value, n)
	}
}

// generate runs OnGenerate once, now or when it is the object's turn.
func (o *object) generate() {
	if !o.generated && !o.deferred && !o.deferGenerate() {
		o.runGenerate()
	}
}

// runGenerate runs OnGenerate, and wakes handlers that wait for the object.
func (o *object) runGenerate() {
	o.generated = true
	o.runLifeHandler(Generate)
	if list := o.s.arrivals[o.id]; list != nil {
		o.s.sched.enqueue(runnable{step: func() { list.wake(o.s) }}) // after the fields that follow OnGenerate
	}
}

// runLifeHandler runs OnGenerate, OnDisable or OnDelete, and reports whether the game has it.
func (o *object) runLifeHandler(l Life) (runs bool) {
	if o.behaviour == nil {
		return false
	}
	run, ok := (*do.Behaviour).Delete, o.behaviour.Deletes()
	switch l {
	case Generate:
		run, ok = (*do.Behaviour).Generate, o.behaviour.Generates()
	case Disable:
		run, ok = (*do.Behaviour).Disable, o.behaviour.Disables()
	}
	if !ok {
		return false
	}
	a := &activity{what: lifeNames[l], o: o, task: func(ctx context.Context) error { return run(o.behaviour, ctx, o.inst) }}
	if o.gone {
		a.deadline = o.s.now + int64(lastTime)
	}
	o.s.spawn(a)
	return true
}

// endIfUnreferenced ends an object that this side neither sees nor owns nor runs any more.
func (o *object) endIfUnreferenced() {
	if !o.referenced() {
		o.end(Disable)
	}
}

// end takes an object out of the table and runs OnDisable, if it may come back, or OnDelete, if it is gone for good.
func (o *object) end(l Life) {
	if o.gone {
		return
	}
	o.tell(ends[l], nil, nil, nil)
	o.view.end(l)
	o.undoSuspect()
	o.ranAtEnd, o.unconfirmed = o.runs, o.doubt != nil && o.doubt.linkLost
	o.remove()
	o.doubt.end()
	o.s.last.begin(o)
	if runs := o.generated && o.runLifeHandler(l); !runs && o.s.last != nil {
		o.s.sched.enqueue(runnable{step: func() { o.s.last.end(o) }})
	}
	if l == Disable {
		o.s.cache.add(o)
	} else {
		o.s.cache.take(o.id)
	}
}

// remove takes an object out of the table without running handlers.
func (o *object) remove() {
	o.setDeleting(false)
	o.gone, o.visible, o.owned, o.declared, o.runs = true, false, false, false, false
	if o.s.objects[o.id] == o {
		delete(o.s.objects, o.id)
	}
	o.untrack()
	o.reindexZone()
	delete(o.s.everOwned, o)
	if o.inst != nil {
		o.s.byType.remove(o.inst.GoType(), o)
		o.inst.Detach()
	}
}
