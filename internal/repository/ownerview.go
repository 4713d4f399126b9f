package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/loop"
)

// ErrOwnerView is wrapped by errors about what an owner view cannot do: fields are set on the object itself.
var ErrOwnerView = errors.New("an owner view is read-only")

// ownerView is a second Go object of an owned object, for a type that the game registered for do.SideOwner. It has what the owner
// is told (rule 158). It is the binding.Link of that Go object: what the game sends or calls through it leaves as the
// object's.
type ownerView struct {
	o         *Object
	inst      *binding.Instance
	behaviour *binding.Behaviour
	generated bool
}

// EnterOwnerView applies the entry of an owned object to its owner view, which is made if the game has a type for it. The order is:
// required fields, OnGenerate, other fields (rule 156).
func (o *Object) EnterOwnerView(e Entry) {
	if o.OwnerView == nil {
		o.OwnerView = newOwnerView(o)
	}
	v := o.OwnerView
	if v == nil {
		return
	}
	v.update()
	v.applyFields(e, true)
	if v.generated {
		v.applyFields(e, false)
		return
	}
	v.generated = true
	v.runLifeHandler(Generate)
	o.s.Scheduler.Enqueue(loop.Runnable{Step: func() {
		if o.OwnerView == v {
			v.applyFields(e, false)
		}
	}})
}

// newOwnerView returns nil if the game has no type for owners of the class.
func newOwnerView(o *Object) *ownerView {
	if o.s.Config.Registry == nil {
		return nil
	}
	b := binding.BehaviourFor(o.s.Config.Registry, o.Class.Name(), do.SideOwner)
	if b == nil || b.Side() != do.SideOwner {
		return nil
	}
	in, err := o.s.newInstance(b)
	if err != nil {
		o.s.Report(fmt.Errorf("repository: owner view of %s: %w", o, err))
		return nil
	}
	v := &ownerView{o: o, inst: in, behaviour: b}
	in.Attach(o.ID, o.Class, v)
	return v
}

// ApplyFields applies an entry's required fields, or the others.
func (v *ownerView) applyFields(e Entry, required bool) {
	for _, f := range v.o.Class.Stored() {
		if f.Keywords.Has(fields.Required) == required {
			value, ok := e.Fields.Get(f.Number)
			if !ok {
				value = nil
			}
			v.apply(f, value, Snapshot)
		}
	}
}

// apply sets a field, or unsets it if value is nil, and runs its On handler.
func (v *ownerView) apply(f *do.Field, value []byte, n news) {
	s := v.o.s
	old, had := v.inst.Saved(f.Number)
	if !had {
		old = f.Initial()
	}
	old = slices.Clone(old)
	if value == nil {
		v.inst.Forget(f.Number)
	} else if _, _, err := v.inst.Apply(f.Number, value); err != nil {
		s.Report(fmt.Errorf("repository: apply %s of the owner view of %s: %w", f.Name, v.o, err))
		return
	}
	if n != Snapshot && v.behaviour.HandlesEntries(f.Number) {
		a := v.o.entriesHandler(v.behaviour, v.inst, f, old, value, n)
		a.OwnerView = v
		s.Spawn(a)
	}
	if n != Snapshot && v.behaviour.Handles(f.Number) {
		s.Spawn(&Handler{Object: v.o, OwnerView: v, Field: f, Arg: old, missed: n == missed})
	}
}

// End ends the view with the ownership. v may be nil.
func (v *ownerView) End(l Life) {
	if v != nil {
		v.o.OwnerView = nil
		v.runLifeHandler(l)
		v.inst.Detach()
	}
}

func (v *ownerView) runLifeHandler(l Life) {
	run := [...]func(context.Context, *binding.Instance) error{
		Generate: v.behaviour.Generate, Disable: v.behaviour.Disable, Delete: v.behaviour.Delete,
	}[l]
	v.o.s.Spawn(&Handler{
		What: lifeNames[l], Object: v.o, OwnerView: v,
		Task: func(ctx context.Context) error { return run(ctx, v.inst) },
	})
}

// checkUnchanged is the error of a handler that set fields of an owner view, which are never sent.
func (v *ownerView) checkUnchanged() error {
	changed := v.inst.Removed(nil)
	v.inst.EachChanged(func(f *do.Field, _ []byte, _ error) { changed = append(changed, f.Number) })
	if len(changed) == 0 {
		return nil
	}
	return fmt.Errorf("repository: save %s of the owner view of %s: %w", v.inst.Object().Class().Field(changed[0]), v.inst.Object().ID(), ErrOwnerView)
}

// update updates location, owner and version in the Go object. v may be nil.
func (v *ownerView) update() {
	if v != nil {
		v.inst.SetLocation(v.o.At)
		v.inst.SetOwner(v.o.Owner)
		v.inst.SetVersion(v.o.Version)
	}
}

// FindOwner is the owner view of an object, nil if it is not owned here or has none.
func (s *State) FindOwner(id do.ID) any {
	if o := s.Objects[id]; o != nil && o.OwnerView != nil {
		return o.OwnerView.inst.Target()
	}
	return nil
}

func (v *ownerView) self() *do.Object { return v.o.Instance.Object() }

// Save fails: an owner view has no values of its own.
func (v *ownerView) Save(*do.Object) error {
	return fmt.Errorf("repository: save the owner view of %s: %w", v.o.ID, ErrOwnerView)
}

// Commit fails like Save.
func (v *ownerView) Commit(_ context.Context, x *do.Object) error { return v.Save(x) }

// Delete deletes the object.
func (v *ownerView) Delete(*do.Object) error { return v.o.s.Delete(v.self()) }

// Move moves the object.
func (v *ownerView) Move(_ *do.Object, to do.Location) error { return v.o.s.Move(v.self(), to) }

// SendEvent sends an event of the object. A molecular is a set of values, and fails.
func (v *ownerView) SendEvent(_ *do.Object, f *do.Field, arg []byte, to do.Channel) error {
	if f.HasValue() {
		return fmt.Errorf("repository: send %s of the owner view of %s: %w", f, v.o.ID, ErrOwnerView)
	}
	return v.o.s.SendEvent(v.self(), f, arg, to)
}

// Call calls a field of the object.
func (v *ownerView) Call(ctx context.Context, _ *do.Object, f *do.Field, req []byte) ([]byte, error) {
	return v.o.s.Call(ctx, v.self(), f, req)
}
