package aicore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// An AI's unsaved changes of db fields are written when their object goes, so that a game need not save before
// OnDisable or OnDelete (K6, K7). Until the last of these handlers has ended, the Go object can still be saved and
// committed, and nothing else.

// gatherLast writes what the handler changed on an object that is gone. It fails where nobody would write that: the AI
// did not run the object, its last handler has ended, so that the next life may have begun, or the handler answers a
// call, whose caller was told that the object is gone.
func (a *Handler) gatherLast(o *Object) error {
	all := func(fields.Number) bool { return true }
	writes := o.RanAtEnd
	late := a.Call != nil || o.LastHandlerDone
	lastHandler := a.Object == o && a.deadline != 0
	switch {
	case a.Call != nil && o.ChangedAfterEnd(all),
		!writes && !lastHandler && o.ChangedAfterEnd(all),
		writes && late && o.ChangedAfterEnd(o.InDatabase):
		return o.errChangedAfterEnd()
	case writes && !late && a.deadline != 0:
		a.stageLastWrite(o)
	case writes && !late:
		a.s.lastWrites.Take(o)()
	case lastHandler && a.What == repository.Disable.String() && o.wentToAnotherAI():
		return a.refuseAfterHandover(o)
	case lastHandler:
		a.stageLastWrite(o)
	}
	return nil
}

// errChangedAfterEnd is the error of a handler that has changed an object which is gone.
func (o *Object) errChangedAfterEnd() error {
	return fmt.Errorf("repository: save %s %s: %w: it is gone, and only a message reaches its row",
		o.Class.Name(), o.ID, repository.ErrNoObject)
}

// refuseAfterHandover fails an OnDisable that has changed a db field of an object which another AI runs by now. Nobody
// would write that change, so the others would double or lose what it has moved. The refusal lasts to the end of the
// handler, which may ignore the error of a wait.
func (a *Handler) refuseAfterHandover(o *Object) error {
	changed := o.changedInDatabase()
	if changed == nil {
		return nil
	}

	return a.Abort(fmt.Errorf("OnDisable has changed %s, but another process runs the object now, so all its changes "+
		"are undone: make them in OnBeforeLeave", changed))
}

// The row of an object that is gone is written by itself, so a crash could keep that write without the others of the
// same handler. A last handler may therefore change that row, or other stored things, but not both.

// lastChanges is what a last handler has stored so far. Each text completes "the handler has".
type lastChanges struct {
	object *Object // that is gone, and whose row the handler has changed; nil: none
	own    string  // that change

	other   string // a change of something else that a wait has applied, or may have
	sending string // such a change in the transaction that is on its way
}

// stageLastWrite keeps the changes of an object that is gone among the ops, until the transaction is complete. If this
// process has not run the object, nothing will be written. The other changes must not be stored without them, either.
func (a *Handler) stageLastWrite(o *Object) {
	f := o.changedInDatabase()
	if f == nil {
		return
	}

	write := func() {}
	if o.RanAtEnd {
		write = a.s.lastWrites.Take(o)
	}
	a.ops = append(a.ops, Op{Kind: OpSend, Object: o, Old: []repository.OldValue{{Field: f}}, Send: write})
}

func (p Op) isLastWrite() bool { return p.Kind == OpSend && p.Object != nil }

// takeLastWrites removes the staged writes from the transaction of a last handler. It fails the handler if that has
// stored something else, too.
func (a *Handler) takeLastWrites() (writes []Op, err error) {
	if a.deadline == 0 {
		return nil, nil
	}

	changes := a.last
	changes.sending = ""
	for _, p := range a.ops {
		switch {
		case !p.isLastWrite():
			changes.sending = cmp.Or(changes.sending, p.databaseChange())
		case changes.object == nil || changes.object == p.Object:
			changes.object, changes.own = p.Object, "changed "+p.Old[0].Field.String()
			writes = append(writes, p)
		default:
			changes.sending = "changed " + p.Old[0].Field.String()
		}
	}
	if other := cmp.Or(changes.other, changes.sending); changes.object != nil && other != "" {
		return nil, a.refuseSplit(changes.own, other)
	}

	a.last = changes
	a.ops = slices.DeleteFunc(a.ops, Op.isLastWrite)
	return writes, nil
}

