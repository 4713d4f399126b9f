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
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository/loop"
)

func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// EachValue calls fn for each stored field of m that the class has, and for the parts of moleculars.
func (o *Object) EachValue(m fields.Map, fn func(f *do.Field, value []byte)) {
	for f, value := range fieldset.Entries(o.Class, m) {
		switch {
		case f == nil:
			// The field belongs to a newer schema.
		case f.Kind == do.FieldMolecular:
			if err := f.Split(value, fn); err != nil {
				o.s.Report(fmt.Errorf("repository: update %s of %s: %w", f, o.ID, err))
			}
		case f.Slot >= 0:
			fn(f, value)
		}
	}
}

// news says how a value became known, which decides whether handlers run (rule 167).
type news uint8

const (
	Snapshot news = iota // the object had it when it entered: no handler runs
	missed               // others have set it earlier, and this side was not told
	Live                 // somebody set it just now
)

// ApplyRemote applies a value that somebody else set, or that an entry has. While own writes of the field are open, it only
// becomes the confirmed value.
func (o *Object) ApplyRemote(f *do.Field, value []byte, n news) {
	if fields.IsNil(value) {
		value = nil
	}
	if o.trail.isOf(f) {
		o.expectStamp(value)
	}
	if o.stray.skimmed && needsAtomic(f) { // or the value would overwrite one half of what a visit has done
		o.saveSkimmed()
	}
	if p := o.pending(f.Number); p != nil {
		p.Confirmed, p.foreignSince, p.at = bytes.Clone(value), true, o.Version
		return
	}
	o.Apply(f, value, n)
}

// Apply sets a field, or unsets it if value is nil, and runs its On handler.
func (o *Object) Apply(f *do.Field, value []byte, n news) {
	old := o.Values[f.Slot]
	if n != Snapshot && o.Behaviour != nil && o.Behaviour.HandlesEntries(f.Number) {
		o.runHandler(o.entriesHandler(o.Behaviour, o.Instance, f, old, value, n))
	}
	o.paceInputs(f, value)
	if !o.inputsChanged(f) && n != Snapshot && o.Behaviour != nil && o.Behaviour.Handles(f.Number) {
		before := old
		if before == nil {
			before = f.Initial()
		}
		o.runHandler(o.changeHandler(f, before, n))
	}
	if o.OwnerView != nil && f.Keywords.Audience().Any(fields.Owns) {
		o.OwnerView.apply(f, value, n)
	}
	if Equal(old, value) {
		return
	}
	if n != Snapshot {
		o.Tell(Changed, f, old, value)
	}
	o.Store(f, value)
}

// Update applies what somebody else set, and runs the handlers of events.
func (o *Object) Update(m fields.Map, from Caller) {
	for it := m.Iter(); it.Next(); {
		o.UpdateField(it.Number(), it.Value(), from)
	}
}

func (o *Object) UpdateField(n fields.Number, value []byte, from Caller) {
	f := o.Class.Field(n)
	switch {
	case f == nil:
	case f.Kind == do.FieldMolecular:
		o.UpdateMolecular(f, value, from, func(*do.Field) bool { return true })
	case f.Kind == do.FieldEvent:
		o.Event(f, value, from)
	case f.Slot >= 0 && !o.outdated(n):
		o.s.ApplyFor(from.Channel, func() { o.ApplyRemote(f, value, Live) })
		o.noteSender(f, from.Channel)
	}
}

// UpdateMolecular applies the wanted parts of a molecular, all of them before a handler runs. It reports whether there were
// any.
func (o *Object) UpdateMolecular(f *do.Field, value []byte, from Caller, want func(part *do.Field) bool) (news bool) {
	if err := f.CheckForm(value); err != nil {
		o.s.Report(fmt.Errorf("repository: update %s of %s: %w", f, o.ID, err))
		return false
	}
	_ = f.Split(value, func(part *do.Field, v []byte) {
		if want(part) {
			news = true
			o.UpdateField(part.Number, v, from)
		}
	})
	if news && o.Behaviour != nil && o.Behaviour.Handles(f.Number) {
		o.runHandler(&Handler{Object: o, Field: f, Arg: bytes.Clone(value), From: from})
	}
	if v := o.OwnerView; news && v != nil && f.Keywords.Audience().Any(fields.Owns) && v.behaviour.Handles(f.Number) {
		o.s.Spawn(&Handler{Object: o, OwnerView: v, Field: f, Arg: bytes.Clone(value), From: from})
	}
	return news
}

