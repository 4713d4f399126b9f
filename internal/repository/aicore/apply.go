package aicore

import (
	"bytes"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
)

// EachValue is EachValueOf, and reports its error.
func (o *Object) EachValue(m fields.Map, fn func(f *do.Field, value []byte)) {
	if err := o.EachValueOf(m, fn); err != nil {
		o.s.Report(err)
	}
}

// ApplyRemote applies a value that somebody else set, or that an entry has. While own writes of the field are open, it
// only becomes the confirmed value.
func (o *Object) ApplyRemote(f *do.Field, value []byte, n repository.News) {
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
		p.SetByOthers(value, o.Version)
		return
	}
	o.Apply(f, value, n)
}

// Apply sets a field, or unsets it if value is nil, and runs its On handler.
func (o *Object) Apply(f *do.Field, value []byte, n repository.News) {
	old := o.Values[f.Slot]
	if n != repository.Snapshot && o.Behaviour != nil && o.Behaviour.HandlesEntries(f.Number) {
		a := &Handler{Object: o, missed: n == repository.Earlier}
		a.What, a.Task = repository.EntriesTask(o.Behaviour, o.Instance, f, old, value)
		o.s.Spawn(a)
	}
	o.s.inputs.pace(o, f, value)
	if !o.s.inputs.changed(o, f) && n != repository.Snapshot && o.Behaviour != nil && o.Behaviour.Handles(f.Number) {
		before := old
		if before == nil {
			before = f.Initial()
		}
		o.s.Spawn(o.changeHandler(f, before, n))
	}
	if repository.Equal(old, value) {
		return
	}
	if n != repository.Snapshot {
		o.Tell(repository.Changed, f, old, value)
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
		o.s.sessions.applyFor(from.Channel, func() { o.ApplyRemote(f, value, repository.Live) })
		o.s.inputs.noteSender(o, f, from.Channel)
	}
}

// UpdateMolecular applies the wanted parts of a molecular, all of them before a handler runs. It reports whether there
// were any.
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
		o.s.Spawn(&Handler{Object: o, Field: f, Arg: bytes.Clone(value), From: from})
	}
	return news
}

// Event runs the handler of an event.
func (o *Object) Event(f *do.Field, arg []byte, from Caller) {
	o.Tell(repository.Happened, f, nil, arg)
	if !o.Handles(f.Number) {
		return
	}
	if err := f.CheckForm(arg); err != nil {
		o.s.Report(fmt.Errorf("repository: event %s of %s: %w", f, o.ID, err))
		return
	}

	a := o.changeHandler(f, arg, repository.Live)
	a.From, a.forAI = from, o.Runs && f.Keywords.Has(fields.AIRecv)
	o.s.Spawn(a)
}

