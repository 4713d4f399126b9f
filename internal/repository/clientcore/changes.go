package clientcore

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
)

// opKind says what an op does.
type opKind uint8

const (
	opSet   opKind = iota // state fields, or a molecular of them
	opEvent               // an event
	opMove                // another location
)

// op is one effect of a handler. It owns all its bytes.
type op struct {
	kind     opKind
	object   *Object
	fields   fields.Map            // opSet, opEvent
	old      []repository.OldValue // opSet: the values before, of stored fields
	from, to do.Location           // opMove

	needsAnswer bool // opSet: even latest values go on the stream, where the agent answers each set
}

// setOf makes the values of a set the saved ones of the record, and returns its op. The Go object has them already.
func (o *Object) setOf(m fields.Map) op {
	p := op{kind: opSet, object: o, fields: m}
	o.eachValue(m, func(f *do.Field, value []byte) {
		if f.Slot >= 0 {
			p.old = o.SaveField(p.old, f, value)
		}
	})
	return p
}

// moveTo moves the object on this side, and returns the op for that.
func (o *Object) moveTo(to do.Location) op {
	p := op{kind: opMove, object: o, from: o.At, to: to}
	o.At = to
	o.updateTarget()
	return p
}

// undo reverts an op that has not been sent.
func (p *op) undo() {
	for _, old := range slices.Backward(p.old) {
		p.object.store(old.Field, old.Value)
	}
	if p.kind == opMove {
		p.object.moveTo(p.from)
	}
}

// takeChanges appends an op with what changed on the object since its last save, and marks that as saved. If a value is
// refused, nothing is taken. The refused field gets its saved value again, so that it does not block later saves; the
// others stay changed.
func (o *Object) takeChanges(ops []op) ([]op, error) {
	if o.Instance == nil || o.Gone {
		return ops, nil
	}

	b := &o.c.builder
	if _, err := o.EncodeChanges(b); err != nil {
		return ops, err
	}
	removed := o.Instance.Removed(nil)
	if b.Len() == 0 && len(removed) == 0 {
		return ops, nil
	}
	if err := o.checkAllowed(b.Map(), removed); err != nil {
		return ops, err
	}

	p := o.setOf(slices.Clone(b.Map()))
	o.markSaved(p.fields)
	return append(ops, p), nil
}

// checkAllowed checks that the client may set everything that changed. A field that it may not set gets its saved value
// again.
func (o *Object) checkAllowed(m fields.Map, removed []fields.Number) error {
	for it := m.Iter(); it.Next(); {
		if err := o.CheckKnown(it.Number()); err != nil {
			return err
		}
		if f := o.Class.Field(it.Number()); !o.MaySet(f) {
			o.Instance.UndoField(f.Number)
			return fmt.Errorf("repository: save %s of %s: %w", f, o.ID, repository.ErrDenied)
		}
	}
	if len(removed) == 0 {
		return nil
	}

	for _, n := range removed {
		o.Instance.UndoField(n)
	}
	return fmt.Errorf("repository: unset field %s of %s: %w", removed[0], o.ID, repository.ErrDenied)
}

// markSaved tells the Go object that all its changes, which are in m, are saved.
func (o *Object) markSaved(m fields.Map) {
	for f, value := range fieldset.Entries(o.Class, m) {
		if f.Kind != do.FieldState || !f.Stored() {
			o.Instance.MarkSaved() // which compares all fields again
			return
		}
		o.Instance.MarkSavedAs(f.Number, value)
	}
}

// hasChanges reports whether the game has changed the Go object since its last save.
func (o *Object) hasChanges() (changed bool) {
	if o.Instance == nil {
		return false
	}
	o.Instance.EachChanged(func(*do.Field, []byte, error) { changed = true })
	return changed || len(o.Instance.Removed(nil)) > 0
}

// use adds the object to those of the running handler.
func (o *Object) use() {
	if h := o.c.running(); h != nil && !o.UberDOG {
		h.involve(o)
	}
}

// involve adds an object to those that are compared when the handler ends or waits.
func (h *handler) involve(o *Object) {
	if !h.uses(o) {
		o.usedBy = h.routine.Number
		h.used = append(h.used, o)
	}
}

// uses reports whether an object is among those of the running handler.
func (h *handler) uses(o *Object) bool { return o == h.object || o.usedBy == h.routine.Number }

// involved yields the objects that the handler has used.
func (h *handler) involved(yield func(*Object) bool) {
	if h.object != nil && !yield(h.object) {
		return
	}
	for _, o := range h.used {
		if !yield(o) {
			return
		}
	}
}

// addOps adds ops of an object to the running handler, or sends them if there is none.
func (o *Object) addOps(ops []op) {
	if len(ops) == 0 || o.c.Scheduler.Closed.Load() {
		return
	}

	h := o.c.running()
	if h == nil {
		o.c.emit(ops)
		return
	}
	h.ops = append(h.ops, ops...)
	h.involve(o)
}

// gather appends what changed on the objects that the handler used to its ops.
func (h *handler) gather() (err error) {
	if h.task != nil {
		h.c.untracked.addChangedTo(h)
	}
	if h.ownerView != nil {
		if err := h.ownerView.checkUnchanged(); err != nil {
			return err
		}
	}

	for o := range h.involved {
		if o.Gone && h.losesChangesOf(o) {
			return fmt.Errorf("repository: save %s: %w: it is gone", o, repository.ErrNoObject)
		}
		if h.ops, err = o.takeChanges(h.ops); err != nil {
			return err
		}
	}
	return nil
}

// losesChangesOf reports whether the handler has changed an object that is gone. OnDisable and OnDelete may tidy up
// their own object. And a Go object that has come back from the cache belongs to its next record.
func (h *handler) losesChangesOf(o *Object) bool {
	isLastHandler := h.object == o && h.deadline != 0
	next := h.c.Objects[o.ID]
	hasReturned := next != nil && next.Instance == o.Instance
	return !isLastHandler && !hasReturned && o.hasChanges()
}

// send sends the ops of the handler, and returns their writes.
func (h *handler) send() []*write {
	ops := h.ops
	h.ops = nil
	return h.c.emit(ops)
}

// undo reverts everything that the handler has not sent.
func (h *handler) undo() {
	for i := range slices.Backward(h.ops) {
		h.ops[i].undo()
	}
	h.ops = nil

	for o := range h.involved {
		if o.Instance != nil {
			o.Instance.Undo()
		}
	}
	if h.ownerView != nil {
		h.ownerView.inst.Undo()
	}
	h.c.untracked.undoAll()
}