// Event runs the handler of an event.
func (o *Object) Event(f *do.Field, arg []byte, from Caller) {
	o.Tell(Happened, f, nil, arg)
	seen := o.Behaviour != nil && o.Behaviour.Handles(f.Number)
	owned := o.OwnerView != nil && f.Keywords.Audience().Any(fields.Owns) && o.OwnerView.behaviour.Handles(f.Number)
	if !seen && !owned {
		return
	}
	if err := f.CheckForm(arg); err != nil {
		o.s.Report(fmt.Errorf("repository: event %s of %s: %w", f, o.ID, err))
		return
	}
	if seen {
		a := o.changeHandler(f, arg, Live)
		a.From, a.forAI = from, o.Runs && f.Keywords.Has(fields.AIRecv)
		o.runHandler(a)
	}
	if owned {
		o.s.Spawn(&Handler{Object: o, OwnerView: o.OwnerView, Field: f, Arg: bytes.Clone(arg), From: from})
	}
}

// Entry describes an object that enters, to any audience.
type Entry struct {
	ID      do.ID
	Class   uint32
	At      do.Location
	AI      do.Channel
	Owner   do.Channel
	Version do.Version
	Serial  uint16
	Fields  fields.Map
	Again   bool            // the object is here already: handlers run for what was missed
	As      fields.Relation // the audience: fields that it is shown are unset if they are missing in fields
}

// Enter adds an object to the table, or applies the entry to the object that is there (rule 157). The order for a new object
// is: required fields, OnGenerate, other fields (rule 156).
func (s *State) Enter(e Entry, mark func(o *Object)) (*Object, error) {
	o := s.Objects[e.ID]
	if o != nil && o.IsBefore(e.Version) {
		// This is another life of the same id. The earlier one has ended unnoticed (rule 78).
		o.End(Delete)
		o = nil
	}
	fresh := o == nil
	if fresh {
		c, err := s.ClassOf(e.Class)
		if err != nil {
			return nil, err
		}
		o = s.NewObject(e.ID, c)
		s.Objects[e.ID] = o
		if !o.restoreTarget(e.Version.Inc) {
			o.CreateTarget()
		}
	}
	if !fresh && o.Declared && !o.Generated {
		fresh = true
		o.clearValues() // the entry replaces what this side wrote while the object was only declared
	}
	mark(o)
	if e.Version.Compare(o.Version) > 0 {
		o.Version = e.Version
	}
	if !e.AI.IsZero() {
		o.AI = e.AI
	}
	if !e.Owner.IsZero() {
		o.Owner = e.Owner
	}
	if fresh || e.As == fields.Runs {
		o.Filled = e.Version
	}
	o.Serials.Reset(e.Serial, fresh)
	o.SetLocation(e.At)
	o.UpdateTarget()
	if !fresh {
		o.ApplyEntry(e)
		return o, nil
	}
	e.Again = false
	o.ApplyFields(e, func(f *do.Field) bool { return f.Keywords.Has(fields.Required) })
	o.Generate()
	s.Scheduler.Enqueue(loop.Runnable{Step: func() {
		if !o.Gone {
			// Values that OnGenerate has set, or that are in flight, stay. The entry's become the confirmed ones.
			o.ApplyFields(e, func(f *do.Field) bool {
				return !f.Keywords.Has(fields.Required) && (o.Values[f.Slot] == nil || o.Writes(f.Number))
			})
			o.Tell(Entered, nil, nil, nil)
		}
	}})
	return o, nil
}

// clearValues unsets fields without open writes.
func (o *Object) clearValues() {
	for _, f := range o.Class.Stored() {
		if o.Values[f.Slot] != nil && !o.Writes(f.Number) {
			o.Store(f, nil)
		}
	}
}

// CreateTarget makes the Go object, if the game has a type for the class.
func (o *Object) CreateTarget() { o.createTargetAs(o.s.Config.Side) }