// Enter adds an object to the table, or applies the entry to the object that is there (rule 157). The order for a new
// object is: required fields, OnGenerate, other fields (rule 156).
func (s *State) Enter(e repository.Entry, mark func(o *Object)) (*Object, error) {
	o := s.Objects[e.ID]
	if o != nil && o.IsBefore(e.Version) {
		// This is another life of the same id. The earlier one has ended unnoticed (rule 78).
		o.End(repository.Delete)
		o = nil
	}
	fresh := o == nil
	if fresh {
		c, err := repository.ClassOf(s.ClusterSchema, e.Class)
		if err != nil {
			return nil, err
		}
		o = s.NewObject(e.ID, c)
		s.Objects[e.ID] = o
		o.CreateTarget()
	}
	mark(o)
	o.Record.Enter(e, fresh)
	if !e.AI.IsZero() {
		o.AI = e.AI
	}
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
			o.Tell(repository.Entered, nil, nil, nil)
		}
	}})
	return o, nil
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
	if err := b.Plan.CheckActive(); err != nil { // another process has activated it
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
	if !o.UberDOG {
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
func (o *Object) ApplyEntry(e repository.Entry) {
	o.ApplyFields(e, func(f *do.Field) bool { return !o.Serials.Has(f.Number) && !o.outdated(f.Number) })
}

// ApplyFields applies the wanted values of an entry, and unsets fields that it covers and does not have.
func (o *Object) ApplyFields(e repository.Entry, want func(f *do.Field) bool) {
	e.Again = e.Again && o.Generated
	o.EachEntryValue(e, want, o.ApplyRemote)
}

// Generate runs OnGenerate once, and wakes handlers that wait for the object.
func (o *Object) Generate() {
	if o.Generated {
		return
	}

	o.Generated = true
	o.runLifeHandler(repository.Generate)
	o.followAtEntry()
	o.s.Arrivals.Generated(&o.s.Scheduler, o.ID)
}

// runLifeHandler runs OnGenerate, OnDisable or OnDelete, and reports whether the game has it.
func (o *Object) runLifeHandler(l repository.Life) (runs bool) {
	if !l.IsHandledBy(o.Behaviour) {
		return false
	}

	a := &Handler{What: l.String(), Object: o, Task: l.Task(o.Behaviour, o.Instance)}
	a.cause = o.s.Waking.causeOfLife(o, l)
	if o.Gone {
		a.deadline = o.s.Now() + int64(repository.LastTime)
		a.lastSets = o.lastSets()
	}
	o.s.Spawn(a)
	return true
}

// EndIfUnreferenced ends an object that this side neither sees nor owns nor runs any more.
func (o *Object) EndIfUnreferenced() {
	if !o.Related() {
		o.End(repository.Disable)
	}
}

// End takes an object out of the table and runs OnDisable, if it may come back, or OnDelete, if it is gone for good.
func (o *Object) End(l repository.Life) {
	if o.Gone {
		return
	}
	o.Tell(l.Turn(), nil, nil, nil)
	o.saveSkimmedAtEnd()
	o.UndoSuspect()
	o.sendHeld()
	o.RanAtEnd, o.Unconfirmed = o.Runs, o.Doubt != nil && o.Doubt.LinkLost
	o.remove()
	o.Doubt.end()
	o.s.lastWrites.Begin(o)
	if runs := o.Generated && o.runLifeHandler(l); !runs {
		o.s.Scheduler.Enqueue(loop.Runnable{Step: func() { o.s.lastWrites.End(o) }})
	}
}

// remove takes an object out of the table without running handlers.
func (o *Object) remove() {
	o.s.loans.end(o)
	o.s.lane.book(o)
	o.setDeleting(false)
	o.stopTimers()
	o.Gone, o.Visible, o.Owned, o.Runs = true, false, false, false
	if o.s.Objects[o.ID] == o {
		delete(o.s.Objects, o.ID)
		o.s.Zones.forget(o.ID)
	}
	o.untrack()
	o.ReindexZone()
	if o.Instance != nil {
		o.s.byType.remove(o.Instance.GoType(), o)
		clear(o.s.found)
		o.Instance.Detach()
	}
}

// ApplySets applies what others set. An AI is told of all stored fields, so that it has the present values. Handlers
// run only for fields whose keywords say so.
func (o *Object) ApplySets(m fields.Map, from Caller) {
	if f, inputs := fieldset.Lone(o.Class, m); f != nil && f.Keywords.Has(fields.Input) {
		o.s.loans.receiveStoredInput(o, f, inputs, from)
		return
	}

	for it := m.Iter(); it.Next(); {
		f := o.Class.Field(it.Number())
		if f == nil || !o.Runs || f.Keywords.Handlers().Any(o.Relation()) {
			o.UpdateField(it.Number(), it.Value(), from)
			continue
		}
		o.EachValue(fields.MapOf(fields.Pair{Number: f.Number, Value: it.Value()}), func(f *do.Field, value []byte) {
			o.ApplyRemote(f, value, repository.Snapshot)
		})
	}
}

// ApplyOwn applies the update of an own write. Fields with open writes get their value by the answer. Others belong to
// an object that has entered again since.
func (o *Object) ApplyOwn(m fields.Map) {
	o.EachValue(m, func(f *do.Field, value []byte) {
		if !o.Writes(f.Number) {
			o.ApplyRemote(f, value, repository.Snapshot)
		}
	})
}

// CompleteTarget runs the function that the game registered to complete new objects.
func (s *State) CompleteTarget(b *binding.Behaviour, in *binding.Instance) error {
	return s.guarded(func() error { return b.Complete(in) })
}
