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

// LastTime is how long OnDisable and OnDelete may wait for other things.
const LastTime = 5 * time.Second

// lastWriter writes the changes of objects that an AI ran and that are gone.
type lastWriter interface {
	Begin(o *Object)                             // o has left the table
	Collect(o *Object)                           // queues its unsaved changes
	Commit(ctx context.Context, o *Object) error // waits until the database has them
	End(o *Object)                               // its last handler has ended
}

// gatherLast writes what the handler changed on an object that is gone. It fails where nobody would write that: the AI did not run the
// object, its last handler has ended, so that the next life may have begun, or the handler answers a call, whose caller was told that
// the object is gone.
func (a *Activity) gatherLast(o *Object) error {
	all := func(fields.Number) bool { return true }
	writes := a.s.LastWriter != nil && o.RanAtEnd
	late := a.Call != nil || o.LastHandlerDone
	lastHandler := a.Object == o && a.deadline != 0
	switch {
	case a.Call != nil && o.ChangedAfterEnd(all),
		!writes && !lastHandler && o.ChangedAfterEnd(all),
		writes && late && o.ChangedAfterEnd(o.InDatabase):
		return fmt.Errorf("repository: save %s: %w: it is gone", o.ID, ErrNoObject)
	case writes && !late:
		a.s.LastWriter.Collect(o)
	}
	return nil
}

// commitLast waits until the database has what the handler changed on an object that is gone: somebody hears how the handler ended, and a
// last write may be refused. An object without a row has nothing to write.
func (a *Activity) commitLast() error {
	for o := range a.involved() {
		if !o.Gone || a.s.LastWriter == nil {
			continue
		}
		if err := a.s.LastWriter.Commit(handlerContext{a}, o); err != nil && !errors.Is(err, wire.CodeNoObject) {
			return err
		}
	}
	return nil
}

// checkWhole refuses what could only be done in part: what changes on an object that is gone is written by itself, so nothing else may
// change with it. Last handlers may do so all the same, since they have no later chance, unless they insert or remove rows.
func (a *Activity) checkWhole() error {
	isGone := func(o *Object) bool { return o.Gone }
	if a.deadline != 0 && !slices.ContainsFunc(a.ops, Op.isRow) || (a.Object == nil || !a.Object.Gone) && !slices.ContainsFunc(a.used, isGone) {
		return nil
	}
	var gone *Object
	changes := len(a.ops)
	for o := range a.involved() {
		switch {
		case o.Gone && o.ChangedAfterEnd(o.InDatabase):
			gone = o
			changes++
		case !o.Gone && o.changedField() != nil:
			changes++
		}
	}
	if gone == nil || changes < 2 {
		return nil
	}
	return fmt.Errorf("repository: save %s with other changes: %w: it is gone", gone.ID, ErrNoObject)
}

// HasTarget reports whether the Go object of a record that is gone is still that record's. It may have come back from the cache for the
// next one.
func (o *Object) HasTarget() bool {
	next := o.s.Objects[o.ID]
	return next == nil || next.Instance != o.Instance
}

// ChangedAfterEnd reports whether one of some fields is changed on an object that is gone.
func (o *Object) ChangedAfterEnd(of func(fields.Number) bool) (changed bool) {
	if o.Instance == nil || !o.HasTarget() {
		return false
	}
	o.Instance.EachChanged(func(f *do.Field, _ []byte, _ error) { changed = changed || of(f.Number) })
	return changed || slices.ContainsFunc(o.Instance.Removed(nil), of)
}

func (o *Object) InDatabase(n fields.Number) bool {
	f := o.Class.Field(n)
	return f != nil && f.Keywords.Has(fields.DB)
}
