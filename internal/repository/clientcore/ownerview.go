package clientcore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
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

// enterOwnerView applies the entry of an owned object to its owner view, which is made if the game has a type for it.
// The order is: required fields, OnGenerate, other fields (rule 156).
func (o *Object) enterOwnerView(e repository.Entry) {
	if o.ownerView == nil {
		o.ownerView = newOwnerView(o)
	}
	v := o.ownerView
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
	v.runLifeHandler(repository.Generate)
	o.c.Scheduler.Enqueue(loop.Runnable{Step: func() {
		if o.ownerView == v {
			v.applyFields(e, false)
		}
	}})
}

// newOwnerView returns nil if the game has no type for owners of the class.
func newOwnerView(o *Object) *ownerView {
	b := o.behaviourFor(do.SideOwner)
	if b == nil || b.Side() != do.SideOwner {
		return nil
	}
	in, err := b.New()
	if err != nil {
		o.c.Report(fmt.Errorf("repository: owner view of %s: %w", o, err))
		return nil
	}
	v := &ownerView{o: o, inst: in, behaviour: b}
	in.Attach(o.ID, o.Class, v)
	return v
}

// applyFields applies an entry's required fields, or the others.
func (v *ownerView) applyFields(e repository.Entry, required bool) {
	for _, f := range v.o.Class.Stored() {
		if f.Keywords.Has(fields.Required) == required {
			value, ok := e.Fields.Get(f.Number)
			if !ok {
				value = nil
			}
			v.apply(f, value, repository.Snapshot)
		}
	}
}

// apply sets a field, or unsets it if value is nil, and runs its On handler.
func (v *ownerView) apply(f *do.Field, value []byte, n repository.News) {
	c := v.o.c
	old, had := v.inst.Saved(f.Number)
	if !had {
		old = f.Initial()
	}
	old = slices.Clone(old)
	if value == nil {
		v.inst.Forget(f.Number)
	} else if _, _, err := v.inst.Apply(f.Number, value); err != nil {
		c.Report(fmt.Errorf("repository: apply %s of the owner view of %s: %w", f.Name, v.o, err))
		return
	}
	if n != repository.Snapshot && v.behaviour.HandlesEntries(f.Number) {
		h := &handler{object: v.o, ownerView: v, missed: n == repository.Earlier}
		h.what, h.task = repository.EntriesTask(v.behaviour, v.inst, f, old, value)
		c.spawn(h)
	}
	if n != repository.Snapshot && v.behaviour.Handles(f.Number) {
		c.spawn(&handler{object: v.o, ownerView: v, field: f, arg: old, missed: n == repository.Earlier})
	}
}

// hears reports whether the view has a handler for an event or a molecular. v may be nil.
func (v *ownerView) hears(f *do.Field) bool {
	return v != nil && f.Keywords.Audience().Any(fields.Owns) && v.behaviour.Handles(f.Number)
}

// end ends the view with the ownership. v may be nil.
func (v *ownerView) end(l repository.Life) {
	if v != nil {
		v.o.ownerView = nil
		v.runLifeHandler(l)
		v.inst.Detach()
	}
}

func (v *ownerView) runLifeHandler(l repository.Life) {
	v.o.c.spawn(&handler{what: l.String(), object: v.o, ownerView: v, task: l.Task(v.behaviour, v.inst), ofLife: true})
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
		v.o.CopyTo(v.inst)
	}
}

// FindOwner is the owner view of an object, nil if it is not owned here or has none.
func (c *Client) FindOwner(id do.ID) any {
	if o := c.Objects[id]; o != nil && o.ownerView != nil {
		return o.ownerView.inst.Target()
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
func (v *ownerView) Delete(*do.Object) error { return v.o.c.Delete(v.self()) }

// Move moves the object.
func (v *ownerView) Move(_ *do.Object, to do.Location) error { return v.o.c.Move(v.self(), to) }

// SendEvent sends an event of the object. A molecular is a set of values, and fails.
func (v *ownerView) SendEvent(_ *do.Object, f *do.Field, arg []byte, to do.Channel) error {
	if f.HasValue() {
		return fmt.Errorf("repository: send %s of the owner view of %s: %w", f, v.o.ID, ErrOwnerView)
	}
	return v.o.c.SendEvent(v.self(), f, arg, to)
}

// Call calls a field of the object.
func (v *ownerView) Call(ctx context.Context, _ *do.Object, f *do.Field, req []byte) ([]byte, error) {
	return v.o.c.Call(ctx, v.self(), f, req)
}