func (o *Object) createTargetAs(side do.Side) {
	if o.s.Config.Registry == nil {
		return
	}
	b := binding.BehaviourFor(o.s.Config.Registry, o.Class.Name(), side)
	if b == nil {
		return
	}
	if err := b.Plan.CheckActive(); err != nil && o.s.port.Bundles() { // another process has activated it
		o.s.Report(fmt.Errorf("repository: ignore %s: %w: %w", o, do.ErrOverlooked, err))
		return
	}
	in, err := o.s.newInstance(b)
	if err != nil {
		o.s.Report(fmt.Errorf("repository: enter %s: %w", o, err))
		return
	}
	o.Attach(in, b)
}

// newInstance makes a Go object by the game's function.
func (s *State) newInstance(b *binding.Behaviour) (in *binding.Instance, err error) {
	err = s.guarded(func() error {
		in, err = b.New()
		return err
	})
	return in, err
}

// Attach gives the record its Go object.
func (o *Object) Attach(in *binding.Instance, b *binding.Behaviour) {
	o.s.attached++
	o.Instance, o.Behaviour, o.attached = in, b, o.s.attached
	in.Attach(o.ID, o.Class, o.s)
	o.s.byType.add(in.GoType(), o)
	clear(o.s.found)
	if o.s.port.Bundles() && !o.UberDOG {
		in.Active = true
		in.CopyContainers()
		o.Track()
		o.startTrail()
		for _, sp := range o.s.spreads {
			sp.enter(o)
		}
	}
}

// ApplyEntry applies an entry of an object that is here already.
func (o *Object) ApplyEntry(e Entry) {
	o.ApplyFields(e, func(f *do.Field) bool { return !o.Serials.heard.Has(f.Number) && !o.outdated(f.Number) })
}

// ApplyFields applies the wanted values of an entry, and unsets fields that it covers and does not have.
func (o *Object) ApplyFields(e Entry, want func(f *do.Field) bool) {
	it := e.Fields.Iter()
	more := it.Next()
	for _, f := range o.Class.Stored() { // in ascending order, like the entry's fields
		for more && it.Number() < f.Number {
			more = it.Next()
		}
		if !want(f) {
			continue
		}
		old, value := o.Values[f.Slot], []byte(nil)
		switch {
		case more && it.Number() == f.Number:
			value = it.Value()
		case !f.Keywords.ShownTo(e.As) || old == nil || f.Keywords.Has(fields.Required):
			continue
		}
		n := Snapshot
		if e.Again && o.Generated && !Equal(old, value) {
			n = missed
		}
		o.ApplyRemote(f, value, n)
	}
}

// Generate runs OnGenerate once, now or when it is the object's turn.
func (o *Object) Generate() {
	if !o.Generated && !o.Deferred && !o.deferGenerate() {
		o.runGenerate()
	}
}

// runGenerate runs OnGenerate, and wakes handlers that wait for the object.
func (o *Object) runGenerate() {
	o.Generated = true
	o.runLifeHandler(Generate)
	o.followAtEntry()
	if list := o.s.Arrivals[o.ID]; list != nil {
		o.s.Scheduler.Enqueue(loop.Runnable{Step: func() { list.Wake(&o.s.Scheduler) }}) // after the fields that follow OnGenerate
	}
}

// runLifeHandler runs OnGenerate, OnDisable or OnDelete, and reports whether the game has it.
func (o *Object) runLifeHandler(l Life) (runs bool) {
	if o.Behaviour == nil {
		return false
	}
	run, ok := (*binding.Behaviour).Delete, o.Behaviour.Deletes()
	switch l {
	case Generate:
		run, ok = (*binding.Behaviour).Generate, o.Behaviour.Generates()
	case Disable:
		run, ok = (*binding.Behaviour).Disable, o.Behaviour.Disables()
	}
	if !ok {
		return false
	}
	a := &Handler{
		What: lifeNames[l], Object: o,
		Task: func(ctx context.Context) error { return run(o.Behaviour, ctx, o.Instance) },
	}
	a.cause = o.causeOfLife(l)
	if o.Gone {
		a.deadline = o.s.Now() + int64(LastTime)
		a.lastSets = o.lastSets()
	}
	o.s.Spawn(a)
	return true
}

