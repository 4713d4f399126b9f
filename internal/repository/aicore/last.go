package aicore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Begin is called when an object that this AI ran has left the table. Its unsaved changes are collected after the handlers that were
// queued before, and ahead of OnDisable or OnDelete, so that a failure there does not undo them.
func (x *lastWrites) Begin(o *repository.Object) {
	if !o.RanAtEnd || o.Instance == nil {
		return
	}
	w := x.of(o.ID)
	w.handlers++
	w.o, w.written = o, nil
	if len(w.queue) == 0 {
		w.row, w.unconfirmed = o.RowVersion, o.Unconfirmed && o.RowVersion == 0
	}
	o.Instance.Attach(o.ID, nil, lastLink{x, o})
	x.a.Scheduler.Enqueue(repository.Runnable{Step: func() { x.Collect(o) }})
	if len(o.Pending) > 0 {
		x.awaitSaved(w, o)
	}
}

// awaitSaved waits for the answers to what was saved just before the object went. Its State keeps nothing of it, so what the database
// cannot take now is a last write, too. Where a handler waits for the answer, that decides what to do.
func (x *lastWrites) awaitSaved(w *objectWrites, o *repository.Object) {
	for _, r := range slices.Compact(slices.Clone(o.Unanswered)) {
		if r.Run != nil || r.Waited || slices.ContainsFunc(r.Ops, func(p repository.Op) bool {
			return p.Object != o || p.Kind != repository.OpSet && p.Kind != repository.OpUnset
		}) {
			continue
		}
		w.handlers++
		r.Done = append(r.Done, func(err error) {
			w.handlers--
			if mayPass(err) && !errors.Is(err, wire.CodeLinkLost) && !errors.Is(err, wire.CodeTimeout) {
				x.saveAgain(w, o, r.Ops)
			}
			x.sendNext(w)
		})
	}
}

// saveAgain queues what an object's State has refused, but for fields that were written since.
func (x *lastWrites) saveAgain(w *objectWrites, o *repository.Object, ops []repository.Op) {
	keep := func(n fields.Number) bool { return o.InDatabase(n) && !w.wrote(n) }
	for i := range ops {
		removed := slices.DeleteFunc(slices.Clone(ops[i].Numbers), func(n fields.Number) bool { return !keep(n) })
		x.write(o, ops[i].Fields.Filter(keep), removed)
	}
}

// wrote reports whether a last write has a field.
func (w *objectWrites) wrote(n fields.Number) bool {
	has := func(m fields.Map) bool { _, ok := m.Get(n); return ok }
	return has(w.written) || slices.ContainsFunc(w.queue, func(l lastWrite) bool { return has(l.set) || slices.Contains(l.remove, n) })
}

// End is called when the object's last handler has ended.
func (x *lastWrites) End(o *repository.Object) {
	if !o.RanAtEnd || o.Instance == nil {
		return
	}
	if o.HasTarget() {
		o.Instance.Detach()
	}
	o.LastHandlerDone = true
	if w := x.byID[o.ID]; w != nil {
		w.handlers--
		x.sendNext(w)
	}
}

// Collect queues the unsaved changes of the object's db fields. Values that their type refuses are reported and left out.
func (x *lastWrites) Collect(o *repository.Object) {
	if !o.ChangedAfterEnd(o.InDatabase) {
		return
	}
	var set []fields.Pair
	o.Instance.EachChanged(func(f *do.Field, value []byte, err error) {
		switch {
		case !o.InDatabase(f.Number):
		case err != nil:
			x.a.Report(fmt.Errorf("repository: last write of %s of %s: %w", f, o.ID, err))
		default:
			set = append(set, fields.Pair{Number: f.Number, Value: slices.Clone(value)})
		}
	})
	removed := slices.DeleteFunc(o.Instance.Removed(nil), func(n fields.Number) bool { return !o.InDatabase(n) })
	o.Instance.MarkSaved()
	if len(set)+len(removed) > 0 {
		x.write(o, fields.MapOf(set...), removed)
	}
}

// lastLink is the do.Link of an object that is gone, until its last handler has ended.
type lastLink struct {
	x *lastWrites
	o *repository.Object
}

// Save queues what is changed. In the object's own handler that happens when it returns nil.
func (l lastLink) Save(*do.Object) error {
	if err := l.x.a.CheckLoop("save", l.o.ID); err != nil {
		return err
	}
	var bad error
	l.o.Instance.EachChanged(func(f *do.Field, _ []byte, err error) {
		if err != nil && bad == nil {
			bad = fmt.Errorf("repository: save %s of %s: %w", f, l.o.ID, err)
		}
	})
	if bad != nil {
		return bad
	}
	if a, err := l.x.a.Scheduler.Handler(); err != nil || a.Object != l.o {
		l.x.Collect(l.o)
	}
	return nil
}

// Commit is Save, and waits until the database has it. It is a save point.
func (l lastLink) Commit(ctx context.Context, x *do.Object) error {
	err := l.Save(x)
	if err == nil {
		err = l.x.a.SavePoint("commit " + l.o.ID.String())
	}
	if err == nil {
		err = l.x.Commit(ctx, l.o)
	}
	return err
}

func (l lastLink) gone(verb string) error {
	return fmt.Errorf("repository: %s %s: %w: it is gone", verb, l.o.ID, repository.ErrNoObject)
}

// Delete fails: the object is gone.
func (l lastLink) Delete(*do.Object) error { return l.gone("delete") }

// Move fails: the object is gone.
func (l lastLink) Move(*do.Object, do.Location) error { return l.gone("move") }

// SendEvent fails: the object is gone.
func (l lastLink) SendEvent(_ *do.Object, f *do.Field, _ []byte, _ do.Channel) error {
	return l.gone("send " + f.Name + " of")
}

// Call fails: the object is gone.
func (l lastLink) Call(_ context.Context, _ *do.Object, f *do.Field, _ []byte) ([]byte, error) {
	return nil, l.gone("call " + f.Name + " of")
}
