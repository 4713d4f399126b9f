package aicore

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/stored/tending"
	"github.com/otpd/otpd/wire"
)

// OnZoneGenerate creates ordinary objects, also in zones that sleep. When it has returned, those in sleeping zones
// leave memory again, and only their rows are inserted. So generating a zone neither wakes nor generates another one.

// generates reports whether the handler is an OnZoneGenerate.
func (a *Handler) generates() bool {
	return a.zone != nil && a.zone.Phase == wire.ZoneGenerating
}

// mayGenerateAsleep reports whether the running handler may put an object into a sleeping zone as a row. o is nil for
// an object that it is about to create.
func (wk *waking) mayGenerateAsleep(a *Handler, o *Object) bool {
	return a.generates() && (o == nil || a.does(OpCreate, o.ID))
}

// terrain is what one run of OnZoneGenerate has created.
type terrain struct {
	waking  *waking
	a       *Handler
	objects []*Object // in the order of their creation
	byID    map[do.ID]*Object
}

// finishTerrain is called when all ops of an OnZoneGenerate have been gathered. It chooses the zone's mark, and turns
// the objects in sleeping zones into rows.
func (wk *waking) finishTerrain(a *Handler) error {
	answer := slices.IndexFunc(a.ops, func(p Op) bool { return p.Kind == OpZone })
	if answer < 0 {
		return nil
	}

	t := terrain{waking: wk, a: a, byID: make(map[do.ID]*Object)}
	for i := range a.ops {
		if p := &a.ops[i]; p.Kind == OpCreate {
			t.objects = append(t.objects, p.Object)
			t.byID[p.Object.ID] = p.Object
		}
	}

	mark, err := t.mark()
	if err != nil {
		return err
	}
	a.ops[answer].Channel = do.ObjectChannel(mark)
	return t.storeSleeping()
}

// mark returns the id of the zone's mark. It is zero if the hook has changed other rows, which it would do again after
// a pruning. Objects beyond the border are part of the digest, so that the zone's own rows never match it.
func (t *terrain) mark() (do.ID, error) {
	if slices.ContainsFunc(t.a.ops, t.changesOtherRow) {
		return do.ID{}, nil
	}

	var digest tending.Digest
	for _, o := range t.objects {
		if !o.Class.Traits().Persistent || o.isDeleting() {
			continue
		}
		row, err := o.firstRow()
		if err != nil {
			return do.ID{}, err
		}
		digest.Add(tending.DigestOf(o.ID, o.Class, row))
	}
	return digest.Mark(t.a.zone.At), nil
}

// changesOtherRow reports whether an op may change a row, other than that of a persistent object of the terrain.
func (t *terrain) changesOtherRow(p Op) bool {
	o := p.Object
	if o == nil {
		return false
	}

	created := t.byID[o.ID] != nil
	switch p.Kind {
	case OpInsert, OpRemove:
		return !created || !o.Class.Traits().Persistent
	case OpMove, OpDelete:
		return !created && o.Class.Traits().Persistent
	default:
		inRow := func(v repository.OldValue) bool { return v.Field.Keywords.Has(fields.DB) }
		return !created && (slices.ContainsFunc(p.Old, inRow) || slices.ContainsFunc(p.Numbers, o.InDatabase))
	}
}

// sleeps reports whether an object of the terrain is in a sleeping zone, directly or inside of another one.
func (t *terrain) sleeps(o *Object) bool {
	for steps := 0; o != nil && steps < len(t.objects); steps++ { // moves may have made a cycle
		parent := t.waking.Objects[o.At.Parent]
		if parent != nil && parent.Class.Traits().Paged != 0 && o.At != t.a.zone.At && !t.waking.Zones.Awake(o.At) {
			return true
		}
		o = t.byID[o.At.Parent]
	}
	return false
}

// storeSleeping replaces the ops of the objects in sleeping zones by the insertions of their rows. Objects without a
// row are gone, as they would be if their zone had gone to sleep.
func (t *terrain) storeSleeping() error {
	asleep := make(map[do.ID]bool)
	for _, o := range t.objects {
		if t.sleeps(o) {
			asleep[o.ID] = true
		}
	}
	if len(asleep) == 0 {
		return nil
	}

	a := t.a
	for i := range a.ops {
		if p := &a.ops[i]; asleep[p.To.Parent] && !asleep[p.Object.ID] {
			return fmt.Errorf("OnZoneGenerate puts only new objects into a sleeping zone, and %s is in the world: %w",
				p.Object, &wire.Error{Code: wire.CodeAsleep})
		}
	}
	insertions, err := t.insertions(asleep)
	if err != nil {
		return err
	}

	a.ops = slices.DeleteFunc(a.ops, func(p Op) bool { return p.Object != nil && asleep[p.Object.ID] })
	a.ops = append(a.ops, insertions...)
	a.used = slices.DeleteFunc(a.used, func(o *Object) bool { return asleep[o.ID] })
	for _, o := range t.objects {
		if asleep[o.ID] {
			o.remove()
		}
	}
	return nil
}

// insertions returns the ops that insert the rows of some objects of the terrain.
func (t *terrain) insertions(wanted map[do.ID]bool) (ops []Op, err error) {
	parents := make(map[do.ID]bool)
	for _, o := range t.objects {
		if persist.ComesWithZone(o.Class) {
			parents[o.At.Parent] = true
		}
	}
	isParent := fields.MapOf(fields.Pair{Number: decl.ParentField, Value: fields.AppendBool(nil, true)})

	for _, o := range t.objects {
		hasRow := o.Class.Traits().Persistent || t.a.HasRow(o.ID)
		if !wanted[o.ID] || !hasRow || o.isDeleting() {
			continue
		}

		row, err := o.firstRow()
		if err != nil {
			return nil, err
		}
		if parents[o.ID] {
			row = fields.Merge(row, isParent)
		}
		record := o.standIn(o.ID)
		ops = append(ops, Op{Kind: OpInsert, Object: record, Class: o.Class.Number(), Fields: row})
	}
	return ops, nil
}