// startAfterLastWrite lets the starts of a last handler begin when the database has its change of the object's row.
// They may deliver what the object has paid, and a crash must not keep only that.
func (a *Handler) startAfterLastWrite() {
	s, held := a.s, a.starts
	held.variables = nil // other handlers may change them meanwhile
	a.starts = starts{cleared: held.cleared + 1}

	s.lastWrites.WhenWritten(a.last.object, func(err error) {
		if err != nil {
			err = loop.OutcomeUnknown(err) // so they may still clean up
		}
		held.end(s, err)
	})
}

// databaseChange completes "the handler has" for an op that changes anything in the database. Otherwise it is empty.
func (p *Op) databaseChange() string {
	switch {
	case p.stores():
		return p.storedChange()
	case p.Kind == OpMove && p.Object.Class.Traits().Persistent:
		return "moved a persistent " + p.Object.Class.Name()
	}

	for _, old := range p.Old {
		if p.Object.InDatabase(old.Field.Number) {
			return "changed " + old.Field.String()
		}
	}
	return ""
}

// ChangeBy completes "the handler has" for a request of a last handler that writes another row than that of its object.
// Otherwise it is empty.
func (a *Handler) ChangeBy(request wire.Body) string {
	switch request.(type) {
	case *wire.DBCreate, *wire.DBSet, *wire.DBDelete, *wire.DeleteDisk, *wire.DeleteFields:
		if id := request.Facts().DO; a.deadline != 0 && id != a.Object.ID {
			return "written the row of " + id.String()
		}
	}
	return ""
}

// MayRequest is called before any request of a handler.
func (a *Handler) MayRequest(request wire.Body) error { return a.MayStore(a.ChangeBy(request)) }

// MayStore is called before a request. change completes "the handler has", and is empty unless the request writes rows.
func (a *Handler) MayStore(change string) error {
	if a.last.object != nil && change != "" {
		return a.refuseSplit(a.last.own, change)
	}
	return nil
}

// NoteStored is called when such a request has been applied, or may have been.
func (a *Handler) NoteStored(change string) { a.last.other = cmp.Or(a.last.other, change) }

// leaveHookCure ends the errors of last handlers that change more than one thing in the database.
const leaveHookCure = "Make these changes in OnBeforeLeave, which is one transaction with the leaving, or in the " +
	"handler that deletes the object: " + manual + "leaving.md"

func (a *Handler) refuseSplit(own, other string) error {
	undone := "all its changes are undone"
	if a.last.object != nil || a.last.other != "" {
		undone = "its changes since its last wait are undone"
	}

	return a.Abort(Mistake("%s has %s of an object that has left memory, and has also %s. A crash could keep one "+
		"without the other, so %s. %s", a.handlerName(), own, other, undone, leaveHookCure))
}

// changedInDatabase returns a changed db field of an object that is gone, or nil.
func (o *Object) changedInDatabase() (changed *do.Field) {
	o.ChangedAfterEnd(func(n fields.Number) bool {
		if changed == nil && o.InDatabase(n) {
			changed = o.Class.Field(n)
		}
		return changed != nil
	})
	return changed
}

// CommitLast waits until the database has what the handler changed on an object that is gone. It is for a handler that
// commits, or of whose end somebody hears, since a last write may be refused. An object without a row has nothing to
// write.
func (a *Handler) CommitLast() error {
	for o := range a.involved() {
		if !o.Gone {
			continue
		}
		if err := a.s.lastWrites.Commit(a.routine.Context(), o); err != nil && !errors.Is(err, wire.CodeNoObject) {
			return err
		}
	}
	return nil
}

// checkWhole refuses what could only be done in part: what changes on an object that is gone is written by itself, so
// nothing else may change with it. Last handlers have the milder rule of takeLastWrites.
func (a *Handler) checkWhole() error {
	isGone := func(o *Object) bool { return o.Gone }
	usesGone := (a.Object != nil && a.Object.Gone) || slices.ContainsFunc(a.used, isGone)
	if a.deadline != 0 || !usesGone {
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

	return fmt.Errorf("repository: save %s with other changes: %w: it is gone", gone.ID, repository.ErrNoObject)
}

// HasTarget reports whether the Go object of a record that is gone is still that record's. The game may have created it
// again.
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
