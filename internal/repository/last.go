package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// An AI's unsaved changes of db fields are written when their object goes, so that a game need not save before OnDisable or OnDelete
// (K6, K7). Until the last of these handlers has ended, the Go object can still be saved and committed, and nothing else.

// lastTime is how long OnDisable and OnDelete may wait for other things.
const lastTime = 5 * time.Second

// begin is called when an object that this AI ran has left the table. Its unsaved changes are collected after the handlers that were
// queued before, and ahead of OnDisable or OnDelete, so that a failure there does not undo them.
func (x *lastWrites) begin(o *object) {
	if x == nil || !o.ranAtEnd || o.inst == nil {
		return
	}
	w := x.of(o.id)
	w.handlers++
	w.o, w.written = o, nil
	if len(w.queue) == 0 {
		w.row, w.unconfirmed = o.rowVersion, o.unconfirmed && o.rowVersion == 0
	}
	o.inst.Attach(o.id, nil, lastLink{x, o})
	x.a.sched.enqueue(runnable{step: func() { x.collect(o) }})
	if len(o.pending) > 0 {
		x.awaitSaved(w, o)
	}
}

// awaitSaved waits for the answers to what was saved just before the object went. Its State keeps nothing of it, so what the database
// cannot take now is a last write, too. Where a handler waits for the answer, that decides what to do.
func (x *lastWrites) awaitSaved(w *objectWrites, o *object) {
	for _, r := range slices.Compact(slices.Clone(o.unanswered)) {
		if r.run != nil || r.waited || slices.ContainsFunc(r.ops, func(p op) bool { return p.o != o || p.kind != opSet && p.kind != opUnset }) {
			continue
		}
		w.handlers++
		r.done = append(r.done, func(err error) {
			w.handlers--
			if mayPass(err) && !errors.Is(err, wire.CodeLinkLost) && !errors.Is(err, wire.CodeTimeout) {
				x.saveAgain(w, o, r.ops)
			}
			x.sendNext(w)
		})
	}
}

// saveAgain queues what an object's State has refused, but for fields that were written since.
func (x *lastWrites) saveAgain(w *objectWrites, o *object, ops []op) {
	keep := func(n fields.Number) bool { return o.inDatabase(n) && !w.wrote(n) }
	for i := range ops {
		removed := slices.DeleteFunc(slices.Clone(ops[i].numbers), func(n fields.Number) bool { return !keep(n) })
		x.write(o, ops[i].fields.Filter(keep), removed)
	}
}

// wrote reports whether a last write has a field.
func (w *objectWrites) wrote(n fields.Number) bool {
	has := func(m fields.Map) bool { _, ok := m.Get(n); return ok }
	return has(w.written) || slices.ContainsFunc(w.queue, func(l lastWrite) bool { return has(l.set) || slices.Contains(l.remove, n) })
}

// end is called when the object's last handler has ended.
func (x *lastWrites) end(o *object) {
	if x == nil || !o.ranAtEnd || o.inst == nil {
		return
	}
	if o.hasTarget() {
		o.inst.Detach()
	}
	o.lastHandlerDone = true
	if w := x.byID[o.id]; w != nil {
		w.handlers--
		x.sendNext(w)
	}
}

// collect queues the unsaved changes of the object's db fields. Values that their type refuses are reported and left out.
func (x *lastWrites) collect(o *object) {
	if !o.changedAfterEnd(o.inDatabase) {
		return
	}
	var set []fields.Pair
	o.inst.EachChanged(func(f *do.Field, value []byte, err error) {
		switch {
		case !o.inDatabase(f.Number):
		case err != nil:
			x.a.report(fmt.Errorf("repository: last write of %s of %s: %w", f, o.id, err))
		default:
			set = append(set, fields.Pair{Number: f.Number, Value: slices.Clone(value)})
		}
	})
	removed := slices.DeleteFunc(o.inst.Removed(nil), func(n fields.Number) bool { return !o.inDatabase(n) })
	o.inst.MarkSaved()
	if len(set)+len(removed) > 0 {
		x.write(o, fields.MapOf(set...), removed)
	}
}

