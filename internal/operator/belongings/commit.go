package belongings

import (
	"cmp"
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// Change replaces one version of a row by another. Old is nil for a row to create, and New for one to remove.
type Change struct{ Old, New *Row }

// Row returns the version that describes the object best.
func (c Change) Row() *Row { return cmp.Or(c.New, c.Old) }

func (c Change) moves() bool {
	return c.New != nil && (c.Old == nil || c.Old.Location() != c.New.Location())
}

func (c Change) isEmpty() bool {
	return c.Old != nil && c.New != nil && !c.moves() && len(Differing(c.Old, c.New)) == 0
}

// IsStale reports whether a commit was refused because an object has changed, was loaded or was unloaded since it was
// read. Nothing was changed then.
func IsStale(err error) bool {
	codes := []wire.Code{wire.CodeConflict, wire.CodeActive, wire.CodeNoObject, wire.CodeNoParent, wire.CodeExists}
	return slices.ContainsFunc(codes, func(code wire.Code) bool { return errors.Is(err, code) })
}

func (w *World) isLive(id do.ID) (bool, error) {
	answer, err := ask[*wire.Activated](w, do.ObjectChannel(id), func(context uint32) wire.Body {
		return &wire.GetActivated{Context: context, DO: id}
	})
	return err == nil && answer.Active, err
}

// refresh is inMemory for the Old of a Change, which must still have its account and its parent.
func (w *World) refresh(r *Row) (*Row, error) {
	fresh, err := w.inMemory(r)
	if err != nil {
		return nil, err
	}
	if fresh.Account() != r.Account() || fresh.Location().Parent != r.Location().Parent {
		return nil, changingHands(r)
	}
	return fresh, nil
}

func changingHands(r *Row) error {
	return &wire.Error{Code: wire.CodeConflict, Text: r.ID.String() + " is just changing hands"}
}

// inMemory returns a row with what its object has in memory, if it is there.
func (w *World) inMemory(r *Row) (*Row, error) {
	live, err := w.isLive(r.ID)
	if !live {
		return r, err
	}

	answer, err := ask[*wire.GetAllResp](w, do.ObjectChannel(r.ID), func(context uint32) wire.Body {
		return &wire.GetAll{Context: context, DO: r.ID}
	})
	if err != nil {
		return nil, err
	}

	fresh := &Row{ID: r.ID, Class: r.Class, Version: r.Version, Fields: r.Fields, live: true}
	for _, f := range StoredFields(r.Class) {
		if f.Stored() {
			value, _ := answer.Entry.Fields.Get(f.Number)
			fresh = fresh.With(f.Number, value)
		}
	}
	if r.Class.Traits().Persistent {
		fresh = fresh.at(answer.Entry.Location)
	}
	return fresh, nil
}

// Commit makes some changes in one transaction. They are in the order of their steps: an object gets its place before
// others move into it, and is emptied before it is removed.
func (w *World) Commit(changes []Change) error { return w.commit(changes, nil) }

// commit is Commit for a transaction that also sends some hooks.
func (w *World) commit(changes []Change, hooks []messagerow.Row) error {
	changes = slices.DeleteFunc(slices.Clone(changes), Change.isEmpty)
	if len(changes) == 0 {
		return nil
	}

	b := wire.Bundle{DO: changes[0].Row().ID}
	for _, c := range changes {
		addChange(&b, c)
	}
	// Otherwise the ledger would call the change a reset.
	if len(b.Ops) > 0 && b.Ops[0].Kind == wire.OpReset && persist.HasLedger(w.Schema) {
		b.By = []wire.Cause{{Handler: "zone restore"}}
	}
	if err := w.holdParents(&b, changes); err != nil {
		return err
	}

	if err := w.sendWithHooks(&b, hooks); err != nil {
		return err
	}

	w.unloadOrphans(&b)
	return nil
}

func (w *World) send(b *wire.Bundle) error {
	_, err := w.Ask(do.ObjectChannel(b.DO), func(context uint32) wire.Body {
		b.Context = context
		return b
	})
	return err
}

func addChange(b *wire.Bundle, c Change) {
	write := wire.DBWrite{DO: c.Row().ID, Class: c.Row().Class.Number()}
	switch {
	case c.Old == nil:
		write.Kind = wire.DBWriteCreate
		write.Fields = c.New.Fields
		if at := c.New.Location(); c.New.ticket != 0 {
			zone := wire.MarkID(at.Parent, at.String())
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpReset, DO: zone, Location: at, Had: c.New.ticket})
		}
	case c.New == nil && c.Old.live:
		b.Ops = append(b.Ops, wire.Op{Kind: wire.OpDelete, DO: write.DO})
		if c.Old.Class.Traits().Persistent {
			return
		}
		write.Kind = wire.DBWriteDelete
	case c.New == nil:
		write.Kind = wire.DBWriteDelete
		write.Row = c.Old.Version
	case c.Old.live:
		b.Ops = append(b.Ops, stepsOf(c)...)
		return
	default:
		set, unset := valuesOf(c)
		if c.moves() {
			set = (&Row{Fields: set}).at(c.New.Location()).Fields
		}
		write.Kind = wire.DBWriteSet
		write.Row = c.Old.Version
		write.Fields = set
		write.Delete = slices.Collect(unset.Numbers())
	}
	b.Rows = append(b.Rows, write)
}

