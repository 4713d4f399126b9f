package clientcore

import (
	"bytes"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
)

// applyEntry applies an entry of an object that is here already.
func (o *Object) applyEntry(e repository.Entry) {
	e.Again = e.Again && o.generated
	o.EachEntryValue(e, func(f *do.Field) bool { return !o.Serials.Has(f.Number) }, o.applyRemote)
}

// updateField applies a value or an event that somebody else has sent.
func (o *Object) updateField(n fields.Number, value []byte) {
	f := o.Class.Field(n)
	switch {
	case f == nil:
	case f.Kind == do.FieldMolecular:
		o.updateMolecular(f, value, func(*do.Field) bool { return true })
	case f.Kind == do.FieldEvent:
		o.event(f, value)
	case f.Slot >= 0:
		o.applyRemote(f, value, repository.Live)
	}
}

// updateMolecular applies the wanted parts of a molecular, all of them before a handler runs. It reports whether there
// were any.
func (o *Object) updateMolecular(f *do.Field, value []byte, want func(part *do.Field) bool) (news bool) {
	if err := f.CheckForm(value); err != nil {
		o.c.Report(fmt.Errorf("repository: update %s of %s: %w", f, o.ID, err))
		return false
	}

	_ = f.Split(value, func(part *do.Field, v []byte) {
		if want(part) {
			news = true
			o.updateField(part.Number, v)
		}
	})
	if news && o.Handles(f.Number) {
		o.runHandler(&handler{object: o, field: f, arg: bytes.Clone(value)})
	}
	if news && o.ownerView.hears(f) {
		o.c.spawn(&handler{object: o, ownerView: o.ownerView, field: f, arg: bytes.Clone(value)})
	}
	return news
}

// event runs the handlers of an event.
func (o *Object) event(f *do.Field, arg []byte) {
	o.tell(repository.Happened, f, nil, arg)
	seen, owned := o.Handles(f.Number), o.ownerView.hears(f)
	if !seen && !owned {
		return
	}
	if err := f.CheckForm(arg); err != nil {
		o.c.Report(fmt.Errorf("repository: event %s of %s: %w", f, o.ID, err))
		return
	}

	if seen {
		o.runHandler(o.changeHandler(f, arg, repository.Live))
	}
	if owned {
		o.c.spawn(&handler{object: o, ownerView: o.ownerView, field: f, arg: bytes.Clone(arg)})
	}
}

// applyRemote applies a value that somebody else set, or that an entry has. While own writes of the field are open, it
// only becomes the confirmed value.
func (o *Object) applyRemote(f *do.Field, value []byte, n repository.News) {
	if fields.IsNil(value) {
		value = nil
	}
	if p := o.Pending.Field(f.Number); p != nil {
		p.SetByOthers(value, o.Version)
		return
	}
	o.apply(f, value, n)
}

// apply sets a field, or unsets it if value is nil, and runs its On handlers.
func (o *Object) apply(f *do.Field, value []byte, n repository.News) {
	old := o.Values[f.Slot]
	if n != repository.Snapshot && o.Behaviour != nil {
		o.runFieldHandlers(f, old, value, n)
	}
	if o.ownerView != nil && f.Keywords.Audience().Any(fields.Owns) {
		o.ownerView.apply(f, value, n)
	}
	if repository.Equal(old, value) {
		return
	}

	if n != repository.Snapshot {
		o.tell(repository.Changed, f, old, value)
	}
	o.store(f, value)
}

// runFieldHandlers queues the On methods of the Go object for a change of a field. That of an input field is the AI's.
func (o *Object) runFieldHandlers(f *do.Field, old, value []byte, n repository.News) {
	if o.Behaviour.HandlesEntries(f.Number) {
		h := &handler{object: o, missed: n == repository.Earlier}
		h.what, h.task = repository.EntriesTask(o.Behaviour, o.Instance, f, old, value)
		o.runHandler(h)
	}
	if f.Keywords.Has(fields.Input) || !o.Behaviour.Handles(f.Number) {
		return
	}

	if old == nil {
		old = f.Initial()
	}
	o.runHandler(o.changeHandler(f, old, n))
}

// store sets a field, or unsets it if value is nil, without running a handler.
func (o *Object) store(f *do.Field, value []byte) {
	o.touchMirror()
	o.c.Report(o.Put(f, value))
}

// eachValue is EachValueOf, and reports its error.
func (o *Object) eachValue(m fields.Map, fn func(f *do.Field, value []byte)) {
	o.c.Report(o.EachValueOf(m, fn))
}

// setLocation applies a location that the server has told.
func (o *Object) setLocation(to do.Location) {
	if o.moves > 0 {
		o.confirmedAt = to
	} else if o.At != to {
		o.At = to
		o.updateTarget()
	}
}

// updateTarget updates location, owner and version in the Go objects.
func (o *Object) updateTarget() {
	o.touchMirror()
	o.CopyTo(o.Instance)
	o.ownerView.update()
}