// EndIfUnreferenced ends an object that this side neither sees nor owns nor runs any more.
func (o *Object) EndIfUnreferenced() {
	if !o.referenced() {
		o.End(Disable)
	}
}

// End takes an object out of the table and runs OnDisable, if it may come back, or OnDelete, if it is gone for good.
func (o *Object) End(l Life) {
	if o.Gone {
		return
	}
	o.Tell(ends[l], nil, nil, nil)
	o.OwnerView.End(l)
	o.saveSkimmedAtEnd()
	o.UndoSuspect()
	o.sendHeld()
	o.RanAtEnd, o.Unconfirmed = o.Runs, o.Doubt != nil && o.Doubt.LinkLost
	o.remove()
	o.Doubt.end()
	if o.s.LastWriter != nil {
		o.s.LastWriter.Begin(o)
	}
	if runs := o.Generated && o.runLifeHandler(l); !runs && o.s.LastWriter != nil {
		o.s.Scheduler.Enqueue(loop.Runnable{Step: func() { o.s.LastWriter.End(o) }})
	}
	if l == Disable {
		o.s.cache.add(o)
	} else {
		o.s.cache.take(o.ID)
	}
}

// remove takes an object out of the table without running handlers.
func (o *Object) remove() {
	o.endLoan()
	o.book()
	o.setDeleting(false)
	o.stopTimers()
	o.Gone, o.Visible, o.Owned, o.Declared, o.Runs = true, false, false, false, false
	if o.s.Objects[o.ID] == o {
		delete(o.s.Objects, o.ID)
		o.s.ForgetZones(o.ID)
	}
	o.untrack()
	o.ReindexZone()
	delete(o.s.EverOwned, o)
	if o.Instance != nil {
		o.s.byType.remove(o.Instance.GoType(), o)
		clear(o.s.found)
		o.Instance.Detach()
	}
}

// ApplySets applies what others set. An AI is told of all stored fields, so that it has the present values. Handlers run
// only for fields whose keywords say so.
func (o *Object) ApplySets(m fields.Map, from Caller) {
	if f, inputs := fieldset.Lone(o.Class, m); f != nil && f.Keywords.Has(fields.Input) {
		o.receiveStoredInput(f, inputs, from)
		return
	}

	for it := m.Iter(); it.Next(); {
		f := o.Class.Field(it.Number())
		if f == nil || !o.Runs || f.Keywords.Handlers().Any(o.Relation()) {
			o.UpdateField(it.Number(), it.Value(), from)
			continue
		}
		o.EachValue(fields.MapOf(fields.Pair{Number: f.Number, Value: it.Value()}), func(f *do.Field, value []byte) {
			o.ApplyRemote(f, value, Snapshot)
		})
	}
}

// ApplyOwn applies the update of an own write. Fields with open writes get their value by the answer. Others belong to an
// object that has entered again since.
func (o *Object) ApplyOwn(m fields.Map) {
	o.EachValue(m, func(f *do.Field, value []byte) {
		if !o.Writes(f.Number) {
			o.ApplyRemote(f, value, Snapshot)
		}
	})
}

// CompleteTarget runs the function that the game registered to complete new objects.
func (s *State) CompleteTarget(b *binding.Behaviour, in *binding.Instance) error {
	return s.guarded(func() error { return b.Complete(in) })
}

// entriesHandler returns the run of a method like OnItemsEntry for a change of a field from old to now, either of which is nil if the
// field is unset. It keeps both values, since the field may change again before the handler runs.
func (o *Object) entriesHandler(
	b *binding.Behaviour, in *binding.Instance, f *do.Field, old, now []byte, n news,
) *Handler {
	own := func(value []byte) []byte {
		if value == nil {
			return f.Initial()
		}
		return bytes.Clone(value)
	}
	old, now = own(old), own(now)
	return &Handler{
		What: "On" + f.Name + "Entry", Object: o, missed: n == missed,
		Task: func(ctx context.Context) error { return b.HandleEntries(ctx, in, f.Number, old, now) },
	}
}