// valuesOf returns the values that a change sets, and those that it removes.
func valuesOf(c Change) (set, unset fields.Map) {
	var sets, unsets []fields.Pair
	for _, f := range Differing(c.Old, c.New) {
		if value, ok := c.New.Fields.Get(f.Number); ok {
			sets = append(sets, fields.Pair{Number: f.Number, Value: value})
		} else if f.Keywords.Has(fields.Required) {
			sets = append(sets, fields.Pair{Number: f.Number, Value: f.Initial()})
		} else {
			unsets = append(unsets, fields.Pair{Number: f.Number, Value: fields.AppendNil(nil)})
		}
	}
	return fields.MapOf(sets...), fields.MapOf(unsets...)
}

// had sums up the values that a set replaces, so that the State can compare them.
func (r *Row) had(set fields.Map) uint32 {
	return fieldset.Had(r.Class, set, func(slot int) []byte { return r.Value(r.Class.Stored()[slot]) })
}

// stepsOf returns the steps that change an object in memory.
func stepsOf(c Change) (ops []wire.Op) {
	set, unset := valuesOf(c)
	if set.Len() > 0 {
		ops = append(ops, wire.Op{Kind: wire.OpSet, DO: c.Old.ID, Fields: set, Had: c.Old.had(set)})
	}
	if unset.Len() > 0 {
		ops = append(ops, wire.Op{Kind: wire.OpUnset, DO: c.Old.ID, Fields: unset, Had: c.Old.had(unset)})
	}
	if c.moves() {
		ops = append(ops, wire.Op{Kind: wire.OpMove, DO: c.Old.ID, Location: c.New.Location()})
	}
	return ops
}

// holdParents adds the objects to a bundle into which it puts others. So none of them is deleted meanwhile, and their
// rows say that they have children. Otherwise these would never be loaded.
func (w *World) holdParents(b *wire.Bundle, changes []Change) error {
	isParent := fields.MapOf(fields.Pair{Number: decl.ParentField, Value: fields.AppendBool(nil, true)})
	written := make(map[do.ID]int, len(b.Rows))
	for i, write := range b.Rows {
		written[write.DO] = i
	}

	held := map[do.ID]bool{{}: true}
	for _, c := range changes {
		id := c.Row().Location().Parent
		if !c.moves() || !persist.ComesWithZone(c.New.Class) || id.IsWellKnown() || held[id] {
			continue
		}
		held[id] = true

		if i, ok := written[id]; ok {
			b.Rows[i].Fields = fields.Merge(b.Rows[i].Fields, isParent)
			continue
		}

		parent, err := w.Get(id)
		if parent == nil {
			return cmp.Or[error](err, wire.CodeNoParent)
		}
		live, err := w.isLive(id)
		if err != nil {
			return err
		}

		if live { // its State marks the row when the child arrives
			none := fields.EmptyMap()
			b.Expect = append(b.Expect, wire.Expected{
				Kind: wire.ExpectSame, DO: id, Parent: parent.Location().Parent, Fields: none, Had: parent.had(none),
			})
		} else {
			b.Rows = append(b.Rows, wire.DBWrite{
				Kind: wire.DBWriteSet, DO: id, Class: parent.Class.Number(), Row: parent.Version, Fields: isParent,
			})
		}
	}
	return nil
}

// unloadOrphans unloads what a bundle has moved into objects that are not in memory. If that fails, such an object
// waits in memory, unseen, until its parent is loaded.
func (w *World) unloadOrphans(b *wire.Bundle) {
	for _, op := range b.Ops {
		if op.Kind != wire.OpMove {
			continue
		}
		if !op.Location.IsZero() {
			if live, err := w.isLive(op.Location.Parent); live || err != nil {
				continue
			}
		}

		_, _ = w.Ask(do.ObjectChannel(op.DO), func(context uint32) wire.Body {
			return &wire.Unload{Context: context, DO: op.DO}
		})
	}
}