// gatherLast writes what the handler changed on an object that is gone. It fails where nobody would write that: the AI did not run the
// object, its last handler has ended, so that the next life may have begun, or the handler answers a call, whose caller was told that
// the object is gone.
func (a *activity) gatherLast(o *object) error {
	all := func(fields.Number) bool { return true }
	writes := a.s.last != nil && o.ranAtEnd
	late := a.call != nil || o.lastHandlerDone
	lastHandler := a.o == o && a.deadline != 0
	switch {
	case a.call != nil && o.changedAfterEnd(all),
		!writes && !lastHandler && o.changedAfterEnd(all),
		writes && late && o.changedAfterEnd(o.inDatabase):
		return fmt.Errorf("repository: save %s: %w: it is gone", o.id, ErrNoObject)
	case writes && !late:
		a.s.last.collect(o)
	}
	return nil
}

// commitLast waits until the database has what the handler changed on an object that is gone: somebody hears how the handler ended, and a
// last write may be refused. An object without a row has nothing to write.
func (a *activity) commitLast() error {
	for o := range a.involved() {
		if !o.gone || a.s.last == nil {
			continue
		}
		if err := a.s.last.commit(handlerContext{a}, o); err != nil && !errors.Is(err, wire.CodeNoObject) {
			return err
		}
	}
	return nil
}

// checkWhole refuses what could only be done in part: what changes on an object that is gone is written by itself, so nothing else may
// change with it. Last handlers may do so all the same, since they have no later chance.
func (a *activity) checkWhole() error {
	isGone := func(o *object) bool { return o.gone }
	if a.deadline != 0 || (a.o == nil || !a.o.gone) && !slices.ContainsFunc(a.used, isGone) {
		return nil
	}
	var gone *object
	changes := len(a.ops)
	for o := range a.involved() {
		switch {
		case o.gone && o.changedAfterEnd(o.inDatabase):
			gone = o
			changes++
		case !o.gone && o.changedField() != nil:
			changes++
		}
	}
	if gone == nil || changes < 2 {
		return nil
	}
	return fmt.Errorf("repository: save %s with other changes: %w: it is gone", gone.id, ErrNoObject)
}

// hasTarget reports whether the Go object of a record that is gone is still that record's. It may have come back from the cache for the
// next one.
func (o *object) hasTarget() bool {
	next := o.s.objects[o.id]
	return next == nil || next.inst != o.inst
}

// changedAfterEnd reports whether one of some fields is changed on an object that is gone.
func (o *object) changedAfterEnd(of func(fields.Number) bool) (changed bool) {
	if o.inst == nil || !o.hasTarget() {
		return false
	}
	o.inst.EachChanged(func(f *do.Field, _ []byte, _ error) { changed = changed || of(f.Number) })
	return changed || slices.ContainsFunc(o.inst.Removed(nil), of)
}

func (o *object) inDatabase(n fields.Number) bool {
	f := o.class.Field(n)
	return f != nil && f.Keywords.Has(fields.DB)
}

// lastLink is the do.Link of an object that is gone, until its last handler has ended.
type lastLink struct {
	x *lastWrites
	o *object
}

// Save queues what is changed. In the object's own handler that happens when it returns nil.
func (l lastLink) Save(*do.Object) error {
	if err := l.x.a.onLoop("save", l.o.id); err != nil {
		return err
	}
	var bad error
	l.o.inst.EachChanged(func(f *do.Field, _ []byte, err error) {
		if err != nil && bad == nil {
			bad = fmt.Errorf("repository: save %s of %s: %w", f, l.o.id, err)
		}
	})
	if bad != nil {
		return bad
	}
	if a, err := l.x.a.sched.handler(); err != nil || a.o != l.o {
		l.x.collect(l.o)
	}
	return nil
}

// Commit is Save, and waits until the database has it. It is a save point.
func (l lastLink) Commit(ctx context.Context, x *do.Object) error {
	err := l.Save(x)
	if err == nil {
		err = l.x.a.savePoint("commit " + l.o.id.String())
	}
	if err == nil {
		err = l.x.commit(ctx, l.o)
	}
	return err
}

func (l lastLink) gone(verb string) error {
	return fmt.Errorf("repository: %s %s: %w: it is gone", verb, l.o.id, ErrNoObject)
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
