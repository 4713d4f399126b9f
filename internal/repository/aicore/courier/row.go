package courier

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

var errRowChanged = &wire.Error{Code: wire.CodeConflict, Text: "the target was changed while its message was delivered"}

// runOnRow calls the methods on a Go object with the values of the row, and then commits what they did by Transact.
// They do not run inside of that, because one may query first.
func (b *batch) runOnRow(ctx context.Context) error {
	c, h := b.c, b.handler
	if aicore.Again(ctx) { // only the visit can read the row again
		b.blamed = -1
		return errRowChanged
	}
	in, err := b.instance()
	if err != nil {
		return err
	}
	before := savedValues(in)

	err = b.runMethods(ctx, in, in, func() (more bool, err error) {
		return !b.deleted && !h.Removes(b.at.row.DO), b.checkRow(in)
	})
	if b.needsMemory {
		return errRowChanged
	}
	if err != nil {
		return err
	}

	var changes []fields.Pair
	in.EachChanged(func(f *do.Field, value []byte, _ error) {
		changes = append(changes, fields.Pair{Number: f.Number, Value: bytes.Clone(value)})
	})
	in.Undo() // Transact's function makes the changes again

	rows, sends, err := h.TakeRowsAndSends()
	if err != nil {
		return err
	}

	repeat := func() error {
		if !slices.EqualFunc(before, savedValues(in), repository.Equal) { // Transact has found newer ones
			return errRowChanged
		}
		for _, p := range changes {
			in.Assign(p.Number, p.Value)
		}
		return b.addRows(rows)
	}
	if err := c.repo.Transact(ctx, repeat, []*do.Object{in.Object()}); err != nil {
		return err
	}

	c.repo.AddOps(nil, sends...)
	return nil
}

// instance makes a Go object of the target's behaviour, with the values of its row.
func (b *batch) instance() (*binding.Instance, error) {
	in, err := b.c.repo.NewInstance(b.behaviour)
	if err != nil {
		return nil, err
	}

	row := b.at.row
	b.c.repo.AttachCopy(in, row.DO, b.class)
	in.Attach(row.DO, b.class, rowLink{b})
	in.SetLocation(wire.StoredAt(row.Fields))
	for it := row.Fields.Iter(); it.Next(); {
		if _, _, err := in.Apply(it.Number(), it.Value()); err != nil {
			return nil, err
		}
	}
	in.Undo() // of values that the game's function has given to new objects
	return in, nil
}

// savedValues returns what a Go object was last told of each of its fields.
func savedValues(in *binding.Instance) (values [][]byte) {
	for _, f := range in.Object().Class().Fields() {
		value, _ := in.Saved(f.Number)
		values = append(values, bytes.Clone(value))
	}
	return values
}

// checkRow refuses what a method has done that a transaction over the row cannot have.
func (b *batch) checkRow(in *binding.Instance) (err error) {
	in.EachChanged(func(f *do.Field, _ []byte, refused error) {
		switch {
		case refused != nil:
			err = fmt.Errorf("repository: set %s: %w", f, refused)
		case !f.Keywords.Has(fields.DB):
			err = fmt.Errorf("repository: set %s, which has no db: %w", f, aicore.ErrNeedsObject)
		}
	})
	if err != nil {
		return err
	}

	if len(in.Removed(nil)) > 0 {
		return fmt.Errorf("repository: unset a field: %w", aicore.ErrNeedsObject)
	}
	return b.handler.CheckOnlyRows(aicore.ErrNeedsObject)
}

// addRows adds insertions and removals to the running transaction. The target's own row is removed only as the methods
// have seen it.
func (b *batch) addRows(rows []aicore.Op) error {
	for _, p := range rows {
		id, class := p.Object.ID, b.c.repo.ClusterSchema.ByNumber(p.Class)
		again := aicore.Op{Kind: p.Kind, Mode: p.Mode, Fields: p.Fields, Row: p.Row}
		if p.Kind == aicore.OpRemove && id == b.at.row.DO {
			class, again.Row = b.class, b.at.row.Row
		}
		if err := b.c.repo.WriteRow(id, class, again); err != nil {
			return err
		}
	}
	return nil
}

// rowLink is the binding.Link of a target that is not in memory.
type rowLink struct{ b *batch }

func needsObject(verb string, x *do.Object) error {
	return fmt.Errorf("repository: %s %s: %w", verb, x.ID(), aicore.ErrNeedsObject)
}

func (rowLink) Move(x *do.Object, _ do.Location) error       { return needsObject("move", x) }
func (rowLink) Commit(_ context.Context, x *do.Object) error { return needsObject("commit", x) }

func (rowLink) Call(_ context.Context, x *do.Object, f *do.Field, _ []byte) ([]byte, error) {
	return nil, needsObject("call "+f.Name+" of", x)
}

// Save has nothing to do within the method, whose changes are saved in any case. The game may have kept the object.
func (l rowLink) Save(x *do.Object) error { return l.checkRunning("save", x) }

func (l rowLink) checkRunning(verb string, x *do.Object) error {
	if h, _ := l.b.c.repo.CurrentHandler(); h != l.b.handler {
		return fmt.Errorf("repository: %s %s: %w: it was a row in the method of a message",
			verb, x.ID(), do.ErrDetached)
	}
	return nil
}

// Delete does to the row what it would do if the object were in memory: it removes that of a persistent object.
func (l rowLink) Delete(x *do.Object) error {
	if err := l.checkRunning("delete", x); err != nil {
		return err
	}

	b := l.b
	value, _ := b.at.row.Fields.Get(decl.ParentField)
	hasChildren, _, _ := fields.ReadBool(value)
	b.deleted = true
	b.needsMemory = b.at.active && b.c.repo.Objects[x.ID()].TakesMessages()
	switch {
	case b.at.active || hasChildren || b.behaviour.Deletes():
		return needsObject("delete", x)
	case b.class.Traits().Persistent:
		return b.c.repo.RemoveBareRow(x.ID(), b.class, b.at.row.Row)
	}
	return nil
}

// SendEvent drops an event that nobody would hear.
func (l rowLink) SendEvent(x *do.Object, f *do.Field, arg []byte, to do.Channel) error {
	if err := l.checkRunning("send "+f.Name+" of", x); err != nil {
		return err
	}
	if f.HasValue() || (to.IsZero() && !l.b.at.active) {
		return nil
	}
	return l.b.c.repo.CopyLink().SendEvent(x, f, arg, to)
}
