package stateserver

import (
	"iter"
	"maps"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Observer is told what a State does, for the tools of operators. Its methods are called inside Step. They may read the State, must
// change nothing, and must copy the bytes that they keep. What a State takes over from another one is not reported.
//
// by is the sender of the request that has caused a change.
type Observer interface {
	// Begin is called at the start of a Step, and End at its end.
	Begin(m wire.Message, out *wire.Outbox)
	End()
	// Handle is called when the State turns to a request, which may have waited since an earlier Step. What follows is its effect.
	Handle(by do.Channel, request wire.Body)

	// Set is called before checked values are stored, and for events. A nil value removes a field.
	Set(o Object, set fields.Map, by do.Channel)
	// Move is called before an object moves.
	Move(o Object, to do.Location, by do.Channel)
	// Give is called before an object gets another owner.
	Give(o Object, owner, by do.Channel)
	// Add is called before a new or activated object gets its location.
	Add(o Object, at do.Location, by do.Channel)
	// Remove is called before an object leaves memory. If its row goes with it, it has none by then.
	Remove(o Object, by do.Channel)
}

// Observe replaces the State's observer; nil removes it. It may only be called between two Steps.
func (s *State) Observe(o Observer) { s.observer = o }

// Now returns the time of the last Tick, in Unix nanoseconds.
func (s *State) Now() int64 { return s.now }

// Class returns the class with a number, or nil if the State's schema does not have it.
func (s *State) Class(number uint32) *do.Class {
	if k := s.class(number); k != nil {
		return k.Class
	}
	return nil
}

// handles tells the ledger and the observer which request the next changes are for.
func (e *env) handles(by do.Channel, request wire.Body) {
	if e.causes.wanted {
		e.causes.turnTo(by, request)
	}
	if e.observer != nil {
		e.observer.Handle(by, request)
	}
}

// Object is a read-only view of an object. It may only be used on the State's goroutine.
type Object struct{ o *object }

// ID returns the object's id.
func (o Object) ID() do.ID { return o.o.id }

// Class returns the object's class.
func (o Object) Class() *do.Class { return o.o.class.Class }

// Location returns where the object is.
func (o Object) Location() do.Location { return o.o.location() }

// AI returns the channel of the object's AI, or the zero Channel.
func (o Object) AI() do.Channel { return o.o.ai }

// Owner returns the channel of the object's owner, or the zero Channel.
func (o Object) Owner() do.Channel { return o.o.owner() }

// HasRow reports whether the object has a row in the database.
func (o Object) HasRow() bool { return o.o.row() != nil }

// Loaded reports, in Observer.Add, whether the object comes from a row that was there before.
func (o Object) Loaded() bool { return o.HasRow() && o.o.row().row != 0 }

// Value returns the value of a field of the object's class, or nil if it has none in memory. The next Step may overwrite it.
func (o Object) Value(f *do.Field) []byte {
	if f == nil || !f.Stored() {
		return nil
	}
	return o.o.value(f.Slot)
}

// Object returns an object that is in memory.
func (s *State) Object(id do.ID) (o Object, ok bool) {
	o.o = s.objects[id]
	return o, o.o != nil
}

// Objects returns all objects in memory, in no particular order. The iteration may pause for Steps, by iter.Pull. It then has each object
// that was there all the time exactly once.
func (s *State) Objects() iter.Seq[Object] {
	return func(yield func(Object) bool) {
		for o := range maps.Values(s.objects) {
			if !yield(Object{o}) {
				return
			}
		}
	}
}

// Children is like Objects, for the children of a parent that are in this State.
func (s *State) Children(parent do.ID) iter.Seq[Object] {
	return func(yield func(Object) bool) {
		f := s.families[parent]
		if f == nil {
			return
		}
		all := make([]*object, 0, f.members) // a copy, because moves reorder the members
		for _, p := range f.places {
			all = append(all, p.members...)
		}
		for _, o := range all {
			if s.objects[o.id] == o && o.location().Parent == parent && !yield(Object{o}) {
				return
			}
		}
	}
}

// HasChildren reports whether an object of this State has children, here or in other States.
func (s *State) HasChildren(id do.ID) bool { return s.families[id] != nil }

// Zones returns the zones of a paged parent of this State that are not asleep, in no particular order. held says that an agent or an AI
// keeps the zone awake, or a player or an awake field in it.
func (s *State) Zones(parent do.ID) iter.Seq2[wire.ZoneState, bool] {
	return func(yield func(z wire.ZoneState, held bool) bool) {
		for _, z := range s.paging.byParent[parent] {
			if !z.Whole && z.Phase != wire.ZoneAsleep && !yield(z.ZoneState, z.heldAt(s.now)) {
				return
			}
		}
	}
}

// observeWrite tells the observer of the write that a row has just accepted, before d has it.
func (d *inactive) observeWrite() {
	values := make([][]byte, len(d.class.stored))
	for slot, f := range d.class.stored {
		values[slot] = d.value(f.Field)
	}
	set := d.class.withRemovals(d.write.Fields, d.write.Delete)
	m := &d.block.served.Message
	d.state.observer.Handle(m.From, m.Body)
	d.state.observer.Set(Object{&object{id: d.block.ids[0], class: d.class, values: packValues(values)}}, set, m.From)
}

// withRemovals adds to the values of a write what its removals leave in a row.
func (k *class) withRemovals(set fields.Map, remove []fields.Number) fields.Map {
	for _, n := range remove {
		v := k.Field(n).Default
		if v == nil {
			v = removed
		}
		set = fields.Merge(set, fields.MapOf(fields.Pair{Number: n, Value: v}))
	}
	return set
}

// OpenCall returns the object and field of a call, or of a set under review, that this State has forwarded and that has no answer yet.
// account is that of the caller.
func (s *State) OpenCall(caller do.Channel, context uint32) (o Object, f *do.Field, account do.ID, ok bool) {
	c := s.calls.open[callKey{caller, context}]
	if c == nil {
		return o, nil, account, false
	}
	f = c.field()
	return Object{c.object}, f, c.asked.Account, f != nil
}

// BeforeRun is Inspect for a server whose Run has not been called yet. An observer that f attaches misses nothing.
func (s *Server) BeforeRun(f func(*State)) { f(s.state) }

// Scanned is an object in memory.
type Scanned struct {
	ID       do.ID
	Class    *do.Class
	Version  do.Version
	Location do.Location
	AI       do.Channel
	Explicit bool // the AI was set, not inherited
	Owner    do.Channel
	Serial   uint16
	Entered  bool       // its parent has it in its list, so that views must have it, too
	Dormant  bool       // it has a row in the database; like all that Scan visits, it is active
	Fields   fields.Map // everything stored
}

// Scan calls visit for every object, in no particular order. Tests compare views with it, so it does not share code with the
// answers to queries. It may only be called between two Steps.
func (s *State) Scan(visit func(Scanned)) {
	for id, o := range s.objects {
		var b fields.MapBuilder
		for slot, f := range o.class.Stored() {
			from, to := o.span(slot)
			v := o.values[from:to]
			if len(v) == 0 && f.Keywords.Has(fields.Required) {
				v = f.Initial()
			}
			if len(v) > 0 {
				// The slots are in the order of the numbers.
				_ = b.Add(f.Number, v)
			}
		}
		at := do.Location{}
		if o.place != nil {
			at = o.place.loc
		}
		visit(Scanned{
			ID: id, Class: o.class.Class, Version: do.Version{Inc: o.inc, N: o.n, M: o.m}, Location: at,
			AI: o.ai, Explicit: o.explicit, Owner: o.owner(), Serial: o.serial, Entered: o.entered,
			Dormant: o.row() != nil, Fields: b.Map(),
		})
	}
}
